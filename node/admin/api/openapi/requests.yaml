tags:
  - {name: requests, description: How requests came to their responses.}
paths:
  /api/v1/requests:count:
    get:
      summary: Count requests over time and by common properties
      description: |
        Reads the access logs of all nodes, the newest lines first, for some seconds; complete says whether the time was enough. A node that
        does not write the log to a file counts the requests in its memory: all rejected ones, and some of the good ones. The filters are those of the logs.
      x-role: viewer
      tags: [requests]
      parameters:
        - {name: since, in: query, description: "A time (RFC 3339), today or yesterday (UTC), or how long ago: 1h, 7d. Default: 15m.", schema: {type: string}}
        - {name: until, in: query, description: "The same. Default: now", schema: {type: string}}
        - {name: by, in: query, description: "Dimensions, separated by commas: address, network, country, asn, path, agent, tenant, route, operation, subject, key, rule, node, limit. limit is what responded with 429: quota, burst or concurrent, and the limit, as in burst route:export or quota key:ID; or service and the route; or ban.", schema: {type: string}}
        - {name: top, in: query, description: "Values of each dimension, 8 by default.", schema: {type: integer, minimum: 1, maximum: 100}}
        - {name: order, in: query, description: "What the values are sorted by: refused (the default), suspect, hostile, requests, or one of the outcomes.", schema: {type: string}}
        - {name: tenant, in: query, description: Only requests of this tenant., schema: {type: string}}
        - {name: route, in: query, description: Name of the route., schema: {type: string}}
        - {name: operation, in: query, description: "Only requests for this endpoint, as the access log names it, such as GET /items/{id}.", schema: {type: string}}
        - {name: status, in: query, description: "503, 5xx or >=400.", schema: {type: string}}
        - {name: slower_than, in: query, description: "Only requests that took longer, such as 500ms.", schema: {type: string}}
        - {name: grep, in: query, description: A text or a regular expression (RE2) that the line must contain., schema: {type: string}}
        - {name: address, in: query, description: "Only requests from this address or network, such as 203.0.113.0/24.", schema: {type: string}}
        - {name: country, in: query, description: "Only requests from this country, such as KP; needs waf.geo.", schema: {type: string}}
        - {name: asn, in: query, description: "Only requests from this autonomous system, such as 64496; needs waf.geo.", schema: {type: string}}
        - {name: path, in: query, description: Only requests for this path; * matches any characters., schema: {type: string}}
        - {name: agent, in: query, description: Only requests whose user agent contains this text; case does not matter., schema: {type: string}}
        - {name: subject, in: query, description: Only requests with this subject in their token., schema: {type: string}}
        - {name: key, in: query, description: "Only requests with this API key, by its public part.", schema: {type: string}}
        - {name: rule, in: query, description: "Only requests that this rule of the firewall matched, by its number.", schema: {type: string}}
        - {name: kind, in: query, description: "The outcome: good, failed, auth, limit, attack, ban, invalid, refused for the last five, suspect for these without limit, or hostile for suspect without a service's own 4xx to a tenant.", schema: {type: string}}
        - {$ref: "#/components/parameters/healthChecks"}
      responses:
        "200":
          description: The counts.
          content: {application/json: {schema: {$ref: "#/components/schemas/RequestCounts"}}}
  /api/v1/requests/{id}:
    get:
      summary: Explain a request
      description: |
        From the memory of the node that served it (about 4,000 requests), on any node of the cluster. Otherwise from the
        access logs of all nodes, including compressed files, which have only the log line.
      x-role: viewer
      tags: [requests]
      parameters:
        - {name: id, in: path, required: true, description: The X-Request-ID., schema: {type: string}}
        - {name: time, in: query, description: "The request's time in the access log, if its id is repeated.", schema: {type: string, format: date-time}}
      responses:
        "200":
          description: The explanation.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Explanation"}
