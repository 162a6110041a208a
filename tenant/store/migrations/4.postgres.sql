UPDATE objects SET body = replace(body, '\u0000', '\ufffd') WHERE kind = 'key' AND strpos(body, '\u0000') > 0;
CREATE INDEX keys_by_tenant ON objects ((CAST(body AS JSONB) ->> 'tenant')) WHERE kind = 'key' AND body IS NOT NULL
