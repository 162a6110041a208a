tags:
  - {name: captures, description: Rules that log the redacted headers and bodies of some requests until a set time.}
paths:
  /api/v1/captures:
    get:
      summary: The current captures, including those of the configuration
      x-role: viewer
      tags: [captures]
      parameters:
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
      responses:
        "200":
          description: The captures.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Capture"}}
                  next: {type: string}
    post:
      summary: Log the payloads of some requests for a while, on every node
      description: A second call with the same name replaces the first one, with a warning.
      x-role: operator
      tags: [captures]
      parameters:
        - {$ref: "#/components/parameters/ifNoneMatch"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name, for, reason]
              additionalProperties: false
              properties:
                name: {type: string, pattern: "^[a-zA-Z0-9._-]{1,64}$", description: "1 to 64 letters, digits, dots, dashes and underscores."}
                route: {type: string, maxLength: 256, description: Path or name of a route.}
                tenant: {type: string, maxLength: 256}
                status: {type: string, pattern: "^([1-5][0-9][0-9]|[1-5]xx|[<>]=?[1-5][0-9][0-9])$", description: "503, 5xx or >=400."}
                sample: {type: number, exclusiveMinimum: 0, maximum: 1, description: Share of these requests.}
                for: {type: string, description: "Duration, such as 15m or 2h; 7d at most."}
                reason: {type: string, pattern: '\S', maxLength: 512, description: why this is needed.}
      responses:
        "201": {description: The new capture., content: {application/json: {schema: {$ref: "#/components/schemas/Capture"}}}}
  /api/v1/captures/{name}:
    delete:
      summary: End a capture on every node
      x-role: operator
      tags: [captures]
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
        - {$ref: "#/components/parameters/ifMatch"}
      responses:
        "204": {description: The capture has ended.}
components:
  schemas:
    Capture:
      type: object
      required: [name, sample, until, source]
      properties:
        name: {type: string}
        route: {type: string}
        tenant: {type: string}
        status: {type: string}
        sample: {type: number}
        until: {type: string, format: date-time}
        source: {enum: [file, api]}
        by: {type: string}
        reason: {type: string}
        revision: {type: integer, description: "For If-Match. It changes with the capture, and has no order."}
