tags:
  - {name: audit, description: "Who changed what, when and from where. It has every call that may have changed something, including rejected ones."}
paths:
  /api/v1/audit:
    get:
      summary: Actions of operators, the newest first
      x-role: viewer
      tags: [audit]
      parameters:
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - {name: kind, in: query, description: "Only changes of this kind of object: tenant, tier, key, ban, bypass …", schema: {type: string}}
        - {name: id, in: query, description: Only changes of the object with this id., schema: {type: string}}
        - {name: q, in: query, description: "Only changes of objects whose id contains this text, or of tenants and API keys whose name does.", schema: {type: string}}
        - {name: since, in: query, description: Only actions at this time or later., schema: {type: string, format: date-time}}
        - {name: until, in: query, description: Only actions before this time., schema: {type: string, format: date-time}}
        - {name: operator, in: query, description: Only actions by this operator., schema: {type: string}}
      responses:
        "200":
          description: The entries.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/AuditEntry"}}
                  next: {$ref: "#/components/schemas/Next"}
  /api/v1/audit/kinds:
    get:
      summary: The kinds of objects that are in the audit log
      x-role: viewer
      tags: [audit]
      responses:
        "200":
          description: The values for the filter kind.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {type: string}}
  /api/v1/operators:
    get:
      summary: Who has signed in or changed something, the latest first
      description: From the last 2,000 sign-ins and the last 2,000 other entries of the audit log. The identity provider decides who is an operator.
      x-role: viewer
      tags: [audit]
      responses:
        "200":
          description: The operators.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items:
                    type: array
                    items:
                      type: object
                      required: [name, display_name, role, method, last_seen]
                      additionalProperties: false
                      properties:
                        name: {type: string, description: As in the audit log.}
                        display_name: {type: string, description: From the provider at the last sign-in. The person may be able to change it.}
                        role: {type: string, description: When last seen.}
                        method: {type: string}
                        last_seen: {type: string, format: date-time}
                        signed_in: {type: string, format: date-time, description: The last sign-in to the admin UI.}
components:
  schemas:
    AuditEntry:
      type: object
      required: [n, time, operator, role, method, address, request_id, action, status]
      additionalProperties: false
      properties:
        n: {type: integer}
        time: {type: string, format: date-time}
        operator: {type: string}
        role: {type: string}
        method: {type: string, description: How the operator was authenticated.}
        address: {type: string}
        request_id: {type: string}
        action: {type: string, description: The operation of the API.}
        kind: {type: string}
        id: {type: string}
        status: {type: integer}
        reason: {type: string}
        before: {type: object}
        after: {type: object}
