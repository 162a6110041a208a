//go:build integration && !drills

package test

import "time"

// make test repeats a few rounds and checks their median, which a busy machine hardly changes.
const spreadRounds, spreadPercentile = 5, 50

// drillTail is how long clients continue after the recovery, and drillTenants how many of them send three times their
// quota.
const drillTail, drillTenants = 4 * time.Second, 1

// drillPartition is the mode of drills that set none.
const drillPartition = "strict"

// TestCustomerDomainsInACluster adds so many domains, four for each tenant, and allows so many orders in five seconds.
const customerDomains, customerOrders = 24, 10
