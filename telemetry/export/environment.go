package export

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"sluice/internal/pemtext"
)

// Environment reads the OTEL_* variables of OpenTelemetry's specification; [os.Getenv] is one. Its errors name
// variables and never quote those that may be secret.
type Environment func(name string) string

// Collector is a receiver of OTLP that the environment names.
type Collector struct {
	HTTPOptions
	Timeout time.Duration // 0: the default
}

// Collector returns the collector of a signal, TRACES or LOGS; nil when there is none. Traces need only an
// endpoint. Logs also need OTEL_LOGS_EXPORTER=otlp, because they have personal data.
func (e Environment) Collector(signal string) (*Collector, error) {
	const prefix = "OTEL_EXPORTER_OTLP_"
	get := func(name string) (value, variable string) {
		if variable = prefix + signal + "_" + name; e(variable) == "" {
			variable = prefix + name
		}
		return strings.TrimSpace(e(variable)), variable
	}
	exporters := strings.FieldsFunc(strings.ToLower(e("OTEL_"+signal+"_EXPORTER")), func(c rune) bool {
		return c == ',' || c == ' '
	})
	endpoint, endpointVariable := get("ENDPOINT")
	implied := signal == "TRACES" && len(exporters) == 0 && endpoint != ""
	if strings.EqualFold(e("OTEL_SDK_DISABLED"), "true") || !implied && !slices.Contains(exporters, "otlp") {
		return nil, nil
	}
	c := &Collector{HTTPOptions: HTTPOptions{ExactURL: endpointVariable != prefix+"ENDPOINT"}}
	var errs []error
	protocol, variable := get("PROTOCOL")
	switch c.Protocol = strings.ToLower(protocol); c.Protocol {
	case "", "grpc", "http/protobuf":
	case "http/json": // every receiver of OTLP/HTTP reads protobuf
		c.Protocol = "http/protobuf"
	default:
		errs = append(errs, fmt.Errorf("%s is %q: write grpc or http/protobuf", variable, protocol))
	}
	switch insecure, _ := get("INSECURE"); {
	case endpoint == "" && c.Protocol == "grpc":
		c.URL = "http://localhost:4317"
	case endpoint == "":
		c.URL = "http://localhost:4318"
	case strings.Contains(endpoint, "://"):
		c.URL = endpoint
	case strings.EqualFold(insecure, "true"):
		c.URL = "http://" + endpoint
	default:
		c.URL = "https://" + endpoint
	}
	if u, err := url.Parse(c.URL); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		errs = append(errs, fmt.Errorf("%s is not an address: write it as http://collector:4318", endpointVariable))
	}
	headers, variable := get("HEADERS")
	var err error
	c.Headers, err = pairs(variable, headers)
	errs = append(errs, err)
	for name, value := range c.Headers {
		if !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			errs = append(errs, fmt.Errorf("%s has what is not a header field: write name=value,name=value", variable))
		}
	}
	compression, _ := get("COMPRESSION")
	c.Gzip = strings.EqualFold(compression, "gzip")
	if timeout, variable := get("TIMEOUT"); timeout != "" {
		ms, err := strconv.ParseUint(timeout, 10, 31)
		if c.Timeout = time.Duration(ms) * time.Millisecond; err != nil {
			errs = append(errs, fmt.Errorf("%s is %q: write a number of milliseconds", variable, timeout))
		}
	}
	c.TLS, err = collectorTLS(get)
	if err := errors.Join(append(errs, err)...); err != nil {
		return nil, err
	}
	return c, nil
}

func collectorTLS(get func(name string) (value, variable string)) (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if file, variable := get("CERTIFICATE"); file != "" {
		data, err := os.ReadFile(file)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", variable, err)
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(pemtext.Clean(data)) {
			return nil, fmt.Errorf("%s: %s holds no PEM certificate", variable, file)
		}
	}
	if file, variable := get("CLIENT_CERTIFICATE"); file != "" {
		key, _ := get("CLIENT_KEY")
		load := func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { // each time, as it may be renewed
			pair, err := tls.LoadX509KeyPair(file, cmp.Or(key, file))
			return &pair, err
		}
		if _, err := load(nil); err != nil {
			return nil, fmt.Errorf("%s: %w", variable, err)
		}
		config.GetClientCertificate = load
	}
	return config, nil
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
		if name = strings.TrimSpace(name); !ok || name == "" || err != nil {
			clear(all)
			return all, fmt.Errorf("%s cannot be read: write name=value,name=value, and %% as %%25", variable)
		}
		all[name] = value
	}
	return all, nil
}
