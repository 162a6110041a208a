paths:
  /healthz:
    get:
      summary: Whether the process runs and responds
      tags: [node]
      responses:
        "200": {description: The process responds., content: {application/json: {schema: {$ref: "#/components/schemas/Healthy"}}}}
  /readyz:
    get:
      summary: Whether load balancers may send traffic to the node
      tags: [node]
      responses:
        "200": {description: The node is ready., content: {application/json: {schema: {$ref: "#/components/schemas/Ready"}}}}
        "503": {description: The node is not ready., content: {application/json: {schema: {$ref: "#/components/schemas/Ready"}}}}
  /metrics:
    get:
      summary: All metrics, as Prometheus text
      tags: [node]
      responses:
        "200": {description: The metrics., content: {text/plain: {schema: {type: string}}}}
  /api/v1/status:
    get:
      summary: The state of the node
      x-role: viewer
      tags: [node]
      responses:
        "200": {description: The node., content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}}
  /api/v1/config:
    get:
      summary: The current configuration, with defaults and without secrets
      x-role: viewer
      tags: [node]
      parameters:
        - {name: part, in: query, description: "Only one setting of a section, and without defaults: routes/NAME, services/NAME or admin/oidc.", schema: {type: string}}
        - {name: format, in: query, description: "yaml, in the form of the file, or json. Default: yaml", schema: {type: string}}
      responses:
        "200": {description: The configuration., content: {application/yaml: {schema: {type: string}}, application/json: {schema: {type: object}}}}
  /api/v1/config:reload:
    post:
      summary: Apply the configuration on disk
      x-role: operator
      tags: [node]
      responses:
        "200": {description: The configuration is applied., content: {application/json: {schema: {$ref: "#/components/schemas/Reloaded"}}}}
        "422": {description: "The file was rejected, and nothing was changed.", content: {application/json: {schema: {$ref: "#/components/schemas/Reloaded"}}}}
        "503": {$ref: "#/components/responses/Problem"}
  /api/v1/generations/{generation}/drain:
    post:
      summary: Make a replaced process end its WebSockets and event streams now
      description: >-
        Otherwise it ends them after node.drain_timeout. Current requests still finish. GET /api/v1/status says which generation drains.
      x-role: operator
      tags: [node]
      parameters:
        - {name: generation, in: path, required: true, schema: {type: integer, minimum: 1}}
      responses:
        "202": {description: The process was told to end them., content: {application/json: {schema: {$ref: "#/components/schemas/Drained"}}}}
        "404": {$ref: "#/components/responses/Problem"}
        "409": {$ref: "#/components/responses/Problem"}
        "503": {$ref: "#/components/responses/Problem"}
components:
  schemas:
    Drained:
      type: object
      required: [generation, pid, streams]
      properties:
        generation: {type: integer}
        pid: {type: integer}
        streams:
          type: [object, "null"]
          additionalProperties: {type: integer}
          description: The number of streams that it had, by kind.
    Healthy:
      type: object
      required: [healthy]
      properties: {healthy: {const: true}}
    Ready:
      type: object
      required: [ready]
      properties:
        ready: {type: boolean}
        reasons: {type: array, items: {$ref: "#/components/schemas/Reason"}}
        degraded: {type: array, items: {$ref: "#/components/schemas/Reason"}, description: Problems that do not prevent the node from serving.}
    Reason:
      type: object
      required: [name, reason]
      properties: {name: {type: string}, reason: {type: string}, since: {type: string, format: date-time, description: When it began.}}
    Status:
      type: object
      required: [node, build, started, uptime, config, ready, listeners, generation]
      properties:
        node: {type: string}
        build: {type: object, required: [version, go], properties: {version: {type: string}, go: {type: string}}}
        started: {type: string, format: date-time}
        uptime: {type: string}
        config:
          type: object
          required: [file, hash, last_reload_ok]
          properties: {file: {type: string}, hash: {type: string}, last_reload_ok: {type: boolean}}
        ready: {type: boolean}
        predecessor:
          type: object
          description: The process before this one, while it drains.
          required: [pid, version, streams]
          properties:
            pid: {type: integer}
            version: {type: string}
            streams: {type: object, additionalProperties: {type: integer}, description: By kind.}
        reasons: {type: array, items: {$ref: "#/components/schemas/Reason"}}
        listeners: {type: object, additionalProperties: {type: string}, description: "Bound addresses, by the configured address."}
        generation: {type: integer, description: Number of the process; each upgrade starts the next one.}
    Reloaded:
      type: object
      required: [hash, changed, problems]
      properties:
        hash: {type: string, description: Hash of the current configuration.}
        changed: {type: boolean, description: "Whether this call has changed the configuration. A node applies a saved file by itself, and may have been faster."}
        applied:
          type: object
          description: The change that this call has made, or else the last one that the node has applied by itself and that no such call has reported yet.
          required: [time, changes]
          properties:
            time: {type: string, format: date-time}
            more: {type: integer, description: How many changes are not listed.}
            changes:
              type: array
              description: At most 50 settings. Values are YAML, redacted as in GET /api/v1/config, and cut after 400 bytes.
              items:
                type: object
                required: [path]
                properties:
                  path: {type: string, description: "An item of a list is named by its first setting, as in routes[admin].path."}
                  old: {type: string, description: Absent for a setting that was added.}
                  new: {type: string, description: Absent for a setting that was removed.}
        needs_upgrade: {type: array, items: {type: string}, description: "Changed settings that take effect only with an upgrade or a restart, such as admin.token; also those of earlier reloads."}
        problems:
          type: [array, "null"]
          items: {type: object}
