package proxy

import (
	"cmp"

	"sluice/conf"
	"sluice/internal/memory"
	"sluice/proxy/reject"
)

// Rejections for lack of memory. They are shared, so that shedding load allocates little.
var (
	shed        = reject.Overload(memory.ErrShed)
	shortMemory = reject.Overload(memory.ErrShort)
)

// admit sheds load near the memory limit, and names the account from which the request reserves memory.
func (req *request) admit() *reject.Rejection {
	account := req.gateway.memory.Account(req.caller.Hash())
	permit, ok := account.Admit()
	if !ok {
		return shed
	}
	req.permit = permit
	req.body.SetAccount(account)
	return nil
}

// Memory returns the budget for the bytes that the node holds for requests. Its owner runs [memory.Budget.Watch].
func (g *Gateway) Memory() *memory.Budget { return &g.memory }

// requestMemory returns the size of the budget in bytes.
func requestMemory(doc *conf.Document) int64 {
	return cmp.Or(int64(doc.Node.RequestMemory), memory.DefaultSize(memory.Limit()))
}
