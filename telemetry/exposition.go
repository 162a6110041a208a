package telemetry

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"sluice/telemetry/series"
)

// MetricsContentType is the content type of what [Metrics.WriteTo] writes.
const MetricsContentType = "text/plain; version=0.0.4; charset=utf-8"

// Emit reports one sample of a gauge or counter of [Families]. Label values are in the order of the family's
// Labels. Samples of a counter with equal labels are added; of a gauge, the last one counts. Emitting a
// family that Metrics counts itself is a bug, and panics.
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
	var samples, b bytes.Buffer
	m.set.WritePrometheus(&samples)
	describe(&b, samples.Bytes())
	return b.WriteTo(w)
}

// describe copies the samples and writes help and type before the first sample of each family. The library
// can do so only by a switch for the whole process (ExposeMetadata), with empty help and with types that
// promtool rejects.
func describe(b *bytes.Buffer, samples []byte) {
	var last []byte // name on the previous line
	var open string // family that was described last
	for line := range bytes.Lines(samples) {
		name := line[:max(0, bytes.IndexAny(line, "{ "))]
		if !bytes.Equal(name, last) {
			last = name
			if f, ok := familyOfSample(string(name)); ok && f.Name != open {
				open = f.Name
				fmt.Fprintf(b, "# HELP %s %s\n# TYPE %s %s\n", f.Name, helpEscaper.Replace(f.Help), f.Name, f.Type)
			}
		}
		b.Write(line)
	}
}

// writeSamples writes the values of the cells and what the collectors emit.
func (m *Metrics) writeSamples(w io.Writer) {
	s := make(scrape)
	m.gather(s)
	m.mu.Lock()
	collectors := slices.Clone(m.collectors)
	m.mu.Unlock()
	for _, f := range collectors {
		f(s.emit)
	}
	s.writeTo(w)
}

// scrape collects the samples of one scrape by family.
type scrape map[string][]sample

type sample struct {
	labels []string // values, in the order of the family's Labels
	value  float64
	hist   *histogram // instead of value
}

type histogram struct {
	*buckets
	counts []uint64 // by bucket, not cumulative; one more than there are bounds
	sum    float64
}

func (s scrape) emit(name string, value float64, labels ...string) {
	if slices.Contains(ownFamilies, name) {
		panic("BUG: metric " + name + " is counted by Metrics itself")
	}
	s.add(name, sample{labels: labels, value: value})
}

func (s scrape) add(name string, x sample) {
	f, ok := family(name)
	if !ok || len(f.Labels) != len(x.labels) || (f.Type == typeHistogram) != (x.hist != nil) {
		panic(fmt.Sprintf("BUG: metric %s%q is not in the table of families, or not like this", name, x.labels))
	}
	s[name] = append(s[name], x)
}

// nonzero emits a counter unless it is zero, for families that would otherwise
// have a series for every combination of their labels.
func (s scrape) nonzero(name string, n uint64, labels ...string) {
	if n > 0 {
		s.emit(name, float64(n), labels...)
	}
}

// byClass emits counters by status class, which is the last label. It emits 5xx even when it is 0, once there
// are any requests: an error ratio needs data before the first error.
func (s scrape) byClass(name string, count func(class int) uint64, labels ...string) (total uint64) {
	var failed uint64
	for i, class := range classes {
		n := count(i)
		total += n
		if i == series.Class5xx {
			failed = n
			continue
		}
		s.nonzero(name, n, append(slices.Clip(labels), class)...)
	}
	if total > 0 {
		s.emit(name, float64(failed), append(slices.Clip(labels), classes[series.Class5xx])...)
	}
	return total
}

// histogram adds the histogram with the buckets b that starts at base in c, unless it is empty.
func (s scrape) histogram(name string, b *buckets, c *cells, base int, labels ...string) {
	h := &histogram{buckets: b, counts: make([]uint64, len(b.bounds)+1)}
	total := uint64(0)
	for i := range h.counts {
		h.counts[i] = c.sum(base + i)
		total += h.counts[i]
	}
	if total == 0 {
		return
	}
	h.sum = float64(c.sum(base+len(h.counts))) / b.unit
	s.add(name, sample{labels: labels, hist: h})
}

