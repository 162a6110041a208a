tags:
  - {name: bans, description: "Bans on all nodes, with their end and reason; and their exceptions, at the path allowances."}
paths:
  /api/v1/bans:
    get:
      summary: The current bans, including those of the detector and the configuration
      x-role: viewer
      tags: [bans]
      parameters: &list
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - {name: sort, in: query, description: "target, until, since or hits; - in front reverses the order.", schema: {type: string}}
        - {name: kind, in: query, description: Only bans of this kind of target., schema: {$ref: "#/components/schemas/BanKind"}}
        - {name: source, in: query, description: Only bans from this source., schema: {enum: [operator, detector, file]}}
        - {name: networks, in: query, description: "true: only networks of more than one address.", schema: {type: boolean}}
      responses:
        "200":
          description: The bans.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Ban"}}
                  next: {$ref: "#/components/schemas/Next"}
    post:
      summary: Ban a target on every node for a time
      description: "It replaces an operator's ban of the same target. The preconditions also see a ban in the configuration or by the detector, which stays."
      x-role: operator
      tags: [bans]
      parameters: &write
        - &dry {name: dry_run, in: query, description: "true: only return what would be written.", schema: {type: boolean}}
        - {$ref: "#/components/parameters/ifMatch"}
        - {$ref: "#/components/parameters/ifNoneMatch"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [target, reason]
              additionalProperties: false
              properties:
                target: &target {type: string, minLength: 1, maxLength: 256, description: "An address or a network, or country=KP, asn=64496, tenant=, subject=, key=, route=, path=/api/export/* or agent=sqlmap. For a ban, also several that must all match: path=/api/login and agent=curl."}
                action: {enum: [block, challenge, tarpit], description: "block returns 403; challenge returns 429 with the remaining time; tarpit delays requests. Default: block."}
                reason: &reason {type: string, pattern: '\S', maxLength: 300, description: why this is needed.}
                for: &for {type: string, description: "Duration, such as 30m, 12h or 7d; a year at most. Give either for or until."}
                until: &until {type: string, format: date-time}
                except: {type: array, maxItems: 100, items: *target, description: Targets that are exempt from bans for as long as this ban lasts.}
      responses:
        "200": &would {description: What would be written., content: {application/json: {schema: {$ref: "#/components/schemas/Ban"}}}}
        "201": &written {description: What was written., content: {application/json: {schema: {$ref: "#/components/schemas/Ban"}}}}
  /api/v1/bans:preview:
    get:
      summary: Count the recent requests that a ban would have rejected
      description: Counts requests that were rejected anyway, and good ones, from the access logs of all nodes. Nothing is written. Requests that a ban exception or an allowlist exempts now are only in exempt, except on nodes of 0.11.0.
      x-role: viewer
      tags: [bans]
      parameters:
        - {name: target, in: query, required: true, description: "As in a ban: 203.0.113.0/24, country=KP, path=/api/export/* …", schema: {type: string}}
        - {name: top, in: query, description: "How many callers each list in hit has; 5 by default.", schema: {type: integer, minimum: 1, maximum: 10000}}
        - {name: window, in: query, description: How far back; 15m by default and 24h at most., schema: {type: string}}
      responses:
        "200":
          description: The counts.
          content: {application/json: {schema: {$ref: "#/components/schemas/BanPreview"}}}
  /api/v1/tenants/{id}/bans:
    get:
      summary: The bans that requests of a tenant meet
      description: Finds the tenant's subjects, keys and addresses of the last hour in the access logs of all nodes, for up to two seconds. While no ban is in force, no log is read and the result is empty.
      x-role: viewer
      tags: [bans]
      parameters: [{name: id, in: path, required: true, description: The tenant., schema: {type: string}}]
      responses:
        "200":
          description: The bans.
          content:
            application/json:
              schema:
                type: object
                required: [targets, rejected]
                additionalProperties: false
                properties:
                  targets: {type: array, items: {type: string}, description: Of the bans in force for the tenant or one of these callers.}
                  rejected: {type: integer, description: Its requests of the last hour that a ban rejected after their tenant was known.}
                  incomplete: {type: boolean, description: Not all access logs were read.}
  /api/v1/suspects:
    get:
      summary: The targets that the detector watches
      description: Targets with several recent faults on any node. The one nearest to a ban comes first.
      x-role: viewer
      tags: [bans]
      responses:
        "200":
          description: The suspects.
          content:
            application/json:
              schema:
                type: object
                required: [items, missing]
                properties:
                  missing: {type: array, items: {type: string}, description: Members that did not respond.}
                  total: {type: integer, description: "The number of suspects that the nodes have reported. items has the first 100."}
                  items:
                    type: array
                    items:
                      type: object
                      required: [target, kind, rule, what, count, limit, seen, banned]
                      additionalProperties: false
                      properties:
                        target: {type: string}
                        kind: {$ref: "#/components/schemas/BanKind"}
                        rule: {type: string, description: "Of the detector, such as brute_force."}
                        what: {type: string, description: What is counted.}
                        count: {type: number, description: Number in the time of the rule.}
                        limit: {type: number, description: Number from which the rule applies.}
                        seen: {type: string, format: date-time}
                        banned: {type: boolean}
  /api/v1/bans:lift:
    post:
      summary: End all recent bans of the detector on every node
      description: This also resets their strikes. Bans of operators stay.
      x-role: operator
      tags: [bans]
      parameters: [*dry]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [last]
              additionalProperties: false
              properties:
                last: {type: string, description: "How far back, such as 15m or 2h."}
                reason: {type: string, maxLength: 300, description: Reason for the audit log.}
                revisions: {type: array, items: {type: integer}, description: "Only the bans with these revisions, as from a dry run, even if they are older by now."}
      responses:
        "200":
          description: The bans that ended or, with dry_run, that would end.
          content:
            application/json:
              schema:
                type: object
                required: [lifted]
                additionalProperties: false
                properties: {lifted: {type: array, items: {$ref: "#/components/schemas/Ban"}}}
  /api/v1/bans/{target}:
    get:
      summary: A ban, and the nodes on which it applies
      x-role: viewer
      tags: [bans]
      parameters: &item
        - &inPath {name: target, in: path, required: true, description: "As in the list, escaped: 203.0.113.0%2F24.", schema: {type: string}}
      responses:
        "200": &onNodes
          description: The entry, and the nodes on which it applies.
          content: {application/json: {schema: {$ref: "#/components/schemas/BanOnNodes"}}}
    delete:
      summary: End a ban of an operator or of the detector on every node
      description: With If-Match, it ends only the ban with that revision. Otherwise it ends both.
      x-role: operator
      tags: [bans]
      parameters: &end [*inPath, {$ref: "#/components/parameters/ifMatch"}]
      responses:
        "204": {description: The ban has ended.}
  /api/v1/allowances:
    get:
      summary: The ban exceptions
      x-role: viewer
      tags: [bans]
      parameters: *list
      responses:
        "200":
          description: The ban exceptions of operators. The configuration's waf.ip.allow is not included.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Ban"}}
                  next: {$ref: "#/components/schemas/Next"}
    post:
      summary: Exempt an address, a network, a tenant, a subject or a key from bans
      description: An exception for an identity applies only after its credential was verified.
      x-role: operator
      tags: [bans]
      parameters: *write
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [target, reason]
              additionalProperties: false
              properties:
                target: *target
                reason: *reason
                for: *for
                until: *until
                ban: {type: string, maxLength: 256, description: "Instead of for and until: the target of a ban, with which the exception ends, also when the ban is changed or removed."}
      responses:
        "200": *would
        "201": *written
  /api/v1/allowances/{target}:
    get:
      summary: A ban exception, and the nodes on which it applies
      x-role: viewer
      tags: [bans]
      parameters: *item
      responses:
        "200": *onNodes
    delete:
      summary: End a ban exception on every node
      x-role: operator
      tags: [bans]
      parameters: *end
      responses:
        "204": {description: The exception has ended.}
components:
  schemas:
    BanKind: {enum: [address, country, asn, tenant, subject, key, route, path, agent, all]}
    Ban:
      type: object
      required: [target, kind, reason, source, until, hits]
      additionalProperties: false
      properties:
        before: {$ref: "#/components/schemas/EarlierBan"}
        <<: &entry
          target: {type: string}
          kind: {$ref: "#/components/schemas/BanKind"}
          action: {enum: [block, challenge, tarpit], description: Only for bans.}
          reason: {type: string}
          by: {type: string, description: "Name of the operator, or the rule of the detector."}
          source: {enum: [operator, detector, file]}
          since: {type: string, format: date-time}
          until: {type: string, format: date-time}
          strikes: {type: integer, description: How many times in a row a rule of the detector has matched the target.}
          bans: {type: array, items: {type: string}, description: "Of an exception: the bans with which it ends."}
          except: {type: array, items: {type: string}, description: "Of a ban: the exceptions that end with it."}
          keys: {type: array, items: {type: string}, description: "Of a new ban: the API keys that it reaches because its target has made or rotated them."}
          hits: {type: integer, description: "Requests to which it applied on all nodes that respond; for a ban of the configuration, only on this node."}
          revision: {type: integer, description: "For If-Match, in quotes. It is derived from the content, so a later one need not be higher."}
          exempt_by: {type: string, description: "Of a ban that rejects nobody: the target of the exception that covers it, or allowlist."}
    EarlierBan:
      description: "Of a new ban or exception: the one that its target had. It is replaced if its source is operator."
      type: object
      required: [target, kind, reason, source, until, hits]
      properties:
        <<: *entry
    BanOnNodes:
      type: object
      required: [target, kind, reason, source, until, hits, nodes, waiting, missing]
      additionalProperties: false
      properties:
        nodes: {type: array, items: {type: string}, description: Nodes on which it applies.}
        waiting: {type: array, items: {type: string}, description: Nodes on which it does not apply yet.}
        missing: {type: array, items: {type: string}, description: Members that did not respond.}
        <<: *entry
