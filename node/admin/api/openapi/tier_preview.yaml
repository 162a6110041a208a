paths:
  /api/v1/tiers/{name}/preview:
    post:
      summary: Whom one limit of a changed tier would have hit
      description: Compares the limit with the usage of the last 30 days, or 62 for a window above a week. It changes nothing. All numbers are lower bounds.
      x-role: viewer
      tags: [tiers]
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
        - {name: top, in: query, description: "How many tenants items and spared each have; 100 by default.", schema: {type: integer, minimum: 1, maximum: 10000}}
        - {name: limit_name, in: query, description: "The name of a limit in the body. Default: the first", schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/TierSettings"}}
      responses:
        "200": {description: The preview., content: {application/json: {schema: {$ref: "#/components/schemas/TierPreview"}}}}
components:
  schemas:
    TierPreview:
      type: object
      required: [limit, summary, days, total, items]
      properties:
        limit: {type: string}
        unit: {type: string, description: "Of the peaks. Absent: requests"}
        summary: {type: string, description: "The result as a sentence, or why usage cannot tell."}
        days: {type: integer, description: "How many days of usage were read. 0: none was of use."}
        total: {type: integer, description: The number of tenants that the limit would have hit.}
        hours: {type: integer, description: "For a window of an hour: the number of clock hours in which it would have hit any tenant."}
        notes: {type: array, items: {type: string}, description: What the numbers leave out.}
        items:
          type: array
          description: The 100 tenants with the highest peaks.
          items: &hit
            type: object
            required: [tenant, windows, peak, peak_from]
            properties:
              tenant: {type: string}
              name: {type: string}
              windows: {type: integer, description: The number of separate windows in which it used more than the limit.}
              peak: {type: number, description: The most that it used within one window.}
              peak_from: {type: string, format: date-time, description: The first hour of that use.}
              spared_by: {enum: [a raise, credits], description: Only in spared.}
        spared_total: {type: integer, description: "The number of spared tenants, listed or not."}
        spared: {type: array, items: *hit, description: "Like items, for tenants above the limit that have a raise or credits for now. They are not in total."}
