package export

import (
	"fmt"
	"maps"
	"math"
	"regexp"
	"strconv"

	"sluice/internal/must"
	"sluice/telemetry"
	"sluice/telemetry/segment"
)

// NewLoki pushes to Loki's /loki/api/v1/push.
func NewLoki(o HTTPOptions) Protocol {
	labels := map[string]string{"job": "sluice", "node": o.Node, "stream": o.Stream}
	maps.Copy(labels, o.Labels)
	head := must.JSON(labels)
	return newHTTPPush(o, encoding{
		contentType: "application/json",
		encode: func(dst, lines []byte) []byte {
			dst = append(append(append(dst, `{"streams":[{"stream":`...), head...), `,"values":[`...)
			for i, line := range each(lines) {
				if i > 0 {
					dst = append(dst, ',')
				}
				// Loki rejects an entry that is an hour behind its stream, as the start of a long request would be.
				tookMS, _ := segment.Number(line, "duration_ms")
				dst = fmt.Appendf(dst, `["%d","`, lineTime(line).UnixNano()+int64(tookMS*1e6))
				dst = append(telemetry.AppendText(dst, string(line), math.MaxInt), `"]`...)
			}
			return append(dst, "]}]}"...)
		},
		countIgnored: ignoredByLoki,
	})
}

var lokiIgnored = regexp.MustCompile(`total ignored: (\d+) out of \d+`)

// ignoredByLoki returns how many lines Loki's ingester ignored. It returns 400 although it has kept the
// others. Loki's distributor keeps them as well, but does not report a number.
func ignoredByLoki(body []byte) (lines int, ok bool) {
	m := lokiIgnored.FindSubmatch(body)
	if m == nil {
		return 0, false
	}
	lines, err := strconv.Atoi(string(m[1]))
	return lines, err == nil
}
