package logapi

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"

	"sluice/telemetry"
	"sluice/telemetry/segment"
)

// logFields are the fields of a log line by which requests are grouped. They are subslices of the line, still
// JSON-escaped. One pass over the line finds them all, because an attack produces very many lines.
type logFields struct {
	status                                                 int
	client, path, agent, tenant, route, subject, key, node []byte
	origin, rule, waf, limit, cause, result, cost          []byte
	limitKey, ending, operation                            []byte
}

func readFields(line []byte) (f logFields) {
	for name, value := range segment.Members(line) {
		switch string(name) {
		case "status":
			f.status, _ = strconv.Atoi(string(value))
		case "client_ip":
			f.client = value
		case "path":
			f.path = value
		case "user_agent":
			f.agent = value
		case "tenant":
			f.tenant = value
		case "route":
			f.route = value
		case "operation":
			f.operation = value
		case "subject":
			f.subject = value
		case "key_id":
			f.key = value
		case "node":
			f.node = value
		case "origin":
			f.origin = value
		case "outcome":
			f.ending = value
		case "rule":
			f.rule = value
		case "waf":
			f.waf = value
		case "limit":
			f.limit = value
		case "limit_key":
			f.limitKey = value
		case "error":
			f.cause = value
		case "limit_result":
			f.result = value
		case "cost":
			f.cost = value
		}
	}
	return f
}

// value returns the value of a dimension that is a field of the line.
func (f *logFields) value(dimension string) []byte {
	switch dimension {
	case "address":
		return f.client
	case "path":
		return f.path
	case "agent":
		return f.agent
	case "tenant":
		return f.tenant
	case "route":
		return f.route
	case "operation":
		return f.operation
	case "subject":
		return f.subject
	case "key":
		return f.key
	case "node":
		return f.node
	case "limit":
		return f.rejectedBy()
	}
	return nil
}

// unquoted decodes a text of the log.
func unquoted(raw []byte) string {
	if bytes.IndexByte(raw, '\\') < 0 {
		return string(raw)
	}
	var text string
	_ = json.Unmarshal(slices.Concat([]byte{'"'}, raw, []byte{'"'}), &text) // the log writes valid JSON
	return text
}

// rules returns the firewall rules that matched.
func (f *logFields) rules() (ids []int) {
	text := f.rule // in the security log, separated by spaces
	if _, list, ok := bytes.Cut(f.waf, []byte(`"rules":[`)); ok {
		text, _, _ = bytes.Cut(list, []byte{']'})
	}
	for _, id := range bytes.FieldsFunc(text, func(r rune) bool { return r == ' ' || r == ',' }) {
		if n, err := strconv.Atoi(string(id)); err == nil {
			ids = append(ids, n)
		}
	}
	return ids
}

// attackScore is the score from which a request counts as an attack even if it was not refused. It is the
// firewall's default threshold.
const attackScore = 5

// outcome returns the outcome of a request, as an index into Outcomes.
func (f *logFields) outcome() int {
	switch string(f.origin) {
	case "blocked":
		if f.waf != nil {
			return outcomeAttack
		}
		return outcomeBan
	case "abnormal-usage":
		return outcomeBan
	}
	if f.waf != nil {
		if score, _ := segment.Number(f.waf, "score"); score >= attackScore {
			return outcomeAttack
		}
	}
	switch {
	case f.status == 401 || f.status == 403:
		return outcomeAuth
	case f.status == 429:
		return outcomeLimit
	case f.status >= 500 || f.status == 499 || f.status == 0 || string(f.ending) == telemetry.OutcomeFailed:
		return outcomeFailed
	case f.status >= 400:
		return outcomeInvalid
	}
	return outcomeGood
}

// isBenign reports whether a request is invalid only because the service said so to a tenant, as with 404 for an item
// that was deleted. That is ordinary use of an API. Without a tenant, it may be a scan.
func (f *logFields) isBenign() bool {
	return len(f.tenant) > 0 && string(f.origin) == "upstream" && f.outcome() == outcomeInvalid
}

// rejectedBy returns a label for the cause of a 429, or nil. For a rate limit, the label is "quota", "burst" or
// "concurrent", a space, and the limit, such as "tenant", "route:NAME" or "key:ID". It is "service route:NAME" if the
// upstream service sent the 429, and "ban" for a ban.
func (f *logFields) rejectedBy() []byte {
	switch origin := string(f.origin); {
	case f.status != http.StatusTooManyRequests:
		return nil
	case origin == "upstream":
		return append([]byte("service route:"), f.route...)
	case origin == "abnormal-usage":
		return []byte("ban")
	case len(f.limit) == 0:
		return nil
	}
	part, limit := "quota ", f.limit
	if string(f.origin) == "too-many-at-once" {
		part, limit = "concurrent ", bytes.TrimSuffix(limit, []byte("-concurrent"))
	} else if string(f.cause) == telemetry.BurstRefused {
		part = "burst "
	}
	if len(f.limitKey) > 0 {
		return slices.Concat([]byte(part), []byte("key:"), f.limitKey)
	}
	if string(limit) == "key" {
		return slices.Concat([]byte(part), []byte("key:"), f.key)
	}
	return append([]byte(part), limit...)
}
