tags:
  - {name: accounts, description: "A tenant's credits, and the corrections of what it has used. Each change is in the audit log, with the kind account."}
paths:
  /api/v1/tenants/{id}/account:
    get:
      summary: The credits of a tenant and the corrections that are in force
      description: The ledger has the balance, and what has ended.
      x-role: viewer
      tags: [accounts]
      parameters:
        - &id {name: id, in: path, required: true, description: "The id as in credentials, or the name, escaped.", schema: {type: string}}
      responses:
        "200": &account {description: The account., content: {application/json: {schema: {$ref: "#/components/schemas/Account"}}}}
  /api/v1/tenants/{id}/ledger:
    get:
      summary: The balance of a tenant, and all its grants, refunds, expiries and corrections
      x-role: viewer
      tags: [accounts]
      parameters: [*id, {$ref: "#/components/parameters/limit"}, {$ref: "#/components/parameters/after"}]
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
                  items: {type: array, items: {$ref: "#/components/schemas/LedgerEntry"}}
                  next: {$ref: "#/components/schemas/Next"}
  /api/v1/tenants/{id}/credits:
    post:
      summary: Give a tenant an amount that it can use once, when a limit is used up
      description: "Credits are used before overage, the first to expire first. A call that is repeated with the same id or Idempotency-Key adds nothing, and returns 200, also after the credit has ended. With If-None-Match: *, it returns 412."
      x-role: operator
      tags: [accounts]
      parameters:
        - *id
        - &dry {name: dry_run, in: query, description: "true: only check the change and return what would be written.", schema: {type: boolean}}
        - &once {name: Idempotency-Key, in: header, description: Any text. A call that is repeated with it adds nothing., schema: {type: string}}
        - &create {$ref: "#/components/parameters/create"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [amount, reason]
              additionalProperties: false
              properties:
                limit: &limit {type: string, description: "The limit as the tenant's usage names it, such as monthly or route:llm. Default: the tenant's only limit"}
                amount: {type: number, minimum: 0, description: In the unit of the limit.}
                id: {type: string, pattern: '^[A-Za-z0-9][A-Za-z0-9_.-]{0,99}$', description: "up to 100 letters, digits, dots, dashes and underscores, such as the number of the order."}
                for: {type: string, description: "After how long it expires, such as 90d. Default and most: 365d"}
                until: {type: string, format: date-time}
                reason: &reason {type: string, pattern: '\S', maxLength: 300, description: why this is needed.}
      responses:
        "200": *account
        "201": *account
  /api/v1/tenants/{id}/credits/{credit}:
    delete:
      summary: Take away what is left of a credit
      x-role: operator
      tags: [accounts]
      parameters:
        - *id
        - {name: credit, in: path, required: true, description: Its id., schema: {type: string}}
      responses:
        "200": *account
  /api/v1/tenants/{id}/corrections:
    post:
      summary: Correct what a tenant has used of a limit
      description: The correction counts like a use of this moment, until the end of a calendar or fixed window, or for the length of a sliding one. Usage reports and billing exports do not change.
      x-role: operator
      tags: [accounts]
      parameters: [*id, *dry, *once, *create]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [reason]
              if: {not: {required: [reset]}}
              then: {required: [amount]}
              additionalProperties: false
              properties:
                limit: *limit
                reset: {type: boolean, description: "true, in place of amount: refund all that is used."}
                amount: {type: number, description: "What is added to the use, in the unit of the limit. A refund is negative, and at most what is used."}
                reason: *reason
      responses:
        "200": *account
        "201": *account
components:
  schemas:
    Account:
      type: object
      required: [tenant]
      additionalProperties: false
      properties:
        tenant: {type: string}
        revision: {type: integer}
        credits: {type: array, description: In the order in which they are used., items: {$ref: "#/components/schemas/Booking"}}
        corrections: {type: array, items: {$ref: "#/components/schemas/Booking"}}
        updated_at: {type: string, format: date-time}
        updated_by: {type: string}
    Balance:
      type: object
      description: What is left of the credits in one unit that pay for the same requests.
      required: [amount]
      additionalProperties: false
      properties:
        amount: {type: number}
        unit: {type: string, description: "Absent: requests."}
        limit: {type: string, description: "The limit after which it is used. Absent: the tier has none for it."}
        routes: {type: array, items: {type: string}, description: "For which it pays. Absent: all."}
        expiring: {type: number, description: The part that expires first.}
        expires: {type: string, format: date-time, description: When that part expires.}
    LedgerEntry:
      type: object
      required: [n, kind, id, at, limit]
      additionalProperties: false
      properties:
        n: {type: integer, description: Its place in the ledger.}
        kind: {enum: [grant, refund, expiry, correction]}
        id: {type: string, description: Of the grant or the correction.}
        at: {type: string, format: date-time}
        limit: {type: string, description: For which it was made.}
        routes: {type: array, items: {type: string}}
        amount: {type: number, description: "What is added to the balance; for a correction, to the use of its limit. Absent: it is not known what was left."}
        unit: {type: string, description: "Absent: requests."}
        until: {type: string, format: date-time}
        granted_at: {type: string, format: date-time, description: Of the grant that a refund or an expiry ends.}
        open: {type: boolean, description: The grant has neither expired nor been refunded.}
        reason: {type: string}
        by: {type: string, description: The operator.}
    Booking:
      type: object
      required: [id, limit, amount, at, until, reason, by]
      additionalProperties: false
      properties:
        id: {type: string}
        limit: {type: string}
        amount: {type: number}
        unit: {type: string, description: "Absent: requests."}
        at: {type: string, format: date-time}
        until: {type: string, format: date-time, description: When it stops counting.}
        reason: {type: string}
        by: {type: string, description: The operator.}
        routes: {type: array, items: {type: string}, description: "Of a credit: those of its limit when it was granted."}
        pinned: {type: boolean, description: "The credit stays with the quota, although the tier has a longer limit or one with overage."}
        saved:
          type: object
          description: "Of a credit in a cluster: what the database has of its use, in case all nodes stop together. It lags by up to 1 %."
          additionalProperties: false
          properties:
            count: {type: integer, description: How often the cluster has lost its count.}
            before: {type: number, description: Spent before the last loss.}
            since: {type: number, description: Spent since then.}
        per: {type: string, description: "Of a correction: the window that the limit had."}
