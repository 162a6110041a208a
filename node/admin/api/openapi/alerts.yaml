tags:
  - {name: alerts, description: "Alerts of the whole cluster, their rules, and silences. They do not need the database."}
paths:
  /api/v1/alerts:
    get:
      summary: Current alerts, and those that ended within a day
      x-role: viewer
      tags: [alerts]
      parameters:
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - {name: sort, in: query, description: rule or since; - in front reverses the order., schema: {type: string}}
        - {name: state, in: query, description: Only alerts in this state; active means firing or recovering., schema: {enum: [active, pending, firing, recovering, resolved]}}
        - {name: rule, in: query, description: Only alerts of this rule., schema: {type: string}}
      responses:
        "200":
          description: The alerts.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Alert"}}
                  next: {$ref: "#/components/schemas/Next"}
  /api/v1/alerts/rules:
    get:
      summary: The active rules
      x-role: viewer
      tags: [alerts]
      parameters:
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - {name: configured, in: query, description: "true: the rules that would be active without those of the database.", schema: {type: boolean}}
      responses:
        "200":
          description: The rules.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/ActiveAlertRule"}}
                  next: {$ref: "#/components/schemas/Next"}
  /api/v1/alerts/receivers:
    get:
      summary: The receivers of alerts, and their last notifications
      x-role: viewer
      tags: [alerts]
      responses:
        "200":
          description: The receivers of the current configuration.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties: {items: {type: array, items: {$ref: "#/components/schemas/AlertReceiver"}}}
  /api/v1/alerts:test:
    post:
      summary: Send a test message to every receiver
      x-role: operator
      tags: [alerts]
      responses:
        "200": &deliveries
          description: The result for each receiver.
          content:
            application/json:
              schema:
                type: object
                required: [deliveries]
                properties:
                  deliveries:
                    type: array
                    items:
                      type: object
                      required: [receiver]
                      additionalProperties: false
                      properties:
                        receiver: {type: string}
                        error: {type: string, description: Absent when the receiver accepted the message.}
  /api/v1/notices:test:
    post:
      summary: Send a signed sample to the receiver of notices
      description: Its body has the member test. Without notices in the configuration, the list is empty.
      x-role: operator
      tags: [alerts]
      responses:
        "200": *deliveries
  /api/v1/silences:
    get:
      summary: The current silences
      x-role: viewer
      tags: [alerts]
      parameters:
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
      responses:
        "200":
          description: The silences.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Silence"}}
                  next: {$ref: "#/components/schemas/Next"}
    post:
      summary: Stop notifications of some alerts for a while
      description: If a receiver was notified of an alert before, it is still notified of its end.
      x-role: operator
      tags: [alerts]
      parameters:
        - {name: Idempotency-Key, in: header, description: "A text of the caller's choice. The same call again creates no second silence. While the first one lasts, it is returned with 200.", schema: {type: string, maxLength: 200}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [reason]
              additionalProperties: false
              properties:
                rule: {type: string, maxLength: 64, description: Name of a rule.}
                labels:
                  type: object
                  maxProperties: 3
                  propertyNames: {enum: [route, tenant, service, upstream, node, path, name, engine, operation, domain, intermediate, what, target, banned, bypass, log, limit, budget, version, export, reason]}
                  additionalProperties: {type: string, maxLength: 200}
                  description: "Labels that the alert must have, such as {tenant: acme}."
                for: {type: string, description: "Duration, such as 1h or 7d; 30d at most. Give either for or until."}
                until: {type: string, format: date-time}
                reason: {type: string, pattern: '\S', maxLength: 120, description: why this is needed.}
      responses:
        "200": {description: The silence that the same call created before., content: {application/json: {schema: {$ref: "#/components/schemas/Silence"}}}}
        "201": {description: The silence., content: {application/json: {schema: {$ref: "#/components/schemas/Silence"}}}}
  /api/v1/silences/{id}:
    delete:
      summary: End a silence on every node
      x-role: operator
      tags: [alerts]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: The silence has ended.}
