openapi: 3.1.1
info:
  title: Self-service API
  version: "1"
  summary: Your limits, usage, API keys, requests and domains.
  description: >-
    Every call takes the token, API key or session that you use for the platform's API, and is about its tenant. Calls
    use no quota, and have a rate limit of their own. x-needs says which permissions an operation needs: those to read,
    or also those to manage keys or domains. Errors are problem details (RFC 9457).
security:
  - credential: []
paths:
  /api/v1/openapi.json:
    get:
      operationId: getDocument
      summary: This document
      x-needs: read
      responses:
        "200": {description: The document., content: {application/json: {schema: {type: object}}}}
  /api/v1/account:
    get:
      operationId: getAccount
      summary: Who you are, and what you may do
      x-needs: read
      responses:
        "200": {description: The account., content: {application/json: {schema: {$ref: "#/components/schemas/Account"}}}}
  /api/v1/limits:
    get:
      operationId: listLimits
      summary: The limits of your tier, with what is used and left
      x-needs: read
      responses:
        "200":
          description: The limits. Credits, as one sum, and overage follow the limit that they continue.
          content:
            application/json:
              schema:
                type: object
                required: [plan, items]
                additionalProperties: false
                properties:
                  plan: {type: string}
                  items: {type: array, items: {$ref: "#/components/schemas/Limit"}}
                  user_limits: {type: array, items: {$ref: "#/components/schemas/UserLimit"}}
  /api/v1/balance:
    get:
      operationId: getBalance
      summary: What is left of your credits, and their history
      x-needs: read
      parameters: &page
        - {name: limit, in: query, description: "Items on a page, 100 by default.", schema: {type: integer, minimum: 1, maximum: 1000}}
        - {name: after, in: query, description: next of the previous page., schema: {type: string}}
      responses:
        "200":
          description: The balances, and the entries with the newest first.
          content:
            application/json:
              schema:
                type: object
                required: [balances, items]
                additionalProperties: false
                properties:
                  balances: {type: array, items: {$ref: "#/components/schemas/Balance"}}
                  items:
                    type: array
                    items:
                      type: object
                      required: [kind, at]
                      additionalProperties: false
                      properties:
                        kind: {enum: [grant, refund, expiry, correction]}
                        at: {type: string, format: date-time}
                        amount: {type: number, description: "What is added to the balance; for a correction, to what you have used. Absent: it is not known."}
                        unit: {type: string, description: "Absent: requests."}
                        until: {type: string, format: date-time}
                  next: {$ref: "#/components/schemas/Next"}
  /api/v1/usage:
    get:
      operationId: getUsage
      summary: Requests, bytes and cost of any period, as on the invoice
      description: Both bounds move back to the start of their hours. Calls of this API are not counted.
      x-needs: read
      parameters:
        - {name: period, in: query, description: "A whole billing period, in place of month, from and to. Monthly limits renew with it.", schema: {type: string, enum: [current, last]}}
        - {name: month, in: query, description: "A whole month, such as 2026-11, in place of from and to.", schema: {type: string}}
        - {name: from, in: query, description: "The start: 2026-11-01, 2026-11-01T13:00, or a time with its offset. Default: the start of the billing period; with to or time_zone, of the month", schema: {type: string}}
        - {name: to, in: query, description: "The end, which is not included. Default: now", schema: {type: string}}
        - {name: by, in: query, description: "One row for each key, route, endpoint, model, hour, day or month; or several, such as day,endpoint.", schema: {type: string}}
        - {name: key, in: query, description: Only the API key with this id., schema: {type: string}}
        - {name: endpoint, in: query, description: "Only this endpoint, such as GET /items/{id}.", schema: {type: string}}
        - {name: time_zone, in: query, description: "Such as Europe/Berlin. Default: that of invoices", schema: {type: string}}
        - {name: as_closed, in: query, description: Leave out what was counted after its hour was closed., schema: {type: boolean}}
        - {name: format, in: query, description: "Default: json", schema: {type: string, enum: [json, csv]}}
      responses:
        "200":
          description: The report. As CSV it has the totals in its last line.
          content:
            application/json: {schema: {$ref: "#/components/schemas/Usage"}}
            text/csv: {schema: {type: string}}
  /api/v1/requests:
    get:
      operationId: listRequests
      summary: Your rejections and errors of the last 7 days, the newest first
      description: A request whose credential was not accepted has no tenant, and is not listed.
      x-needs: read
      parameters:
        - {name: limit, in: query, description: "How many, 20 by default.", schema: {type: integer, minimum: 1, maximum: 200}}
        - {name: until, in: query, description: "Only requests before this time, such as that of the last one listed.", schema: {type: string}}
      responses:
        "200":
          description: The requests.
          content:
            application/json:
              schema:
                type: object
                required: [items, complete]
                additionalProperties: false
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Request"}}
                  complete: {type: boolean, description: "false: some may be missing."}
                  more: {type: boolean, description: "The list ends at limit. For earlier requests, set until."}
  /api/v1/requests/{id}:
    get:
      operationId: explainRequest
      summary: What happened to a request, and what to do
      x-needs: read
      parameters:
        - {name: id, in: path, required: true, description: The X-Request-ID of its response., schema: {type: string}}
      responses:
        "200": {description: The request., content: {application/json: {schema: {$ref: "#/components/schemas/Request"}}}}
  /api/v1/keys:
    get:
      operationId: listKeys
      summary: Your API keys, without their texts
      x-needs: read
      parameters: *page
      responses:
        "200":
          description: The keys.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                additionalProperties: false
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Key"}}
                  next: {$ref: "#/components/schemas/Next"}
    post:
      operationId: createKey
      summary: Create an API key
      description: >-
        The key can have only permissions that you have, and has none unless you name them. If you call with an API
        key, the new key also has at most its routes, addresses, limit and lifetime, shares its limit, and ends with it.
        The response is 409 when you have as many keys as you may.
      x-needs: keys
      parameters:
        - {name: Idempotency-Key, in: header, description: "A text of your choice. The same call again creates no second key, but returns 409 with the id of the first one. After its revocation, the call creates a key with a new id.", schema: {type: string, maxLength: 200}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name]
              additionalProperties: false
              properties: &keyProperties
                name: {type: string, minLength: 1, maxLength: 200}
                permissions: {type: array, maxItems: 100, items: {type: string, minLength: 1, maxLength: 256}}
                routes: {type: array, minItems: 1, maxItems: 100, items: {type: string, minLength: 1, maxLength: 256}, description: Names or paths of the routes for which the key is valid.}
                addresses: {type: array, minItems: 1, maxItems: 100, items: {type: string, format: sluice-network}, description: "Networks from which the key can be used, such as 192.0.2.0/24."}
                limit: {$ref: "#/components/schemas/KeyLimit"}
                expires: {type: string, format: date-time}
                for: {type: string, description: "How long the key is valid, instead of expires: 90d."}
      responses:
        "201": {description: "The key with its text, which is not shown again.", content: {application/json: {schema: {$ref: "#/components/schemas/Key"}}}}
  /api/v1/keys/{id}:
    patch:
      operationId: restrictKey
      summary: Rename or restrict a key
      description: Changes the members that the body names. A key can never get more than it has; create a new one for that.
      x-needs: keys
      parameters:
        - &id {name: id, in: path, required: true, schema: {type: string}}
        - &ifMatch {name: If-Match, in: header, description: "The revision of the key that you have seen, in double quotes. The response is 412 if the key has changed since.", schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, minProperties: 1, additionalProperties: false, properties: *keyProperties}
      responses:
        "200": {description: The key., content: {application/json: {schema: {$ref: "#/components/schemas/Key"}}}}
    delete:
      operationId: revokeKey
      summary: Revoke a key
      x-needs: keys
      parameters: [*id, *ifMatch]
      responses:
        "204": {description: "The key is revoked, and so are the keys that it has made."}
  /api/v1/keys/{id}/rotate:
    post:
      operationId: rotateKey
      summary: Replace the text of a key
      description: You need all permissions of the key. A key that the platform has made cannot be rotated here, nor one that is expired, revoked or disabled. A text from before an earlier rotation becomes invalid at once.
      x-needs: keys
      parameters: [*id, *ifMatch]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                overlap: {type: string, description: "How long the old text stays valid, such as 24h; 30d at most. By default it becomes invalid at once."}
                revoke_made: {type: boolean, description: "true: also revoke the keys that it has made. Whoever found it may have made some."}
      responses:
        "200": {description: The key with its new text., content: {application/json: {schema: {$ref: "#/components/schemas/Key"}}}}
  /api/v1/domains:
    get:
      operationId: listDomains
      summary: Your domains, with the DNS records to set
      x-needs: read
      parameters: *page
      responses:
        "200":
          description: The domains.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                additionalProperties: false
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Domain"}}
                  next: {$ref: "#/components/schemas/Next"}
    post:
      operationId: addDomain
      summary: Claim a domain
      description: The domain is yours when DNS has the TXT record in the response. A repeated call looks for that record at once. The response is 409 when the name is not available, or you have as many domains as you may.
      x-needs: domains
      parameters:
        - {name: If-None-Match, in: header, description: "With *, the response is 412 if you have the domain or a claim to it already.", schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name]
              additionalProperties: false
              properties:
                name: {type: string, minLength: 1, maxLength: 1000, description: "A host name, such as api.example.com."}
      responses:
        "200": &domain {description: The domain., content: {application/json: {schema: {$ref: "#/components/schemas/Domain"}}}}
        "201": *domain
  /api/v1/domains/{name}:
    delete:
      operationId: removeDomain
      summary: Remove a domain
      x-needs: domains
      parameters:
        - &name {name: name, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: The domain is removed.}
