package export

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// securityEvent is a line of the security log, as package waf/event writes it.
type securityEvent struct {
	Time      time.Time  `json:"time"`
	RequestID string     `json:"request_id"`
	Tenant    string     `json:"tenant"`
	Route     string     `json:"route"`
	Status    int        `json:"status"`
	Client    netip.Addr `json:"client_ip"`
	Kind      string     `json:"kind"`
	Action    string     `json:"action"`
	Rule      string     `json:"rule"`
	Target    string     `json:"target"`
	Reason    string     `json:"reason"`
	By        string     `json:"by"`
	ByIP      string     `json:"operator_ip"`
	Details   string     `json:"details"`
	Until     time.Time  `json:"until"`
	Count     float64    `json:"count"`
	Limit     float64    `json:"limit"`
	Method    string     `json:"method"`
	Path      string     `json:"path"`
	Agent     string     `json:"user_agent"`
}

// cefKinds has the name and the severity, from 0 to 10, of each kind of event.
var cefKinds = map[string]struct {
	name     string
	severity int
}{
	"audit":      {"Operator action", 3},
	"ban":        {"Request met a ban", 5},
	"ban_made":   {"Ban made", 7},
	"ban_over":   {"Ban over", 2},
	"detector":   {"Suspicious activity", 6},
	"validation": {"Request not as documented", 3},
	"waf":        {"Firewall finding", 6},
	"connection": {"Connection refused or ended", 4},
}

// appendCEF appends a line of the security log in the Common Event Format 0 (ArcSight, revision 25). Any
// other line becomes an event that contains the whole line, so that the receiver misses nothing.
func appendCEF(dst, line []byte, version, node string) []byte {
	var e securityEvent
	if json.Unmarshal(line, &e) != nil || e.Kind == "" {
		dst = cefHeader(dst, version, "line", "Line of the log", 1)
		return cefField(dst, "msg", string(line))
	}
	kind, known := cefKinds[e.Kind]
	if !known {
		kind.name, kind.severity = e.Kind, 5
	}
	if e.Action == "block" || e.Action == "refuse" {
		kind.severity = min(kind.severity+2, 10)
	}
	dst = cefHeader(dst, version, e.Kind, kind.name, kind.severity)
	dst = cefField(dst, "rt", strconv.FormatInt(e.Time.UnixMilli(), 10))
	dst = cefField(dst, "dvchost", node)
	switch {
	case e.Client.Is4():
		dst = cefField(dst, "src", e.Client.String())
	case e.Client.IsValid(): // src is for IPv4 only
		dst = cefLabelled(dst, "c6a2", "Source IPv6 Address", e.Client.String())
	}
	dst = cefField(dst, "act", e.Action)
	dst = cefField(dst, "externalId", e.RequestID)
	dst = cefField(dst, "requestMethod", e.Method)
	dst = cefField(dst, "request", e.Path)
	dst = cefField(dst, "requestClientApplication", e.Agent)
	dst = cefField(dst, "reason", e.Reason)
	dst = cefField(dst, "suser", e.By)
	dst = cefField(dst, "msg", e.Details)
	if !e.Until.IsZero() {
		dst = cefField(dst, "end", strconv.FormatInt(e.Until.UnixMilli(), 10))
	}
	dst = cefLabelled(dst, "cs1", "tenant", e.Tenant)
	dst = cefLabelled(dst, "cs2", "route", e.Route)
	dst = cefLabelled(dst, "cs3", "rule", e.Rule)
	dst = cefLabelled(dst, "cs4", "target", e.Target)
	dst = cefLabelled(dst, "cs5", "operator_ip", e.ByIP)
	dst = cefNumber(dst, "cn1", "status", int64(e.Status))
	dst = cefNumber(dst, "cn2", "count", int64(e.Count))
	return cefNumber(dst, "cn3", "limit", int64(e.Limit))
}

var (
	cefHeaderEscaper = strings.NewReplacer(`\`, `\\`, `|`, `\|`, "\n", " ", "\r", " ")
	cefValueEscaper  = strings.NewReplacer(`\`, `\\`, `=`, `\=`, "\n", `\n`, "\r", `\r`)
)

func cefHeader(dst []byte, version, id, name string, severity int) []byte {
	escaped := cefHeaderEscaper.Replace
	return fmt.Appendf(dst, "CEF:0|sluice|sluice|%s|%s|%s|%d|cat=security", escaped(version), escaped(id), escaped(name),
		severity)
}

// cefField appends an extension field, unless its value is empty.
func cefField(dst []byte, key, value string) []byte {
	if value == "" {
		return dst
	}
	dst = append(append(append(dst, ' '), key...), '=')
	return append(dst, cefValueEscaper.Replace(value)...)
}

func cefLabelled(dst []byte, key, label, value string) []byte {
	if value == "" {
		return dst
	}
	return cefField(cefField(dst, key+"Label", label), key, value)
}

func cefNumber(dst []byte, key, label string, n int64) []byte {
	if n == 0 {
		return dst
	}
	return cefLabelled(dst, key, label, strconv.FormatInt(n, 10))
}
