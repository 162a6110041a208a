package node

import (
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"sluice/conf"
	"sluice/internal/callout"
	"sluice/telemetry"
	"sluice/telemetry/export"
)

// openOutputs opens the outputs of a log stream, in addition to its file.
func openOutputs(doc *conf.Document, version, stream string, log *slog.Logger) (sinks []telemetry.Sink, err error) {
	hasOTLP := false
	for _, name := range slices.Sorted(maps.Keys(doc.Logs.Outputs)) {
		o := doc.Logs.Outputs[name]
		hasOTLP = hasOTLP || o.Type == "otlp"
		if !slices.Contains(o.Streams, stream) {
			continue
		}
		if o.Type == "otlp" {
			o.Labels = otelResource(o.Labels, log)
		}
		protocol, err := newProtocol(&o, stream, doc.Node.Name, version)
		if err != nil {
			return nil, fmt.Errorf("log output %s: %w", name, err)
		}
		out, err := export.Open(export.Options{
			Name: name, Protocol: protocol, Timeout: o.Timeout.Std(), Buffer: int(o.Buffer),
			SpillDir: filepath.Join(doc.Node.DataDir, "spill", stream+"-"+name), Spill: int64(o.Spill), Logger: log,
		})
		if err != nil {
			return nil, err
		}
		sinks = append(sinks, out)
	}
	if hasOTLP || stream == "payload" { // the file takes precedence over the environment
		return sinks, nil
	}
	c := otelCollector("LOGS", log)
	if c == nil {
		return sinks, nil
	}
	c.Stream = stream
	c.Node = doc.Node.Name
	c.Labels = otelResource(nil, log)
	out, err := export.Open(export.Options{
		Name: "OTEL", Protocol: export.NewOTLP(c.HTTPOptions), Timeout: c.Timeout, Logger: log,
	})
	return append(sinks, out), err
}

// otel has the OTEL_* variables. A platform often sets them for all its programs, so one that cannot be used is
// reported and does not stop the gateway.
var otel = export.Environment(os.Getenv)

func warnOfVariable(log *slog.Logger, err error) {
	if err != nil {
		log.Warn("a variable of OpenTelemetry cannot be used", telemetry.KeyError, err)
	}
}

func otelCollector(signal string, log *slog.Logger) *export.Collector {
	c, err := otel.Collector(signal)
	warnOfVariable(log, err)
	return c
}

func otelResource(labels map[string]string, log *slog.Logger) map[string]string {
	all, err := otel.Resource(labels)
	warnOfVariable(log, err)
	return all
}

func newProtocol(o *conf.LogOutput, stream, node, version string) (export.Protocol, error) {
	push := export.HTTPOptions{
		URL: o.URL.Reveal(), Headers: o.Headers, Username: o.Username, Password: o.Password.Reveal(), Token: o.Token.Reveal(),
		Stream: stream, Node: node, Labels: o.Labels, Index: o.Index, Protocol: o.Protocol,
		TLS: callout.TLS(o.TLS.OrZero()),
	}
	switch o.Type {
	case "stdout":
		return export.NewStdout()
	case "syslog":
		return export.NewSyslog(export.SyslogOptions{
			URL: o.URL.Reveal(), Protocol: o.Protocol, Stream: stream, Node: node,
			CEF: o.Format == "cef", Version: version, TLS: push.TLS,
		})
	case "json":
		return export.NewJSON(push), nil
	case "loki":
		return export.NewLoki(push), nil
	case "elasticsearch":
		return export.NewElasticsearch(push), nil
	case "otlp":
		return export.NewOTLP(push), nil
	case "webhook":
		var err error
		if push.Key, err = conf.SigningKey(o.Secret); err != nil {
			return nil, err
		}
		return export.NewWebhook(push), nil
	}
	panic("BUG: conf admits the output type " + o.Type)
}
