// Package bystander asks whether a customer who does nothing wrong loses a request. It runs examples/production, and
// disturbs it while four bystanders work: one with a token, one with an API key, one that saves 20 KB, and one on a
// WebSocket. The one with the key shares its address with the clumsy customers.
//
// A round plays one disturbance, or two at once. The judge shares no code with the product. It sees only what clients
// see and what the operator is told:
//
//  1. Every request of a bystander gets the service's response. Only a stop or an upgrade may close its WebSocket, with
//     the code 1001, and its first attempt to reconnect succeeds.
//  2. The troublemaker is stopped where the manual says so, and the nodes report a dependency that fails.
//  3. When the cause has gone, all nodes recover by themselves, and the bystanders' usage equals what they received.
//  4. Tenants share the service, the firewall and a node's memory fairly, as the order of responses and counts show.
//  5. A job with more workers than slots gets responses despite its timeout, and a job that fits loses no call.
//
// The only exception is knownLimit. The bystanders' latency is reported, and never judged. No round waits for the
// end of a troublemaker's automatic ban, which lasts minutes; each has tenants and addresses of its own instead.
//
// The package production lists how the example differs from a real installation. Beyond that:
//
//   - Clients have addresses in 127.0.0.0/8. The country database and the public denylist are made for these.
//   - api.yaml has a further service with HTTP/2, and routes to it below /bulk. Another has /account and /login.
//   - Three jobs with timeouts have a service each, with the example's capacity.
//   - FastAPI has further handlers at /poll and below /items/reports, which last until the test ends them, and a
//     public file.
//   - The disturbances country-filter and bad-file change the configuration, and put the shipped files back.
//   - The disturbance looping-user adds a tier with a limit for each user.
//   - After upgrades, the operator ends the streams of the old processes, and does not wait for drain_timeout.
//   - The issuer and the receiver of alerts stop and freeze at a proxy in front of them.
//
// A short run plays a few rounds in about a minute, or those that -play rotated-key,upgrade+flood names.
// make long SUITE=bystander plays seeded disturbances, alone and in pairs.
//
// # Deploys
//
// TestDeploysLoseNoRequest replaces the three nodes as an orchestrator does, all at once and one by one. New tasks have
// new names and empty disks. An old one gets SIGTERM when a new one is ready, and SIGKILL 10 s later, while a stream
// holds its drain. A revision with a wrong database password must never become ready, and is rolled back. After each
// deploy, two tenants must be able to use exactly the rest of their quotas. The last round restarts a node while the
// issuer is down. These things differ from the example, too:
//
//   - api.yaml has a further tier, of 500 requests an hour. Two of the four setups have limits.partition: strict,
//     and two have no section redis.
//   - HAProxy checks the addresses of all future tasks from the start, in place of an orchestrator that registers them.
//   - A task's cluster.join lists the three nodes that serve at its start, in place of a name in DNS. The test makes
//     its folder and its certificate, as the script prepare does for the first three.
//
// make long SUITE=bystander plays all rounds in a sample of the setups, and with MINUTES=20 in all. That needs a machine
// that is not overloaded, because strict rejects requests when Redis misses its timeout. A short run plays one deploy in
// the default mode without Redis, and the kill also waits until the node has handed over its counts and saved its usage.
package bystander
