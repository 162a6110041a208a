tags:
  - {name: session, description: "Signing in to the admin UI. From the page's own origin, the cookie of a session works like a bearer token for every call of the API."}
paths:
  /api/v1/session:
    get:
      summary: Who is signed in, and how operators can sign in
      description: |
        Also responds without credentials; then there is no operator. A call with the header X-Sluice-Idle: true does not count
        as activity of the operator, so it does not extend the session.
      tags: [session]
      responses: &session
        "200": {description: The session., content: {application/json: {schema: {$ref: "#/components/schemas/Session"}}}}
    post:
      summary: Sign in with a token, a one-time link, or the result of the provider's login
      tags: [session]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                token: {type: string, minLength: 1, writeOnly: true, description: The bootstrap token or an access token of the provider.}
                link: {type: string, minLength: 1, writeOnly: true, description: "The text after #link= in the path from session:link."}
                code: {type: string, minLength: 1, writeOnly: true, description: The code with which the provider sent the operator back.}
                state: {type: string, minLength: 1, description: The state with which the provider sent the operator back.}
      responses: *session
    delete:
      summary: Sign out a browser or a command line, on every node
      tags: [session]
      responses:
        "200":
          description: The session has ended, but not the one at the OpenID Connect provider. The URL ends it when the operator opens it.
          content:
            application/json:
              schema: {type: object, required: [url], additionalProperties: false, properties: {url: {type: string, format: uri}}}
        "204": {description: The session has ended.}
  /api/v1/session:authorize:
    post:
      summary: Begin a login at the OpenID Connect provider
      description: The provider sends the operator back to /ui/signin at the origin of the caller.
      tags: [session]
      responses:
        "200":
          description: The URL at which to log in.
          content:
            application/json:
              schema: {type: object, required: [url], additionalProperties: false, properties: {url: {type: string, format: uri}}}
        "409": {$ref: "#/components/responses/Problem"}
  /api/v1/session:link:
    post:
      summary: Make a link that signs the caller in to the admin UI, once
      x-role: viewer
      tags: [session]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties: {for: {type: string, format: sluice-duration, description: "How long the link can be used, up to 24h. Default: 5m"}}
      responses:
        "201":
          description: The link.
          content:
            application/json:
              schema:
                type: object
                required: [path, until]
                additionalProperties: false
                properties:
                  path: {type: string, description: Path on this listener.}
                  until: {type: string, format: date-time}
  /api/v1/session:approve:
    post:
      summary: Let a command line act as the operator of this session
      description: |
        Needs a session of the admin UI. The call waits up to 15 seconds for the command line that shows the code.
      x-role: viewer
      tags: [session]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [code]
              additionalProperties: false
              properties: {code: {type: string, maxLength: 64, writeOnly: true, description: The code that sluice auth login shows.}}
      responses:
        "204": {description: The command line has taken its token.}
        "409": {$ref: "#/components/responses/Problem"}
  /api/v1/session:token:
    post:
      summary: Get the bearer token of a command line, once an operator has approved its code
      description: |
        The caller makes up a secret, shows its code, and repeats this call every second. The code is the first twelve
        characters of the secret's SHA-256 in Crockford's Base32. DELETE /api/v1/session with the token ends it.
      tags: [session]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [secret]
              additionalProperties: false
              properties: {secret: {type: string, pattern: "^.{26}", maxLength: 128, writeOnly: true, description: At least 26 characters with 128 random bits.}}
      responses:
        "201":
          description: The token.
          content:
            application/json:
              schema: {type: object, required: [token], additionalProperties: false, properties: {token: {type: string}}}
        "204": {description: Nobody has approved the code yet.}
components:
  schemas:
    Session:
      type: object
      required: [login]
      additionalProperties: false
      properties:
        operator:
          description: Absent when nobody is signed in.
          type: object
          required: [name, display_name, role, method]
          additionalProperties: false
          properties:
            name: {type: string, description: The name in the audit log.}
            display_name: {type: string}
            role: {enum: [viewer, operator, admin]}
            method: {enum: [token, oidc]}
        key_prefix: {type: string, description: "The prefix of API keys, by which the admin UI keeps them out of URLs."}
        idle_until: {type: string, format: date-time, description: When the session ends without further activity.}
        until: {type: string, format: date-time, description: When the session ends at the latest.}
        login:
          type: object
          required: [token]
          additionalProperties: false
          properties:
            token: {type: boolean}
            oidc: {type: object, required: [issuer], additionalProperties: false, properties: {issuer: {type: string}}}
