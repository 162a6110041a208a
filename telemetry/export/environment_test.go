package export

import (
	"fmt"
	"maps"
	"strings"
	"testing"
)

// environment reads NAME=value words, in which ~ stands for OTEL_EXPORTER_OTLP_.
func environment(words string) Environment {
	all := map[string]string{}
	for word := range strings.FieldsSeq(strings.ReplaceAll(words, "~", "OTEL_EXPORTER_OTLP_")) {
		name, value, _ := strings.Cut(word, "=")
		all[name] = value
	}
	return func(name string) string { return all[name] }
}

func TestVariablesNameTheCollector(t *testing.T) {
	for _, c := range []struct{ signal, words, want string }{
		{"TRACES", "", "none"},
		{"TRACES", "~ENDPOINT=http://c:4318 OTEL_SDK_DISABLED=TRUE", "none"},
		{"TRACES", "~ENDPOINT=http://c:4318 OTEL_TRACES_EXPORTER=none", "none"},
		{"LOGS", "~ENDPOINT=http://c:4318", "none"},
		{"LOGS", "~ENDPOINT=http://c:4318 OTEL_LOGS_EXPORTER=console,otlp ~TIMEOUT=2500", "http://c:4318  map[] 2.5s"},
		{"TRACES", "~ENDPOINT=c:4317 ~INSECURE=true ~PROTOCOL=grpc", "http://c:4317 grpc map[] 0s"},
		{"TRACES", "~ENDPOINT=c:4317", "https://c:4317  map[] 0s"},
		{"TRACES", "~ENDPOINT=http://c ~HEADERS=a=1 ~TRACES_HEADERS=Authorization=Basic%20a+b==,x=", "http://c  map[Authorization:Basic a+b== x:] 0s"},
		{"TRACES", "~ENDPOINT=http://c ~PROTOCOL=thrift", "OTEL_EXPORTER_OTLP_PROTOCOL is"},
		{"TRACES", "~TRACES_ENDPOINT=ftp://secret", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT is not"},
		{"TRACES", "~ENDPOINT=http://c ~HEADERS=secret", "OTEL_EXPORTER_OTLP_HEADERS cannot"},
		{"TRACES", "~ENDPOINT=http://c ~HEADERS=a=secret%0A", "OTEL_EXPORTER_OTLP_HEADERS has"},
		{"TRACES", "~ENDPOINT=http://c ~CERTIFICATE=environment.go", "OTEL_EXPORTER_OTLP_CERTIFICATE: CA certificates: environment.go holds no"},
	} {
		got := "none"
		if collector, err := environment(c.words).Collector(c.signal); err != nil {
			got = err.Error()
		} else if collector != nil {
			got = fmt.Sprint(collector.URL, " ", collector.Protocol, " ", collector.Headers, " ", collector.Timeout)
		}
		if !strings.HasPrefix(got, c.want) || strings.Contains(got, "secret") {
			t.Errorf("%s: %q, want %q", c.words, got, c.want)
		}
	}
}

// The examples are those of OpenTelemetry's specification of the exporter.
func TestOnlyTheGeneralEndpointGetsAPath(t *testing.T) {
	r := newReceiver(t)
	for words, want := range map[string]string{
		"~ENDPOINT=" + r.URL: "/v1/traces", "~ENDPOINT=" + r.URL + "/mycollector/": "/mycollector/v1/traces",
		"~TRACES_ENDPOINT=" + r.URL: "/",
	} {
		c, err := environment(words + " ~COMPRESSION=gzip").Collector("TRACES")
		if err != nil {
			t.Fatal(err)
		}
		p := NewOTLPTraces(c.HTTPOptions)
		err = p.Deliver(t.Context(), []byte("{}\n"))
		p.Close()
		r.set(func() {
			if err != nil || r.path != want || r.last.Get("Content-Encoding") != "gzip" {
				t.Errorf("%s: to %s with %v, %v; want %s", words, r.path, r.last, err, want)
			}
		})
	}
}

func TestVariablesDescribeTheResourceAndTheSample(t *testing.T) {
	env := environment("OTEL_RESOURCE_ATTRIBUTES=service.name=a,env=dev,team=a%2Cb OTEL_SERVICE_NAME=edge")
	got, err := env.Resource(map[string]string{"env": "prod"})
	if want := map[string]string{"service.name": "edge", "env": "prod", "team": "a,b"}; err != nil || !maps.Equal(got, want) {
		t.Errorf("%v, %v; want %v", got, err, want)
	}
	for sampler, want := range map[string]float64{
		"": .01, "always_on": 1, "parentbased_always_off": 0, "traceidratio": 1, "xray": .01,
		"parentbased_traceidratio OTEL_TRACES_SAMPLER_ARG=0.25": .25, "traceidratio OTEL_TRACES_SAMPLER_ARG=25": .01,
	} {
		if got, err := environment("OTEL_TRACES_SAMPLER=" + sampler).Sample(.01); got != want || (err != nil) != (want == .01 && sampler != "") {
			t.Errorf("%s: %v, %v; want %v", sampler, got, err, want)
		}
	}
}
