package telemetry

import (
	"bytes"
	_ "embed"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/VictoriaMetrics/metrics"

	"sluice/telemetry/series"
)

// MetricsContentType is the content type of what [Metrics.WriteTo] writes.
const MetricsContentType = "text/plain; version=0.0.4; charset=utf-8"

// Emit reports one sample of a gauge or counter of [Families]. Label values are in the order of the family's
// Labels. Samples of a counter with equal labels are added; of a gauge, the last one counts.
type Emit func(name string, value float64, labels ...string)

// Collect registers f, which is called at every scrape. Other packages export their Stats as metrics in this
// way. f must not block and must not keep emit.
func (m *Metrics) Collect(f func(emit Emit)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.collectors = append(m.collectors, f)
}

// WriteTo writes all metrics in the Prometheus text format, version 0.0.4, in a stable order. The samples of
// a family are together; those of [Families] have help and type.
func (m *Metrics) WriteTo(w io.Writer) (int64, error) {
	s := make(scrape)
	m.gather(s)
	m.mu.Lock()
	collectors := slices.Clone(m.collectors)
	m.mu.Unlock()
	for _, f := range collectors {
		f(s.emit)
	}
	var b bytes.Buffer
	s.writeTo(&b)
	writeRuntime(&b)
	return b.WriteTo(w)
}

//go:embed runtime_help.txt
var runtimeHelp string

// writeRuntime adds help texts to the library's metrics. They get no type: some are called _count and are no histogram.
func writeRuntime(b *bytes.Buffer) {
	var samples strings.Builder
	metrics.WriteProcessMetrics(&samples)
	metrics.WriteFDMetrics(&samples)
	previous := ""
	for line := range strings.Lines(samples.String()) {
		name := line[:strings.IndexAny(line, "{ ")]
		if _, rest, ok := strings.Cut(runtimeHelp, "\n"+name+" "); ok && name != previous {
			help, _, _ := strings.Cut(rest, "\n")
			fmt.Fprintf(b, "# HELP %s %s\n", name, help)
		}
		b.WriteString(line)
		previous = name
	}
}

// scrape collects the samples of one scrape by family.
type scrape map[string][]sample

type sample struct {
	labels []string // values, in the order of the family's Labels
	value  float64
	hist   *histogram // instead of value
}

func (s scrape) emit(name string, value float64, labels ...string) {
	s.add(name, sample{labels: labels, value: value})
}

func (s scrape) add(name string, x sample) {
	if f := familyOf(name); len(f.Labels) != len(x.labels) || (f.Type == typeHistogram) != (x.hist != nil) {
		panic(fmt.Sprintf("BUG: metric %s%q is not like this in the table of families", name, x.labels))
	}
	s[name] = append(s[name], x)
}

// byClass emits counters by status class, which is the last label. It emits 5xx even when it is 0, once there
// are any requests: an error ratio needs data before the first error.
func (s scrape) byClass(name string, count func(class int) uint64, labels ...string) (total uint64) {
	for i, class := range classes {
		n := count(i)
		total += n
		if n > 0 {
			s.emit(name, float64(n), append(slices.Clip(labels), class)...)
		}
	}
	if total > 0 { // samples of a counter are added
		s.emit(name, 0, append(slices.Clip(labels), classes[series.Class5xx])...)
	}
	return total
}

// histogram adds the histogram with the buckets b that starts at base in c, unless it is empty.
func (s scrape) histogram(name string, b *buckets, c *cells, base int, labels ...string) {
	if h := b.read(c, base); slices.Max(h.counts) > 0 {
		s.add(name, sample{labels: labels, hist: h})
	}
}

