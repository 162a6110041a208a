CREATE INDEX domains_by_tenant ON objects ((CAST(body AS JSONB) ->> 'tenant')) WHERE kind = 'domain' AND body IS NOT NULL;
