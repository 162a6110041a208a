paths:
  /api/v1/limit-hits:
    get:
      summary: Whom shadow limits would have rejected, and which users have hit their limit
      description: The sum of all nodes, with the most requests first. A node keeps a row in memory for 7 days after its last hit.
      x-role: viewer
      tags: [tenants]
      parameters:
        - {name: tenant, in: query, description: Only this tenant., schema: {type: string}}
        - {name: name, in: query, description: "Only the limit with this name, such as trial or route:export.", schema: {type: string}}
        - {name: mode, in: query, description: Only limits in this mode., schema: {type: string, enum: [shadow, enforce]}}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200": {description: The hits., content: {application/json: {schema: {$ref: "#/components/schemas/LimitHits"}}}}
components:
  schemas:
    LimitHits:
      type: object
      required: [items, more, since, unchecked]
      additionalProperties: false
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/LimitHit"}}
        more: {type: boolean, description: "Rows were left out, or a node may have evicted some for lack of room."}
        since: {type: string, format: date-time, description: The latest start of a node. Earlier hits may be missing.}
        unchecked: {type: integer, description: "Charges of any shadow limit that the nodes have dropped. Above 0, the numbers may be too low."}
        missing: {type: array, items: {type: string}, description: Nodes that did not respond.}
    LimitHit:
      type: object
      required: [limit, size, mode, requests, first, last]
      additionalProperties: false
      properties:
        limit: {type: string, description: The name of the limit.}
        size: {type: string, description: "Its size at that time, such as 300 requests per hour."}
        mode: {type: string, enum: [shadow, enforce]}
        tier: {type: string}
        tenant: {type: string}
        subject: {type: string, description: "The user, if the limit counts by subject."}
        key: {type: string, description: "The id of the API key, if the limit counts by subject."}
        address: {type: string, description: "The client's address, if the limit has counted by it."}
        requests: {type: integer, description: "Requests that the limit has rejected, or in shadow mode would have."}
        first: {type: string, format: date-time}
        last: {type: string, format: date-time}
