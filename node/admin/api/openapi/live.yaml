tags:
  - {name: live, description: "Traffic of the last 24 hours from memory, in total, by route and by tenant, of the whole cluster or of this node."}
paths:
  /api/v1/live:
    get:
      summary: Recent traffic, with the busiest routes and tenants first
      description: |
        Percentiles are within 6.25 % of the true value, also after merging. A node that does not respond within a second
        is listed as missing, and its requests are not counted.
      x-role: viewer
      tags: [live]
      parameters:
        - {$ref: "#/components/parameters/window"}
        - {$ref: "#/components/parameters/scope"}
        - {$ref: "#/components/parameters/healthChecks"}
        - {$ref: "#/components/parameters/windowEnd"}
        - {name: top, in: query, description: The largest number of routes and tenants., schema: {type: integer, minimum: 1, maximum: 1000, default: 20}}
      responses:
        "200":
          description: The traffic.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Live"}
  /api/v1/live/endpoints:
    get:
      summary: Recent traffic by endpoint, the slowest first
      description: |
        An endpoint is an operation of a service that has an OpenAPI document, and otherwise a route. With `tenant`, the
        items are the tenant's routes. With `route`, they are the route, its tenants and the operations that it leads to.
        Operations are measured for each service, so see `shared`.
      x-role: viewer
      tags: [live]
      parameters:
        - {$ref: "#/components/parameters/window"}
        - {$ref: "#/components/parameters/windowEnd"}
        - {$ref: "#/components/parameters/scope"}
        - {$ref: "#/components/parameters/healthChecks"}
        - {name: tenant, in: query, description: Only this tenant., schema: {type: string}}
        - {name: route, in: query, description: Only this route., schema: {type: string}}
        - {name: service, in: query, description: Only this service., schema: {type: string}}
      responses:
        "200":
          description: The endpoints with requests.
          content:
            application/json:
              schema:
                type: object
                required: [seconds, missing, items]
                properties:
                  seconds: {type: number, description: The time that the numbers cover.}
                  missing: {type: array, items: {type: string}, description: Members that did not respond.}
                  items: {type: array, items: {$ref: "#/components/schemas/EndpointTraffic"}}
  /api/v1/live/stream:
    get:
      summary: The current traffic of the whole cluster, once a second
      description: |
        Server-Sent Events for EventSource. Each event `traffic` is a LiveEvent: the last minute, and the seconds since the
        previous event. A caller that was disconnected, for example by an upgrade, reconnects with Last-Event-ID and gets
        up to a minute of what it missed.
      x-role: viewer
      tags: [live]
      parameters:
        - {name: Last-Event-ID, in: header, description: The id of the last event that the caller received., schema: {type: string}}
        - {name: after, in: query, description: "The same, for a caller that cannot set the header.", schema: {type: string}}
        - {$ref: "#/components/parameters/healthChecks"}
      responses:
        "200":
          description: The events, until the caller disconnects or may no longer log in.
          content:
            text/event-stream: {schema: {type: string}}
  /api/v1/live/history:
    get:
      summary: Traffic in steps, in total, of a route or of a tenant
      x-role: viewer
      tags: [live]
      parameters:
        - {name: kind, in: query, description: What the series is about., schema: {enum: [total, route, tenant, operation, gave_up], default: total}}
        - {name: name, in: query, description: "Name of the route, tenant or operation.", schema: {type: string, maxLength: 256}}
        - {name: service, in: query, description: The service of an operation., schema: {type: string}}
        - {name: tenant, in: query, description: "For a route: only the requests of this tenant.", schema: {type: string}}
        - {$ref: "#/components/parameters/window"}
        - {$ref: "#/components/parameters/scope"}
        - {$ref: "#/components/parameters/healthChecks"}
      responses:
        "200":
          description: The steps with traffic, the oldest first.
          content:
            application/json:
              schema:
                type: object
                required: [step_seconds, nodes, missing, steps]
                properties:
                  step_seconds: {type: number, description: "1 for up to a minute, 10 for up to ten minutes, 60 for up to an hour, otherwise 600."}
                  nodes: {type: array, items: {type: string}, description: Nodes whose requests are counted.}
                  missing: {type: array, items: {type: string}, description: Members that did not respond.}
                  steps: {type: array, items: {$ref: "#/components/schemas/LiveStep"}}
