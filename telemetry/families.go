package telemetry

import (
	"cmp"
	"slices"
)

// Family describes one metric, for /metrics and for the table in docs/reference/metrics.md.
type Family struct {
	Name   string
	Type   string // counter, gauge or histogram
	Labels []string
	Help   string // one sentence
}

const (
	typeCounter   = "counter"
	typeGauge     = "gauge"
	typeHistogram = "histogram"
)

// families has all metrics of sluice. A metric without a row here cannot be exported. The library names and exports
// those of the Go runtime and of the process (go_, process_).
//
// families is sorted by name. To add a metric that another package counts, add its
// row and emit it from a collector ([Metrics.Collect]).
var families = []Family{
	{"sluice_acme_orders_total", typeCounter, []string{"result"}, "Orders of this node for certificates by ACME: issued or failed."},
	{"sluice_admin_login_failures_total", typeCounter, nil, "Calls of the admin API with an invalid token."},
	{"sluice_alert_evaluations_total", typeCounter, nil, "Evaluations of all alert rules by this node; one node of a cluster evaluates at a time."},
	{"sluice_alert_notifications_total", typeCounter, []string{"receiver", "result"}, "Notifications to receivers of alerts by this node: sent or failed; failed ones are retried."},
	{"sluice_alert_signal", typeGauge, []string{"kind", "about"}, "The value that alert rules of the kind are compared with, as this node knows it: attacks, bans, credential_banned, credential_suspected, bypass, memory, open_files, node_lost, limits_alone, certificate, certificate_expired, acme, domain_given_up, billing, billing_id or degraded; about names the credential, the bypass, the lost node, the certificate, the domain, the export with a reason, or the component."},
	{"sluice_alerts", typeGauge, []string{"rule", "state"}, "Alerts of the cluster by rule and state: pending, firing or recovering. The same on every node."},
	{"sluice_allowances", typeGauge, []string{"kind"}, "Ban exceptions, by kind: address, tenant, subject or key."},
	{"sluice_auth_failures_total", typeCounter, []string{"method", "reason"}, "Credentials that were rejected."},
	{"sluice_auth_total", typeCounter, []string{"method"}, "Requests by how the caller was identified: jwt, key, certificate, session, authorizer or anonymous."},
	{"sluice_authorizer_answers_total", typeCounter, []string{"authorizer", "result", "source"}, "Responses of an authorizer: allowed, refused, or failed (none in time, or none that can be used); from the service or from the cache."},
	{"sluice_authorizer_seconds_total", typeCounter, []string{"authorizer"}, "Total time of waiting for the authorizer; divide it by the responses from the service for the mean."},
	{"sluice_bans", typeGauge, []string{"kind", "source"}, "Bans in force on this node, by kind of target and by source: operator or detector."},
	{"sluice_budget_used_ratio", typeGauge, []string{"tenant", "limit"}, "Share of a tenant's budget that the cluster has spent, for limits whose cost comes from the response. For the 200 fullest budgets of tenants that the node has seen."},
	{"sluice_build_info", typeGauge, []string{"version", "revision", "go"}, "Always 1; the labels say what this binary was built from."},
	{"sluice_capacity", typeGauge, []string{"service"}, "Requests that the service may get at once from this node; only for services whose capacity is a total."},
	{"sluice_capacity_abandoned", typeGauge, nil, "Calls that keep a slot of capacity.per_tenant after their clients have left. Above 4,096, further ones are cancelled."},
	{"sluice_capacity_per_tenant", typeGauge, []string{"service"}, "Requests of each tenant or anonymous address that the service may get at once from this node; only for services with capacity.per_tenant."},
	{"sluice_capacity_refused_total", typeCounter, []string{"service", "reason"}, "Requests that got 503 because the service was busy, or with per_tenant their tenant's slots: the queue was full (full), or no slot became free in time (late)."},
	{"sluice_capacity_used", typeGauge, []string{"service"}, "Requests of this node that the service works on, of all tenants together."},
	{"sluice_capacity_wait_seconds", typeHistogram, nil, "How long requests waited in the queue of a busy service."},
	{"sluice_capacity_waiting", typeGauge, []string{"service"}, "Requests in the queue of the service. With per_tenant, each waits only behind those of its own tenant."},
	{"sluice_certificate_not_after_seconds", typeGauge, []string{"name"}, "Unix time at which the certificate served for the name expires, or before it an intermediate that clients need."},
	{"sluice_cluster_clock_skew_seconds", typeGauge, []string{"peer"}, "How far the peer's wall clock is ahead of this node's."},
	{"sluice_cluster_members", typeGauge, []string{"state"}, "Members of the cluster as this node sees them: alive, suspect, dead or left."},
	{"sluice_cluster_node_info", typeGauge, []string{"node", "replica"}, "Always 1; the labels name this node and its incarnation."},
	{"sluice_config_info", typeGauge, []string{"hash", "version"}, "Always 1; the labels name the configuration in force and the binary's version. Nodes with different hashes have different configurations."},
	{"sluice_config_last_reload_success", typeGauge, nil, "1 when the last configuration that was read is in force, 0 when it was rejected and the previous one stays."},
	{"sluice_connections", typeGauge, []string{"listener", "protocol"}, "Open client connections."},
	{"sluice_connections_refused_total", typeCounter, []string{"listener", "reason"}, "Rejected connections: too many on the listener (max), too many from one address (per_address), or no PROXY header of a trusted proxy (proxy_header)."},
	{"sluice_degraded", typeGauge, []string{"what"}, "1 for each component that does not work while the node goes on serving; see /readyz for the reason."},
	{"sluice_detector_clients", typeGauge, nil, "Addresses, subjects and keys with recent failures, which the detector watches."},
	{"sluice_detector_findings_total", typeCounter, []string{"rule", "banned"}, "Findings of the detector, by rule and by whether a ban followed: yes or no."},
	{"sluice_detector_untold_total", typeCounter, nil, "Failures of clients that were not sent to the other nodes, because there were too many at once."},
	{"sluice_disk_free_bytes", typeGauge, []string{"path"}, "Space that is free on the disk of each directory that sluice writes to."},
	{"sluice_disk_used_ratio", typeGauge, []string{"path"}, "Share of the disk that is used, of each directory that sluice writes to."},
	{"sluice_domains", typeGauge, []string{"status"}, "Domains of tenants by status: waiting_for_dns, queued, failed, active or given_up. All nodes have the same numbers."},
	{"sluice_emergency_active", typeGauge, []string{"kind"}, "Emergency measures of operators that are in force, by kind: ban or bypass."},
	{"sluice_gossip_bytes_total", typeCounter, []string{"direction"}, "Bytes of gossip between nodes: in or out, encrypted."},
	{"sluice_gossip_dropped_total", typeCounter, []string{"reason"}, "Gossip that was not accepted."},
	{"sluice_gossip_lag_seconds", typeGauge, nil, "Greatest age at arrival of a replicated entry, within the last minute or two."},
	{"sluice_jwks_refreshed_timestamp_seconds", typeGauge, []string{"issuer"}, "Unix time of the last successful fetch of the issuer's keys."},
	{"sluice_kubernetes_connected", typeGauge, nil, "1 while changes of all kinds of objects arrive from Kubernetes' API server."},
	{"sluice_kubernetes_leader", typeGauge, nil, "1 on the node that writes the status of objects and the Services of Gateways."},
	{"sluice_kubernetes_routes", typeGauge, nil, "Routes that come from objects: one for each match of each rule."},
	{"sluice_kubernetes_translations_total", typeCounter, nil, "Translations of all objects. A change of endpoints needs none."},
	{"sluice_limit_address_counts_dropped_total", typeCounter, []string{"reason"}, "Requests, by their cost, that limits.share_addresses has not sent (full, unsent) or not counted on receipt (off, late, other_window, evicted); garbled counts messages."},
	{"sluice_limit_authority", typeGauge, []string{"state"}, "1 for the authority of limits: local, redis, home (owner nodes) or none."},
	{"sluice_limit_decisions_total", typeCounter, []string{"policy", "result", "zone"}, "Rate limit decisions: result is admit, refuse, shadow, bypass or exempt, zone is green, amber or red."},
	{"sluice_limit_durable", typeGauge, nil, "1 while used quota is written to disk, 0 while the disk fails: after a crash, quotas would then restart at zero. Absent when limits.durable is off."},
	{"sluice_limit_durable_bytes", typeGauge, nil, "Size of the file with used quota."},
	{"sluice_limit_durable_syncs_total", typeCounter, nil, "Times that the file was synced to disk."},
	{"sluice_limit_epoch", typeGauge, nil, "The old name of sluice_limit_term."},
	{"sluice_limit_fenced", typeGauge, nil, "1 while this node may not spend its tokens, because it has reached neither the authority nor a majority for 10 s."},
	{"sluice_limit_messages_dropped_total", typeCounter, []string{"reason"}, "Messages about limits that could not be read (garbled) or found a queue full (full)."},
	{"sluice_limit_overadmission_ratio", typeGauge, nil, "Greatest share by which a quota that this node owns is used or granted above its limit: above 0 for a window after a limit was lowered, and in the mode available."},
	{"sluice_limit_recalls_total", typeCounter, nil, "Requests of this node to others for idle tokens."},
	{"sluice_limit_reclaims_total", typeCounter, nil, "Times that this node found its tokens reclaimed, because it had been cut off."},
	{"sluice_limit_rights_total", typeCounter, []string{"direction"}, "The old name of sluice_limit_tokens_total."},
	{"sluice_limit_share_total", typeCounter, nil, "Tokens that this node has taken from its own share of quotas, because no authority responded (limits.partition: available)."},
	{"sluice_limit_takes_total", typeCounter, []string{"kind"}, "Messages to the authority: take asks for tokens, report only reports used and returned ones."},
	{"sluice_limit_term", typeGauge, nil, "Term of the authority of limits; it rises when the authority changes."},
	{"sluice_limit_tokens_total", typeCounter, []string{"direction"}, "Tokens that the authority has granted to this node, and that it has returned unused."},
	{"sluice_limit_wait_seconds", typeHistogram, nil, "How long requests waited for the authority of a limit when this node had no tokens left."},
	{"sluice_log_dropped_total", typeCounter, []string{"sink"}, "Log lines dropped: by the log itself (access, security, payload, process) because the disk or its reader was slow, full or broken, or by an output (access:loki) that could neither send nor buffer them."},
	{"sluice_log_output_up", typeGauge, []string{"sink"}, "1 when the last delivery of the log output succeeded, 0 when it failed."},
	{"sluice_log_queue_bytes", typeGauge, []string{"sink"}, "Log lines that wait in memory for the output."},
	{"sluice_log_sent_total", typeCounter, []string{"sink"}, "Log lines that the output accepted."},
	{"sluice_log_spilled_bytes", typeGauge, []string{"sink"}, "Log lines that wait on disk for the output."},
	{"sluice_memory_limit_bytes", typeGauge, nil, "Memory that the Go runtime may use: GOMEMLIMIT, or 80 % of the container's or machine's."},
	{"sluice_memory_live_bytes", typeGauge, nil, "Memory of the process without garbage. Load is shed above 85 % of sluice_memory_limit_bytes."},
	{"sluice_memory_shed_requests_total", typeCounter, nil, "Requests that got 503 while the node shed load."},
	{"sluice_memory_shedding", typeGauge, nil, "1 while the node sheds load, because its live memory is near the limit."},
	{"sluice_mirror_requests_total", typeCounter, []string{"service", "result"}, "Copies of requests for a mirror: answered; failed (no response, or 5xx); or not sent because too many were in flight (busy), or the body was too_large or incomplete."},
	{"sluice_openapi_failing", typeGauge, []string{"service"}, "1 while the OpenAPI document of the service cannot be fetched; the previous one stays in force, if there is one."},
	{"sluice_openapi_operations", typeGauge, []string{"service"}, "Operations of the service's OpenAPI document in force; 0 while there is none and requests are not validated."},
	{"sluice_operation_requests_total", typeCounter, []string{"service", "operation", "class"}, "Requests by the operation of the service's OpenAPI document, such as GET /items/{id}, or by the call of an MCP tool, and the class of the response."},
	{"sluice_operation_seconds_total", typeCounter, []string{"service", "operation"}, "Total time of these requests; divide it by their number for the mean."},
	{"sluice_outage_cut_off", typeGauge, nil, "Those of sluice_outage_voters that get no answer."},
	{"sluice_outage_voters", typeGauge, nil, "Active customers of the cluster that are usually answered. Only the node that evaluates alerts exports it."},
	{"sluice_outcomes_total", typeCounter, []string{"route", "outcome"}, "Requests whose HTTP status does not tell how they ended, by the access log's outcome: failed, call_error, input_required, cancelled, stopped or own_queue."},
	{"sluice_overhead_seconds", typeHistogram, []string{"listener"}, "Time that sluice added to a request: all of it, except waiting for the client and the upstream."},
	{"sluice_policies", typeGauge, []string{"kind"}, "Policies in force, by kind: tenant, tier (with those of the configuration), key, address_list, security_rule and alert_rule."},
	{"sluice_ready", typeGauge, nil, "1 when every readiness condition holds."},
	{"sluice_redis_errors_total", typeCounter, nil, "Pipelines to which Redis did not respond in time, or returned an error."},
	{"sluice_redis_problem", typeGauge, []string{"problem"}, "1 for the current problem of Redis: unreachable, timeout, tls, credentials, permission, read_only, out_of_memory, not_saving, loading, topology, resharding, format or other."},
	{"sluice_redis_seconds", typeHistogram, nil, "Time that Redis took to respond to one pipeline."},
	{"sluice_redis_up", typeGauge, nil, "1 while Redis works: it responds and can write."},
	{"sluice_request_bytes", typeHistogram, []string{"route"}, "Size of request bodies."},
	{"sluice_request_memory_bytes", typeGauge, nil, "Memory that the node holds for requests, of sluice_request_memory_limit_bytes."},
	{"sluice_request_memory_denied_total", typeCounter, []string{"use"}, "Reservations for which the budget had no room: required (503 or 502, unless a setting lets the message pass), or the skipped retry, mirror, detect, capture, length, compression or transfer."},
	{"sluice_request_memory_limit_bytes", typeGauge, nil, "The budget for requests: what the memory limit leaves, and at most node.request_memory."},
	{"sluice_request_seconds", typeHistogram, []string{"route"}, "Time from a request's head to the end of its response. For event streams, gRPC calls, WebSockets and other tunnels, it ends with the head of the response."},
	{"sluice_requests_total", typeCounter, []string{"route", "service", "method", "class"}, "Requests by status class. A 503 with the outcome own_queue counts as 4xx, here and in other metrics. Methods outside the nine standard ones count as other; health checks and requests that no route matched have route and service none."},
	{"sluice_response_bytes", typeHistogram, []string{"route"}, "Size of response bodies as sent."},
	{"sluice_retries_total", typeCounter, []string{"service"}, "Retries of requests."},
	{"sluice_retry_bodies_not_kept_total", typeCounter, []string{"service"}, "Idempotent requests whose body was streamed without a copy for a retry, because the node's memory for such copies was in use."},
	{"sluice_route_refusals_total", typeCounter, []string{"route", "status"}, "Responses with 401, 403 and 429 by route, of the 100 routes with live series; the others count as other."},
	{"sluice_security_events_total", typeCounter, []string{"kind", "action", "tenant"}, "Lines of the security log by kind and action, without the kind audit; tenants after the first few hundred count as other."},
	{"sluice_series_capped_total", typeCounter, []string{"family"}, "Requests counted as other, because a label had reached its maximum number of values."},
	{"sluice_session_events_total", typeCounter, []string{"application", "event"}, "What happened to browsers' sessions at this node: login, login_without_refresh, login_failed, userinfo_failed, expiry_ignored, logout, revocation_failed, backchannel_logout, frontchannel_logout, renewed, renewal_failed (it is tried again) or renewal_refused (the session ends)."},
	{"sluice_sessions", typeGauge, []string{"application"}, "Sessions of browsers in the cluster. The same on every node."},
	{"sluice_store_errors_total", typeCounter, []string{"engine"}, "Calls that the database did not respond to, or rejected."},
	{"sluice_store_seconds", typeHistogram, nil, "Time that one call of the database took, from the first attempt to the last."},
	{"sluice_store_up", typeGauge, []string{"engine"}, "1 when the database can be read and written. When it is 0, the current policies stay in force."},
	{"sluice_streams", typeGauge, []string{"kind", "generation"}, "Long-lived exchanges (event streams, gRPC calls, WebSockets, other tunnels) by the generation of their process. After an upgrade, the previous process is included until it has drained."},
	{"sluice_tenant_quota_used_ratio", typeGauge, []string{"tenant"}, "Share of the tenant's quota that the cluster has used; the same on every node within ten seconds. For the 200 tenants with live series, until an hour after their last request."},
	{"sluice_tenant_rejections_total", typeCounter, []string{"tenant"}, "Responses with 429, of the 1,000 tenants that get the most, until an hour after their last one; the others count as other."},
	{"sluice_tenant_requests_total", typeCounter, []string{"tenant", "class"}, "Requests by tenant and status class; tenants over the cap count as other."},
	{"sluice_tenant_responses_total", typeCounter, []string{"tenant", "status"}, "Responses by tenant and exact status, such as 429, of the 200 tenants with live series; other tenants and rare statuses count as other."},
	{"sluice_tenant_route_requests_total", typeCounter, []string{"tenant", "route", "class"}, "Requests by tenant, route and class of the response, of the 400 pairs that have live series; the others are left out."},
	{"sluice_tenant_seconds", typeHistogram, []string{"tenant"}, "Time from a request's head to the end of its response, to within a sixteenth, of the 200 tenants with live series; the others count as other."},
	{"sluice_tls_handshakes_failed_total", typeCounter, []string{"listener", "reason"}, "Failed TLS handshakes. The connection has merely ended with no_hello, client_left and timeout. One side has rejected it with client_alert, client_certificate, no_version, no_cipher, plain_http, untrusted_proxy and other."},
	{"sluice_unrouted_requests_total", typeCounter, []string{"route", "service", "method", "class"}, "The series of sluice_requests_total with the route none, without the health checks that sluice answers itself."},
	{"sluice_upgrade_total", typeCounter, []string{"result"}, "Upgrades of this node, over all generations and restarts: success, or failure, after which the former process went on."},
	{"sluice_upstream_address_exchanges_total", typeCounter, []string{"service", "upstream", "address"}, "Exchanges begun with one address of an upstream whose host is a name."},
	{"sluice_upstream_address_state", typeGauge, []string{"service", "upstream", "address", "state"}, "1 for the state that the address is in, as in sluice_upstream_state; an address that the name no longer has is absent."},
	{"sluice_upstream_ejections_total", typeCounter, []string{"service", "upstream"}, "Times that the circuit of the upstream opened: it was ejected for its errors."},
	{"sluice_upstream_failures_total", typeCounter, []string{"service", "upstream"}, "Exchanges in which the upstream failed, including responses with 502, 503 and 504."},
	{"sluice_upstream_inflight", typeGauge, []string{"service", "upstream"}, "Exchanges in flight with the upstream."},
	{"sluice_upstream_panic", typeGauge, []string{"service"}, "1 while no upstream of the service is available; requests are then sent to unavailable ones."},
	{"sluice_upstream_seconds", typeHistogram, []string{"service"}, "Time spent waiting for the service, all attempts together."},
	{"sluice_upstream_state", typeGauge, []string{"service", "upstream", "state"}, "1 for the state that the upstream is in: healthy, unhealthy (its checks fail, or it accepts no connections) or ejected (its circuit is open). For a name with several addresses, the best state of them."},
	{"sluice_usage_events_total", typeCounter, []string{"export", "result"}, "Usage events by what became of a try to send them: sent, refused, no_customer, or expired."},
	{"sluice_usage_events_waiting", typeGauge, []string{"export"}, "Usage events that the receiver has not taken yet. Only the node that sends them reports it."},
	{"sluice_usage_lost_requests_total", typeCounter, nil, "Requests that are missing in the usage, because the spool was full or damaged."},
	{"sluice_usage_spool_bytes", typeGauge, nil, "Usage of this process that is not in the database yet."},
	{"sluice_validation_requests_total", typeCounter, []string{"service", "operation", "action"}, "Requests that do not match the service's OpenAPI document, by operation (none: a path or method that it does not mention) and action: report or refuse."},
	{"sluice_waf_overload_total", typeCounter, nil, "Requests that could not be inspected because the firewall was busy (waf.engine); rejected or forwarded as waf.engine.overload says."},
	{"sluice_waf_requests_total", typeCounter, []string{"family", "tenant", "action"}, "Requests in which the firewall found something, by the family of the first rule (sqli, xss, rce, protocol… or own; limit, overload), tenant, and action: detect or block."},
	{"sluice_waf_response_seconds", typeHistogram, nil, "Time that the firewall took for a response (waf.responses), without waiting for its body."},
	{"sluice_waf_responses_total", typeCounter, []string{"family", "tenant", "action"}, "Responses in which the firewall found something, by the family of the first rule (disclosure and others, or own; limit: not inspected completely), tenant, and action: detect or block."},
	{"sluice_waf_rule_hits_total", typeCounter, []string{"rule"}, "Requests and responses in which a rule of the firewall matched, by rule id; rejected or not. Structural limits count as limit."},
	{"sluice_waf_seconds", typeHistogram, nil, "Time that the firewall took for a request, without waiting for its body."},
}

// familyOf returns the family with a name, which must exist.
func familyOf(name string) Family {
	i, ok := slices.BinarySearchFunc(families, name, func(f Family, name string) int {
		return cmp.Compare(f.Name, name)
	})
	if !ok {
		panic("BUG: metric " + name + " is not in the table of families")
	}
	return families[i]
}
