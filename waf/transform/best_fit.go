package transform

import (
	"fmt"
	"strings"
	"sync"

	"github.com/corazawaf/coraza/v3"

	"sluice/internal/must"
)

// bestFit has the byte that urlDecodeUni makes of each %uHHHH, at the index HHHH. The engine maps some hundred
// characters to ASCII ones that look alike. Its table is not exported, so it decodes all sequences once.
var bestFit = sync.OnceValue(func() string {
	const codes = 1 << 16
	var all strings.Builder
	all.Grow(codes * len("%uHHHH"))
	for code := range rune(codes) {
		writePercentUnicode(&all, code)
	}

	const rule = `SecRule REQUEST_HEADERS "@unconditionalMatch" "id:1,phase:1,pass,nolog,t:urlDecodeUni"`
	tx := must.Get(coraza.NewWAF(coraza.NewWAFConfig().WithDirectives(rule))).NewTransaction()
	defer func() { _ = tx.Close() }()
	tx.AddRequestHeader("Text", all.String())
	tx.ProcessRequestHeaders()
	table := tx.MatchedRules()[0].MatchedDatas()[0].Value()
	if len(table) != codes {
		panic(fmt.Sprintf("transform: the engine decodes %d sequences to %d bytes", codes, len(table)))
	}
	return table
})