components:
  schemas:
    Explanation:
      type: object
      required: [node, source, request, missing]
      properties:
        node: {type: string, description: The node that has this information.}
        source: {enum: [memory, log]}
        missing: {type: array, items: {type: string}, description: Members that did not respond.}
        request: {type: object, description: "The request's line in the access log: route, identity, status, and who responded and why."}
        notes:
          type: array
          items: {type: string}
          description: Hints for operators, for example about a load balancer that is missing in the configuration.
        tier_source: {$ref: "#/components/schemas/TierSource"}
        service_reason: {type: string, description: "Why the request went to this service, when its route has several."}
        limits:
          type: array
          description: The result of each limit.
          items:
            type: object
            required: [policy, limit, remaining, reset_seconds, refused, decided]
            properties:
              policy: {type: string}
              zone: {type: string, enum: [green, amber, red], description: "How the limit was decided: green with local tokens, amber after a request to the authority, red because the quota was known to be used up."}
              limit: {type: integer}
              remaining: {type: integer}
              decimals: {type: integer, description: "Limit and remaining are in so many decimal places of the unit: with 4, 12500 is 1.25. Absent: 0."}
              unit: {type: string, description: "Of limit and remaining, such as tokens or USD; absent: requests."}
              corrected: {type: integer, description: "What operators have added to the use, in those decimal places. A refund is negative."}
              billing_day: {type: integer, description: The day on which the tenant's month begins.}
              per_user: {type: boolean, description: "The numbers are those of this user or API key, and not of its tenant."}
              reset_seconds: {type: number, description: Time until some of the quota becomes free.}
              burst_limit: {type: integer}
              burst_remaining: {type: integer}
              wait_seconds: {type: number, description: Time until the request would have been admitted.}
              refused: {type: boolean}
              by_burst: {type: boolean, description: "The burst limit rejected the request, not the quota."}
              shadow: {type: boolean, description: The limit only counts and never rejects.}
              decided: {type: boolean, description: The response's headers have the numbers of this limit.}
        tries:
          type: array
          description: Each try at an upstream.
          items:
            type: object
            required: [upstream, at_ms, took_ms]
            properties:
              upstream: {type: string}
              method: {type: string, description: "The method that the service got, if the route changes it."}
              path: {type: string, description: "The path that the service got, if the route changes it."}
              at_ms: {type: number, description: Time since the request began.}
              took_ms: {type: number, description: "Time until the header of the response, or until the failure."}
              status: {type: integer}
              error: {type: string}
        firewall:
          type: object
          required: [action, score, findings]
          properties:
            action: {enum: [detect, block]}
            score: {type: integer}
            limit: {type: string, description: The exceeded limit.}
            long_text: {type: boolean, description: "A long text in the body is the cause, which a route with expects: text does not inspect."}
            findings:
              type: array
              items:
                type: object
                required: [rule]
                properties:
                  rule: {type: integer}
                  part: {type: string}
                  match: {type: string, description: "The text that matched, with letters and digits replaced."}
                  text: {type: string, description: "The text that matched, redacted as in the payload log. Only for operators and admins, and while a node has the request."}
        firewall_response:
          type: object
          description: What the firewall found in the response, if it inspects responses.
          required: [action, score, findings]
          properties:
            action: {enum: [detect, block]}
            score: {type: integer}
            limit: {type: string, description: Why the response could not be inspected completely.}
            findings:
              type: array
              items:
                type: object
                required: [rule]
                properties:
                  rule: {type: integer}
                  part: {type: string}
                  match: {type: string}
    Tally:
      type: object
      required: &tally [requests, refused, good, failed, auth, limit, attack, ban, invalid, benign, passed]
      properties: &tallies
        requests: {type: integer, description: All requests.}
        refused: {type: integer, description: "The sum of auth, limit, attack, ban and invalid."}
        good: {type: integer, description: Responses with a status below 400.}
        failed: {type: integer, description: "Responses with 5xx, or cancelled by the client."}
        auth: {type: integer, description: "Rejected with 401 or 403 because credentials were missing, wrong or not sufficient."}
        limit: {type: integer, description: Rejected by a limit.}
        attack: {type: integer, description: The firewall found an attack. In the mode detect such requests were still served.}
        ban: {type: integer, description: "Rejected by a ban, an address list or a country."}
        invalid: {type: integer, description: "Malformed, or for something that does not exist: other 4xx."}
        benign: {type: integer, description: "The part of invalid that a service itself returned to a tenant, such as its 404s."}
        passed: {type: integer, description: "The part of attack that was only detected, and got the service's response."}
    TalliedItem:
      type: object
      required: [value, requests, refused, good, failed, auth, limit, attack, ban, invalid, benign, passed]
      properties:
        value: {type: string}
        <<: *tallies
        p50_ms: {type: number, description: "The median duration, to within a sixteenth. Percentiles are present if operation is the only dimension."}
        p95_ms: {type: number}
        p99_ms: {type: number}
    RequestCounts:
      type: object
      required: &counts [since, until, step_seconds, complete, sample, nodes, missing, total, steps, by]
      properties: &counted
        since: {type: string, format: date-time}
        until: {type: string, format: date-time}
        step_seconds: {type: number}
        complete: {type: boolean, description: "false: there was no time to count the requests before since."}
        sample: {type: boolean, description: Some node counted only the requests in its memory.}
        nodes: {type: array, items: {type: string}}
        missing: {type: array, items: {type: string}, description: Members that did not respond.}
        total: {$ref: "#/components/schemas/Tally"}
        steps:
          type: array
          items:
            type: object
            required: [time, requests, refused, good, failed, auth, limit, attack, ban, invalid, benign, passed]
            properties: {time: {type: string, format: date-time}, <<: *tallies}
        by: {type: object, description: Counts by dimension., additionalProperties: {type: array, items: {$ref: "#/components/schemas/TalliedItem"}}}
        by_total: {type: object, description: "The number of values of each dimension, listed or not. Raise top or add a filter to see more.", additionalProperties: {type: integer}}
        cut: {type: array, items: {type: string}, description: "Dimensions of which a node has reported only its top values, so that their totals are lower bounds."}
    BanPreview:
      type: object
      required: [target, self, hit, since, until, step_seconds, complete, sample, nodes, missing, total, steps, by]
      properties:
        target: {type: string}
        self: {type: boolean, description: Whether the ban would include the caller's own address.}
        exempt_by: {type: string, description: "If the ban would reject nobody: the target of the exception that covers it, or allowlist."}
        exempt: {type: integer, description: Matching requests that an exception or an allowlist exempts. They are in no other count.}
        passed_attacks: {type: integer, description: "Those of total.attack that got a successful response, as in the mode detect."}
        hit: {type: object, description: "Whose good requests it would have rejected, by tenant, subject, key and address.", additionalProperties: {type: array, items: {$ref: "#/components/schemas/TalliedItem"}}}
        hit_total: {type: object, description: "The number of such callers, listed or not. Raise top to see more.", additionalProperties: {type: integer}}
        <<: *counted
