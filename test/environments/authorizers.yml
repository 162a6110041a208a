channels: [conda-forge]
dependencies: [traefik, oauth2-proxy, opa]
