tags:
  - {name: tenants, description: Settings that operators make for tenants. Tenants without settings are not listed; their credentials and the configuration apply.}
paths:
  /api/v1/tenants:
    get:
      summary: The tenants with settings
      x-role: viewer
      tags: [tenants]
      parameters:
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - {name: sort, in: query, description: id or updated; - in front reverses the order., schema: {type: string}}
        - {name: q, in: query, description: Part of the id or of the name., schema: {type: string}}
        - {name: tier, in: query, description: Only tenants with this tier., schema: {type: string}}
        - {name: suspended, in: query, description: "true: only suspended tenants; false: only the others.", schema: {type: boolean}}
      responses:
        "200":
          description: The tenants.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Tenant"}}
                  next: {$ref: "#/components/schemas/Next"}
  /api/v1/tenants:change:
    post:
      summary: Set and delete many tenants at once
      description: All changes are made, or none. Each has its own entry in the audit log. Deleting needs the role admin.
      x-role: operator
      tags: [tenants]
      parameters:
        - {name: dry_run, in: query, description: "true: only check the settings.", schema: {type: boolean}}
        - &force {name: force, in: query, description: "true: also delete a tenant that has sent a JWT within a day and is not suspended. Its JWTs are still accepted.", schema: {type: boolean}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [items]
              additionalProperties: false
              properties:
                items:
                  type: array
                  minItems: 1
                  maxItems: 200
                  items:
                    type: object
                    required: [id]
                    additionalProperties: false
                    properties:
                      id: {type: string}
                      revision: {type: integer, minimum: 1, description: "The revision that is replaced or deleted. Absent: the tenant must have no settings yet."}
                      tenant: {$ref: "#/components/schemas/TenantSettings"}
                      delete: {type: boolean, description: "true: delete the settings and the API keys."}
      responses:
        "204": {description: The tenants are changed.}
  /api/v1/tenants:names:
    get:
      summary: The names of some tenants
      description: A tenant has the name that an operator has set, or else the name in its tokens.
      x-role: viewer
      tags: [tenants]
      parameters: [{name: ids, in: query, description: "The tenants' ids, with spaces between them.", schema: {type: string}}]
      responses:
        "200":
          description: The names.
          content:
            application/json:
              schema:
                type: object
                required: [names]
                properties:
                  names: {type: object, description: By id. Tenants without a name are left out., additionalProperties: {type: string}}
  /api/v1/tenants/{id}:
    get:
      summary: The settings of a tenant
      x-role: viewer
      tags: [tenants]
      parameters:
        - &id {name: id, in: path, required: true, description: "The id as in credentials, or the name; escaped.", schema: {type: string}}
      responses:
        "200": &tenant {description: The tenant., content: {application/json: {schema: {$ref: "#/components/schemas/Tenant"}}}}
    put:
      summary: Set all settings of a tenant
      description: For settings that are not in the body, the configuration and the credential apply. The change applies on every node within a second.
      x-role: operator
      tags: [tenants]
      parameters:
        - *id
        - {$ref: "#/components/parameters/ifMatch"}
        - {$ref: "#/components/parameters/ifNoneMatch"}
        - &dry {name: dry_run, in: query, description: "true: only check the change and return what would be written.", schema: {type: boolean}}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/TenantSettings"}}
      responses:
        "200": *tenant
        "201": *tenant
    patch:
      summary: Change some settings of a tenant
      description: The body is a merge patch (RFC 7396). It sets the members that it names, and null removes one. A new limit or limit on a route begins as a copy of the one that it replaces.
      x-role: operator
      tags: [tenants]
      parameters:
        - *id
        - {$ref: "#/components/parameters/ifMatch"}
        - *dry
        - &effects {name: effects, in: query, description: "true, with dry_run: the response also has the limits that would change.", schema: {type: boolean}}
      requestBody:
        required: true
        content:
          application/json: {schema: {type: object, minProperties: 1, additionalProperties: true}}
      responses:
        "200": *tenant
        "201": *tenant
    delete:
      summary: Delete all settings of a tenant, and its API keys
      description: It also deletes domains and credits. A suspension stays until it is resumed. Later usage is not billed to the tenant's billing id. A tenant that has sent a JWT within a day gets 409 unless it is suspended.
      x-role: admin
      tags: [tenants]
      parameters:
        - *id
        - *force
        - {$ref: "#/components/parameters/ifMatch"}
      responses:
        "204": {description: The settings are deleted.}
  /api/v1/tenants/{id}/suspend:
    post:
      summary: Reject all requests of a tenant with 403 and the reason
      x-role: operator
      tags: [tenants]
      parameters: [*id, {$ref: "#/components/parameters/ifMatch"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [reason]
              additionalProperties: false
              properties:
                reason: &reason {type: string, pattern: '\S', maxLength: 300, description: why this is needed.}
      responses:
        "200": *tenant
        "201": *tenant
  /api/v1/tenants/{id}/resume:
    post:
      summary: End a tenant's suspension
      x-role: operator
      tags: [tenants]
      parameters: [*id, {$ref: "#/components/parameters/ifMatch"}]
      responses:
        "200": *tenant
  /api/v1/tenants/{id}/raise:
    post:
      summary: Give a tenant another limit for a while
      description: "It replaces an earlier raise of that limit. With Prefer: effective, a raise that gives no more than the present limit gets 422."
      x-role: operator
      tags: [tenants]
      parameters: [*id, {$ref: "#/components/parameters/ifMatch"}, *dry, *effects]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [limit, reason]
              additionalProperties: false
              properties:
                limit: {$ref: "#/components/schemas/LimitOnRoute"}
                name: {type: string, description: "Raise the limit of the tier with this name instead of the quota. Then limit has only requests or budget."}
                route: {type: string, description: "Raise the limit on this route instead of the quota. What limit leaves out stays as it is there. A raise of the quota keeps its window."}
                for: {type: string, description: "Duration, such as 30m, 12h or 7d; 90d at most. Give either for or until."}
                until: {type: string, format: date-time}
                reason: *reason
      responses:
        "200": *tenant
        "201": *tenant
  /api/v1/tenants/{id}/usage:
    get:
      summary: What a tenant has used of its limits
      description: The state of its quota and of its limits on routes in the whole cluster, from the allocation table of each limit. Every node is asked for its part, including what it has not yet reported.
      x-role: viewer
      tags: [tenants]
      parameters:
        - *id
        - {name: tier, in: query, description: "The tier in the tenant's credentials, if no operator has set its tier and none of its tokens is remembered.", schema: {type: string}}
        - {name: by, in: query, description: "Break the window down by these, separated by commas: key, route, subject, address, agent, node. This counts the access logs of all nodes.", schema: {type: string}}
        - {name: keys, in: query, description: "Whether limits also has those of the tenant's API keys.", schema: {type: boolean}}
      responses:
        "200":
          description: The limits that count the tenant as a whole.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/TenantUsage"}
components:
  schemas:
    TierSource:
      enum: [operator, token, default]
      description: "Where the tier comes from. The first that names one wins: the tenant's settings, its newest token that names a tier, limits.default_tier."
    AppliedLimit:
      type: object
      description: A limit as it applies to a tenant now.
      required: [name, present, usual, source, offers]
      additionalProperties: false
      properties:
        name: {type: string, description: "As in RateLimit-Policy. That of an API key is key: and the key's id."}
        key_name: {type: string}
        key_revision: {type: integer, description: The revision of that API key.}
        by: {enum: [subject], description: "Only in side_limits: it counts each user and each API key."}
        mode: {enum: [shadow], description: "Only in side_limits: it rejects nothing."}
        unit: {type: string, description: "What it counts; absent: requests."}
        budget: {type: boolean, description: "Its size is written as budget, and not as requests."}
        present: {$ref: "#/components/schemas/LimitSize"}
        usual: {$ref: "#/components/schemas/LimitSize"}
        source: {enum: [tier, route, key, tenant], description: "Where the usual size comes from. tenant: an operator has set it for this tenant."}
        raise:
          type: object
          description: The raise that has set the present size.
          required: [kind, until, reason]
          additionalProperties: false
          properties:
            kind: {$ref: "#/components/schemas/RaiseKind"}
            until: {type: string, format: date-time}
            reason: {type: string}
        offers:
          type: object
          description: "For each part of the limit that a raise can help with, a limit for that raise: twice the present size, or twice what is used."
          required: [kind]
          additionalProperties: false
          properties:
            kind: {$ref: "#/components/schemas/RaiseKind"}
            quota: {$ref: "#/components/schemas/LimitSize"}
            burst: {$ref: "#/components/schemas/LimitSize"}
            concurrent: {$ref: "#/components/schemas/LimitSize"}
    LimitEffect:
      type: object
      description: A limit as it would be after a change of its tenant.
      required: [name, present, usual]
      additionalProperties: false
      properties:
        name: {type: string, description: As in RateLimit-Policy.}
        by: {enum: [subject], description: It counts each user and each API key.}
        unit: {type: string, description: "What it counts; absent: requests."}
        present: {$ref: "#/components/schemas/LimitSize"}
        usual: {$ref: "#/components/schemas/LimitSize"}
        raised_until: {type: string, format: date-time, description: The end of the raise that sets the present size.}
        used: {type: number, description: "In its unit. Absent: no count of the tenant has that window."}
        rejects: {type: boolean, description: "It would be used up, with no credit, overage or bypass to serve the tenant."}
    RaiseKind:
      enum: [quota, name, route, key]
      description: "How a raise names its limit. quota: by its window (the tenant's raise). name and route: by these members (limit_raises and route_raises). key: it is the raise of an API key."
    LimitSize:
      type: object
      description: A limit whose size may be 0, and is then absent.
      additionalProperties: false
      properties:
        requests: {type: integer}
        budget: {type: number}
        per: {type: string}
        time_zone: {type: string}
        window: {enum: [sliding, fixed]}
        burst: {$ref: "#/components/schemas/Burst"}
        concurrent: {type: integer}
    TenantUsage:
      type: object
      required: [tenant, items]
      additionalProperties: false
      properties:
        tenant: {type: string}
        tier: {type: string, description: "The tier that applies, whatever the credential."}
        tier_source: {$ref: "#/components/schemas/TierSource"}
        token_tier: {type: string, description: The tier in its newest token that names one.}
        token_name: {type: string, description: The org_name of its tokens.}
        missing_tier: {type: string, description: "The tier that an operator has set, if it does not exist. The default tier applies then."}
        limits: {type: array, description: "The limits of its tier, beginning with the quota, and then those on routes.", items: {$ref: "#/components/schemas/AppliedLimit"}}
        side_limits: {type: array, description: "The shadow limits of its tier, and the limits for each user. One of the latter is off if it has 2147483647 requests.", items: {$ref: "#/components/schemas/AppliedLimit"}}
        notes: {type: array, description: Sentences about settings of the tenant that have no effect., items: {type: string}}
        unknown: {type: string, description: "Present when the tenant has no settings, keys, domains or requests: a sentence with the nearest names."}
        since: {type: string, format: date-time, description: "With by: the beginning of the window of the parts."}
        by: {type: array, items: {type: string}, description: The properties in which the parts differ.}
        more_parts: {type: integer, description: The number of smaller parts that are left out.}
        parts:
          type: array
          description: The 200 largest parts.
          items:
            type: object
            required: [of, requests, used, refused]
            additionalProperties: false
            properties:
              of: {type: array, items: {type: string}, description: The values in the order of by; empty where the request has none.}
              requests: {type: integer}
              used: {type: integer, description: Tokens of the quota that were used.}
              refused: {type: integer, description: Requests rejected with 429.}
        missing: {type: array, items: {type: string}, description: "Nodes whose access log could not be read."}
        items:
          type: array
          items:
            type: object
            required: [policy, scope, limit, used, remaining, window, nodes]
            additionalProperties: false
            properties:
              policy: {type: string, description: "As in RateLimit-Policy: tenant, the name of a limit of the tier, or route: and the name of the route. That of a reserve ends in -credits or -overage."}
              routes: {type: array, items: {type: string}, description: "The routes that count together in a limit of the tier; absent: all."}
              billing_day: {type: integer, description: The day on which the month begins.}
              corrected: {type: integer, description: The part of used that operators have added. A refund is negative.}
              reserve: {enum: [credits, overage], description: It is used when its limit is used up.}
              of: {type: string, description: The limit of a reserve.}
              credit: {type: string, description: The id of a credit.}
              expires: {type: string, format: date-time, description: When a credit expires.}
              tier: {type: string}
              scope: {enum: [cluster, node], description: "node: only what the responding node knows, because it is alone or cannot read the allocation table."}
              limit: {type: integer}
              used: {type: integer, description: "In the window."}
              remaining: {type: integer}
              unit: {type: string, description: "What the limit counts, such as tokens or USD; absent: requests."}
              decimals: {type: integer, description: "Limit, used, remaining and held are in so many decimal places of the unit: with 4, 12500 is 1.25. Absent: 0."}
              window: {type: string}
              per: {enum: [day, week, month], description: Only for a calendar window.}
              reset: {type: string, format: date-time, description: "When some of it becomes free again; absent: nothing is used, or the responding node does not know the tenant."}
              nodes:
                type: array
                description: The part of each node; empty when the node is alone. A node that was restarted is listed once for each incarnation.
                items:
                  type: object
                  required: [node, used, held]
                  additionalProperties: false
                  properties:
                    node: {type: string}
                    used: {type: integer, description: Used since this incarnation of the node began.}
                    held: {type: integer, description: Tokens that it may spend without asking.}
              concurrent: {type: integer, description: "Most requests in flight at each node; absent: any number."}
              under_way: {type: integer, description: Requests that count for concurrent and are in flight at the responding node.}
              silent: {type: array, items: {type: string}, description: Nodes that did not respond. What they have used since their last report is missing.}
    Limit:
      type: object
      required: [requests]
      additionalProperties: false
      properties: &limit
        requests: &requests {type: integer, minimum: 1, maximum: 2147483647}
        per: {type: string, format: sluice-period, description: "The window, 1s to 366d; or day, week or month for a calendar window. Default: 1h"}
        time_zone: {type: string, maxLength: 64, description: "Time zone of a day, week or month, such as Europe/Berlin. Default: for a month that of invoices, otherwise UTC"}
        window: {enum: [sliding, fixed], description: A calendar window is always fixed.}
        burst: {$ref: "#/components/schemas/Burst"}
        concurrent: {type: integer, minimum: 1, maximum: 1000000, description: "Most requests in flight at once, at each node. Default: for a tenant, that of its tier; otherwise any number"}
    LimitOnRoute:
      type: object
      if: {not: {required: [budget]}}
      then: {required: [requests]}
      additionalProperties: false
      properties: &limitOnRoute
        <<: *limit
        budget: &budget {type: number, minimum: 0.000000001, description: "In place of requests, where the limit counts a cost: an amount in its unit. Responses have it in requests too, rounded up."}
    Amounts:
      type: object
      additionalProperties: false
      properties:
        requests: *requests
        budget: {<<: *budget, description: In the unit of the limit.}
        overage: {type: number, minimum: 0, description: "How much more the tenant may use. 0: nothing, although the tier has overage."}
    Burst:
      type: object
      required: [rate]
      additionalProperties: false
      properties:
        rate: {type: string, format: sluice-rate, description: 50/s or 600/m.}
        size: {type: integer, minimum: 1, maximum: 2147483647}
    TenantSettings:
      type: object
      additionalProperties: false
      properties: &settings
        id: {type: string, description: Only in responses.}
        revision: &revision {type: integer, description: Only in responses; the same as the ETag.}
        name: {type: string, maxLength: 200}
        tier: {type: string, minLength: 1, maxLength: 64, description: It replaces the tier in the tenant's tokens.}
        limit: {$ref: "#/components/schemas/Limit"}
        routes: {type: object, maxProperties: 100, description: "Limits by the name of the route, which replace the route's own.", additionalProperties: {$ref: "#/components/schemas/LimitOnRoute"}}
        limits: {type: object, maxProperties: 100, description: "Its own numbers for limits of its tier, by their name. What they leave out is as in the tier.", additionalProperties: {$ref: "#/components/schemas/Amounts"}}
        billing_day: {type: integer, minimum: 1, maximum: 31, description: "The day on which its months begin; in a shorter month, the last one. Default: 1"}
        raise: {$ref: "#/components/schemas/Raise"}
        route_raises: {type: object, description: Raises by the name of the route., additionalProperties: {$ref: "#/components/schemas/RaiseOnRoute"}}
        limit_raises: {type: object, maxProperties: 100, description: "Raises by the name of a limit of its tier. They change only its size, and with per apply only while it has that window.", additionalProperties: {$ref: "#/components/schemas/RaiseOnRoute"}}
        suspended: {type: string, maxLength: 300, description: "Why its requests are rejected; absent: the tenant is not suspended."}
        notes: {type: string, maxLength: 4000}
        billing_id: {type: string, maxLength: 255, description: "Its name in exported usage events, such as a customer id of Stripe. Default: its id"}
        clients:
          type: array
          maxItems: 100
          uniqueItems: true
          description: Client ids. Their machine tokens (client credentials) belong to this tenant, unless they name one.
          items: {type: string, pattern: '^\S+$', maxLength: 255, description: a client id without spaces.}
        updated_at: {type: string, format: date-time}
        updated_by: {type: string}
    Tenant:
      type: object
      additionalProperties: false
      properties:
        <<: *settings
        effects: {type: array, description: Only with the parameter effects., items: {$ref: "#/components/schemas/LimitEffect"}}
        routes:
          type: object
          description: "Limits by the name of the route, which replace the route's own."
          additionalProperties: {type: object, required: [requests], additionalProperties: false, properties: *limitOnRoute}
    Raise:
      type: object
      required: [limit, until, reason]
      additionalProperties: false
      properties:
        limit: {$ref: "#/components/schemas/Limit"}
        until: {type: string, format: date-time}
        reason: {type: string, pattern: '\S', maxLength: 300, description: why this is needed.}
    RaiseOnRoute:
      type: object
      required: [limit, until, reason]
      additionalProperties: false
      properties:
        limit: {$ref: "#/components/schemas/LimitOnRoute"}
        until: {type: string, format: date-time}
        reason: *reason
