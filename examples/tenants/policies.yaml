# Settings of tenants and tiers, in the format of sluice config export.
tiers:
  gold: {requests: 50000, per: 1h, burst: {rate: 200/s, size: 500}}
tenants:
  acme:
    name: Acme Ltd
    tier: gold
  globex:
    tier: premium
    routes:
      files: {requests: 3, per: 1m}         # at most 3 a minute on this route
  initech:
    suspended: invoice 4711 is unpaid
