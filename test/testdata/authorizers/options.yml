http:
  routers:
    app: {rule: "PathPrefix(`/`)", service: app, middlewares: [before, sso]}
  middlewares:
    before: {headers: {customRequestHeaders: {X-App: shop, Remote-User: ""}}}
    sso:
      forwardAuth:
        address: http://DECIDER/check?realm=shop
        authRequestHeaders: [Cookie, X-App]
        authResponseHeadersRegex: ^Remote-
        addAuthCookiesToResponse: [session]
        forwardBody: true
        maxBodySize: 1024
        preserveRequestMethod: true
  services:
    app: {loadBalancer: {servers: [{url: "http://APP"}]}}