// gather adds what m counts itself.
func (m *Metrics) gather(s scrape) {
	m.routes.all(func(r *RouteMetrics) {
		for i, method := range methods {
			s.byClass("sluice_requests_total", func(class int) uint64 { return r.requests.sum(i*len(classes) + class) },
				r.key.route, r.key.service, method)
		}
	})
	m.perRoute.all(func(r *routeCells) {
		s.histogram("sluice_request_seconds", requestSeconds, &r.cells, slotRequestSeconds, r.name)
		s.histogram("sluice_request_bytes", bodyBytes, &r.cells, slotRequestBytes, r.name)
		s.histogram("sluice_response_bytes", bodyBytes, &r.cells, slotResponseBytes, r.name)
	})
	m.services.all(func(v *ServiceMetrics) {
		s.histogram("sluice_upstream_seconds", requestSeconds, &v.cells, 0, v.name)
	})
	m.listeners.all(func(l *ListenerMetrics) {
		s.histogram("sluice_overhead_seconds", overheadSeconds, &l.cells, 0, l.name)
	})
	s.histogram("sluice_waf_response_seconds", wafSeconds, &m.waf.responseSeconds, 0)
	s.histogram("sluice_waf_seconds", wafSeconds, &m.waf.seconds, 0)
	m.tenants.all(func(t *TenantMetrics) {
		s.byClass("sluice_tenant_requests_total", t.cells.sum, t.name)
	})
	m.live.gatherTenants(s)
	m.gatherOperations(s)
	m.limits.all(func(p *LimitMetrics) {
		for i, result := range limitResults {
			for j, zone := range zones {
				s.nonzero("sluice_limit_decisions_total", p.cells.sum(i*len(zones)+j), p.name, result, zone)
			}
		}
	})
}

func (s scrape) writeTo(w io.Writer) {
	var b bytes.Buffer
	for _, f := range families {
		samples := s[f.Name]
		slices.SortStableFunc(samples, func(x, y sample) int { return slices.Compare(x.labels, y.labels) })
		for i, x := range samples {
			if i+1 < len(samples) && slices.Equal(x.labels, samples[i+1].labels) {
				if f.Type == typeCounter {
					samples[i+1].value += x.value
				}
				continue
			}
			x.writeTo(&b, f)
		}
	}
	_, _ = b.WriteTo(w) // w is WriteTo's buffer and cannot fail
}

func (s *sample) writeTo(b *bytes.Buffer, f Family) {
	labels := appendLabels(nil, f.Labels, s.labels)
	line := func(suffix, le, value string) {
		b.WriteString(f.Name)
		b.WriteString(suffix)
		if len(labels) > 0 || le != "" {
			b.WriteByte('{')
			b.Write(labels)
			if le != "" {
				if len(labels) > 0 {
					b.WriteByte(',')
				}
				b.WriteString(`le="` + le + `"`)
			}
			b.WriteByte('}')
		}
		b.WriteByte(' ')
		b.WriteString(value)
		b.WriteByte('\n')
	}
	if s.hist == nil {
		line("", "", number(s.value))
		return
	}
	total := uint64(0)
	for i, n := range s.hist.counts {
		total += n
		le := "+Inf"
		if i < len(s.hist.le) {
			le = s.hist.le[i]
		}
		line("_bucket", le, strconv.FormatUint(total, 10))
	}
	line("_sum", "", number(s.hist.sum))
	line("_count", "", strconv.FormatUint(total, 10))
}

// seriesName returns the name of a series in the Set.
func seriesName(name string, values ...string) string {
	f, ok := family(name)
	if !ok || len(f.Labels) != len(values) || !slices.Contains(ownFamilies, name) {
		panic(fmt.Sprintf("BUG: metric %s%q is not one of the Set's, or not like this", name, values))
	}
	return f.Name + "{" + string(appendLabels(nil, f.Labels, values)) + "}"
}

// appendLabels appends name="value" pairs, escaped for the text format.
func appendLabels(b []byte, names, values []string) []byte {
	for i, name := range names {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(append(b, name...), `="`...)
		b = append(b, labelEscaper.Replace(strings.ToValidUTF8(values[i], "\uFFFD"))...)
		b = append(b, '"')
	}
	return b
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
