tags:
  - {name: routes, description: "Routes and services of the current configuration, and the state of endpoints on every node."}
paths:
  /api/v1/routes:
    get:
      summary: The routes, in order of precedence
      description: If several routes match a request, the first one responds. Routes that cannot match the same request are sorted by host and path.
      x-role: viewer
      tags: [routes]
      responses:
        "200":
          description: The routes.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                additionalProperties: false
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Route"}}
  /api/v1/routes/match:
    get:
      summary: Which route would respond to a request, and why
      description: Nothing is sent to a service, and nothing is counted.
      x-role: viewer
      tags: [routes]
      parameters:
        - {name: url, in: query, required: true, description: "https://api.example.com/items/7, or only the path.", schema: {type: string}}
        - {name: method, in: query, description: "Default: GET", schema: {type: string}}
        - {name: header, in: query, description: "Name: value. The parameter can be repeated.", schema: {type: string}}
        - {name: tenant, in: query, description: The tenant of the caller., schema: {type: string}}
        - {name: tier, in: query, description: The tier in the tenant's token., schema: {type: string}}
        - {name: permission, in: query, description: "A permission of the caller. The parameter can be repeated.", schema: {type: array, items: {type: string}}}
      responses:
        "200":
          description: The route or the rejection, and which conditions the request does not meet for each route.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/RouteMatch"}
  /api/v1/services:
    get:
      summary: The services, with their endpoints as seen by every node
      x-role: viewer
      tags: [routes]
      responses:
        "200":
          description: The services.
          content:
            application/json:
              schema:
                type: object
                required: [nodes, missing, items]
                additionalProperties: false
                properties:
                  nodes: {type: array, items: {type: string}}
                  missing: {type: array, items: {type: string}, description: Nodes that did not respond.}
                  items: {type: array, items: {$ref: "#/components/schemas/Service"}}
  /api/v1/drains:
    get:
      summary: The endpoints that get no new requests
      x-role: viewer
      tags: [routes]
      parameters:
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
      responses:
        "200":
          description: The drains.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Drain"}}
                  next: {$ref: "#/components/schemas/Next"}
    post:
      summary: Drain an endpoint on every node
      description: >-
        New requests go to the other endpoints of the service, even if those are unhealthy; current requests finish. A drain
        survives reloads, restarts and upgrades. A second call for the same endpoint replaces the first one, with a warning.
        A service's last endpoint can be drained if it is no route's own service; the callers of a split then get that one.
      x-role: operator
      tags: [routes]
      parameters:
        - {$ref: "#/components/parameters/ifMatch"}
        - {$ref: "#/components/parameters/ifNoneMatch"}
        - {name: dry_run, in: query, description: "true: only check the change and return what would be written.", schema: {type: boolean}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [service, endpoint, reason]
              additionalProperties: false
              properties:
                service: {type: string, minLength: 1, maxLength: 256}
                endpoint: {type: string, minLength: 1, maxLength: 2000, description: "Its URL, as in GET /api/v1/services."}
                for: {type: string, description: "Duration, such as 30m, 12h or 7d; 90d at most. Without for and until, the drain lasts until an operator ends it."}
                until: {type: string, format: date-time}
                reason: {type: string, pattern: '\S', maxLength: 300, description: why this is needed.}
      responses:
        "200": {description: "With dry_run: the drain that would be created.", content: {application/json: {schema: {$ref: "#/components/schemas/Drain"}}}}
        "201": {description: The drain., content: {application/json: {schema: {$ref: "#/components/schemas/Drain"}}}}
  /api/v1/drains/{id}:
    delete:
      summary: End the drain of an endpoint
      x-role: operator
      tags: [routes]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
        - {$ref: "#/components/parameters/ifMatch"}
      responses:
        "204": {description: The endpoint gets requests again.}
components:
  schemas:
    RouteMatch:
      type: object
      required: [path, items]
      additionalProperties: false
      properties:
        path: {type: string, description: The path after normalisation.}
        tier: {type: string, description: The tier that applies to the tenant.}
        route: {type: string, description: "The route that responds; absent: none."}
        service: {type: string}
        service_reason: {type: string, description: "Why it is this service, when the route has several."}
        answer: {$ref: "#/components/schemas/OwnAnswer"}
        status: {type: integer, description: "Status of the rejection; absent: the route responds, if nothing else rejects the request."}
        reason: {type: string, description: "Reason of the rejection. Without a status: on what else the result depends."}
        items:
          type: array
          description: All routes, in order of precedence.
          items:
            type: object
            required: [route, place, misses]
            additionalProperties: false
            properties:
              route: {type: string}
              place: {type: string}
              misses:
                type: array
                description: "The conditions that the request does not meet; none: the route matches."
                items: {enum: [host, path, methods, headers, tenants, tiers]}
    Route:
      type: object
      required: [name, place, path, service, auth, cost, timeout_ms, firewall]
      additionalProperties: false
      properties:
        name: {type: string, description: "The name in logs, metrics and limits."}
        place: {type: string, description: File and line in the configuration.}
        host: {type: string, description: "With commas between several. Absent: any."}
        path: {type: string}
        methods: {type: array, items: {type: string}, description: "Absent: any."}
        headers: {type: object, additionalProperties: {type: string}, description: Headers that requests must have; * means any value.}
        tenants: {type: array, items: {type: string}, description: "Absent: all callers."}
        tiers: {type: array, items: {type: string}}
        service: {type: string, description: "Empty: the gateway responds."}
        service_for:
          type: object
          description: Other services for some callers.
          additionalProperties: false
          properties:
            tenants: {type: object, additionalProperties: {type: string}}
            tiers: {type: object, additionalProperties: {type: string}}
        mirrors: {type: array, items: {type: string}, description: Services that get copies of requests.}
        split:
          type: array
          description: Other services for a part of the callers.
          items:
            type: object
            required: [service, share]
            additionalProperties: false
            properties:
              service: {type: string}
              share: {type: number, description: Share of the callers, from 0 to 1.}
              headers: {type: object, additionalProperties: {type: string}, description: "Requests with these headers get the service, too; * means any value."}
        answer: {$ref: "#/components/schemas/OwnAnswer"}
        mcp: {type: boolean, description: "The service is an MCP server, whose tools may have rights, a cost and limits of their own."}
        https_only: {type: boolean, description: Plain requests are redirected to HTTPS.}
        auth: {enum: [required, optional, none]}
        require: {type: array, items: {type: string}, description: Permissions that callers need.}
        authorizer: {type: string, description: The authorizer that is asked about each request.}
        rule: {type: string, description: The rule in CEL that must allow a request.}
        limit:
          type: object
          required: [requests, by]
          additionalProperties: false
          properties:
            requests: {type: integer}
            budget: {type: number, description: In the unit.}
            per: {type: string}
            time_zone: {type: string}
            window: {enum: [sliding, fixed]}
            burst: {$ref: "#/components/schemas/Burst"}
            concurrent: {type: integer, description: "Most requests in flight at once, at each node."}
            mode: {enum: [enforce, shadow], description: "shadow: it rejects nothing. Absent: enforce"}
            by:
              description: What is counted separately.
              oneOf: [{enum: [tenant, subject, address, route]}, {type: string, pattern: "^(header|cookie|query):."}]
            unit: {type: string, description: "What the limit counts, such as tokens or USD; absent: requests. A budget with a fraction is rounded up in requests."}
        cost: {type: integer, description: How much of the quota one request uses.}
        cost_from: {type: string, description: "Where the response says what a request costs, such as usage or header:X-Cost."}
        timeout_ms: {type: number}
        max_body_bytes: {type: integer, description: "Absent: any size."}
        strip: {type: string, description: Prefix that is removed from the path.}
        firewall: {enum: ["off", detect, block]}
        cors_origins: {type: array, items: {type: string}}
        deny: {type: array, items: {type: string}, description: Networks.}
        allow: {type: array, items: {type: string}, description: Networks.}
        request_changes:
          type: array
          description: What the route changes in requests to the service.
          items: {enum: [body, headers, host, method, path, query]}
        response_changes:
          type: array
          description: What the route changes in responses of the service.
          items: {enum: [body, cookies, headers, location, status]}
        compress: {type: boolean, description: Whether responses are compressed.}
    OwnAnswer:
      type: object
      description: "The response that the gateway sends in place of a service. Absent: a service responds."
      required: [kind, status]
      additionalProperties: false
      properties:
        kind: {enum: [redirect, respond, maintenance, self_service]}
        status: {type: integer}
        to: {type: string, description: "Target of a redirect, with its placeholders."}
        retry_after_seconds: {type: number, description: When clients should try again after maintenance.}
    Service:
      type: object
      required: [name, place, balance, health_checked, routes, endpoints]
      additionalProperties: false
      properties:
        name: {type: string}
        place: {type: string}
        balance: {enum: [least_request, round_robin, two_choices, hash]}
        health_checked: {type: boolean}
        routes: {type: array, items: {type: string}, description: The routes that lead to this service.}
        capacity:
          type: array
          description: "Requests that the service may get at once, for each node. Absent: any number."
          items:
            type: object
            required: [node, requests, under_way, waiting, refused, holders]
            additionalProperties: false
            properties:
              node: {type: string}
              requests: {type: integer, description: The capacity.}
              per_tenant: {type: boolean, description: "The capacity applies to each tenant or anonymous address, and there is no total. The other numbers are sums of all callers."}
              under_way: {type: integer, description: Requests that the service works on.}
              waiting: {type: integer, description: Requests that wait for a place.}
              refused: {type: integer, description: "Requests that got 503 because the service was busy, since the node started or the capacity was added."}
              holders:
                type: array
                description: "The five callers with the most slots, the largest first."
                items:
                  type: object
                  required: [slots]
                  additionalProperties: false
                  properties:
                    tenant: {type: string}
                    address: {type: string, description: The address of a caller without a tenant.}
                    slots: {type: integer}
        endpoints:
          type: array
          items:
            type: object
            required: [url, weight, nodes]
            additionalProperties: false
            properties:
              url: {type: string}
              weight: {type: integer}
              backup: {type: boolean, description: It gets requests only while no other endpoint is available.}
              drain: {$ref: "#/components/schemas/Drain"}
              nodes:
                type: array
                description: The state on each node.
                items:
                  type: object
                  required: [node, state, inflight, requests, failures]
                  additionalProperties: false
                  properties:
                    node: {type: string}
                    state: {enum: [healthy, unhealthy, ejected]}
                    drained: {type: boolean, description: The drain already applies on this node.}
                    inflight: {type: integer, description: "Current requests, including WebSockets and streams."}
                    requests: {type: integer, description: Number since the node started.}
                    failures: {type: integer}
                    server_errors: {type: integer, description: "Responses with 5xx. Absent: the node runs 0.11.0."}
                    ejected_until: {type: string, format: date-time}
                    last_error: {type: string}
                    addresses: {type: array, items: {type: string}, description: The healthy addresses of its host name.}
    Drain:
      type: object
      required: [id, service, endpoint, reason, by, since]
      additionalProperties: false
      properties:
        id: {type: string}
        service: {type: string}
        endpoint: {type: string}
        reason: {type: string}
        by: {type: string}
        since: {type: string, format: date-time}
        until: {type: string, format: date-time, description: "Absent: until an operator ends the drain."}
        revision: {type: integer, description: "For If-Match. It changes with the drain, and has no order."}
