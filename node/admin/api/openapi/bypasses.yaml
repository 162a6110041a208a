tags:
  - {name: bypasses, description: "Emergency exemptions from limits on all nodes, with their end and reason. They do not need the database."}
paths:
  /api/v1/bypasses:
    get:
      summary: The current bypasses
      x-role: viewer
      tags: [bypasses]
      parameters:
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
      responses:
        "200":
          description: The bypasses.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Bypass"}}
                  next: {$ref: "#/components/schemas/Next"}
    post:
      summary: Stop rejecting requests because of limits for a while
      description: Requests are still counted, and responses still say how much is left.
      x-role: operator
      tags: [bypasses]
      parameters:
        - {name: If-None-Match, in: header, description: "*: return 412 if a bypass with the same tenant and route is in force.", schema: {type: string, enum: ["*"]}}
        - {name: Idempotency-Key, in: header, description: "A text of the caller's choice. The same call again creates no second bypass. While the first one lasts, it is returned with 200.", schema: {type: string, maxLength: 200}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [reason]
              additionalProperties: false
              properties:
                all: {type: boolean, description: "true: for everybody."}
                tenant: {type: string, maxLength: 128}
                route: {type: string, maxLength: 256, description: Name of a route.}
                for: {type: string, description: "Duration, such as 15m or 2h; 24h at most. Give either for or until."}
                until: {type: string, format: date-time}
                reason: {type: string, pattern: '\S', maxLength: 300, description: why this is needed.}
      responses:
        "200": {description: The bypass that the same call created before., content: {application/json: {schema: {$ref: "#/components/schemas/Bypass"}}}}
        "201": {description: The bypass., content: {application/json: {schema: {$ref: "#/components/schemas/Bypass"}}}}
  /api/v1/bypasses/{id}:
    delete:
      summary: End a bypass on every node
      x-role: operator
      tags: [bypasses]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: The bypass has ended.}
components:
  schemas:
    Bypass:
      type: object
      required: [id, reason, by, since, until]
      additionalProperties: false
      properties:
        id: {type: string}
        tenant: {type: string}
        route: {type: string}
        reason: {type: string}
        by: {type: string}
        since: {type: string, format: date-time}
        until: {type: string, format: date-time}