components:
  schemas:
    Alert:
      type: object
      required: [id, rule, kind, severity, state, value, since, seen, title, summary, silenced]
      additionalProperties: false
      properties:
        id: {type: string}
        rule: {type: string}
        kind: {type: string}
        severity: {enum: [info, ticket, page]}
        condition: {type: string, description: Condition of the rule; absent when the rule no longer exists.}
        title: {type: string, description: "What is wrong, in a few words. The labels say where."}
        summary: {type: string, description: "The details, in one sentence."}
        labels: {type: object, additionalProperties: {type: string}}
        state: {enum: [pending, firing, recovering, resolved], description: "pending: beyond the bound, but not long enough; recovering: back to normal, but not long enough."}
        value: {type: number, description: "The last value that did not end the alert. Shares are written as 0.05, times in seconds, and other values as counted."}
        share: {type: boolean, description: "true: value is a share of requests, not a rate."}
        seconds: {type: integer, description: "How much time the requests cover that the value is of: the rule's period, or less while all nodes are younger."}
        since: {type: string, format: date-time, description: When this state began.}
        fired: {type: string, format: date-time}
        began: {type: string, format: date-time, description: "Of error_rise, latency_rise, client_errors and auth_rise: when the rise was first seen."}
        usual: {type: number, description: "Of these: the share of errors, or the 95th percentile in seconds, before the rise."}
        ended: {type: string, format: date-time}
        seen: {type: string, format: date-time, description: When the rule was last evaluated for this alert.}
        silenced: {type: boolean}
        cause: {type: string, description: The rule of another alert that explains this one. Receivers are notified only of that one.}
        customers:
          type: object
          description: Of an outage.
          required: [voters, cut_off]
          additionalProperties: false
          properties:
            voters: {type: integer, description: The active customers that are usually answered.}
            cut_off: {type: integer, description: Those of them that get no answer.}
            why: {type: string, description: "The commonest cause, in words."}
            status: {type: string, description: "The status of its requests, as a search of the log takes it."}
            pattern: {type: string, description: A regular expression that selects their lines among those with that status.}
        late_cause: {type: boolean, description: "The alert had fired on its own before it got its cause, so it was not held back."}
        reported_by: {type: string, description: "Of node_lost: the evaluating node, if it reaches no majority and so may itself be cut off."}
        command: {type: string, description: "A sluice command that helps to find the cause. For the kind credential_suspected, it bans the caller. For limits_lost, it opens the quotas."}
        runbook: {type: string, description: The section of the manual about this alert.}
        url: {type: string, description: "The page with more details, if admin.url is set."}
    ActiveAlertRule:
      type: object
      required: [name, kind, condition, severity, source]
      additionalProperties: false
      properties:
        name: {type: string}
        kind: {type: string, description: What the rule measures.}
        condition: {type: string}
        severity: {enum: [info, ticket, page]}
        source: {enum: [default, file, database], description: Where the rule is set.}
        cannot_fire: {type: string, description: "Why the rule cannot fire now: its route or tenant is unknown, or its threshold is out of reach."}
    AlertReceiver:
      type: object
      required: [name, deliveries]
      additionalProperties: false
      properties:
        name: {type: string}
        deliveries:
          type: array
          description: The last notification for each rule within a day, the newest first.
          items:
            type: object
            required: [rule, time, summary]
            additionalProperties: false
            properties:
              rule: {type: string}
              time: {type: string, format: date-time}
              summary: {type: string}
              error: {type: string, description: Why it was not delivered. It will be tried again.}
    Silence:
      type: object
      required: [id, reason, by, since, until]
      additionalProperties: false
      properties:
        id: {type: string}
        rule: {type: string}
        labels: {type: object, additionalProperties: {type: string}}
        reason: {type: string}
        by: {type: string}
        since: {type: string, format: date-time}
        until: {type: string, format: date-time}
