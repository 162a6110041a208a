tags:
  - {name: cluster, description: "Members of the cluster, and the keys that encrypt gossip."}
paths:
  /api/v1/cluster:
    get:
      summary: Members, clocks and dropped messages, as seen by this node
      x-role: viewer
      tags: [cluster]
      responses:
        "200": {description: The cluster., content: {application/json: {schema: {$ref: "#/components/schemas/Cluster"}}}}
        "409": {$ref: "#/components/responses/Problem"}
  /api/v1/cluster/dependencies:
    get:
      summary: Redis, the database, certificates and disks, as seen by all nodes
      x-role: viewer
      tags: [cluster]
      responses:
        "200":
          description: The state on all nodes that respond within a second.
          content:
            application/json:
              schema:
                type: object
                required: [certificates, disks]
                additionalProperties: false
                properties:
                  redis: {$ref: "#/components/schemas/Dependency"}
                  database: {$ref: "#/components/schemas/Dependency"}
                  certificates: {type: array, items: {$ref: "#/components/schemas/Certificate"}, description: The certificate that expires first comes first.}
                  disks:
                    type: array
                    items:
                      type: object
                      required: [node, path, used_ratio]
                      additionalProperties: false
                      properties: {node: {type: string}, path: {type: string}, used_ratio: {type: number}}
  /api/v1/cluster/quotas/{tenant}:
    get:
      summary: Who has which part of a tenant's quota, from Redis or from the owner of the allocation table
      x-role: viewer
      tags: [cluster]
      parameters:
        - {name: tenant, in: path, required: true, schema: {type: string}}
        - {name: route, in: query, required: false, schema: {type: string}, description: "Name of a route, for its limit instead of the tenant's quota."}
        - {name: tier, in: query, required: false, schema: {type: string}, description: "The tier in the tenant's credentials, if no operator has set its tier."}
      responses:
        "200": {description: The allocation table of the quota., content: {application/json: {schema: {$ref: "#/components/schemas/ClusterQuota"}}}}
        "409": {$ref: "#/components/responses/Problem"}
  /api/v1/cluster/keys:
    get:
      summary: The gossip keys of each member, by fingerprint
      x-role: viewer
      tags: [cluster]
      responses: &keys
        "200": {description: One entry for each member., content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/MemberKeys"}}}}}
        "409": {$ref: "#/components/responses/Problem"}
  /api/v1/cluster/keys:install:
    post:
      summary: Install another key on every member
      x-role: admin
      tags: [cluster]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [secret]
              additionalProperties: false
              properties: {secret: {type: string, minLength: 1, writeOnly: true}}
      responses: *keys
  /api/v1/cluster/keys:use:
    post:
      summary: Make every member encrypt with an installed key
      x-role: admin
      tags: [cluster]
      requestBody: &named
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/NamedKey"}}}
      responses: *keys
  /api/v1/cluster/keys:remove:
    post:
      summary: Remove a key from every member
      x-role: admin
      tags: [cluster]
      requestBody: *named
      responses: *keys
  /api/v1/cluster/losses:lift:
    post:
      summary: Open the quotas that are closed because their counts were lost
      description: >-
        In the mode strict, a quota counts as used up for one window when all nodes with its count are lost. After this
        call it goes on with the counts that are known. A later loss closes it again.
      x-role: admin
      tags: [cluster]
      responses:
        "200":
          description: All nodes apply it within seconds.
          content:
            application/json:
              schema:
                type: object
                required: [before]
                additionalProperties: false
                properties: {before: {type: string, format: date-time, description: Losses before this time are lifted.}}
        "409": {$ref: "#/components/responses/Problem"}
components:
  schemas:
    Dependency:
      description: Absent when it is not configured.
      type: object
      required: [nodes_without]
      additionalProperties: false
      properties:
        engine: {type: string, description: Of the database.}
        nodes_without: {type: integer, description: Number of nodes that get no response from it.}
    Certificate:
      type: object
      required: [name, not_after]
      additionalProperties: false
      properties:
        name: {type: string, description: Host name or wildcard.}
        not_after: {type: string, format: date-time, description: The earliest expiry on any node.}
    Cluster:
      type: object
      required: [node, address, members, peers, replicated_entries, facts, gossip, limits]
      properties:
        node: {type: string}
        address: {type: string}
        members:
          type: array
          items:
            type: object
            required: [name, address, state, since, version, generation]
            properties:
              name: {type: string}
              address: {type: string}
              state: {type: string}
              self: {type: boolean}
              since: {type: string, format: date-time}
              version: {type: string}
              generation: {type: integer}
        peers:
          type: array
          items:
            type: object
            required: [name, skew_ms, rtt_ms]
            properties: {name: {type: string}, skew_ms: {type: number}, rtt_ms: {type: number}}
        dropped: {type: object, additionalProperties: {type: integer}}
        replicated_entries: {type: integer, description: "Entries that all nodes share, such as bans."}
        facts: {type: integer, deprecated: true, description: The old name of replicated_entries.}
        gossip:
          description: Traffic that this process has sent and received.
          type: object
          required: [bytes_in, bytes_out, lag_ms]
          properties:
            bytes_in: {type: integer}
            bytes_out: {type: integer}
            lag_ms: {type: number, description: Age on arrival of the oldest entry of replicated state in the last minute or two.}
        limits:
          description: Who has the allocation tables of limits, and the state of this node.
          type: object
          required: [authority, term, epoch, ready, fenced, keys, allocation_tables, books, takes, reports, recalls, reclaims]
          properties:
            authority: {enum: [redis, home, none, local], description: "home: the owner nodes."}
            term: {type: integer, description: Rises when the authority changes.}
            epoch: {type: integer, deprecated: true, description: The old name of term.}
            ready: {type: boolean, description: The authority grants tokens.}
            fenced: {type: boolean, description: This node may not spend any of its tokens.}
            keys: {type: integer, description: Keys with tokens or uses on this node.}
            allocation_tables: {type: integer, description: "Keys whose allocation table, or a copy of it, is on this node."}
            books: {type: integer, deprecated: true, description: The old name of allocation_tables.}
            takes: {type: integer}
            reports: {type: integer}
            recalls: {type: integer}
            reclaims: {type: integer}
            redis:
              type: object
              required: [up, addresses, latency_ms, errors]
              properties:
                up: {type: boolean}
                addresses: {type: array, items: {type: string}}
                latency_ms: {type: number, description: Latency of the last pipeline.}
                errors: {type: integer}
                trouble: {type: string, description: "Why Redis does not have the allocation tables, in the words of the server."}
    ClusterQuota:
      type: object
      required: [tenant, policy, known, authority, limit, used, held, free, nodes]
      properties:
        tenant: {type: string}
        policy: {type: string}
        known: {type: boolean, description: "Whether there is an allocation table, which exists from the first request on. Without one, the numbers are 0."}
        authority: {enum: [redis, home, none, local]}
        owner: {type: string, description: The node that has the allocation table while Redis does not.}
        replica: {type: string, description: The node that has its copy.}
        home: {type: string, deprecated: true, description: The old name of owner.}
        standby: {type: string, deprecated: true, description: The old name of replica.}
        limit: {type: integer}
        used: {type: integer, description: "Used in the window, as reported by the nodes."}
        held: {type: integer, description: "Leased to nodes, including what they have used and not yet reported."}
        free: {type: integer}
        nodes:
          description: One entry for each incarnation of a node. A new incarnation begins when the node starts, and when it notices that it was cut off.
          type: array
          items:
            type: object
            required: [node, life, held, used]
            properties:
              node: {type: string}
              life: {type: string}
              held: {type: integer}
              used: {type: integer, description: Used since this incarnation began.}
              reclaimed: {type: boolean, description: "The node was gone, and its tokens were taken back."}
    MemberKeys:
      type: object
      required: [name, primary]
      properties:
        name: {type: string}
        primary: {type: string, description: Fingerprint of the key with which it encrypts.}
        keys: {type: [array, "null"], items: {type: string}, description: Fingerprints of the keys that it accepts.}
        error: {type: string}
    NamedKey:
      type: object
      required: [fingerprint]
      additionalProperties: false
      properties: {fingerprint: {type: string, minLength: 1}}
