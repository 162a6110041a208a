tags:
  - {name: security, description: "Rejected networks and settings of the firewall, in addition to those of the configuration."}
paths:
  /api/v1/address-lists:
    get:
      summary: The address lists
      description: The lists of the configuration (waf.ip and the ip of routes) are not included.
      x-role: viewer
      tags: [security]
      parameters: &list
        - {name: q, in: query, description: Part of the name or of the content., schema: {type: string}}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - {$ref: "#/components/parameters/sort"}
      responses:
        "200":
          description: The lists, sorted by name or by their last change (sort=updated).
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/AddressList"}}
                  next: {$ref: "#/components/schemas/Next"}
  /api/v1/address-lists/{name}:
    get:
      summary: An address list
      x-role: viewer
      tags: [security]
      parameters:
        - &name {name: name, in: path, required: true, schema: {type: string}}
      responses:
        "200": &list200 {description: The list., content: {application/json: {schema: {$ref: "#/components/schemas/AddressList"}}}}
    put:
      summary: Set an address list
      description: It applies to new requests on every node within a second. No list rejects an allowed network. If the allow list is for every route, the network is never banned either.
      x-role: admin
      tags: [security]
      parameters: &put
        - *name
        - {$ref: "#/components/parameters/ifMatch"}
        - {$ref: "#/components/parameters/ifNoneMatch"}
        - {name: dry_run, in: query, description: "true: only check the change and return what would be written.", schema: {type: boolean}}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/AddressList"}}
      responses:
        "200": *list200
        "201": *list200
    delete:
      summary: Delete an address list
      x-role: admin
      tags: [security]
      parameters: &delete
        - *name
        - {$ref: "#/components/parameters/ifMatch"}
      responses:
        "204": {description: The list is deleted.}
  /api/v1/security-rules:
    get:
      summary: The security rules
      description: The rules of the configuration (waf.exclude, waf.tenants and the waf of routes) are not included.
      x-role: viewer
      tags: [security]
      parameters: *list
      responses:
        "200":
          description: The rules, sorted by name or by their last change (sort=updated).
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/SecurityRule"}}
                  next: {$ref: "#/components/schemas/Next"}
  /api/v1/security-rules/{name}:
    get:
      summary: A security rule
      x-role: viewer
      tags: [security]
      parameters:
        - *name
      responses:
        "200": &rule200 {description: The rule., content: {application/json: {schema: {$ref: "#/components/schemas/SecurityRule"}}}}
    put:
      summary: Set a security rule
      description: >-
        It disables rules of the firewall (rule or tag, for one argument or for all), or sets how the firewall works (mode, threshold), on one route or on all,
        for one tenant or for all. The more specific setting applies. Settings of tenants have precedence over those of routes, and settings made here over those of
        the configuration for the same route or tenant.
      x-role: admin
      tags: [security]
      parameters: *put
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/SecurityRule"}}
      responses:
        "200": *rule200
        "201": *rule200
    delete:
      summary: Delete a security rule
      x-role: admin
      tags: [security]
      parameters: *delete
      responses:
        "204": {description: The rule is deleted.}
components:
  schemas:
    AddressList:
      type: object
      required: [action, networks, reason]
      additionalProperties: false
      properties:
        name: {type: string, description: Only in responses.}
        revision: {type: integer, description: Only in responses.}
        action: {enum: [deny, allow]}
        networks:
          type: array
          minItems: 1
          maxItems: 20000
          items: {type: string, format: sluice-network, description: "A network such as 203.0.113.0/24 or 2001:db8::/32. Requests may also have a single address or a range"}
        route: {type: string, maxLength: 500, description: "Name of a route. Absent: every route."}
        reason: {type: string, pattern: '\S', maxLength: 1000, description: why this is needed.}
        updated_at: {type: string, format: date-time}
        updated_by: {type: string}
    SecurityRule:
      type: object
      required: [reason]
      additionalProperties: false
      properties:
        name: {type: string, description: Only in responses.}
        revision: {type: integer, description: Only in responses.}
        route: {type: string, maxLength: 500, description: "Name of a route. Absent: every route."}
        tenant: {type: string, maxLength: 128, description: "Absent: every tenant."}
        rule: {type: integer, minimum: 1, maximum: 2147483647, description: The id of a rule to disable.}
        tag: {type: string, minLength: 1, maxLength: 200, description: "All rules with this tag, such as attack-sqli."}
        argument: {type: string, minLength: 1, maxLength: 500, description: "The argument for which the rules are disabled, such as json.note. Absent: all arguments."}
        mode: {enum: ["off", detect, block]}
        threshold: {type: integer, minimum: 1, maximum: 10000}
        reason: {type: string, pattern: '\S', maxLength: 1000, description: why this is needed.}
        updated_at: {type: string, format: date-time}
        updated_by: {type: string}
