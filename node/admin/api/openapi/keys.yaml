tags:
  - {name: keys, description: API keys of external integrations. The text of a key is only in the response to the call that makes or rotates it.}
paths:
  /api/v1/keys:
    get:
      summary: The API keys
      x-role: viewer
      tags: [keys]
      parameters:
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - &sort {name: sort, in: query, description: id or updated; - in front reverses the order., schema: {type: string}}
        - &tenant {name: tenant, in: query, description: Only keys of this tenant., schema: {type: string}}
        - {name: q, in: query, description: Part of the id or of the name., schema: {type: string}}
      responses:
        "200": &keys
          description: The keys.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Key"}}
                  next: {$ref: "#/components/schemas/Next"}
    post:
      summary: Make a key for a tenant, or import one
      x-role: admin
      tags: [keys]
      parameters:
        - &dry {name: dry_run, in: query, description: "true: only check the change and return what would be written, without the text of a new key.", schema: {type: boolean}}
        - {name: Idempotency-Key, in: header, description: "A text of the caller's choice. The same call again creates no second key, but returns 409 with the id of the first one. After its revocation, the call creates a key with a new id.", schema: {type: string, maxLength: 200}}
        - {name: restore_revoked, in: query, description: "true: import a key even if it was revoked here, which makes it valid again.", schema: {type: boolean}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name, tenant]
              additionalProperties: false
              properties:
                tenant: {type: string, minLength: 1, maxLength: 128}
                name: {type: string, minLength: 1, maxLength: 200}
                permissions: {type: array, maxItems: 100, items: {type: string, pattern: "^[!#-\\[\\]-~]{1,256}$", description: "1 to 256 visible ASCII characters without spaces, quotes and backslashes."}, description: "The permissions of the key, as in a token's claim."}
                routes: {type: array, maxItems: 100, items: {type: string, minLength: 1, maxLength: 256}, description: "Names or paths of the routes for which the key is valid; absent: all."}
                addresses: {type: array, maxItems: 100, items: {type: string, format: sluice-network}, description: "Networks from which the key can be used, such as 192.0.2.0/24; absent: all."}
                limit: {$ref: "#/components/schemas/Limit"}
                expires: {type: string, format: date-time}
                for: {type: string, description: "How long the key is valid, instead of expires: 90d."}
                notes: {type: string, maxLength: 4000}
                key: {type: string, description: "The text of a key that another gateway has made, which then is valid here. The response does not repeat it. A key that exists already, or was revoked here, gives 409."}
                hash: {type: string, description: "Instead of key: its SHA-256 in hexadecimal or Base64, or Tyk's hash after murmur128:, murmur64: or murmur32:."}
      responses:
        "200": {description: The key that a dry run would write., content: {application/json: {schema: {$ref: "#/components/schemas/Key"}}}}
        "201": {description: The key with its text., content: {application/json: {schema: {$ref: "#/components/schemas/Key"}}}}
  /api/v1/keys:search:
    post:
      summary: Find API keys by a text that may be a secret
      description: It changes nothing, and is not in the audit log. A rotated key is also found by its earlier value.
      x-role: viewer
      tags: [keys]
      parameters:
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - *sort
        - *tenant
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [q]
              additionalProperties: false
              properties:
                q: {type: string, maxLength: 4096, description: "A whole key, also an imported one, or part of an id or of a name."}
                exact: {type: boolean, description: "true: only a key or a whole id matches. The node answers from its memory, without state and last_used."}
      responses:
        "200": *keys
  /api/v1/keys/{id}:
    get:
      summary: A key, without its text
      x-role: viewer
      tags: [keys]
      parameters:
        - &id {name: id, in: path, required: true, description: The 12 characters after live_., schema: {type: string}}
      responses:
        "200": &key {description: The key., content: {application/json: {schema: {$ref: "#/components/schemas/Key"}}}}
    patch:
      summary: Change the properties of a key
      description: The body is a merge patch (RFC 7396) of the properties with which a key is made. It sets the members that it names, and null removes one.
      x-role: admin
      tags: [keys]
      parameters:
        - *id
        - {$ref: "#/components/parameters/ifMatch"}
        - *dry
      requestBody:
        required: true
        content:
          application/json: {schema: {type: object, minProperties: 1, additionalProperties: true}}
      responses:
        "200": *key
    delete:
      summary: Revoke a key on every node
      x-role: admin
      tags: [keys]
      parameters:
        - *id
        - {$ref: "#/components/parameters/ifMatch"}
      responses:
        "204": {description: "The key is revoked, and so are the keys that it has made. The header X-Sluice-Warning names those."}
  /api/v1/keys/{id}/raise:
    post:
      summary: Give a key another limit for a while
      description: "What the limit leaves out stays as in the key's own. With Prefer: effective, a raise that gives no more than the present limit gets 422."
      x-role: operator
      tags: [keys]
      parameters: [*id, {$ref: "#/components/parameters/ifMatch"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [limit, reason]
              additionalProperties: false
              properties:
                limit: {$ref: "#/components/schemas/Limit"}
                for: {type: string, description: "Duration, such as 30m, 12h or 7d; 90d at most. Give either for or until."}
                until: {type: string, format: date-time}
                reason: {type: string, pattern: '\S', maxLength: 300, description: why this is needed.}
      responses:
        "200": *key
    delete:
      summary: End the raise of a key
      x-role: operator
      tags: [keys]
      parameters: [*id, {$ref: "#/components/parameters/ifMatch"}]
      responses:
        "204": {description: The key has its own limit again.}
  /api/v1/keys/{id}/rotate:
    post:
      summary: Replace the text of a key
      x-role: admin
      tags: [keys]
      parameters:
        - *id
        - {$ref: "#/components/parameters/ifMatch"}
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
                reason: {type: string, maxLength: 300}
      responses:
        "200": *key
components:
  schemas:
    Key:
      type: object
      required: [id, name, tenant]
      additionalProperties: false
      properties:
        id: {type: string}
        revision: {type: integer}
        name: {type: string}
        tenant: {type: string}
        state: {enum: [active, expired, revoked, disabled, suspended, banned], description: "What requests with it get. expired, revoked and disabled: 401. suspended and banned: 403, or 429 for a challenge."}
        state_reason: {type: string, description: Why it is not active.}
        made_keys: {type: array, items: {type: string}, description: The ids of the keys that it has made by self-service. Only a GET of the key and its rotation have them.}
        revoked_keys: {type: array, items: {type: string}, description: Those that a rotation with revoke_made has revoked.}
        rotated_by:
          type: array
          description: The customers who took the key over by a rotation, the latest last. Rate limits by subject count the key as the last one, and a ban of any of them reaches it.
          items: {type: object, additionalProperties: false, properties: {issuer: {type: string}, subject: {type: string}}}
        permissions: {type: array, items: {type: string}}
        routes: {type: array, items: {type: string}}
        addresses: {type: array, items: {type: string}}
        limit: {$ref: "#/components/schemas/Limit"}
        expires: {type: string, format: date-time}
        notes: {type: string}
        raise: {$ref: "#/components/schemas/Raise"}
        rotated: {type: object, required: [until], additionalProperties: false, properties: {until: {type: string, format: date-time}}, description: The text before the last rotation is valid until then.}
        created_at: {type: string, format: date-time}
        created_by: {type: string}
        maker:
          type: object
          description: The customer who made the key by self-service. Absent for a key that an operator made.
          additionalProperties: false
          properties:
            issuer: {type: string}
            subject: {type: string, description: "Rate limits by subject count the key as this subject, unless rotated_by has another. An operator's ban of it reaches the key."}
            key: {type: string, description: "The id of the key that made this one. This key shares its rate limit, and is valid only as far as it is."}
        updated_at: {type: string, format: date-time}
        updated_by: {type: string}
        last_used: {type: string, format: date-time, description: Rounded to the minute.}
        key: {type: string, description: The text of the key.}
        tier: {type: string, description: "The tier of its tenant. Lists do not have it."}
        tier_source: {$ref: "#/components/schemas/TierSource"}