components:
  securitySchemes:
    credential: {type: http, scheme: bearer, description: An access token or an API key. A browser may use its session instead.}
  responses:
    Problem:
      description: The error.
      content:
        application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}
  schemas:
    Problem:
      type: object
      required: [type, title, status]
      properties:
        type: {type: string, format: uri}
        title: {type: string}
        status: {type: integer}
        detail: {type: string}
        request_id: {type: string}
        login_url: {type: string, description: Where a browser logs in.}
        errors:
          type: array
          items:
            type: object
            required: [detail]
            properties:
              pointer: {type: string, description: "Into the body, as a URI fragment: #/limit/requests"}
              parameter: {type: string, description: Name of the query parameter.}
              detail: {type: string}
    Account:
      type: object
      required: [tenant, plan, subject, permissions, usage]
      additionalProperties: false
      properties:
        tenant: {type: string}
        name: {type: string, description: The tenant's name in its tokens.}
        plan: {type: string}
        subject: {type: string}
        permissions: {type: array, items: {type: string}, description: Those of your credential.}
        usage: {type: boolean, description: Whether the platform counts usage.}
        keys: {$ref: "#/components/schemas/Offer"}
        domains: {$ref: "#/components/schemas/Offer"}
        platform:
          type: object
          required: [name]
          additionalProperties: false
          properties:
            name: {type: string}
            logo_url: {type: string}
            color: {type: string}
        logout_url: {type: string, description: Only with a session.}
    Offer:
      type: object
      description: Absent if the platform does not offer it.
      required: [max, may_manage]
      additionalProperties: false
      properties:
        max: {type: integer, description: How many a tenant may have.}
        may_manage: {type: boolean, description: Whether your credential may change them.}
        header: {type: string, description: The header that carries an API key.}
    Limit:
      type: object
      required: [name, unit, limit, used, remaining]
      additionalProperties: false
      properties:
        name: {type: string, description: As in the RateLimit-Policy header.}
        unit: {type: string, description: "requests, or the unit of a budget, such as USD."}
        limit: {type: number}
        used: {type: number}
        remaining: {type: number}
        per: {type: string, description: "The window, such as 1h; or day, week or month of the calendar. Credits have none."}
        reset: {type: string, format: date-time, description: When some of what is used comes back.}
        routes: {type: array, items: {type: string}, description: "The routes that it counts. Absent: all."}
        concurrent: {type: integer, description: How many requests may be in flight at once.}
        reserve: {enum: [credits, overage], description: It is used when the limit in of is used up.}
        of: {type: string}
        expires: {type: string, format: date-time, description: Of the credit that expires first.}
    UserLimit:
      type: object
      description: A limit that each user and each API key has for itself. The RateLimit header says how much is left.
      required: [name, unit, limit, per]
      additionalProperties: false
      properties:
        name: {type: string, description: As in the RateLimit-Policy header.}
        unit: {type: string}
        limit: {type: number}
        per: {type: string}
    Usage:
      type: object
      required: [from, to, time_zone, by, rows, total, complete]
      additionalProperties: false
      properties:
        from: {type: string, format: date-time}
        to: {type: string, format: date-time}
        time_zone: {type: string}
        by: {type: array, items: {type: string}}
        rows: {type: array, description: In the order of their names and times. Periods without requests have none., items: {$ref: "#/components/schemas/UsageSums"}}
        total: {$ref: "#/components/schemas/UsageSums"}
        closed_until: {type: string, format: date-time, description: The end of the last closed hour.}
        complete: {type: boolean, description: "false: some requests may be missing, or counted at another time."}
    Request:
      type: object
      required: [id, time, method, host, path, status, duration_ms, address, title, happened]
      additionalProperties: false
      properties:
        id: {type: string}
        time: {type: string, format: date-time}
        method: {type: string}
        host: {type: string}
        path: {type: string}
        operation: {type: string, description: "Such as GET /items/{id}, or tools/call search at an MCP server."}
        status: {type: integer}
        duration_ms: {type: number}
        address: {type: string, description: Of the client.}
        subject: {type: string}
        key: {type: string, description: The id of its API key.}
        limit: {type: string, description: The name of the limit that rejected it.}
        retry_at: {type: string, format: date-time, description: "From when that limit has room again. Absent: it has room now, or the time is not known."}
        title: {type: string}
        happened: {type: string, description: What happened.}
        action: {type: string, description: What to do.}
    KeyLimit:
      type: object
      description: A rate limit of the key, in addition to those of the tier.
      required: [requests]
      additionalProperties: false
      properties:
        requests: {type: integer, minimum: 1, maximum: 2147483647}
        per: {type: string, format: sluice-period, description: "Such as 1m, 1h, day or month. Default: 1h"}
    Key:
      type: object
      required: [id, name, permissions]
      additionalProperties: false
      properties:
        id: {type: string}
        revision: {type: integer, description: For If-Match. Each change of the key gives it a new one.}
        name: {type: string}
        state: {enum: [active, expired, revoked, disabled, suspended, banned], description: "Only an active key is accepted. One that is expired, revoked or disabled does not count for max."}
        state_reason: {type: string, description: Why it is not active.}
        permissions: {type: array, items: {type: string}}
        routes: {type: array, items: {type: string}, description: "Absent: all."}
        addresses: {type: array, items: {type: string}, description: "Absent: all."}
        limit: {$ref: "#/components/schemas/KeyLimit"}
        expires: {type: string, format: date-time}
        previous_until: {type: string, format: date-time, description: The text before the last rotation is valid until then.}
        created_at: {type: string, format: date-time}
        created_by: {type: string, description: "The subject of its maker. Absent: the platform has made it."}
        rotated_by: {type: string, description: The subject that has taken it over by a rotation. Its requests count as theirs.}
        made_keys: {type: array, items: {type: string}, description: "After a rotation: the ids of the keys that it has made, which stay valid."}
        revoked_keys: {type: array, items: {type: string}, description: "After a rotation with revoke_made: those that are revoked."}
        last_used: {type: string, format: date-time, description: Rounded to the minute.}
        key: {type: string, description: "The text of the key, only when it is created or rotated."}
    Domain:
      type: object
      required: [name, status, message, records]
      additionalProperties: false
      properties:
        name: {type: string, description: In lower case and ASCII.}
        unicode: {type: string, description: An international name as people write it.}
        status: {type: string, enum: [waiting_for_dns, queued, failed, active, given_up]}
        message: {type: string, description: "What is still to do."}
        claim_expires: {type: string, format: date-time, description: "Present until you have proven the domain by its TXT record. The claim is removed at that time."}
        records:
          type: array
          description: The DNS records to set.
          items:
            type: object
            required: [name, type, value]
            additionalProperties: false
            properties:
              name: {type: string}
              type: {type: string}
              value: {type: string}
