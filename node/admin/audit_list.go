package admin

import (
	"encoding/json"
	"strconv"
	"time"

	"sluice/internal/timetext"
	"sluice/tenant/store"
)

// listAudit lists the audit log, the newest entry first.
func (s *Server) listAudit(c *call) error {
	p, err := c.page("-n")
	if err != nil {
		return err
	}
	before := int64(0)
	if p.after != nil {
		before, err = strconv.ParseInt(p.after[0], 10, 64)
		if err != nil || before < 1 {
			return badParameter("after", notNext)
		}
	}
	f := store.Filter{Kind: c.query("kind"), ID: c.query("id"), Operator: c.query("operator")}
	var faults faultList
	for name, at := range map[string]*time.Time{"since": &f.Since, "until": &f.Until} {
		if text := c.query(name); text != "" {
			*at, err = timetext.Parse(text)
			if err != nil {
				faults.parameter(name, err.Error())
			}
		}
	}
	if len(faults) > 0 {
		return invalid(faults...)
	}
	entries, err := s.deps.Store.Audit(c.r.Context(), before, p.limit+1, f)
	if err != nil {
		return storeError("audit", store.Object{}, "", err)
	}
	out := list[store.Entry]{Items: NotNil(entries[:min(len(entries), p.limit)])}
	for i := range out.Items {
		if e := &out.Items[i]; e.Kind == store.KindKey {
			e.Before, e.After = withoutHash(e.Before), withoutHash(e.After)
		}
	}
	if len(entries) > p.limit {
		out.Next = p.next(strconv.FormatInt(out.Items[p.limit-1].N, 10))
	}
	return c.ok(out)
}

// listAuditKinds lists the values by which the audit log can be filtered with kind.
func (s *Server) listAuditKinds(c *call) error {
	kinds, err := s.deps.Store.AuditKinds(c.r.Context())
	if err != nil {
		return storeError("audit", store.Object{}, "", err)
	}
	return c.ok(list[string]{Items: NotNil(kinds)})
}

// withoutHash removes the hashes of a key, which nobody needs to see.
func withoutHash(body json.RawMessage) json.RawMessage {
	var k map[string]any
	if body == nil || json.Unmarshal(body, &k) != nil {
		return nil
	}
	delete(k, "hash")
	if r, ok := k["rotated"].(map[string]any); ok {
		delete(r, "hash")
	}
	return asJSON(k)
}
