# promtool test rules *_test.yaml
rule_files: [rules.yaml]
evaluation_interval: 5m
tests:
  # Fifty hours with 10 requests a second, then an hour with 50, then an hour with 1.
  - interval: 1m
    input_series:
      - {series: 'sluice_requests_total{route="r",class="2xx"}', values: '0+600x3000 1803000+3000x60 1980060+60x120'}
    alert_rule_test:
      - {eval_time: 49h, alertname: SluiceTrafficHigh, exp_alerts: []}
      - {eval_time: 49h, alertname: SluiceTrafficLow, exp_alerts: []}
      - eval_time: 50h30m
        alertname: SluiceTrafficHigh
        exp_alerts: [{exp_labels: {severity: ticket, rule: traffic_high}, exp_annotations: {summary: "traffic is 500% of what is usual at this hour", command: "sluice top --window 5m", runbook_url: "docs/alerts.md#traffic"}}]
      - {eval_time: 52h, alertname: SluiceTrafficHigh, exp_alerts: []}
      - eval_time: 52h
        alertname: SluiceTrafficLow
        exp_alerts: [{exp_labels: {severity: ticket, rule: traffic_low}, exp_annotations: {summary: "traffic is 10% of what is usual at this hour", command: "sluice top --window 5m", runbook_url: "docs/alerts.md#traffic"}}]
  # Ten hours with responses below 0.1 s, and then between 1 s and 2 s: p95 rises from 0.095 s to 1.95 s.
  - interval: 1m
    input_series:
      - {series: 'sluice_request_seconds_bucket{route="r",le="0.1"}', values: '0+60x600 36000x20'}
      - {series: 'sluice_request_seconds_bucket{route="r",le="1"}', values: '0+60x600 36000x20'}
      - {series: 'sluice_request_seconds_bucket{route="r",le="2"}', values: '0+60x620'}
      - {series: 'sluice_request_seconds_bucket{route="r",le="+Inf"}', values: '0+60x620'}
      - {series: 'sluice_request_seconds_count{route="r"}', values: '0+60x620'}
    alert_rule_test:
      - {eval_time: 10h, alertname: SluiceLatencyRise, exp_alerts: []}
      - eval_time: 10h10m # the past has five slow minutes by now
        alertname: SluiceLatencyRise
        exp_alerts: [{exp_labels: {severity: ticket, rule: latency_rise, route: r}, exp_annotations: {summary: "route r takes at least 20.36 times as long as usual at p95", command: "sluice logs --since 15m --route 'r' --slower-than 80ms", runbook_url: "docs/alerts.md#latency_rise"}}]
