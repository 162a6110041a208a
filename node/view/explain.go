package view

import (
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"time"

	"sluice/cluster"
	"sluice/cluster/query"
	"sluice/node/admin/api"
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
	topic    *query.Topic[string, json.RawMessage] // the payload is a request ID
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
func (x *Explainer) local(id string) *trace.Explanation {
	x.d.Gateway.CatchUp()
	r, j, ok := x.d.Traces.Find(id)
	if !ok {
		return nil
	}
	e := trace.Explain(r, j, x.d.AccessLog.Redactor())
	e.Node, e.Request = x.d.Config.Node.Name, x.d.AccessLog.Line(r)
	e.Notes = append(e.Notes, x.d.Shadows.Explain(r)...) // not among the limits, which self-service shows
	e.Notes = append(e.Notes, x.adminPathNotes(e.Request)...)
	return e
}

// respond returns the explanation for another node, or null if this node does not know the request ID.
func (x *Explainer) respond(_ context.Context, id *string) *json.RawMessage {
	text, err := json.Marshal(x.local(*id))
	if err != nil || len(text) > cluster.MaxMessage-1024 {
		text = []byte("null")
	}
	return (*json.RawMessage)(&text)
}

// Explain implements [logapi.Explain].
func (x *Explainer) Explain(ctx context.Context, id string) (e *trace.Explanation, missing []string, err error) {
	if e := x.local(id); e != nil {
		return e, nil, nil
	}
	responses, missing := x.topic.AskOthers(ctx, &id)
	for name, text := range responses {
		var remote *trace.Explanation
		if json.Unmarshal(*text, &remote) == nil && remote != nil {
			remote.Node = name
			return remote, missing, nil
		}
	}
	return x.fromLogs(ctx, id)
}

// fromLogs looks for a request in the access logs of all nodes.
func (x *Explainer) fromLogs(ctx context.Context, id string) (e *trace.Explanation, missing []string, err error) {
	q := logapi.Query{Log: "access", Conditions: url.Values{"request_id": {id}, "limit": {"1"}}}
	page, err := logapi.SearchNodes(ctx, x.LogNodes(), q, 1, "")
	if _, ok := errors.AsType[*api.Error](err); ok {
		return nil, nil, nil // no node writes the log to a file
	} else if err != nil {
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
