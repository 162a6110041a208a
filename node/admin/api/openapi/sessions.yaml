tags:
  - {name: sessions, description: "The sessions of browsers in the whole cluster: of users who have logged in at the gateway, and of operators. They do not need the database."}
paths:
  /api/v1/sessions:
    get:
      summary: The sessions of users
      x-role: viewer
      tags: [sessions]
      parameters:
        - {name: tenant, in: query, schema: {type: string}}
        - &subject {name: subject, in: query, description: "The subject, or the name for people.", schema: {type: string}}
        - &q {name: q, in: query, description: "A part of the subject or of the name for people, such as an e-mail address. Case is ignored.", schema: {type: string, maxLength: 256}}
        - {name: application, in: query, description: A name in auth.logins., schema: {type: string}}
        - &sort {name: sort, in: query, schema: {type: string, enum: [began, -began]}}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
      responses: &list
        "200":
          description: The sessions.
          content:
            application/json:
              schema:
                type: object
                required: [items, total]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/BrowserSession"}}
                  total: {type: integer, description: On all pages.}
                  next: {$ref: "#/components/schemas/Next"}
  /api/v1/sessions/{id}:
    delete:
      summary: End a user's session on every node
      description: Its WebSockets and event streams end, too. The person can log in again; a ban prevents that.
      x-role: operator
      tags: [sessions]
      parameters: &id
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: The session has ended.}
  /api/v1/sessions:end:
    post:
      summary: End the sessions of a tenant, a user or an application
      x-role: operator
      tags: [sessions]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                tenant: {type: string, maxLength: 128}
                subject: &subjectMember {type: string, maxLength: 256, description: "The subject, or the name for people."}
                application: {type: string, maxLength: 32}
                all: &all {type: boolean, description: "true: those of everybody."}
                reason: &reason {type: string, maxLength: 300}
      responses: &ended
        "200": {description: How many have ended., content: {application/json: {schema: {$ref: "#/components/schemas/EndedSessions"}}}}
  /api/v1/sessions:renew-secret:
    post:
      summary: Replace the secret that seals the cookies of sessions
      description: This ends all sessions of users and operators, all links, and the log-ins that are in flight.
      x-role: admin
      tags: [sessions]
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, additionalProperties: false, properties: {reason: *reason}}
      responses: *ended
  /api/v1/operator-sessions:
    get:
      summary: The sessions of operators, and their links that have not been used
      x-role: viewer
      tags: [sessions]
      parameters:
        - *subject
        - *q
        - *sort
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
      responses: *list
  /api/v1/operator-sessions/{id}:
    delete:
      summary: End an operator's session or link on every node
      x-role: admin
      tags: [sessions]
      parameters: *id
      responses:
        "204": {description: The session has ended.}
  /api/v1/operator-sessions:end:
    post:
      summary: End the sessions and links of an operator
      x-role: admin
      tags: [sessions]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties: {subject: *subjectMember, all: *all, reason: *reason}
      responses: *ended
components:
  schemas:
    BrowserSession:
      type: object
      required: [id, subject, address, began, last_seen, until]
      additionalProperties: false
      properties:
        id: {type: string, description: It is no credential.}
        application: {type: string}
        tenant: {type: string}
        subject: {type: string}
        display_name: {type: string}
        role: {type: string, enum: [viewer, operator, admin]}
        link: {type: boolean, description: "true: a one-time link that has not been used."}
        current: {type: boolean, description: "true: the session of this call."}
        address: {type: string, description: From which it began.}
        user_agent: {type: string}
        began: {type: string, format: date-time}
        last_seen: {type: string, format: date-time, description: Up to a minute before the last request.}
        until: {type: string, format: date-time, description: Its latest end.}
    EndedSessions:
      type: object
      required: [ended]
      additionalProperties: false
      properties:
        ended: {type: integer}
        missing: {type: array, items: {type: string}, description: Nodes that did not confirm it. They follow when they are back.}
