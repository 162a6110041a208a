"""A multi-tenant API behind sluice.

The gateway has verified the token, identified the tenant, applied its quota and
rejected requests that are not allowed. This service reads the result from four
headers, and otherwise only handles items.
"""
