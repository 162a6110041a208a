package conformance

import (
	"flag"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/gateway-api/conformance"
	report "sigs.k8s.io/gateway-api/conformance/apis/v1"
	"sigs.k8s.io/gateway-api/conformance/utils/suite"

	"sluice/test/external/conformance/clustertest"
)

var hurry = flag.Duration("hurry", 0, "shorten the suite's time-outs to this, so that a test fails sooner")

// TestConformance runs the official suite, with the features that the GatewayClass says it has. It writes its report
// beside the logs.
func TestConformance(t *testing.T) {
	install(t, "experimental", "replicas=2")
	options := conformance.DefaultOptions(t)
	options.GatewayClassName = "sluice"
	options.ReportOutputPath = filepath.Join(*logs, "report.yaml")
	options.Implementation = report.Implementation{
		Organization: "sluice", Project: "sluice", URL: "https://git.example/sluice", Version: version(t),
		Contact: []string{"CONTRIBUTING.md"},
	}
	options.ConformanceProfiles = []suite.ConformanceProfileName{
		suite.GatewayHTTPConformanceProfileName, suite.GatewayGRPCConformanceProfileName,
	}
	options.CleanupBaseResources = false // they end with the cluster
	options.UsableNetworkAddresses = address(clustertest.Reserved.Addr().Next().String())
	options.UnusableNetworkAddresses = address("203.0.113.99")
	if *hurry > 0 {
		for _, timeout := range reflect.ValueOf(&options.TimeoutConfig).Elem().Fields() {
			if d, ok := timeout.Interface().(time.Duration); ok {
				timeout.SetInt(int64(min(d, *hurry)))
			}
		}
		options.TimeoutConfig.NamespacesMustBeReady = max(*hurry, time.Minute)
	}
	conformance.RunConformanceWithOptions(t, options)
}

func address(ip string) []gatewayv1.GatewaySpecAddress {
	return []gatewayv1.GatewaySpecAddress{{Type: new(gatewayv1.IPAddressType), Value: ip}}
}

func version(t *testing.T) string {
	cmd := exec.Command("deploy/version.sh")
	cmd.Dir = "../../.."
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(out))
}
