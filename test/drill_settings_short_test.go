//go:build integration && !drills

package test

import "time"

// checksTimes is false, so tests check counts and order, and a slow machine fails none.
const checksTimes = false

// runsOlderReleases is false, so the tests of two versions run only the last release.
const runsOlderReleases = false

// Two rounds show that a change reaches all nodes. Their times are only logged.
const spreadRounds, spreadPercentile = 2, 50

// drillTail is how long clients continue after the recovery, and drillTenants how many of them send three times their
// quota.
const drillTail, drillTenants = 4 * time.Second, 1

// drillPartition is the mode of drills that set none.
const drillPartition = "strict"

// TestCustomerDomainsInACluster adds so many domains, four for each tenant, and allows so many orders in five seconds.
const customerDomains, customerOrders = 24, 10
