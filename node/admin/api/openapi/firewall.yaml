tags:
  - {name: firewall, description: "The firewall's rules, and dry runs of requests."}
paths:
  /api/v1/firewall-rules:
    get:
      summary: The rules of the firewall, with what they detect
      description: The rules that apply to at least one route, including those that operators or the configuration exclude somewhere.
      x-role: viewer
      tags: [firewall]
      parameters:
        - {name: q, in: query, description: "Part of the number, of the text or of a tag.", schema: {type: string}}
        - {name: family, in: query, description: "sqli, xss, rce, protocol …, or own.", schema: {type: string}}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - {$ref: "#/components/parameters/sort"}
      responses:
        "200":
          description: The rules, sorted by number.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/FirewallRule"}}
                  next: {$ref: "#/components/schemas/Next"}
  /api/v1/waf:test:
    post:
      summary: Show what the firewall would do with a request, without sending it
      description: Nothing is forwarded, counted or written to the security log. The request needs no credentials; name the tenant instead.
      x-role: operator
      tags: [firewall]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [url]
              additionalProperties: false
              properties:
                method: {type: string, pattern: "^[A-Za-z]{1,20}$", description: "a method, such as GET. Default: GET, or POST with a body."}
                url: {type: string, pattern: "^/", maxLength: 16384, description: "path and query as a client sends them, such as /api/items?q=a%20b."}
                host: {type: string, maxLength: 255, description: "Default: api.example.com"}
                headers: {type: object, additionalProperties: {type: string, maxLength: 8192}, maxProperties: 100}
                body: {type: string, maxLength: 4194304}
                base64: {type: boolean, description: Whether the body is in base64.}
                tenant: {type: string, description: Treat the request as one of this tenant.}
      responses:
        "200":
          description: The result for this request.
          content: {application/json: {schema: {$ref: "#/components/schemas/FirewallVerdict"}}}
  /api/v1/waf:modes:
    get:
      summary: The firewall's mode on each route, and the security rules that weaken it
      description: With rule, it previews that security rule with the given mode, route and tenant. idle and lowered are then empty.
      x-role: viewer
      tags: [firewall]
      parameters:
        - {name: route, in: query, description: Only the routes with this name or path., schema: {type: string}}
        - {name: tenant, in: query, description: The modes of routes for this tenant., schema: {type: string}}
        - {name: rule, in: query, description: The name of a new or changed security rule., schema: {type: string}}
        - {name: mode, in: query, description: The mode that the rule would set., schema: &mode {enum: ["off", detect, block]}}
      responses:
        "200":
          description: The modes.
          content: {application/json: {schema: {$ref: "#/components/schemas/FirewallModes"}}}
  /api/v1/requests/{id}/allow:
    post:
      summary: Let a request pass that the firewall took for an attack
      description: >-
        Writes a security rule for each rule that matches the request, for its route and the part in which the rule matches. The node that
        got the request tries them against it first; if it is still rejected, nothing is written and the response is 409. When no node has the
        request any more, the exclusions follow its line in the access log.
      x-role: admin
      tags: [firewall]
      parameters:
        - {name: id, in: path, required: true, description: The request id., schema: {type: string}}
        - {name: time, in: query, description: "The request's time in the access log, if its id is repeated.", schema: {type: string, format: date-time}}
        - {name: dry_run, in: query, description: "true: only return what would be written.", schema: {type: boolean}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                reason: {type: string, pattern: '\S', maxLength: 1000, description: why this is no attack. A dry run needs none.}
                tenant_only: {type: boolean, description: Whether the exclusions are only for the tenant of the request.}
      responses:
        "200":
          description: The exclusions and their effect.
          content: {application/json: {schema: {$ref: "#/components/schemas/FalseAlarm"}}}
components:
  schemas:
    FirewallModes:
      type: object
      required: [routes, tenants, idle, lowered]
      additionalProperties: false
      properties:
        routes:
          type: array
          items:
            type: object
            required: [name, mode, configured]
            additionalProperties: false
            properties:
              name: {type: string}
              mode: *mode
              rule: {type: string, description: "The security rule that sets the mode. Absent: the configuration does."}
              configured: {enum: ["off", detect, block], description: The mode without security rules.}
              before: {enum: ["off", detect, block], description: "In a preview: the present mode."}
        tenants: {type: array, items: {type: string}, description: Those with a mode of their own.}
        idle: {type: array, items: {type: string}, description: The security rules whose mode applies nowhere.}
        lowered:
          type: array
          description: >-
            Modes that are weaker, and thresholds that are higher, than without their rule or in the configuration. A mode is also listed if
            the audit log has a stronger one for the same rule. restored is the rule without that weakness, and is absent if nothing is left of it.
          items:
            type: object
            required: [setting, rule]
            additionalProperties: false
            properties:
              setting: {enum: [mode, threshold, exclusion]}
              rule: {$ref: "#/components/schemas/SecurityRule"}
              restored: {$ref: "#/components/schemas/SecurityRule"}
    FalseAlarm:
      type: object
      required: [route, exclusions, tried, passes, others]
      properties:
        route: {type: string}
        tenant: {type: string, description: "For whom the exclusions are. Absent: everybody."}
        exclusions:
          type: array
          description: Those that are needed besides the ones in force.
          items:
            type: object
            required: [name, rule, argument]
            properties:
              name: {type: string, description: Of the security rule.}
              rule: {type: integer}
              argument: {type: string, description: "The part of requests, such as json.items.*.note."}
              exists: {type: boolean, description: "The security rule was there before the call, which leaves it as it is."}
              revision: {type: integer, description: "Of the security rule, if the call has created it."}
        tried: {type: boolean, description: A node still had the request and inspected it again.}
        warning: {type: string, description: "Present if an exclusion is for the path, and so opens other paths of the route."}
        passes: {type: boolean, description: "It was tried, and passes with the exclusions."}
        limit: {type: string, description: The limit that it exceeds.}
        advice: {type: string, description: "Present if something else may help: against the limit work, or for a route that takes long texts."}
        others:
          type: object
          description: The other requests of the last 24 hours that would have passed, by the rules and the first part in their lines of the access log.
          required: [requests, clients, complete, latest]
          properties:
            requests: {type: integer}
            clients: {type: integer, description: Different addresses.}
            complete: {type: boolean, description: The logs of all nodes were read to the end.}
            latest:
              type: array
              items:
                type: object
                required: [request_id, time, client_ip, path]
                properties:
                  request_id: {type: string}
                  time: {type: string, format: date-time}
                  client_ip: {type: string}
                  tenant: {type: string}
                  path: {type: string}
    FirewallVerdict:
      type: object
      required: [route, mode, score, attack, refused, findings]
      properties:
        route: {type: string}
        mode: {enum: ["off", detect, block]}
        paranoia: {type: integer}
        threshold: {type: integer}
        score: {type: integer}
        attack: {type: boolean, description: "The score reaches the threshold, or a limit is exceeded."}
        refused: {type: boolean, description: "The request is an attack, and the mode is block."}
        limit: {type: string, description: "The exceeded limit: body, arguments, name_length, depth, parts, dtd, multipart, content_type or work; overload when there was no time for the inspection."}
        findings:
          type: array
          items:
            type: object
            required: [rule, family, severity, message, part, match]
            properties:
              rule: {type: integer}
              family: {type: string, description: "sqli, xss, rce, protocol…, or own."}
              severity: {type: string}
              message: {type: string}
              part: {type: string, description: "The part of the request that matches, such as ARGS:json.note."}
              match: {type: string, description: "The matching text, with letters and digits replaced."}
    FirewallRule:
      type: object
      required: [id, message, family, paranoia, tags]
      additionalProperties: false
      properties:
        id: {type: integer}
        message: {type: string, description: What it detects.}
        family: {type: string, description: "sqli, xss, rce, protocol…, or own."}
        severity: {type: string}
        paranoia: {type: integer, description: The lowest level at which the rule applies.}
        tags: {type: array, items: {type: string}}
