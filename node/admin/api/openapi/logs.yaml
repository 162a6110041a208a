tags:
  - {name: logs, description: "Lines of the access, security and payload logs of this node or of all nodes, from their files, including compressed ones."}
paths:
  /api/v1/logs/{log}:
    get:
      summary: The newest lines that match all conditions
      description: |
        The newest lines come first, in the order of the log. A request is logged when it ends. The payload log needs the
        role operator. The response is 409 when the log is not written to a file. With scope=cluster the lines of all nodes are
        merged by their time, and the next page continues where the part of each node ended.
      x-role: viewer
      tags: [logs]
      parameters:
        - &scope {name: scope, in: query, description: "The whole cluster, or only this node.", schema: {enum: [cluster, node], default: node}}
        - &log {name: log, in: path, required: true, schema: {enum: [access, security, payload]}}
        - &since {name: since, in: query, description: "A time (RFC 3339), today or yesterday (UTC), or how long ago: 1h, 7d.", schema: {type: string}}
        - &until {name: until, in: query, description: The same. Lines of this time and later are left out., schema: {type: string}}
        - &id {name: request_id, in: query, description: Only lines of this request., schema: {type: string}}
        - &tenant {name: tenant, in: query, description: Only lines of this tenant., schema: {type: string}}
        - &route {name: route, in: query, description: Name of the route., schema: {type: string}}
        - &operation {name: operation, in: query, description: "Only requests for this endpoint, as the access log names it, such as GET /items/{id}.", schema: {type: string}}
        - &status {name: status, in: query, description: "503, 5xx or >=400.", schema: {type: string}}
        - &slower {name: slower_than, in: query, description: "Only requests that took longer, such as 500ms.", schema: {type: string}}
        - &grep {name: grep, in: query, description: A text or a regular expression (RE2) that the line must contain., schema: {type: string}}
        - &address {name: address, in: query, description: "Only requests from this address or network, such as 203.0.113.0/24.", schema: {type: string}}
        - &country {name: country, in: query, description: "Only requests from this country, such as KP; needs waf.geo.", schema: {type: string}}
        - &asn {name: asn, in: query, description: "Only requests from this autonomous system, such as 64496; needs waf.geo.", schema: {type: string}}
        - &path {name: path, in: query, description: Only requests for this path; * matches any characters., schema: {type: string}}
        - &agent {name: agent, in: query, description: Only requests whose user agent contains this text; case does not matter., schema: {type: string}}
        - &subject {name: subject, in: query, description: Only requests with this subject in their token., schema: {type: string}}
        - &key {name: key, in: query, description: "Only requests with this API key, by its public part.", schema: {type: string}}
        - &rule {name: rule, in: query, description: "Only requests that this rule of the firewall matched, by its number.", schema: {type: string}}
        - &kind {name: kind, in: query, description: "The outcome: good, failed, auth, limit, attack, ban, invalid, refused for the last five, suspect for these without limit, or hostile for suspect without a service's own 4xx to a tenant. In the security log, the kind of the event.", schema: {type: string}}
        - &checks {$ref: "#/components/parameters/healthChecks"}
        - &audit {name: audit, in: query, description: "false leaves operators' changes out of the security log.", schema: {type: boolean}}
        - &limit {name: limit, in: query, description: "Lines on a page, 100 by default. When following, the number of past lines that come first, 0 by default.", schema: {type: integer, minimum: 1, maximum: 10000}}
        - &after {$ref: "#/components/parameters/after"}
        - {name: copies, in: query, description: "With scope=cluster: false returns one line for the start or the end of a ban, and not one of each node.", schema: {type: boolean}}
        - {name: memory, in: query, description: "With scope=cluster: on nodes that do not write the access log to a file, search the requests in memory.", schema: {type: boolean}}
      responses:
        "200":
          description: The lines.
          content:
            application/json:
              schema:
                type: object
                required: [items, scanned]
                properties:
                  items: {type: array, items: {type: object}, description: "Lines of the log, unchanged."}
                  next: {$ref: "#/components/schemas/Next"}
                  nodes: {type: array, items: {type: string}, description: "With scope=cluster: the nodes whose lines these are."}
                  missing: {type: array, items: {type: string}, description: "With scope=cluster: members that did not respond."}
                  sample: {type: boolean, description: "With scope=cluster: some node does not write the log to a file, and only searched the requests in its memory."}
                  scanned:
                    type: object
                    required: [lines, files, blocks, skipped, bytes]
                    properties:
                      lines: {type: integer, description: Lines that were found.}
                      files: {type: integer, description: Files that were opened.}
                      blocks: {type: integer, description: Blocks that were read.}
                      skipped: {type: integer, description: Blocks that the index ruled out.}
                      bytes: {type: integer, description: Bytes of text that were searched.}
  /api/v1/logs/{log}/follow:
    get:
      summary: Lines that match all conditions, as they are written
      description: |
        One JSON object a line (application/x-ndjson), until the caller disconnects or the node stops. An empty line every 15
        seconds keeps the connection alive. With scope=cluster the lines of all nodes are sent as they are written, sorted by
        time to within about a second.
      x-role: viewer
      tags: [logs]
      parameters: [*log, *scope, *since, *until, *id, *tenant, *route, *operation, *status, *slower, *grep, *address, *country, *asn, *path, *agent, *subject, *key, *rule, *kind, *checks, *audit, *limit, *after]
      responses:
        "200":
          description: The lines, the oldest first.
          content:
            application/x-ndjson: {schema: {type: string}}
