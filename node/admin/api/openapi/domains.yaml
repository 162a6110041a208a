tags:
  - {name: domains, description: "Domains of tenants. A request to one is of that tenant, and sluice obtains its certificate."}
paths:
  /api/v1/domains:
    get:
      summary: The domains of tenants, and after them the claims that are not proven yet
      x-role: viewer
      tags: [domains]
      parameters:
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - {name: sort, in: query, description: id or updated; - in front reverses the order., schema: {type: string}}
        - {name: tenant, in: query, description: Only domains of this tenant., schema: {type: string}}
        - {name: status, in: query, description: Only domains with this status., schema: {type: string, enum: [waiting_for_dns, queued, failed, active, given_up]}}
        - {name: q, in: query, description: "Part of the name, in ASCII or Unicode.", schema: {type: string}}
      responses:
        "200":
          description: The domains.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Domain"}}
                  next: {$ref: "#/components/schemas/Next"}
    post:
      summary: Give a tenant a domain
      description: The response has the DNS records to set. The call can be repeated. A domain of another tenant is rejected with 409, unless it was given up.
      x-role: admin
      tags: [domains]
      parameters:
        - {$ref: "#/components/parameters/ifMatch"}
        - {name: If-None-Match, in: header, description: "With *, the response is 412 if any tenant has the domain.", schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name, tenant]
              additionalProperties: false
              properties:
                name: {type: string, minLength: 1, maxLength: 1000, description: "A host name or wildcard, such as api.acme.com, bücher.example or *.apps.acme.com."}
                tenant: {type: string, minLength: 1, maxLength: 128}
                proxied: {type: boolean, description: "The domain leads to the gateway through a CDN or another proxy, so its addresses are not checked, and it is never given up."}
      responses:
        "200": &domain {description: The domain., content: {application/json: {schema: {$ref: "#/components/schemas/Domain"}}}}
        "201": *domain
  /api/v1/domains/{name}:
    get:
      summary: A domain, and what is still to do
      description: It also knows the names in acme.domains, whose tenant is empty.
      x-role: viewer
      tags: [domains]
      parameters:
        - &name {name: name, in: path, required: true, schema: {type: string}}
        - &tenant {name: tenant, in: query, description: 404 unless the domain is this tenant's., schema: {type: string}}
      responses:
        "200": *domain
    delete:
      summary: Remove a domain
      x-role: admin
      tags: [domains]
      parameters:
        - *name
        - *tenant
        - {$ref: "#/components/parameters/ifMatch"}
        - {$ref: "#/components/parameters/reason"}
      responses:
        "204": {description: The domain is removed.}
  /api/v1/domains/{name}/check:
    post:
      summary: Check a domain now
      description: Asks DNS for its records and the CA whether to replace its certificate, and ends the backoff after a failed order. The CA's rate limits still apply. Responds within ten seconds.
      x-role: operator
      tags: [domains]
      parameters:
        - *name
        - *tenant
      responses:
        "200": *domain
  /api/v1/domain-queue:
    get:
      summary: The certificates that wait to be ordered, and how long that takes
      x-role: viewer
      tags: [domains]
      parameters:
        - {name: add, in: query, description: "Count so many more new domains, each below another registered domain.", schema: {type: integer, minimum: 0, maximum: 1000000}}
      responses:
        "200": {description: The queue., content: {application/json: {schema: {$ref: "#/components/schemas/DomainQueue"}}}}
components:
  schemas:
    Domain:
      type: object
      required: [name, tenant, status, message, records]
      additionalProperties: false
      properties:
        name: {type: string, description: In lower case and ASCII.}
        unicode: {type: string, description: An international name as people write it.}
        tenant: {type: string}
        proxied: {type: boolean}
        claim_expires: {type: string, format: date-time, description: "Present while a customer has only claimed the domain by self-service, and must prove it until then. A claim reserves nothing."}
        proven: {type: string, format: date-time, description: When the customer proved its claim.}
        status: {type: string, enum: [waiting_for_dns, queued, failed, active, given_up]}
        message: {type: string, description: "What is wrong and what to do, in words for the customer."}
        detail: {type: string, description: More for the operator. It may name internal systems.}
        records:
          type: array
          description: The DNS records that the customer must set.
          items:
            type: object
            required: [name, type, value]
            properties:
              name: {type: string}
              type: {type: string, enum: [CNAME, A, AAAA, ALIAS, TXT]}
              value: {type: string}
        expected: {type: string, format: date-time, description: When a queued domain will have its certificate.}
        next_try: {type: string, format: date-time, description: After a failed order.}
        expires: {type: string, format: date-time, description: Of the certificate.}
        renews: {type: string, format: date-time, description: When the certificate is replaced.}
        revision: {type: integer}
        updated_at: {type: string, format: date-time}
        updated_by: {type: string}
    DomainQueue:
      type: object
      required: [domains, renewals, new, seconds]
      additionalProperties: false
      properties:
        domains: {type: object, additionalProperties: {type: integer}, description: The number of domains by status.}
        renewals: {type: integer, description: Renewals that are due.}
        new: {type: integer, description: First certificates that can be ordered.}
        seconds: {type: integer, description: "Until all are issued, if no order fails."}
        limit: {type: string, description: The limit of orders. Absent if there is none.}
        paused: {type: string, description: Until when and why the CA takes no orders.}
        account: {type: string, description: "The URL of the account at the CA, for raised rate limits and CAA records."}