components:
  parameters:
    window: {name: window, in: query, description: "How far back, from 1s to 24h, such as 30s or 5m.", schema: {type: string}}
    windowEnd: {name: until, in: query, description: "Leaves out the part of the window after this time, in whole steps.", schema: {type: string, format: date-time}}
    healthChecks: {name: health_checks, in: query, description: "false leaves out the health checks that sluice answers itself: /healthz, /readyz and OPTIONS *.", schema: {type: boolean, default: true}}
    scope: {name: scope, in: query, description: "The whole cluster, or only this node.", schema: {enum: [cluster, node], default: cluster}}
  schemas:
    Live:
      type: object
      required: [time, seconds, nodes, missing, total, gave_up, routes, tenants]
      properties:
        time: {type: string, format: date-time}
        seconds: {type: number, description: The time that the numbers cover. It is shorter than the window when no node has run that long.}
        nodes: {type: array, items: {type: string}, description: Nodes whose requests are counted.}
        missing: {type: array, items: {type: string}, description: Members that did not respond.}
        total: {$ref: "#/components/schemas/Traffic"}
        gave_up:
          description: |
            The requests whose clients left before the first byte of the response's body. Their status is 499, so the other
            figures count them as 4xx. The percentiles say how long the clients waited.
          allOf: [{$ref: "#/components/schemas/Traffic"}]
        routes: {type: array, items: {$ref: "#/components/schemas/Traffic"}}
        tenants: {type: array, items: {$ref: "#/components/schemas/Traffic"}}
        more_routes: {type: integer, description: The number of routes that top has left out.}
        more_tenants: {type: integer, description: The number of tenants that top has left out.}
    EndpointTraffic:
      allOf:
        - type: object
          properties:
            service: {type: string}
            operation: {type: string}
            route: {type: string}
            tenant: {type: string}
            shared: {type: boolean, description: "Of a route's operation: other routes lead to the service too, and their requests are included. /api/v1/requests:count has the route's own."}
        - {$ref: "#/components/schemas/Traffic"}
    LiveStep:
      allOf:
        - {type: object, required: [time], properties: {time: {type: string, format: date-time}}}
        - {$ref: "#/components/schemas/Traffic"}
    LiveEvent:
      allOf:
        - {$ref: "#/components/schemas/Live"}
        - type: object
          required: [steps, alerts_firing]
          properties:
            steps: {type: array, items: {$ref: "#/components/schemas/LiveStep"}, description: "The seconds with traffic since the previous event, the oldest first."}
            alerts_firing: {type: integer}
    Traffic:
      type: object
      required: [requests, rate, status, error_ratio, limited, unauthenticated, forbidden, bytes_in, bytes_out, p50_ms, p90_ms, p95_ms, p99_ms]
      properties:
        name: {type: string}
        requests: {type: integer}
        rate: {type: number, description: Requests per second.}
        status: {type: object, description: "Requests by class of status: 2xx, 4xx and so on.", additionalProperties: {type: integer}}
        error_ratio: {type: number, description: Share of responses with 5xx.}
        limited: {type: integer, description: Responses with 429.}
        unauthenticated: {type: integer, description: Responses with 401.}
        forbidden: {type: integer, description: Responses with 403.}
        bytes_in: {type: integer, description: Bytes of request bodies.}
        bytes_out: {type: integer, description: Bytes of response bodies.}
        p50_ms: {type: number}
        p90_ms: {type: number}
        p95_ms: {type: number}
        p99_ms: {type: number}
