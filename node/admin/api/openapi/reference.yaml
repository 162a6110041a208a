paths:
  /api/v1/openapi.json:
    get:
      summary: This document
      tags: [node]
      responses:
        "200": {description: OpenAPI 3.1., content: {application/json: {schema: {type: object, required: [openapi, paths]}}}}
  /api/v1/reference:
    get:
      summary: This document as a page
      tags: [node]
      responses:
        "200": {description: A page., content: {text/html: {schema: {type: string}}}}
  /api/v1/reference.css:
    get:
      summary: The style sheet of the page
      tags: [node]
      responses:
        "200": {description: A style sheet., content: {text/css: {schema: {type: string}}}}
