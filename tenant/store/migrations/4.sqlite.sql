CREATE INDEX keys_by_tenant ON objects (body ->> '$.tenant') WHERE kind = 'key' AND body IS NOT NULL
