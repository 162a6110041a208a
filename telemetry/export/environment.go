package export

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"sluice/internal/callout"
)

// Environment reads the OTEL_* variables of OpenTelemetry's specification; [os.Getenv] is one. Its errors name
// variables and never quote those that may be secret.
type Environment func(name string) string

// Collector is a receiver of OTLP that the environment names.
type Collector struct {
	HTTPOptions
	Timeout time.Duration // 0: the default
}

const otlpPrefix = "OTEL_EXPORTER_OTLP_"

// Collector returns the collector of a signal, TRACES or LOGS; nil when there is none.
func (e Environment) Collector(signal string) (*Collector, error) {
	get := func(name string) (value, variable string) {
		variable = otlpPrefix + signal + "_" + name
		if e(variable) == "" {
			variable = otlpPrefix + name
		}
		return strings.TrimSpace(e(variable)), variable
	}
	endpoint, endpointVariable := get("ENDPOINT")
	if !e.exportsOTLP(signal, endpoint) {
		return nil, nil
	}

	protocol, protocolErr := parseProtocol(get("PROTOCOL"))
	insecure, _ := get("INSECURE")
	address := collectorURL(endpoint, protocol, strings.EqualFold(insecure, "true"))
	addressErr := checkURL(address, endpointVariable)
	headers, headersErr := parseHeaders(get("HEADERS"))
	timeout, timeoutErr := parseTimeout(get("TIMEOUT"))
	tlsConfig, tlsErr := collectorTLS(get)
	if err := errors.Join(protocolErr, addressErr, headersErr, timeoutErr, tlsErr); err != nil {
		return nil, err
	}

	compression, _ := get("COMPRESSION")
	return &Collector{
		HTTPOptions: HTTPOptions{
			URL:      address,
			ExactURL: endpointVariable != otlpPrefix+"ENDPOINT",
			Protocol: protocol,
			Headers:  headers,
			Gzip:     strings.EqualFold(compression, "gzip"),
			TLS:      tlsConfig,
		},
		Timeout: timeout,
	}, nil
}

// exportsOTLP reports whether a signal goes to a collector. Traces need only an endpoint. Logs also need
// OTEL_LOGS_EXPORTER=otlp, because they have personal data.
func (e Environment) exportsOTLP(signal, endpoint string) bool {
	if strings.EqualFold(e("OTEL_SDK_DISABLED"), "true") {
		return false
	}
	isSeparator := func(c rune) bool { return c == ',' || c == ' ' }
	exporters := strings.FieldsFunc(strings.ToLower(e("OTEL_"+signal+"_EXPORTER")), isSeparator)
	if len(exporters) == 0 {
		return signal == "TRACES" && endpoint != ""
	}
	return slices.Contains(exporters, "otlp")
}

func parseProtocol(value, variable string) (string, error) {
	switch protocol := strings.ToLower(value); protocol {
	case "", "grpc", "http/protobuf":
		return protocol, nil
	case "http/json": // every receiver of OTLP/HTTP reads protobuf
		return "http/protobuf", nil
	}
	return "", fmt.Errorf("%s is %q: write grpc or http/protobuf", variable, value)
}

// collectorURL completes an endpoint that is empty or has no scheme.
func collectorURL(endpoint, protocol string, insecure bool) string {
	switch {
	case endpoint == "" && protocol == "grpc":
		return "http://localhost:4317"
	case endpoint == "":
		return "http://localhost:4318"
	case strings.Contains(endpoint, "://"):
		return endpoint
	case insecure:
		return "http://" + endpoint
	}
	return "https://" + endpoint
}

func checkURL(address, variable string) error {
	u, err := url.Parse(address)
	if err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https") {
		return nil
	}
	return fmt.Errorf("%s is not an address: write it as http://collector:4318", variable)
}

func parseHeaders(text, variable string) (map[string]string, error) {
	headers, err := pairs(variable, text)
	errs := []error{err}
	for name, value := range headers {
		if !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			errs = append(errs, fmt.Errorf("%s has what is not a header field: write name=value,name=value", variable))
		}
	}
	return headers, errors.Join(errs...)
}

func parseTimeout(value, variable string) (time.Duration, error) {
	if value == "" {
		return 0, nil
	}
	ms, err := strconv.ParseUint(value, 10, 31)
	if err != nil {
		return 0, fmt.Errorf("%s is %q: write a number of milliseconds", variable, value)
	}
	return time.Duration(ms) * time.Millisecond, nil
}

func collectorTLS(get func(name string) (value, variable string)) (callout.TLS, error) {
	ca, caVariable := get("CERTIFICATE")
	if _, err := (callout.TLS{CA: ca}).Config(); err != nil {
		return callout.TLS{}, fmt.Errorf("%s: %w", caVariable, err)
	}
	cert, certVariable := get("CLIENT_CERTIFICATE")
	key, _ := get("CLIENT_KEY")
	files := callout.TLS{CA: ca, Cert: cert, Key: key}
	if _, err := files.Config(); err != nil {
		return callout.TLS{}, fmt.Errorf("%s: %w", certVariable, err)
	}
	return files, nil
}

// Resource returns the attributes that describe this process, replaced by those of labels. After an error, it
// leaves out OTEL_RESOURCE_ATTRIBUTES, as the specification says.
func (e Environment) Resource(labels map[string]string) (map[string]string, error) {
	const variable = "OTEL_RESOURCE_ATTRIBUTES"
	all, err := pairs(variable, e(variable))
	if name := e("OTEL_SERVICE_NAME"); name != "" {
		all["service.name"] = name
	}
	maps.Copy(all, labels)
	return all, err
}

// Sample returns the share of new traces that are sampled: fallback without a sampler, and after an error.
func (e Environment) Sample(fallback float64) (float64, error) {
	sampler := e("OTEL_TRACES_SAMPLER")
	switch strings.TrimPrefix(strings.ToLower(sampler), "parentbased_") {
	case "":
		return fallback, nil
	case "always_on":
		return 1, nil
	case "always_off":
		return 0, nil
	case "traceidratio":
		text := cmp.Or(e("OTEL_TRACES_SAMPLER_ARG"), "1")
		if share, err := strconv.ParseFloat(text, 64); err == nil && share >= 0 && share <= 1 {
			return share, nil
		}
		return fallback, fmt.Errorf("OTEL_TRACES_SAMPLER_ARG is %q: write a number from 0 to 1", text)
	}
	return fallback, fmt.Errorf("OTEL_TRACES_SAMPLER is %q: write always_on, always_off or traceidratio", sampler)
}

// pairs reads name=value,name=value with percent-encoded values. After an error, the map is empty.
func pairs(variable, text string) (map[string]string, error) {
	all := map[string]string{}
	for pair := range strings.SplitSeq(text, ",") {
		if strings.TrimSpace(pair) == "" {
			continue
		}
		name, value, ok := strings.Cut(pair, "=")
		value, err := url.PathUnescape(strings.TrimSpace(value))
		name = strings.TrimSpace(name)
		if !ok || name == "" || err != nil {
			clear(all)
			return all, fmt.Errorf("%s cannot be read: write name=value,name=value, and %% as %%25", variable)
		}
		all[name] = value
	}
	return all, nil
}
