CREATE INDEX domains_by_tenant ON objects (body ->> '$.tenant') WHERE kind = 'domain' AND body IS NOT NULL;
