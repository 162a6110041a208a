# promtool test rules *_test.yaml
rule_files: [rules.yaml]
evaluation_interval: 30s
tests:
  - interval: 30s
    input_series:
      - {series: 'up{job="sluice",instance="a"}', values: '1x10 0x20 1x30'}
      - {series: 'sluice_requests_total{route="r",class="5xx"}', values: '0x10 0+10x20 200x40'}
      - {series: 'sluice_requests_total{route="r",class="2xx"}', values: '0+90x70'}
      - {series: 'sluice_outcomes_total{route="r",outcome="failed"}', values: '0+20x30 600x40'}
      - {series: 'sluice_outcomes_total{route="r",outcome="call_error"}', values: '0+50x30 1500x40'}
      - {series: 'sluice_alert_signal{kind="node_lost",about="gw-3",instance="gw-1"}', values: '_x10 1x10 stale'}
      - {series: 'sluice_alert_signal{kind="node_lost",about="gw-3",instance="gw-2"}', values: '_x10 1x10 stale'}
      - {series: 'sluice_alert_signal{kind="node_lost",about="gw-1",instance="gw-3"}', values: '_x10 1x10 stale'}
      - {series: 'sluice_upstream_state{service="s",upstream="u",state="unhealthy"}', values: '0x10 1x10 0x40'}
      - {series: 'sluice_config_last_reload_success', values: '1x10 0x10 1x40'}
    alert_rule_test:
      - {eval_time: 4m, alertname: SluiceNodeDown, exp_alerts: []}
      - eval_time: 8m
        alertname: SluiceNodeDown
        exp_alerts: [{exp_labels: {severity: page, job: sluice, instance: a}, exp_annotations: {summary: "Prometheus cannot scrape node a", command: "sluice status"}}]
      - {eval_time: 17m, alertname: SluiceNodeDown, exp_alerts: []}
      - eval_time: 15m
        alertname: SluiceHighErrorRate
        exp_alerts: [{exp_labels: {severity: page, rule: error_rate, route: r}, exp_annotations: {summary: "route r fails with 5xx for 10% of requests", command: "sluice logs --since 15m --route 'r' --status 5xx", runbook_url: "docs/alerts.md#error_rate"}}]
      - {eval_time: 25m, alertname: SluiceHighErrorRate, exp_alerts: []}
      - eval_time: 15m
        alertname: SluiceFailedCalls
        exp_alerts: [{exp_labels: {severity: page, route: r}, exp_annotations: {summary: "20% of the requests on route r are calls that fail with the status 200", command: "sluice logs --since 15m --grep outcome.:.failed", runbook_url: "docs/alerts.md#error_rate"}}]
      - eval_time: 15m
        alertname: SluiceToolErrors
        exp_alerts: [{exp_labels: {severity: ticket, route: r}, exp_annotations: {summary: "50% of the requests on route r are MCP calls that end with an error", command: "sluice logs --since 15m --grep outcome.:.call_error", runbook_url: "docs/alerts.md#error_rate"}}]
      - {eval_time: 25m, alertname: SluiceFailedCalls, exp_alerts: []}
      - eval_time: 8m
        alertname: SluiceNodeLost
        exp_alerts:
          - {exp_labels: {severity: page, rule: node_lost, about: gw-3}, exp_annotations: {summary: "gw-1, gw-2 cannot reach node gw-3", command: "sluice status", runbook_url: "docs/alerts.md#node_lost"}}
          - {exp_labels: {severity: page, rule: node_lost, about: gw-1}, exp_annotations: {summary: "gw-3 cannot reach node gw-1", command: "sluice status", runbook_url: "docs/alerts.md#node_lost"}}
      - {eval_time: 15m, alertname: SluiceNodeLost, exp_alerts: []}
      - eval_time: 8m
        alertname: SluiceUpstreamDown
        exp_alerts: [{exp_labels: {severity: page, rule: upstream_down, service: s, upstream: u}, exp_annotations: {summary: "upstream u of service s is down for 1 of the nodes", command: "sluice logs --since 15m --status '>=502'", runbook_url: "docs/alerts.md#upstream_down"}}]
      - {eval_time: 15m, alertname: SluiceUpstreamDown, exp_alerts: []}
      - eval_time: 8m
        alertname: SluiceConfigRejected
        exp_alerts: [{exp_labels: {severity: ticket, rule: config_refused}, exp_annotations: {summary: "node  rejected the new configuration, so the previous one stays in force", command: "sluice status", runbook_url: "docs/alerts.md#config_refused"}}]
      - {eval_time: 15m, alertname: SluiceConfigRejected, exp_alerts: []}
  - interval: 30s
    input_series:
      - {series: 'sluice_request_seconds_bucket{route="r",le="5"}', values: '0x160'}
      - {series: 'sluice_request_seconds_bucket{route="r",le="10"}', values: '0+10x40 400x120'}
      - {series: 'sluice_request_seconds_bucket{route="r",le="+Inf"}', values: '0+10x40 400x120'}
      - {series: 'sluice_request_seconds_count{route="r"}', values: '0+10x40 400x120'}
      - {series: 'sluice_requests_total{route="r",class="4xx"}', values: '0+1200x160'}
      - {series: 'sluice_redis_up{instance="1"}', values: '1x10 0x30 1x120'}
      - {series: 'sluice_redis_up{instance="2"}', values: '1x10 0x30 1x120'}
      - {series: 'sluice_store_up{engine="postgres",instance="1"}', values: '1x10 0x30 1x120'}
      - {series: 'sluice_disk_used_ratio{instance="1",path="/data"}', values: '.5x10 .95x40 .5x120'}
      - {series: 'sluice_upstream_panic{service="s",instance="1"}', values: '0x10 1x30 0x120'}
      - {series: 'sluice_redis_seconds_bucket{le="0.02"}', values: '0x160'}
      - {series: 'sluice_redis_seconds_bucket{le="0.05"}', values: '0+10x40 400x120'}
      - {series: 'sluice_redis_seconds_bucket{le="+Inf"}', values: '0+10x40 400x120'}
      - {series: 'sluice_overhead_seconds_bucket{le="0.005"}', values: '0x160'}
      - {series: 'sluice_overhead_seconds_bucket{le="0.01"}', values: '0+10x40 400x120'}
      - {series: 'sluice_overhead_seconds_bucket{le="+Inf"}', values: '0+10x40 400x120'}
      - {series: 'sluice_route_refusals_total{route="r",status="401"}', values: '0+600x40 24000x120'}
      - {series: 'sluice_tenant_responses_total{tenant="p",status="429"}', values: '0+50x40 2000x120'}
      - {series: 'sluice_tenant_responses_total{tenant="p",status="200"}', values: '0+50x160'}
      - {series: 'sluice_tenant_route_requests_total{tenant="p",route="r",class="5xx"}', values: '0+50x40 2000x120'}
      - {series: 'sluice_tenant_route_requests_total{tenant="p",route="r",class="2xx"}', values: '0+50x160'}
      - {series: 'sluice_alert_signal{kind="credential_banned",about="key=k1",instance="1"}', values: '1x40 _x10 stale'}
      - {series: 'sluice_alert_signal{kind="credential_banned",about="key=k1",instance="2"}', values: '1x40 _x10 stale'}
      - {series: 'sluice_alert_signal{kind="credential_suspected",about="subject=o''neil",instance="2"}', values: '1x40 _x10 stale'}
      - {series: 'sluice_alert_signal{kind="memory",instance="1"}', values: '.95x40 .5x120'}
      - {series: 'sluice_alert_signal{kind="certificate",about="n"}', values: '595800x150 9000000x10'}
      - {series: 'sluice_certificate_not_after_seconds{name="renewed in time"}', values: '576000x160'}
      - {series: 'sluice_config_info{hash="a",instance="1"}', values: '1x160'}
      - {series: 'sluice_config_info{hash="b",instance="2"}', values: '1x40 _x10 stale'}
      - {series: 'sluice_log_dropped_total{sink="access"}', values: '0+6x40 240x120'}
    alert_rule_test:
      - eval_time: 15m
        alertname: SluiceSlowResponses
        exp_alerts: [{exp_labels: {severity: ticket, rule: p99, route: r}, exp_annotations: {summary: "route r takes 9.95s at p99", command: "sluice logs --since 15m --route 'r' --slower-than 4000ms", runbook_url: "docs/alerts.md#p50-p90-p95-p99"}}]
      - {eval_time: 40m, alertname: SluiceSlowResponses, exp_alerts: []}
      - eval_time: 15m
        alertname: SluiceOverheadHigh
        exp_alerts: [{exp_labels: {severity: ticket}, exp_annotations: {summary: "sluice adds 9.95ms to requests at p99", command: "sluice top --window 5m"}}]
      - {eval_time: 40m, alertname: SluiceOverheadHigh, exp_alerts: []}
      - eval_time: 15m
        alertname: SluiceAuthFailures
        exp_alerts: [{exp_labels: {severity: ticket, rule: auth_failures}, exp_annotations: {summary: "50% of the requests are rejected with 401", command: "sluice logs --since 15m --status 401", runbook_url: "docs/alerts.md#auth_failures"}}]
      - {eval_time: 40m, alertname: SluiceAuthFailures, exp_alerts: []}
      - eval_time: 15m
        alertname: SluiceTenantErrors
        exp_alerts: [{exp_labels: {severity: ticket, rule: tenant_errors, tenant: p, route: r}, exp_annotations: {summary: "tenant p is affected: route r fails with 5xx for 50% of its requests", command: "sluice logs --since 15m --tenant 'p' --route 'r' --status 5xx", runbook_url: "docs/alerts.md#error_rate"}}]
      - eval_time: 5m
        alertname: SluiceCredentialBanned
        exp_alerts: [{exp_labels: {severity: ticket, rule: credential_banned, about: key=k1}, exp_annotations: {summary: "the detector banned the credential key=k1: it is rejected on all routes", command: "sluice ban list --source detector", runbook_url: "docs/alerts.md#credential_banned"}}]
      - {eval_time: 40m, alertname: SluiceCredentialBanned, exp_alerts: []}
      - eval_time: 5m
        alertname: SluiceCredentialSuspected
        exp_alerts: [{exp_labels: {severity: ticket, rule: credential_banned, about: "subject=o'neil"}, exp_annotations: {summary: "the credential subject=o'neil has many firewall findings, and the detector has not banned it: ban it if they are attacks", command: "sluice ban create 'subject=o'\\''neil' --for 1d --reason attacks", runbook_url: "docs/alerts.md#credential_banned"}}]
      - {eval_time: 40m, alertname: SluiceCredentialSuspected, exp_alerts: []}
      - eval_time: 15m
        alertname: SluiceMemoryFilling
        exp_alerts: [{exp_labels: {severity: page, rule: memory, instance: "1"}, exp_annotations: {summary: "node 1 uses 95% of its memory", command: "sluice status", runbook_url: "docs/alerts.md#memory"}}]
      - {eval_time: 40m, alertname: SluiceMemoryFilling, exp_alerts: []}
      - eval_time: 18m
        alertname: SluiceLimitViolations
        exp_alerts: [{exp_labels: {severity: info, rule: limit_violations, tenant: p}, exp_annotations: {summary: "50% of the requests of tenant p exceed a rate limit (429)", command: "sluice tenant get --by subject,key 'p'", runbook_url: "docs/alerts.md#limit_violations"}}]
      - {eval_time: 40m, alertname: SluiceLimitViolations, exp_alerts: []}
      - eval_time: 70m
        alertname: SluiceCertificateExpiring
        exp_alerts: [{exp_labels: {severity: ticket, rule: certificate, name: n}, exp_annotations: {summary: "the certificate of n or its chain expires in 6d 21h 30m 0s", command: "sluice check", runbook_url: "docs/alerts.md#certificate"}}]
      - {eval_time: 77m, alertname: SluiceCertificateExpiring, exp_alerts: []}
      - eval_time: 10m
        alertname: SluiceRedisDown
        exp_alerts: [{exp_labels: {severity: ticket, rule: redis_down}, exp_annotations: {summary: "2 of the nodes cannot use Redis", command: "sluice status --verbose", runbook_url: "docs/alerts.md#redis_down"}}]
      - {eval_time: 25m, alertname: SluiceRedisDown, exp_alerts: []}
      - eval_time: 10m
        alertname: SluiceStoreDown
        exp_alerts: [{exp_labels: {severity: ticket, rule: store_down, engine: postgres}, exp_annotations: {summary: "1 of the nodes cannot use the database (postgres), so changes are rejected there", command: "sluice status", runbook_url: "docs/alerts.md#store_down"}}]
      - {eval_time: 25m, alertname: SluiceStoreDown, exp_alerts: []}
      - eval_time: 20m
        alertname: SluiceDiskFilling
        exp_alerts: [{exp_labels: {severity: page, rule: disk, instance: "1", path: /data}, exp_annotations: {summary: "the disk of /data on 1 is 95% full", command: "df -h '/data'", runbook_url: "docs/alerts.md#disk"}}]
      - {eval_time: 40m, alertname: SluiceDiskFilling, exp_alerts: []}
      - eval_time: 10m
        alertname: SluiceNoUpstream
        exp_alerts: [{exp_labels: {severity: page, service: s}, exp_annotations: {summary: "no upstream of service s is available", command: "sluice logs --since 15m --status '>=502'"}}]
      - {eval_time: 25m, alertname: SluiceNoUpstream, exp_alerts: []}
      - eval_time: 15m
        alertname: SluiceRedisSlow
        exp_alerts: [{exp_labels: {severity: ticket}, exp_annotations: {summary: "Redis takes 49.7ms at p99", command: "sluice status --verbose"}}]
      - {eval_time: 40m, alertname: SluiceRedisSlow, exp_alerts: []}
      - eval_time: 15m
        alertname: SluiceConfigDrift
        exp_alerts: [{exp_labels: {severity: ticket, rule: config_drift}, exp_annotations: {summary: "the nodes of version  have different configurations", command: "sluice status", runbook_url: "docs/alerts.md#config_drift"}}]
      - {eval_time: 40m, alertname: SluiceConfigDrift, exp_alerts: []}
      - eval_time: 15m
        alertname: SluiceLogsDropped
        exp_alerts: [{exp_labels: {severity: ticket, rule: logs_dropped, sink: access}, exp_annotations: {summary: "the log access drops lines", command: "sluice status", runbook_url: "docs/alerts.md#logs_dropped"}}]
      - {eval_time: 40m, alertname: SluiceLogsDropped, exp_alerts: []}
  # Only a certificate that clients get pages, and only the component with lost counts.
  - interval: 30s
    input_series:
      - {series: 'sluice_alert_signal{kind="certificate",about="old.example",instance="1"}', values: '-60x30'}
      - {series: 'sluice_alert_signal{kind="certificate_expired",about="api.example",instance="1"}', values: '_x10 1x10 stale'}
      - {series: 'sluice_alert_signal{kind="degraded",about="geoip",instance="1"}', values: '1x30'}
      - {series: 'sluice_alert_signal{kind="degraded",about="limits lost",instance="1"}', values: '_x10 1x10 stale'}
    alert_rule_test:
      - {eval_time: 4m, alertname: SluiceCertificateExpired, exp_alerts: []}
      - eval_time: 8m
        alertname: SluiceCertificateExpired
        exp_alerts: [{exp_labels: {severity: page, rule: certificate_expired, about: api.example}, exp_annotations: {summary: "clients get the expired certificate of api.example from 1 of the nodes", command: "sluice status", runbook_url: "docs/alerts.md#certificate_expired"}}]
      - {eval_time: 17m, alertname: SluiceCertificateExpired, exp_alerts: []}
      - {eval_time: 4m, alertname: SluiceLimitsLost, exp_alerts: []}
      - eval_time: 8m
        alertname: SluiceLimitsLost
        exp_alerts: [{exp_labels: {severity: page, rule: limits_lost}, exp_annotations: {summary: "tenants get 429 for a whole window, because the counts of their quotas were lost: start the lost nodes if you can, then run sluice cluster loss lift", command: "sluice cluster loss lift", runbook_url: "docs/alerts.md#limits_lost"}}]
      - {eval_time: 12m, alertname: SluiceLimitsLost, exp_alerts: []}
  # A tenth of the requests fail on both routes: four in five minutes, and six.
  - interval: 30s
    input_series:
      - {series: 'sluice_requests_total{route="few",class="5xx"}', values: '0+0.4x30'}
      - {series: 'sluice_requests_total{route="few",class="2xx"}', values: '0+3.6x30'}
      - {series: 'sluice_requests_total{route="more",class="5xx"}', values: '0+0.6x30'}
      - {series: 'sluice_requests_total{route="more",class="2xx"}', values: '0+5.4x30'}
    promql_expr_test:
      - expr: count by (route) (ALERTS{alertname="SluiceHighErrorRate"})
        eval_time: 12m
        exp_samples: [{labels: '{route="more"}', value: 1}]
  # The 503s of own_queue count as 4xx, so the command for 5xx leaves them out.
  - interval: 30s
    input_series:
      - {series: 'sluice_requests_total{route="r",class="5xx"}', values: '0+10x20'}
      - {series: 'sluice_requests_total{route="r",class="4xx"}', values: '0+90x20'}
      - {series: 'sluice_outcomes_total{route="r",outcome="own_queue"}', values: '0+90x20'}
    alert_rule_test:
      - eval_time: 8m
        alertname: SluiceHighErrorRate
        exp_alerts:
          - exp_labels: {severity: page, rule: error_rate, route: r}
            exp_annotations:
              summary: "route r fails with 5xx for 10% of requests"
              command: |-
                sluice logs --since 15m --route 'r' --status 5xx --grep '"origin":"[^"]*","(duration_ms|outcome":"[^o])'
              runbook_url: "docs/alerts.md#error_rate"
  # Only the nodes' signal counts, because it leaves out a certificate that is renewed in time.
  - interval: 1m
    input_series:
      - {series: 'sluice_alert_signal{instance="1",kind="certificate",about="old"}', values: '87300x20'}
      - {series: 'sluice_certificate_not_after_seconds{instance="2",name="renewed in time"}', values: '87300x20'}
    promql_expr_test:
      - expr: count by (name) (ALERTS{alertname="SluiceCertificateExpiring",alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{name="old"}', value: 1}]
