paths:
  /api/v1/cluster/nodes:
    get:
      summary: The state and the problems of each node
      description: |
        This node queries all others, which have a second to respond. A node without a cluster reports only itself.
      x-role: viewer
      tags: [cluster]
      responses:
        "200":
          description: Every known node, sorted by name. Nodes that have crashed or were stopped are listed for a day.
          content:
            application/json:
              schema:
                type: object
                required: [nodes]
                properties: {nodes: {type: array, items: {$ref: "#/components/schemas/Node"}}}
components:
  schemas:
    Node:
      type: object
      required: [name, state, reasons, degraded]
      properties:
        name: {type: string}
        self: {type: boolean, description: Whether it is the node that responds to this call.}
        address: {type: string, description: Its address for gossip.}
        state:
          enum: [ready, unready, silent, dead, left, alive]
          description: |
            `unready` responds, but must not get traffic; `silent` is a member that did not respond in time; `dead` has crashed, hangs or cannot be reached;
            `left` was stopped; `alive` is deprecated, and no node has it.
        since: {type: string, format: date-time, description: "When the state began, by the clock of the node that reports it."}
        version: {type: string}
        reasons: {type: array, items: {$ref: "#/components/schemas/Reason"}, description: Why the node is not ready.}
        degraded: {type: array, items: {$ref: "#/components/schemas/Reason"}, description: Problems that do not prevent the node from serving.}
        config:
          type: object
          required: [hash, refused]
          description: The current configuration. Nodes with the same file have the same hash.
          properties:
            hash: {type: string}
            refused: {type: boolean, description: "The file has another configuration, which was rejected."}
            since: {type: string, format: date-time, description: "When it was applied or, if a file was rejected, when that happened."}
            error: {type: string, description: Why it was rejected.}
            warnings:
              type: array
              description: The first 20 warnings about the current configuration. They affect neither readiness nor alerts.
              items:
                type: object
                required: [file, severity, message]
                properties:
                  file: {type: string}
                  line: {type: integer}
                  column: {type: integer}
                  path: {type: string, description: "The setting, such as routes[2]."}
                  severity: {enum: [warning]}
                  message: {type: string}
                  hint: {type: string, description: What would be right.}
            more_warnings: {type: integer, description: The number of warnings that are not listed.}
