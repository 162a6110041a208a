package node

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"sluice/conf"
	"sluice/internal/humanize"
	"sluice/internal/memory"
	"sluice/proxy"
	"sluice/telemetry"
)

func (a *app) collectMemory(emit telemetry.Emit) {
	s := a.gateway.Memory().Stats()
	emit("sluice_memory_limit_bytes", float64(memory.Limit()))
	emit("sluice_memory_live_bytes", float64(s.LiveBytes))
	emit("sluice_memory_shedding", number(s.Shedding))
	emit("sluice_memory_shed_requests_total", float64(s.Shed))
	emit("sluice_request_memory_bytes", float64(s.UsedBytes))
	emit("sluice_request_memory_limit_bytes", float64(s.SizeBytes))
	for use, n := range s.Denied {
		emit("sluice_request_memory_denied_total", float64(n), use)
	}
}

// checkBodySizes warns about settings that allow a body for which even an idle node on this machine has no room.
func checkBodySizes(doc *conf.Document) (warnings conf.Problems) {
	limit, _ := readMemoryLimit() // serve logs the error
	largest := conf.Size(memory.Largest(proxy.RequestMemory(doc), limit.soft))
	check := func(path string, size conf.Size) {
		if size < largest {
			return
		}
		text := fmt.Sprintf("a body of %s never fits into the memory for requests, which holds only bodies below %s",
			size, humanize.Bytes(float64(largest)))
		const hint = "lower it, or raise node.request_memory or the memory limit"
		warnings = append(warnings, warning(doc, path, text, hint))
	}
	check("waf.limits.body", doc.WAF.Limits.Body)
	check("waf.responses.body", doc.WAF.Responses.Body)
	for _, name := range slices.Sorted(maps.Keys(doc.Authorizers)) {
		check("authorizers."+name+".body", doc.Authorizers[name].Body)
	}
	for i, r := range doc.Routes {
		path := fmt.Sprintf("routes[%d]", i)
		if r.WAF != nil {
			check(path+".waf.body", r.WAF.Body)
		}
		if r.WAF != nil && r.WAF.Responses != nil {
			check(path+".waf.responses.body", r.WAF.Responses.Body)
		}
		if r.Request != nil && r.Request.Body != nil {
			check(path+".request.body.max", r.Request.Body.Max)
		}
		if r.Response != nil && r.Response.Body != nil {
			check(path+".response.body.max", r.Response.Body.Max)
		}
	}
	return warnings
}

// overloadReportTime is how long requests that lacked memory are reported. Load shedding comes and goes within seconds,
// and the alert must see it.
const overloadReportTime = 5 * time.Minute

// overloadWatch records when requests have last lacked memory.
type overloadWatch struct {
	shed, denied     uint64 // at the last check
	shedAt, deniedAt time.Time
}

// update returns why requests have lately got 503 for lack of memory, or nil.
func (w *overloadWatch) update(s memory.Stats, now time.Time) error {
	if s.Shedding || s.Shed > w.shed {
		w.shed, w.shedAt = s.Shed, now
	}
	if denied := s.Denied["required"]; denied > w.denied {
		w.denied, w.deniedAt = denied, now
	}
	switch {
	case now.Sub(w.shedAt) < overloadReportTime:
		return fmt.Errorf("the node sheds load near its memory limit of %s: %d requests got 503, the last at %s",
			humanize.Bytes(float64(memory.Limit())), w.shed, w.shedAt.Format(time.TimeOnly))
	case now.Sub(w.deniedAt) < overloadReportTime:
		return fmt.Errorf("%d bodies found no room in the budget for requests, the last at %s; "+
			"node.request_memory and the memory limit leave %s for it",
			w.denied, w.deniedAt.Format(time.TimeOnly), humanize.Bytes(float64(s.SizeBytes)))
	}
	return nil
}
