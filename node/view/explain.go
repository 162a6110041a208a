package view

import (
	"context"
	"encoding/json"
	"net/url"
	"strings"
	"time"

	"sluice/cluster"
	"sluice/cluster/query"
	"sluice/node/admin/logapi"
	"sluice/telemetry"
	"sluice/telemetry/trace"
)

// explainTopic is the topic on which nodes ask each other to explain a request.
const explainTopic = "explain"

// Explainer finds out why a request got its response. It uses this node's memory, that of the other nodes,
// or the access logs.
type Explainer struct {
	d        *Deps
	LogNodes func() []logapi.Node                  // this node and the others
	topic    *query.Topic[string, json.RawMessage] // the payload is a request ID, or that, a space and a time
}

// NewExplainer returns the explainer of this node.
func NewExplainer(d *Deps) *Explainer {
	x := &Explainer{d: d}
	x.LogNodes = newLogNodes(d.Config.Node.Name, x.source, d.Member)
	x.topic = query.Add(d.Member, query.Options[string, json.RawMessage]{
		Name: explainTopic, Local: x.respond, ResponseKind: query.KindResponse,
		// The id is sent as it is, not as JSON.
		Encode: func(id *string) (kind byte, text []byte) { return query.KindRequest, []byte(*id) },
		Decode: func(kind byte, text []byte) *string {
			if kind != query.KindRequest {
				return nil
			}
			return new(string(text))
		},
	})
	return x
}

// source returns where to find a log's lines on this node. For the access log, this includes the requests
// in memory.
func (x *Explainer) source(log string) logapi.Source {
	x.d.Gateway.CatchUp() // another node may be asking
	s := logapi.Source{File: x.d.LogFile(log), GeoIP: x.d.Gateway.GeoIP, Exemption: x.d.Gateway.BanExemption}
	if log == "access" {
		s.Recent = func(each func(time.Time, []byte)) {
			x.d.Traces.Each(func(r *telemetry.Record) { each(r.Time.Add(r.Duration), x.d.AccessLog.Line(r)) })
		}
	}
	return s
}

// local looks for a request in this node's memory.
func (x *Explainer) local(id string, at time.Time) *trace.Explanation {
	x.d.Gateway.CatchUp()
	r, j, ok := x.d.Traces.FindAt(id, at)
	if !ok {
		return nil
	}
	e := trace.Explain(r, j, x.d.AccessLog.Redactor().Current())
	e.Node, e.Request = x.d.Config.Node.Name, x.d.AccessLog.Line(r)
	e.Notes = append(e.Notes, x.d.Shadows.Explain(r)...) // not among the limits, which self-service shows
	e.Notes = append(e.Notes, x.adminPathNotes(e.Request)...)
	return e
}

// respond returns the explanation for another node, or null if this node does not know the request ID.
func (x *Explainer) respond(_ context.Context, asked *string) *json.RawMessage {
	id, when, _ := strings.Cut(*asked, " ")
	at, _ := time.Parse(time.RFC3339, when) // zero if there is none
	text, err := json.Marshal(x.local(id, at))
	if err != nil || len(text) > cluster.MaxMessage-1024 {
		text = []byte("null")
	}
	return (*json.RawMessage)(&text)
}

// Explain implements [logapi.Explain].
func (x *Explainer) Explain(ctx context.Context, id string, at time.Time) (*trace.Explanation, []string, error) {
	if e := x.local(id, at); e != nil {
		return e, nil, nil
	}
	asked, conditions := id, url.Values{"request_id": {id}, "limit": {"1"}}
	if !at.IsZero() {
		at = at.UTC().Truncate(time.Millisecond)
		asked += " " + at.Format(time.RFC3339Nano) // a node of 0.11.0 knows no such id, so its log is searched
		conditions.Set("since", at.Format(time.RFC3339Nano))
		conditions.Set("until", at.Add(time.Millisecond).Format(time.RFC3339Nano))
	}
	responses, missing := x.topic.AskOthers(ctx, &asked)
	for name, text := range responses {
		var remote *trace.Explanation
		if json.Unmarshal(*text, &remote) == nil && remote != nil {
			remote.Node = name
			return remote, missing, nil
		}
	}
	return x.fromLogs(ctx, conditions)
}

// fromLogs looks for a request in the access logs of all nodes.
func (x *Explainer) fromLogs(ctx context.Context, conditions url.Values) (e *trace.Explanation, _ []string, _ error) {
	conditions.Set("memory", "true") // otherwise, a cluster without files does not say which nodes are missing
	q := logapi.Query{Log: "access", Conditions: conditions}
	page, err := logapi.SearchNodes(ctx, x.LogNodes(), q, 1, "")
	if err != nil {
		return nil, nil, err
	}
	if len(page.Items) > 0 {
		var line struct{ Node string }
		if json.Unmarshal(page.Items[0], &line) != nil || line.Node == "" {
			line.Node = x.d.Config.Node.Name
		}
		e = trace.ExplainLine(page.Items[0])
		e.Node = line.Node
		e.Notes = append(e.Notes, x.adminPathNotes(page.Items[0])...)
	}
	return e, page.Missing, nil
}
