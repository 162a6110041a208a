# In the shape that the manuals of Authelia and Authentik give for Traefik.
http:
  routers:
    app: {rule: "PathPrefix(`/`)", service: app, middlewares: [sso]}
  middlewares:
    sso:
      forwardAuth:
        address: http://DECIDER/api/authz/forward-auth
        trustForwardHeader: true
        maxResponseBodySize: 8192
        authResponseHeaders: [Remote-User, Remote-Groups, X-authentik-username, Authorization]
  services:
    app: {loadBalancer: {servers: [{url: "http://APP"}]}}
