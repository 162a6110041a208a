//go:build integration && drills

package test

import (
	"os"
	"strconv"
	"time"
)

// checksTimes makes tests fail for what a slow machine can cause. Run them on an idle one.
const checksTimes = true

// runsOlderReleases makes the tests of two versions run releases before the last one, too.
const runsOlderReleases = true

// make drills repeats so many rounds that the 99th percentile is meaningful.
const spreadRounds, spreadPercentile = 200, 99

// drillTail is how long clients continue after the recovery, and drillTenants how many of them send three times their
// quota: TAIL and TENANTS of make drills-long. drillPartition is the mode of the nodes: PARTITION of make drills and
// drills-long.
var (
	drillPartition = setting("SLUICE_DRILL_PARTITION", "strict", func(s string) (string, error) { return s, nil })
	drillTail      = setting("SLUICE_DRILL_TAIL", 4*time.Second, time.ParseDuration)
	drillTenants   = setting("SLUICE_DRILL_TENANTS", 1, strconv.Atoi)
)

// setting reads an environment variable.
func setting[T any](name string, otherwise T, parse func(string) (T, error)) T {
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	v, err := parse(text)
	if err != nil {
		panic(name + ": " + err.Error())
	}
	return v
}

// TestCustomerDomainsInACluster adds so many domains, four for each tenant, and allows so many orders in five seconds.
const customerDomains, customerOrders = 2000, 25
