tags:
  - {name: tiers, description: A tier has a name, and is one quota or a list of limits. Tiers that are set here replace those of the configuration.}
paths:
  /api/v1/tiers:
    get:
      summary: All tiers
      x-role: viewer
      tags: [tiers]
      parameters:
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - {name: sort, in: query, description: name; - in front reverses the order., schema: {type: string}}
      responses:
        "200":
          description: The tiers.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Tier"}}
                  next: {$ref: "#/components/schemas/Next"}
  /api/v1/tiers/{name}:
    get:
      summary: A tier
      x-role: viewer
      tags: [tiers]
      parameters:
        - &name {name: name, in: path, required: true, schema: {type: string}}
      responses:
        "200": &tier {description: The tier., content: {application/json: {schema: {$ref: "#/components/schemas/Tier"}}}}
    put:
      summary: Set a tier, either one of the configuration or a new one
      description: "The change applies to all its tenants on every node within a second. What they have used stays counted. With Prefer: new, a tier of the configuration gets 412."
      x-role: admin
      tags: [tiers]
      parameters:
        - *name
        - {$ref: "#/components/parameters/ifMatch"}
        - {$ref: "#/components/parameters/ifNoneMatch"}
        - {name: dry_run, in: query, description: "true: only check the change and return what would be written.", schema: {type: boolean}}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/TierSettings"}}
      responses:
        "200": *tier
        "201": *tier
    delete:
      summary: Delete a tier, so that the one of the configuration applies again, if there is one
      x-role: admin
      tags: [tiers]
      parameters:
        - *name
        - {$ref: "#/components/parameters/ifMatch"}
        - {name: dry_run, in: query, description: "true: only check that the tier can be deleted.", schema: {type: boolean}}
        - {name: effects, in: query, description: "true: a dry run returns what would apply afterwards.", schema: {type: boolean}}
      responses:
        "200":
          description: The effect of a dry run. file_tier is the tier of the configuration that would apply again.
          content:
            application/json:
              schema: {type: object, additionalProperties: false, properties: {file_tier: {$ref: "#/components/schemas/Tier"}}}
        "204": {description: The tier is deleted.}
components:
  schemas:
    Tier:
      type: object
      required: [requests]
      additionalProperties: false
      properties: &members
        name: {type: string, description: Only in responses.}
        revision: {type: integer, description: "Only in responses, for tiers in the database."}
        etag: {type: string, description: "Only in responses, for tiers of the configuration. As If-Match of a PUT, it replaces only the tier as it was read."}
        source: {enum: [file, api], description: Only in responses.}
        replaces_file: {type: boolean, description: "Only in lists and GET: the configuration has a tier with this name, which does not apply."}
        requests: {type: integer, minimum: 1, maximum: 2147483647}
        per: &per {type: string, format: sluice-period, description: "The window, 1s to 366d; or day, week or month for a calendar window. Default: 1h"}
        time_zone: &time_zone {type: string, maxLength: 64, description: "Time zone of a day, week or month, such as Europe/Berlin. Default: for a month that of invoices, otherwise UTC"}
        window: &window {enum: [sliding, fixed], description: A calendar window is always fixed.}
        burst: &burst {$ref: "#/components/schemas/Burst"}
        concurrent: &concurrent {type: integer, minimum: 1, maximum: 1000000, description: "Most requests in flight at once, at each node. Default: any number"}
        limits: {type: array, minItems: 1, maxItems: 6, description: "In place of requests and the members that go with it, which repeat the first in responses. The first is the tenant's quota, which counts requests on all routes.", items: {$ref: "#/components/schemas/TierLimit"}}
        side_limits: {type: array, maxItems: 5, description: "The shadow limits and the limits for each user. A request may also have them in limits. Responses have them only here, so that a client that ignores mode and by does not take them for quotas.", items: {$ref: "#/components/schemas/TierLimit"}}
        notes: {type: string, maxLength: 4000}
        updated_at: {type: string, format: date-time}
        updated_by: {type: string}
    TierSettings:
      type: object
      if: {not: {required: [limits]}}
      then: {required: [requests]}
      additionalProperties: false
      properties: *members
    TierLimit:
      type: object
      if: {not: {required: [budget]}}
      then: {required: [requests]}
      additionalProperties: false
      properties:
        name: {type: string, maxLength: 32, description: "Its name in headers, logs and usage reports. Default, only for the first: tenant"}
        requests: {type: integer, minimum: 0, maximum: 2147483647, description: "0, except in the first limit: only credits and overage can be used."}
        budget: {type: number, minimum: 0, description: "In place of requests: how much may be spent, in the unit."}
        unit: {type: string, maxLength: 24, description: "Of the budget, such as USD. It counts the cost of the routes whose cost has this unit."}
        routes: {type: array, minItems: 1, maxItems: 100, items: {type: string}, description: "Names of the routes that count together. Default: all"}
        overage: {type: number, minimum: 0, description: "How much more may be used when the limit and the credits are used up. Default: nothing"}
        by: {enum: [tenant, subject], description: "subject: it counts each user and each API key within its tenant. Default: tenant"}
        mode: {enum: [enforce, shadow], description: "shadow: it rejects nothing, and reports whom it would have rejected. Default: enforce"}
        per: *per
        time_zone: *time_zone
        window: *window
        burst: *burst
        concurrent: *concurrent
