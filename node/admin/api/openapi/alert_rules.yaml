paths:
  /api/v1/alert-rules:
    get:
      summary: The alert rules in the database
      description: Rules of the configuration and default rules are not included. /api/v1/alerts/rules has all active rules.
      x-role: viewer
      tags: [alerts]
      parameters:
        - {name: q, in: query, description: Part of the name or of the content., schema: {type: string}}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - {$ref: "#/components/parameters/sort"}
      responses:
        "200":
          description: The rules, sorted by name or by their last change (sort=updated).
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/AlertRule"}}
                  next: {$ref: "#/components/schemas/Next"}
  /api/v1/alert-rules/{name}:
    get:
      summary: An alert rule
      x-role: viewer
      tags: [alerts]
      parameters:
        - &name {name: name, in: path, required: true, schema: {type: string}}
      responses:
        "200": &rule200 {description: The rule., content: {application/json: {schema: {$ref: "#/components/schemas/AlertRule"}}}}
    put:
      summary: Set an alert rule
      description: It replaces the rule of the same name in the configuration, and the default rule of that name. The condition off disables that rule, and keeps its text in when_enabled. A rule that cannot fire gets a warning.
      x-role: admin
      tags: [alerts]
      parameters:
        - *name
        - {$ref: "#/components/parameters/ifMatch"}
        - {$ref: "#/components/parameters/ifNoneMatch"}
        - {name: dry_run, in: query, description: "true: only check the change and return what would be written.", schema: {type: boolean}}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/AlertRule"}}
      responses:
        "200": *rule200
        "201": *rule200
    delete:
      summary: Delete an alert rule
      description: The rule of that name in the configuration, or the default rule, applies again.
      x-role: admin
      tags: [alerts]
      parameters:
        - *name
        - {$ref: "#/components/parameters/ifMatch"}
      responses:
        "204": {description: The rule is deleted.}
components:
  schemas:
    AlertRule:
      type: object
      required: [condition, reason]
      additionalProperties: false
      properties:
        name: {type: string, description: Only in responses.}
        revision: {type: integer, description: Only in responses.}
        condition: {type: string, minLength: 1, maxLength: 256, description: "As in the configuration, such as \"by route > 2% for 2m until < 1% for 5m severity page\"; off disables the alert."}
        reason: {type: string, pattern: '\S', maxLength: 1000, description: why this is needed.}
        when_enabled:
          type: object
          description: The text of a rule whose condition is off. By default, it is the stored rule that off replaces.
          required: [condition, reason]
          additionalProperties: false
          properties: {condition: {type: string, maxLength: 256}, reason: {type: string, maxLength: 1000}}
        updated_at: {type: string, format: date-time}
        updated_by: {type: string}
