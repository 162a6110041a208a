
# Who may call, and which tenant they belong to:
# auth:
#   api_keys: {}                   # sluice key create --tenant acme --name first
#   issuers:
#     - {issuer: https://acme.eu.auth0.com/, audience: https://api.acme.example}
# A machine token (client credentials) has no org_id. To give it a tenant: sluice tenant set acme --add-client CLIENT_ID

# Quotas of tenants by tier:
# tiers:
#   standard: {requests: 1000, per: 1h}
#   premium:  {requests: 5000, per: 1h, burst: {rate: 50/s, size: 100}}

# Reject attacks. By default they are only logged.
# waf: {mode: block}
