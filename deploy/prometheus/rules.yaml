# Alerts on sluice's metrics (docs/reference/metrics.md). The scrape job is called sluice.
#
# Rules with a label rule are generated from sluice's own default rules (docs/reference/alerts.md). The others exist
# only for Prometheus. They need Prometheus 2.42 or later.
#
# sluice:api_requests:* are the requests without the health checks that sluice answers itself. Those have the route
# none and the class 2xx or 5xx.
groups:
  - name: sluice-usual
    interval: 1m
    rules:
      - record: sluice:requests:rate1h
        expr: sum(rate(sluice_requests_total[1h]))
      - record: sluice:api_requests:rate1h
        expr: |
          sum (
              rate(sluice_requests_total{route!="none"}[1h])
            or rate(sluice_unrouted_requests_total[1h])
          )
      # The average of this time of day on the days of the last week for which there is data.
      - record: sluice:requests:usual
        expr: |
          avg without (day) (
              label_replace(sluice:api_requests:rate1h offset 1d, "day", "1", "", "")
            or label_replace(sluice:api_requests:rate1h offset 2d, "day", "2", "", "")
            or label_replace(sluice:api_requests:rate1h offset 3d, "day", "3", "", "")
            or label_replace(sluice:api_requests:rate1h offset 4d, "day", "4", "", "")
            or label_replace(sluice:api_requests:rate1h offset 5d, "day", "5", "", "")
            or label_replace(sluice:api_requests:rate1h offset 6d, "day", "6", "", "")
            or label_replace(sluice:api_requests:rate1h offset 7d, "day", "7", "", "")
          )
  - name: sluice
    rules:
      - record: sluice:api_requests:rate5m
        expr: |
          sum by (service, route, class) (
              rate(sluice_requests_total{route!="none"}[5m])
            or rate(sluice_unrouted_requests_total[5m])
          )
      - record: sluice:api_requests:increase5m
        expr: |
          sum by (service, route) (
              increase(sluice_requests_total{route!="none"}[5m])
            or increase(sluice_unrouted_requests_total[5m])
          )
      - record: sluice:api_requests:rate1d
        expr: |
          sum (
              rate(sluice_requests_total{route!="none"}[1d] offset 5m)
            or rate(sluice_unrouted_requests_total[1d] offset 5m)
          )

      # Generated from the default rules.
      - alert: SluiceOutage
        expr: |
          max(last_over_time(sluice_outage_cut_off[1m]) / last_over_time(sluice_outage_voters[1m]) > 0.5
            and last_over_time(sluice_outage_cut_off[1m]) >= 3)
        for: 2m
        keep_firing_for: 2m
        labels: {severity: page, rule: outage}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the customers that are usually answered get no answer"
          command: 'sluice logs --since 15m --status ''>=400'''
          runbook_url: 'docs/alerts.md#outage'
      - alert: SluiceHighErrorRate
        expr: |
          sum by (service, route) (sluice:api_requests:rate5m{class="5xx"}) / sum by (service, route) (sluice:api_requests:rate5m) > 0.05
            and sum by (service, route) (sluice:api_requests:increase5m) >= 20
            and sum by (service, route) (sluice:api_requests:rate5m{class="5xx"}) * 300 >= 5
        for: 2m
        keep_firing_for: 2m
        labels: {severity: page, rule: error_rate}
        annotations:
          summary: "route {{ $labels.route }} fails with 5xx for {{ $value | humanizePercentage }} of requests"
          command: 'sluice logs --since 15m --route ''{{ reReplaceAll "''" "" $labels.route }}'' --status 5xx{{ if query "sluice_outcomes_total{outcome=''own_queue''}" }} --grep ''"origin":"[^"]*","(duration_ms|outcome":"[^o])''{{ end }}'
          runbook_url: 'docs/alerts.md#error_rate'
      - alert: SluiceTenantErrors
        expr: |
          sum by (tenant, route) (rate(sluice_tenant_route_requests_total{class="5xx"}[5m])) / sum by (tenant, route) (rate(sluice_tenant_route_requests_total[5m])) > 0.05
            and sum by (tenant, route) (increase(sluice_tenant_route_requests_total[5m])) >= 20
        for: 2m
        keep_firing_for: 2m
        labels: {severity: ticket, rule: tenant_errors}
        annotations:
          summary: "tenant {{ $labels.tenant }} is affected: route {{ $labels.route }} fails with 5xx for {{ $value | humanizePercentage }} of its requests"
          command: 'sluice logs --since 15m --tenant ''{{ reReplaceAll "''" "" $labels.tenant }}'' --route ''{{ reReplaceAll "''" "" $labels.route }}'' --status 5xx{{ if query "sluice_outcomes_total{outcome=''own_queue''}" }} --grep ''"origin":"[^"]*","(duration_ms|outcome":"[^o])''{{ end }}'
          runbook_url: 'docs/alerts.md#error_rate'
      - alert: SluiceOperationErrors
        expr: |
          sum by (service, operation) (rate(sluice_operation_requests_total{class="5xx"}[5m])) / sum by (service, operation) (rate(sluice_operation_requests_total[5m])) > 0.05
            and sum by (service, operation) (increase(sluice_operation_requests_total[5m])) >= 20
        for: 2m
        keep_firing_for: 2m
        labels: {severity: ticket, rule: operation_errors}
        annotations:
          summary: "{{ $labels.operation }} of service {{ $labels.service }} fails with 5xx for {{ $value | humanizePercentage }} of requests"
          command: 'sluice logs --since 15m --operation ''{{ reReplaceAll "''" "" $labels.operation }}'' --status 5xx{{ if query "sluice_outcomes_total{outcome=''own_queue''}" }} --grep ''"origin":"[^"]*","(duration_ms|outcome":"[^o])''{{ end }}'
          runbook_url: 'docs/alerts.md#error_rate'
      - alert: SluiceSlowResponses
        expr: |
          histogram_quantile(0.99, sum by (le, route) (rate(sluice_request_seconds_bucket{route!="none"}[5m]))) > 5
            and sum by (route) (increase(sluice_request_seconds_count[5m])) >= 20
        for: 5m
        keep_firing_for: 5m
        labels: {severity: ticket, rule: p99}
        annotations:
          summary: "route {{ $labels.route }} takes {{ $value | humanizeDuration }} at p99"
          command: 'sluice logs --since 15m --route ''{{ reReplaceAll "''" "" $labels.route }}'' --slower-than 4000ms'
          runbook_url: 'docs/alerts.md#p50-p90-p95-p99'
      - alert: SluiceErrorsRise
        expr: |
          sum by (tenant, route) (rate(sluice_tenant_route_requests_total{class="5xx"}[5m])) / sum by (tenant, route) (rate(sluice_tenant_route_requests_total[5m]))
            / clamp_min(sum by (tenant, route) (rate(sluice_tenant_route_requests_total{class="5xx"}[1d] offset 5m)) / sum by (tenant, route) (rate(sluice_tenant_route_requests_total[1d] offset 5m))
            or 0 * sum by (tenant, route) (rate(sluice_tenant_route_requests_total{class="5xx"}[5m])) / sum by (tenant, route) (rate(sluice_tenant_route_requests_total[5m])), 0.002) > 5
            and sum by (tenant, route) (increase(sluice_tenant_route_requests_total{class="5xx"}[5m])) >= 5
        for: 2m
        labels: {severity: ticket, rule: error_rise}
        annotations:
          summary: "tenant {{ $labels.tenant }} is affected: route {{ $labels.route }} fails with 5xx at least {{ $value | humanize }} times as often as usual"
          command: 'sluice logs --since 15m --tenant ''{{ reReplaceAll "''" "" $labels.tenant }}'' --route ''{{ reReplaceAll "''" "" $labels.route }}'' --status 5xx{{ if query "sluice_outcomes_total{outcome=''own_queue''}" }} --grep ''"origin":"[^"]*","(duration_ms|outcome":"[^o])''{{ end }}'
          runbook_url: 'docs/alerts.md#error_rise'
      - alert: SluiceLatencyRise
        expr: |
          histogram_quantile(0.95, sum by (le, route) (rate(sluice_request_seconds_bucket{route!="none"}[5m])))
            / clamp_min(histogram_quantile(0.95, sum by (le, route) (rate(sluice_request_seconds_bucket{route!="none"}[1d] offset 5m))), 0.05) > 2
            and sum by (route) (increase(sluice_request_seconds_count[5m])) >= 20
        for: 3m
        labels: {severity: ticket, rule: latency_rise}
        annotations:
          summary: "route {{ $labels.route }} takes at least {{ $value | humanize }} times as long as usual at p95"
          command: 'sluice logs --since 15m --route ''{{ reReplaceAll "''" "" $labels.route }}'' --slower-than 80ms'
          runbook_url: 'docs/alerts.md#latency_rise'
      - alert: SluiceTrafficHigh
        expr: |
          (sum(sluice:api_requests:rate5m) or 0 * sum(rate(sluice_requests_total[5m]))) / sum(sluice:requests:usual) > 3
            and sum(sluice:requests:usual) * 300 >= 20
        for: 10m
        keep_firing_for: 10m
        labels: {severity: ticket, rule: traffic_high}
        annotations:
          summary: "traffic is {{ $value | humanizePercentage }} of what is usual at this hour"
          command: 'sluice top --window 5m'
          runbook_url: 'docs/alerts.md#traffic'
      - alert: SluiceTrafficLow
        expr: |
          (sum(sluice:api_requests:rate5m) or 0 * sum(rate(sluice_requests_total[5m]))) / sum(sluice:requests:usual) < 0.25
            and sum(sluice:requests:usual) * 300 >= 20
        for: 10m
        keep_firing_for: 10m
        labels: {severity: ticket, rule: traffic_low}
        annotations:
          summary: "traffic is {{ $value | humanizePercentage }} of what is usual at this hour"
          command: 'sluice top --window 5m'
          runbook_url: 'docs/alerts.md#traffic'
      - alert: SluiceClientErrors
        expr: |
          ((sum(rate(sluice_requests_total{class="4xx"}[5m])) or vector(0)) - (sum(rate(sluice_route_refusals_total{status=~"401|429"}[5m])) or vector(0))) / sum(sluice:api_requests:rate5m)
            - ((sum(rate(sluice_requests_total{class="4xx"}[1d] offset 5m)) or vector(0)) - (sum(rate(sluice_route_refusals_total{status=~"401|429"}[1d] offset 5m)) or vector(0))) / sum(sluice:api_requests:rate1d) > 0.2
            and sum(sluice:api_requests:increase5m) >= 20
        for: 1m
        keep_firing_for: 5m
        labels: {severity: ticket, rule: client_errors}
        annotations:
          summary: "requests that count as 4xx have risen by {{ $value | humanizePercentage }} of all requests: they were rejected, or their clients gave up or waited for their slots"
          command: 'sluice logs --since 15m --status ''>=400'' --grep ''("status":4(0[^1]|2[^9]|[^02])|"outcome":"own_queue")'''
          runbook_url: 'docs/alerts.md#client_errors'
      - alert: SluiceAuthRise
        expr: |
          sum(rate(sluice_route_refusals_total{status="401"}[5m])) * 60
            / clamp_min((sum(rate(sluice_route_refusals_total{status="401"}[1d] offset 5m)) or vector(0)) / sum(sluice:api_requests:rate1d) * sum(sluice:api_requests:rate5m) * 60, 5) > 5
        for: 1m
        keep_firing_for: 5m
        labels: {severity: ticket, rule: auth_rise}
        annotations:
          summary: "requests are rejected with 401 at least {{ $value | humanize }} times as often as before"
          command: 'sluice logs --since 15m --status 401'
          runbook_url: 'docs/alerts.md#auth_rise'
      - alert: SluiceAuthFailures
        expr: |
          sum(rate(sluice_route_refusals_total{status="401"}[5m])) / sum(sluice:api_requests:rate5m) > 0.2
            and sum(sluice:api_requests:increase5m) >= 10
        for: 5m
        keep_firing_for: 5m
        labels: {severity: ticket, rule: auth_failures}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests are rejected with 401"
          command: 'sluice logs --since 15m --status 401'
          runbook_url: 'docs/alerts.md#auth_failures'
      - alert: SluiceLimitViolations
        expr: |
          sum by (tenant) (rate(sluice_tenant_responses_total{status="429"}[5m])) / sum by (tenant) (rate(sluice_tenant_responses_total[5m])) > 0.2
            and sum by (tenant) (increase(sluice_tenant_responses_total[5m])) >= 20
        for: 5m
        keep_firing_for: 5m
        labels: {severity: info, rule: limit_violations}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests of tenant {{ $labels.tenant }} exceed a rate limit (429)"
          command: 'sluice tenant get --by subject,key ''{{ reReplaceAll "''" "" $labels.tenant }}'''
          runbook_url: 'docs/alerts.md#limit_violations'
      - alert: SluiceUpstreamDown
        expr: |
          sum by (service, upstream) (sluice_upstream_state{state!="healthy"}) > 0
        for: 1m
        labels: {severity: page, rule: upstream_down}
        annotations:
          summary: "upstream {{ $labels.upstream }} of service {{ $labels.service }} is down for {{ $value }} of the nodes"
          command: 'sluice logs --since 15m --status ''>=502'''
          runbook_url: 'docs/alerts.md#upstream_down'
      - alert: SluiceNodeLost
        expr: |
          max by (about) (sluice_alert_signal{kind="node_lost"}) > 0
        for: 1m
        labels: {severity: page, rule: node_lost}
        annotations:
          summary: "{{ range $i, $s := printf \"sluice_alert_signal{kind='node_lost',about=%q}\" $labels.about | query | sortByLabel \"instance\" }}{{ if $i }}, {{ end }}{{ $s.Labels.instance }}{{ end }} cannot reach node {{ $labels.about }}"
          command: 'sluice status'
          runbook_url: 'docs/alerts.md#node_lost'
      - alert: SluiceRedisDown
        expr: |
          count(sluice_redis_up == 0) > 0
        for: 1m
        labels: {severity: ticket, rule: redis_down}
        annotations:
          summary: "{{ $value }} of the nodes cannot use Redis"
          command: 'sluice status --verbose'
          runbook_url: 'docs/alerts.md#redis_down'
      - alert: SluiceStoreDown
        expr: |
          count by (engine) (sluice_store_up == 0) > 0
        for: 1m
        labels: {severity: ticket, rule: store_down}
        annotations:
          summary: "{{ $value }} of the nodes cannot use the database ({{ $labels.engine }}), so changes are rejected there"
          command: 'sluice status'
          runbook_url: 'docs/alerts.md#store_down'
      - alert: SluiceCertificateExpiring
        expr: |
          min by (name) (label_replace(sluice_alert_signal{kind="certificate"}, "name", "$1", "about", "(.*)")) < 604800
        for: 10m
        labels: {severity: ticket, rule: certificate}
        annotations:
          summary: "the certificate of {{ $labels.name }} or its chain expires in {{ $value | humanizeDuration }}"
          command: 'sluice check'
          runbook_url: 'docs/alerts.md#certificate'
      - alert: SluiceCertificateExpired
        expr: |
          sum by (about) (sluice_alert_signal{kind="certificate_expired"}) > 0
        for: 3m
        keep_firing_for: 5m
        labels: {severity: page, rule: certificate_expired}
        annotations:
          summary: "clients get the expired certificate of {{ $labels.about }} from {{ $value }} of the nodes"
          command: 'sluice status'
          runbook_url: 'docs/alerts.md#certificate_expired'
      - alert: SluiceCertificateNotIssued
        expr: |
          max by (about) (sluice_alert_signal{kind="acme"}) > 0
        for: 5m
        labels: {severity: ticket, rule: acme}
        annotations:
          summary: "ACME orders of a certificate for {{ $labels.about }} fail ({{ $value }} in a row)"
          command: 'sluice status'
          runbook_url: 'docs/alerts.md#acme'
      - alert: SluiceDomainGivenUp
        expr: |
          max by (about) (sluice_alert_signal{kind="domain_given_up"}) > 0
        labels: {severity: ticket, rule: domain_given_up}
        annotations:
          summary: "the domain {{ $labels.about }} was given up, because it does not lead to the gateway"
          command: 'sluice tenant domain list --status given_up'
          runbook_url: 'docs/alerts.md#domain_given_up'
      - alert: SluiceUsageNotBilled
        expr: |
          max by (about) (sluice_alert_signal{kind="billing"}) > 0
        for: 2m
        labels: {severity: ticket, rule: billing}
        annotations:
          summary: "usage does not reach a billing system: {{ $labels.about }}"
          command: 'sluice usage waiting'
          runbook_url: 'docs/alerts.md#billing'
      - alert: SluiceBillingIDMissing
        expr: |
          max by (about) (sluice_alert_signal{kind="billing_id"}) > 0
        for: 30m
        labels: {severity: ticket, rule: billing_id}
        annotations:
          summary: "usage waits for the billing ids of its tenants: {{ $labels.about }}"
          command: 'sluice usage waiting'
          runbook_url: 'docs/alerts.md#billing_id'
      - alert: SluiceDiskFilling
        expr: |
          max by (instance, path) (sluice_disk_used_ratio) > 0.9
        for: 10m
        keep_firing_for: 10m
        labels: {severity: page, rule: disk}
        annotations:
          summary: "the disk of {{ $labels.path }} on {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
          command: 'df -h ''{{ reReplaceAll "''" "" $labels.path }}'''
          runbook_url: 'docs/alerts.md#disk'
      - alert: SluiceAttacks
        expr: |
          sum (sluice_alert_signal{kind="attacks"}) > 10
        for: 1m
        keep_firing_for: 5m
        labels: {severity: ticket, rule: attacks}
        annotations:
          summary: "the firewall and bans stop at least {{ $value }} requests a minute"
          command: 'sluice logs security --since 15m'
          runbook_url: 'docs/alerts.md#attacks'
      - alert: SluiceManyBans
        expr: |
          max (sluice_alert_signal{kind="bans"}) > 10
        for: 1m
        keep_firing_for: 5m
        labels: {severity: ticket, rule: bans}
        annotations:
          summary: "the detector banned {{ $value }} addresses within ten minutes"
          command: 'sluice ban list --source detector'
          runbook_url: 'docs/alerts.md#bans'
      - alert: SluiceCredentialBanned
        expr: |
          max by (about) (sluice_alert_signal{kind="credential_banned"}) > 0
        labels: {severity: ticket, rule: credential_banned}
        annotations:
          summary: "the detector banned the credential {{ $labels.about }}: it is rejected on all routes"
          command: 'sluice ban list --source detector'
          runbook_url: 'docs/alerts.md#credential_banned'
      - alert: SluiceCredentialSuspected
        expr: |
          max by (about) (sluice_alert_signal{kind="credential_suspected"}) > 0
        labels: {severity: ticket, rule: credential_banned}
        annotations:
          summary: "the credential {{ $labels.about }} has many firewall findings, and the detector has not banned it: ban it if they are attacks"
          command: 'sluice ban create ''{{ reReplaceAll "''" "''\\''''" $labels.about }}'' --for 1d --reason attacks'
          runbook_url: 'docs/alerts.md#credential_banned'
      - alert: SluiceBypassStaysOn
        expr: |
          max by (about) (sluice_alert_signal{kind="bypass"}) > 3600
        labels: {severity: ticket, rule: bypass}
        annotations:
          summary: "rate limits have been bypassed for {{ $value | humanizeDuration }} ({{ $labels.about }})"
          command: 'sluice tenant bypass list'
          runbook_url: 'docs/alerts.md#bypass'
      - alert: SluiceMemoryFilling
        expr: |
          max by (instance) (sluice_alert_signal{kind="memory"}) > 0.9
        for: 5m
        keep_firing_for: 5m
        labels: {severity: page, rule: memory}
        annotations:
          summary: "node {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory"
          command: 'sluice status'
          runbook_url: 'docs/alerts.md#memory'
      - alert: SluiceOpenFiles
        expr: |
          max by (instance) (sluice_alert_signal{kind="open_files"}) > 0.8
        for: 5m
        keep_firing_for: 5m
        labels: {severity: page, rule: open_files}
        annotations:
          summary: "node {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors"
          command: 'sluice top --window 5m'
          runbook_url: 'docs/alerts.md#open_files'
      - alert: SluiceConfigRejected
        expr: |
          1 - sluice_config_last_reload_success > 0
        for: 1m
        labels: {severity: ticket, rule: config_refused}
        annotations:
          summary: "node {{ $labels.instance }} rejected the new configuration, so the previous one stays in force"
          command: 'sluice status'
          runbook_url: 'docs/alerts.md#config_refused'
      - alert: SluiceConfigDrift
        expr: |
          count by (version) (count by (version, hash) (sluice_config_info unless on (instance) sluice_config_last_reload_success == 0)) - 1 > 0
            unless on () sluice_degraded{what="limits differ"}
        for: 10m
        labels: {severity: ticket, rule: config_drift}
        annotations:
          summary: "the nodes of version {{ $labels.version }} have different configurations"
          command: 'sluice status'
          runbook_url: 'docs/alerts.md#config_drift'
      - alert: SluiceLogsDropped
        expr: |
          rate(sluice_log_dropped_total[5m]) > 0
        for: 1m
        labels: {severity: ticket, rule: logs_dropped}
        annotations:
          summary: "the log {{ $labels.sink }} drops lines"
          command: 'sluice status'
          runbook_url: 'docs/alerts.md#logs_dropped'
      - alert: SluiceLimitsAlone
        expr: |
          sum (sluice_alert_signal{kind="limits_alone"}) > 0
        for: 1m
        labels: {severity: ticket, rule: limits_alone}
        annotations:
          summary: "{{ $value }} of the nodes cannot share quotas with the cluster: each admits only its own share or, in strict mode, nothing"
          command: 'sluice status --verbose'
          runbook_url: 'docs/alerts.md#limits_alone'
      - alert: SluiceLimitsLost
        expr: |
          sum (sluice_alert_signal{kind="degraded",about="limits lost"}) > 0
        for: 1m
        labels: {severity: page, rule: limits_lost}
        annotations:
          summary: "tenants get 429 for a whole window, because the counts of their quotas were lost: start the lost nodes if you can, then run sluice cluster loss lift"
          command: 'sluice cluster loss lift'
          runbook_url: 'docs/alerts.md#limits_lost'
      - alert: SluiceBudgetNearlySpent
        expr: |
          max by (tenant, limit) (sluice_budget_used_ratio) > 0.9
        for: 1m
        labels: {severity: info, rule: budget}
        annotations:
          summary: "tenant {{ $labels.tenant }} has spent {{ $value | humanizePercentage }} of the budget {{ $labels.limit }}"
          command: 'sluice tenant get --by subject,key ''{{ reReplaceAll "''" "" $labels.tenant }}'''
          runbook_url: 'docs/alerts.md#budget'
      - alert: SluiceDegraded
        expr: |
          sum by (about) (sluice_alert_signal{kind="degraded"}) > 0
        for: 1m
        labels: {severity: ticket, rule: degraded}
        annotations:
          summary: "the component {{ $labels.about }} reports a problem on {{ $value }} of the nodes"
          command: 'sluice status'
          runbook_url: 'docs/alerts.md#degraded'

      # For Prometheus alone.
      - alert: SluiceFailedCalls
        expr: |
          sum by (route) (rate(sluice_outcomes_total{outcome="failed"}[5m])) / sum by (route) (rate(sluice_requests_total[5m])) > 0.05
            and sum by (route) (increase(sluice_requests_total[5m])) >= 20
        for: 2m
        keep_firing_for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests on route {{ $labels.route }} are calls that fail with the status 200"
          command: 'sluice logs --since 15m --grep outcome.:.failed'
          runbook_url: 'docs/alerts.md#error_rate'
      - alert: SluiceToolErrors
        expr: |
          sum by (route) (rate(sluice_outcomes_total{outcome="call_error"}[5m])) / sum by (route) (rate(sluice_requests_total[5m])) > 0.15
            and sum by (route) (increase(sluice_requests_total[5m])) >= 20
        for: 10m
        keep_firing_for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests on route {{ $labels.route }} are MCP calls that end with an error"
          command: 'sluice logs --since 15m --grep outcome.:.call_error'
          runbook_url: 'docs/alerts.md#error_rate'
      - alert: SluiceNodeDown
        expr: up{job="sluice"} == 0
        for: 1m
        labels: {severity: page}
        annotations: {summary: "Prometheus cannot scrape node {{ $labels.instance }}", command: "sluice status"}
      - alert: SluiceOverheadHigh
        expr: histogram_quantile(0.99, sum by (le) (rate(sluice_overhead_seconds_bucket[5m]))) > 0.005
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "sluice adds {{ $value | humanizeDuration }} to requests at p99", command: "sluice top --window 5m"}
      - alert: SluiceRedisSlow
        expr: histogram_quantile(0.99, sum by (le) (rate(sluice_redis_seconds_bucket[5m]))) > 0.02
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "Redis takes {{ $value | humanizeDuration }} at p99", command: "sluice status --verbose"}
      - alert: SluiceNoUpstream
        expr: max by (service) (sluice_upstream_panic) > 0
        for: 1m
        labels: {severity: page}
        annotations: {summary: "no upstream of service {{ $labels.service }} is available", command: "sluice logs --since 15m --status '>=502'"}
