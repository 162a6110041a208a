paths:
  /api/v1/usage:
    get:
      summary: All tenants by their use of their quotas
      description: >-
        Lists tenants that have sent requests since the nodes started, and those with settings. Their use is the sum over the
        nodes that respond, and some seconds old. The usage of a single tenant is read from the allocation tables.
      x-role: viewer
      tags: [tenants]
      parameters:
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - {name: sort, in: query, description: "tenant, used_ratio, used, refused, last_seen or limit; - in front reverses the order.", schema: {type: string}}
        - {name: q, in: query, description: Part of the id or of the name., schema: {type: string}}
        - {name: tenant, in: query, description: Only this tenant., schema: {type: string}}
        - {name: tier, in: query, description: Only tenants with this tier., schema: {type: string}}
        - {name: above, in: query, description: "Only tenants that have used more than this share of their quota, such as 0.8.", schema: {type: number}}
        - {name: configured, in: query, description: "false: only tenants without settings; true: only the others.", schema: {type: boolean}}
        - {name: suspended, in: query, description: "true: only suspended tenants; false: only the others.", schema: {type: boolean}}
        - {name: raised, in: query, description: "true: only tenants whose limit is raised for a while; false: only the others.", schema: {type: boolean}}
      responses:
        "200":
          description: The tenants.
          content:
            application/json:
              schema:
                type: object
                required: [time, nodes, missing, total, items]
                additionalProperties: false
                properties:
                  time: {type: string, format: date-time, description: When they were counted.}
                  nodes: {type: array, items: {type: string}}
                  missing: {type: array, items: {type: string}, description: Nodes that did not respond. What was used there is missing.}
                  total: {type: integer, description: Number on all pages.}
                  items: {type: array, items: {$ref: "#/components/schemas/TenantUse"}}
                  next: {$ref: "#/components/schemas/Next"}
  /api/v1/usage/report:
    get:
      summary: Requests, bytes and cost of any period, for invoices
      description: >-
        Adds up what all nodes have counted, including requests that have just ended. Both bounds move back to the start
        of their hours, so that consecutive periods add up.
        A report has at most 500,000 rows. The response is 409 when usage is off.
      x-role: viewer
      tags: [tenants]
      parameters:
        - {name: tenant, in: query, description: Only this tenant., schema: {type: string, minLength: 1}}
        - {name: key, in: query, description: Only the API key with this id., schema: {type: string}}
        - {name: route, in: query, description: Only the route with this name., schema: {type: string}}
        - {name: endpoint, in: query, description: "Only this endpoint, such as GET /items/{id}.", schema: {type: string}}
        - {name: from, in: query, description: "The start: 2026-11-01, 2026-11-01T13:00, or a time with its offset. Default: the start of the month", schema: {type: string}}
        - {name: to, in: query, description: "The end, which is not included. Default: now", schema: {type: string}}
        - {name: month, in: query, description: "A whole month, such as 2026-11, in place of from and to.", schema: {type: string}}
        - {name: period, in: query, description: "With tenant: its whole billing period, in place of month, from and to.", schema: {type: string, enum: [current, last]}}
        - {name: by, in: query, description: "One row for each tenant, key, route, endpoint, model, hour, day or month; or several, such as day,route.", schema: {type: string}}
        - {name: time_zone, in: query, description: "Default: usage.time_zone of the configuration", schema: {type: string}}
        - {name: as_closed, in: query, description: Leave out what nodes added after an hour was closed., schema: {type: boolean}}
        - {name: customers, in: query, description: "Add the names and billing ids of tenants, and break the report down by tenant.", schema: {type: boolean}}
        - {name: format, in: query, description: "invoice is CSV with fixed columns, names and billing ids, and without totals. Default: json", schema: {type: string, enum: [json, csv, invoice]}}
        - {name: decimal_comma, in: query, description: "For invoice: write 1,5 for one and a half, and semicolons between fields.", schema: {type: boolean}}
      responses:
        "200":
          description: The report. As CSV it has the totals in its last line, and the number of its notes in the header Sluice-Usage-Notes.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/UsageReport"}
            text/csv:
              schema: {type: string}
  /api/v1/usage/waiting:
    get:
      summary: Usage that has not reached a billing system, and why
      description: One item for each export, tenant and reason. The response is 409 when usage is off.
      x-role: viewer
      tags: [tenants]
      parameters:
        - {name: tenant, in: query, description: Only this tenant., schema: {type: string, minLength: 1}}
      responses:
        "200":
          description: What waits.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                additionalProperties: false
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/WaitingUsage"}}
  /api/v1/usage:send:
    post:
      summary: Send usage to the billing systems now
      description: >-
        Every export sends what the nodes have counted until now, and tries again what waits. The call waits for that, for 90
        seconds at most. The response is 409 without an export.
      x-role: operator
      tags: [tenants]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                tenant: {type: string, minLength: 1, maxLength: 1024, description: "Try again, and list, only what waits of this tenant."}
                unconfirmed: {type: boolean, description: "Also send events that the receiver may have, and would then bill twice."}
      responses:
        "200":
          description: What was not sent. All was if both lists are empty.
          content:
            application/json:
              schema:
                type: object
                required: [waiting, missing]
                additionalProperties: false
                properties:
                  waiting: {type: array, items: {$ref: "#/components/schemas/WaitingUsage"}}
                  missing: {type: array, items: {type: string}, description: Nodes whose latest counts were not in the database.}
  /api/v1/tenants/{id}/history:
    get:
      summary: The traffic of a tenant over time, by route or by node
      description: Only for the 200 tenants with the most traffic. For others it is empty; use the access log.
      x-role: viewer
      tags: [tenants]
      parameters:
        - {name: id, in: path, required: true, description: "The id as in credentials, escaped.", schema: {type: string}}
        - {name: window, in: query, description: "1s to 24h, 24h by default.", schema: {type: string}}
        - {name: by, in: query, description: "route or node. Default: route", schema: {type: string}}
      responses:
        "200":
          description: One series for each route or node, the one with the most requests first.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/TenantHistory"}