// gather adds what m counts itself.
func (m *Metrics) gather(s scrape) {
	requests := func(name string, key routeKey, c *cells) {
		for i, method := range methods {
			count := func(class int) uint64 { return c.sum(i*len(classes) + class) }
			s.byClass(name, count, key.route, key.service, method)
		}
	}
	for r := range m.routes.all {
		requests("sluice_requests_total", r.key, &r.requests)
	}
	requests("sluice_unrouted_requests_total", m.unrouted.key, &m.notChecks)
	for r := range m.perRoute.all {
		s.histogram("sluice_request_seconds", requestSeconds, &r.cells, slotRequestSeconds, r.name)
		s.histogram("sluice_request_bytes", bodyBytes, &r.cells, slotRequestBytes, r.name)
		s.histogram("sluice_response_bytes", bodyBytes, &r.cells, slotResponseBytes, r.name)
	}
	for v := range m.services.all {
		s.histogram("sluice_upstream_seconds", requestSeconds, &v.cells, 0, v.name)
	}
	for l := range m.listeners.all {
		s.histogram("sluice_overhead_seconds", overheadSeconds, &l.cells, 0, l.name)
	}
	s.histogram("sluice_waf_response_seconds", wafSeconds, &m.waf.responseSeconds, 0)
	s.histogram("sluice_waf_seconds", wafSeconds, &m.waf.seconds, 0)
	m.places.mu.Lock()
	for t := range m.tenants.all {
		s.byClass("sluice_tenant_requests_total", t.cells.sum, t.name)
	}
	for t := range m.rejected.all {
		s.emit("sluice_tenant_rejections_total", float64(t.count.Load()), t.name)
	}
	m.live.gatherTenants(s)
	m.places.mu.Unlock()
	for o := range m.operations.all {
		count := func(class int) uint64 { return o.requests[class].Load() }
		if s.byClass("sluice_operation_requests_total", count, o.key.service, o.key.operation) > 0 {
			s.emit("sluice_operation_seconds_total", float64(o.nanos.Load())/1e9, o.key.service, o.key.operation)
		}
	}
	m.gatherCounters(s)
	for p := range m.limits.all {
		for i, result := range limitResults {
			for j, zone := range zones {
				if n := p.cells.sum(i*len(zones) + j); n > 0 { // most combinations never occur
					s.emit("sluice_limit_decisions_total", float64(n), p.name, result, zone)
				}
			}
		}
	}
}

func (s scrape) writeTo(b *bytes.Buffer) {
	for _, f := range families {
		samples := s[f.Name]
		if len(samples) > 0 {
			fmt.Fprintf(b, "# HELP %s %s\n# TYPE %[1]s %[3]s\n", f.Name, helpEscaper.Replace(f.Help), f.Type)
		}
		slices.SortStableFunc(samples, func(x, y sample) int { return slices.Compare(x.labels, y.labels) })
		for i, x := range samples {
			if i+1 < len(samples) && slices.Equal(x.labels, samples[i+1].labels) {
				if f.Type == typeCounter {
					samples[i+1].value += x.value
				}
				continue
			}
			x.writeTo(b, f)
		}
	}
}

func (s *sample) writeTo(b *bytes.Buffer, f Family) {
	pairs := make([]string, len(f.Labels), len(f.Labels)+1)
	for i, name := range f.Labels {
		pairs[i] = name + `="` + labelEscaper.Replace(labelText(s.labels[i])) + `"`
	}
	line := func(suffix string, pairs []string, value string) {
		b.WriteString(f.Name + suffix)
		if len(pairs) > 0 {
			b.WriteString("{" + strings.Join(pairs, ",") + "}")
		}
		b.WriteString(" " + value + "\n")
	}
	if s.hist == nil {
		line("", pairs, number(s.value))
		return
	}
	total := uint64(0)
	for i, n := range s.hist.counts {
		total += n
		line("_bucket", append(pairs, `le="`+s.hist.le[i]+`"`), strconv.FormatUint(total, 10))
	}
	line("_sum", pairs, number(s.hist.sum))
	line("_count", pairs, strconv.FormatUint(total, 10))
}

// number prints counts and Unix times as integers, which are easier to read.
func number(v float64) string {
	if v == float64(int64(v)) && -1e15 < v && v < 1e15 {
		return strconv.FormatInt(int64(v), 10)
	}
	return strconv.FormatFloat(v, 'g', -1, 64)
}

var (
	labelEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)
	helpEscaper  = strings.NewReplacer(`\`, `\\`, "\n", `\n`)
)
