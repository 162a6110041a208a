tags:
  - {name: lost-changes, description: "Revocations, rotations, suspensions and denied networks that the database has lost in a failover or a restore. Nodes that had applied them keep enforcing them, until you make the change again or discard it."}
paths:
  /api/v1/lost-changes:
    get:
      summary: The lost changes that this node enforces
      x-role: viewer
      tags: [lost-changes]
      responses:
        "200":
          description: The lost changes.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/LostChange"}}
  /api/v1/lost-changes/{kind}/{id}:
    delete:
      summary: Discard a lost change on every node
      description: All nodes then enforce the object as the database has it, so a revoked key works again. Call a node that lists the change.
      x-role: admin
      tags: [lost-changes]
      parameters:
        - {name: kind, in: path, required: true, schema: {type: string}}
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: The change is discarded.}
components:
  schemas:
    LostChange:
      type: object
      required: [kind, id, change, updated_at, updated_by]
      additionalProperties: false
      properties:
        kind: {type: string, enum: [key, tenant, address-list]}
        id: {type: string}
        change: {type: string, enum: [revocation, rotation, suspension, denial]}
        updated_at: {type: string, format: date-time, description: When the object was last changed before the loss.}
        updated_by: {type: string}