components:
  schemas:
    UsageReport:
      type: object
      required: [from, to, time_zone, by, rows, total, late, notes]
      additionalProperties: false
      properties:
        tenant: {type: string, description: "Its id, if the report is about one tenant."}
        from: {type: string, format: date-time}
        to: {type: string, format: date-time}
        time_zone: {type: string}
        by: {type: array, items: {type: string}}
        rows: {type: array, description: In the order of their names and times. Periods without requests have none., items: {$ref: "#/components/schemas/UsageSums"}}
        total: {$ref: "#/components/schemas/UsageSums"}
        customers:
          type: object
          description: By tenant, when asked for. The customer of its newest row; rows from before a deletion have their own in former.
          additionalProperties: {type: object, additionalProperties: false, properties: {name: {type: string}, billing_id: {type: string}}}
        tiers: {type: object, description: "With customers: the present tier of each tenant.", additionalProperties: {type: string}}
        limit_units: {type: object, description: The units of the limits in credits and overage., additionalProperties: {type: string}}
        closed_until: {type: string, format: date-time, description: The end of the last closed hour.}
        late: {type: integer, description: Requests that were added after their hours were closed.}
        notes:
          type: array
          description: What may be missing, or counted at another time.
          items:
            type: object
            required: [kind, text]
            additionalProperties: false
            properties:
              kind: {enum: [killed, silent, lost, expired, coarse, separate, restored, cloned, rounded, unsent, sent_late, estimated]}
              node: {type: string}
              time: {type: string, format: date-time}
              text: {type: string}
    UsageSums:
      type: object
      required: [requests, refused, errors, bytes_in, bytes_out, cost]
      additionalProperties: false
      properties:
        of: {type: array, items: {type: string}, description: "Of a row: its values in the order of by. Empty: the requests have none."}
        former:
          type: object
          description: Of a row in a report with customers, when its tenant was deleted afterwards. The last name and billing id of the customer of that time.
          required: [deleted]
          additionalProperties: false
          properties: {name: {type: string}, billing_id: {type: string}, deleted: {type: string, format: date-time}}
        requests: {type: integer, description: "All, including rejected ones and errors."}
        refused: {type: integer, description: "By the gateway, with 4xx."}
        errors: {type: integer, description: "Ended with 5xx, or the client left before any response."}
        bytes_in: {type: integer, description: Of request bodies.}
        bytes_out: {type: integer, description: Of response bodies.}
        cost: {type: object, description: "Of the served requests, by unit. The fixed cost of routes has the unit of the quotas, or else units.", additionalProperties: {type: number}}
        credits: {type: object, description: "What was taken from bought credits, by the name of the limit and in its unit.", additionalProperties: {type: number}}
        overage: {type: object, description: "What was used above a limit, by its name and in its unit.", additionalProperties: {type: number}}
        by_tier:
          type: object
          description: Credits and overage by the tier that the tenant had then. It lacks what versions before 0.5.0 have counted.
          additionalProperties:
            type: object
            additionalProperties: false
            properties:
              credits: {type: object, additionalProperties: {type: number}}
              overage: {type: object, additionalProperties: {type: number}}
        estimated: {type: object, description: "The part of cost that is estimated, because responses did not say it.", additionalProperties: {type: number}}
        estimated_requests: {type: integer, description: Requests whose cost is estimated.}
        fixed: {type: object, description: "The fixed cost of served requests whose measured cost has the same unit, by unit. It is no part of cost.", additionalProperties: {type: number}}
        unbilled: {type: object, description: "What requests that were not served would have cost, by unit. It is no part of cost.", additionalProperties: {type: number}}
        tokens:
          type: object
          description: Of the served requests, by the name of the language model.
          additionalProperties:
            type: object
            required: [input, cache_read, cache_write, output]
            additionalProperties: false
            properties:
              input: {type: integer, description: "Of prompts, without those that were read from the cache or written to it."}
              cache_read: {type: integer}
              cache_write: {type: integer}
              output: {type: integer, description: Including reasoning.}
    WaitingUsage:
      type: object
      required: [export, tenant, reason, from, to, events, requests, refused, errors, bytes_in, bytes_out, cost]
      additionalProperties: false
      properties:
        export: {type: string}
        tenant: {type: string}
        reason: {enum: [next_round, sending, receiver, no_billing_id, refused, unconfirmed, removed]}
        detail: {type: string, description: What the receiver has said.}
        given_up: {type: boolean, description: It is tried again only when an operator asks for it.}
        from: {type: string, format: date-time, description: Of the first event or request.}
        to: {type: string, format: date-time, description: Of the last one.}
        events: {type: integer, description: "0: the usage is not in events yet."}
        requests: {type: integer, description: "All, including rejected ones and errors."}
        refused: {type: integer}
        errors: {type: integer}
        bytes_in: {type: integer}
        bytes_out: {type: integer}
        cost: {type: object, description: By unit., additionalProperties: {type: number}}
        credits: {type: object, description: By the name of the limit., additionalProperties: {type: number}}
        overage: {type: object, description: By the name of the limit., additionalProperties: {type: number}}
    TenantHistory:
      type: object
      required: [tenant, by, step_seconds, nodes, missing, items]
      additionalProperties: false
      properties:
        tenant: {type: string}
        by: {enum: [route, node]}
        step_seconds: {type: number}
        nodes: {type: array, items: {type: string}}
        missing: {type: array, items: {type: string}, description: Nodes that did not respond.}
        items:
          type: array
          items:
            type: object
            required: [name, requests, steps]
            additionalProperties: false
            properties:
              name: {type: string}
              requests: {type: integer}
              steps:
                type: array
                description: Steps with traffic, the oldest first.
                items:
                  type: object
                  required: [time, requests, errors, limited, p95_ms]
                  additionalProperties: false
                  properties:
                    time: {type: string, format: date-time, description: When the step began.}
                    requests: {type: integer}
                    errors: {type: integer, description: Responses with 5xx.}
                    limited: {type: integer, description: Responses with 429.}
                    p95_ms: {type: number}
    TenantUse:
      type: object
      required: [tenant, configured, tier, limit, per, used, used_ratio, refused]
      additionalProperties: false
      properties:
        tenant: {type: string}
        name: {type: string, description: "The name that an operator has set, or else the org_name of its tokens."}
        configured: {type: boolean, description: Whether the tenant has settings. Otherwise its credential and the configuration apply.}
        tier: {type: string, description: The tier that applies.}
        tier_source: {$ref: "#/components/schemas/TierSource"}
        token_tier: {type: string, description: "The tier in its newest token that names one; absent: none has."}
        limit: {type: integer}
        per: {type: string, description: "The window, such as 1h; or day, week or month."}
        used: {type: integer, description: Used in the window.}
        used_ratio: {type: number}
        overridden: {type: boolean, description: "The limit is the tenant's own or raised, and not that of its tier."}
        refused: {type: integer, description: Requests of the last hour that were rejected with 429.}
        last_seen: {type: string, format: date-time, description: "Absent: the tenant has sent no requests since the nodes started."}
        suspended: {type: string, description: "Why its requests are rejected; absent: the tenant is not suspended."}
        raised_until: {type: string, format: date-time}
