# promtool test rules *_test.yaml
rule_files: [rules.yaml]
evaluation_interval: 1m
tests:
  - name: A few customers get 401 beside many health checks. Node b gets requests without a route, and node c is not ready.
    interval: 1m
    input_series:
      - {series: 'sluice_requests_total{instance="a",route="r",service="s",class="4xx"}', values: '0+3x20'}
      - {series: 'sluice_route_refusals_total{instance="a",route="r",status="401"}', values: '0+3x20'}
      - {series: 'sluice_requests_total{instance="a",route="none",service="none",class="2xx"}', values: '0+180x20'}
      - {series: 'sluice_requests_total{instance="b",route="none",service="none",class="2xx"}', values: '0+180x20'}
      - {series: 'sluice_requests_total{instance="b",route="none",service="none",class="4xx"}', values: '0+1x20'}
      - {series: 'sluice_unrouted_requests_total{instance="b",route="none",service="none",class="4xx"}', values: '0+1x20'}
      - {series: 'sluice_requests_total{instance="c",route="none",service="none",class="5xx"}', values: '0+180x20'}
    alert_rule_test:
      - eval_time: 15m
        alertname: SluiceAuthFailures
        exp_alerts: [{exp_labels: {severity: ticket, rule: auth_failures}, exp_annotations: {summary: "75% of the requests are rejected with 401", command: "sluice logs --since 15m --status 401", runbook_url: "docs/alerts.md#auth_failures"}}]
      - {eval_time: 15m, alertname: SluiceHighErrorRate, exp_alerts: []}
  - name: Other requests without a route still count, and once.
    interval: 1m
    input_series:
      - {series: 'sluice_requests_total{route="none",service="none",class="2xx"}', values: '0+900x20'}
      - {series: 'sluice_requests_total{route="none",service="none",class="4xx"}', values: '0+10x20'}
      - {series: 'sluice_requests_total{route="none",service="none",class="5xx"}', values: '0+10x20'}
      - {series: 'sluice_unrouted_requests_total{route="none",service="none",class="4xx"}', values: '0+10x20'}
      - {series: 'sluice_unrouted_requests_total{route="none",service="none",class="5xx"}', values: '0+10x20'}
    alert_rule_test:
      - eval_time: 15m
        alertname: SluiceHighErrorRate
        exp_alerts: [{exp_labels: {severity: page, rule: error_rate, route: none, service: none}, exp_annotations: {summary: "route none fails with 5xx for 50% of requests", command: "sluice logs --since 15m --route 'none' --status 5xx", runbook_url: "docs/alerts.md#error_rate"}}]
