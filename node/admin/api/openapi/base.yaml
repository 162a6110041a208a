openapi: 3.1.1
info:
  title: sluice admin API
  version: "1"
  summary: The interface of a running node for operators and their tools.
  description: >-
    Every path under /api/v1 takes an operator's bearer token: the bootstrap token (admin.token), or an access token
    of the configured OpenID Connect provider. Errors are problem details (RFC 9457). Errors about a body have a JSON
    pointer to each wrong member. Lists are returned in pages: send next of one page as after to get the following one.
    Resources with an ETag can be changed with If-Match. 412 means that somebody else has changed the resource. PUT
    replaces a whole resource, so it needs If-Match when the resource exists (otherwise 428). PATCH, the actions and
    DELETE do not need it, and then change any revision.
servers:
  - {url: /}
security:
  - operator: []
tags:
  - {name: node, description: The node and its configuration.}
components:
  securitySchemes:
    operator: {type: http, scheme: bearer, description: "An operator's token."}
  responses:
    Problem:
      description: The error.
      content:
        application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}
  parameters:
    limit: {name: limit, in: query, description: "Items on a page, 100 by default.", schema: {type: integer, minimum: 1, maximum: 1000}}
    after: {name: after, in: query, description: next of the previous page., schema: {type: string}}
    sort: {name: sort, in: query, description: The sort key; - in front reverses the order., schema: {type: string}}
    reason: {name: reason, in: query, description: Reason for the audit log. A reason in the body of a POST has priority., schema: {type: string}}
    create: {name: create, in: query, description: "true: the tenant in the call is an id, which may be new. It is never taken for a name, and causes no warning.", schema: {type: boolean}}
    byName: {name: by_name, in: query, description: "true: the tenant in the call is a name. Exactly one tenant must have it.", schema: {type: boolean}}
    ifNoneMatch: {name: If-None-Match, in: header, description: "*: only create the resource; 412 when it exists.", schema: {enum: ["*"]}}
    ifMatch: {name: If-Match, in: header, description: The ETag of the revision to change; 412 when the resource has another one now., schema: {type: string}}
  schemas:
    Problem:
      type: object
      required: [type, title, status]
      additionalProperties: false
      properties:
        type: {type: string, format: uri}
        title: {type: string}
        status: {type: integer, minimum: 400, maximum: 599}
        detail: {type: string}
        request_id: {type: string}
        errors:
          type: array
          items:
            type: object
            required: [detail]
            additionalProperties: false
            properties:
              pointer: {type: string, description: "Into the body, as a URI fragment: #/limit/requests"}
              parameter: {type: string, description: Name of the query parameter.}
              detail: {type: string}
    Next: {type: string, description: Value of after for the next page; absent on the last page.}
