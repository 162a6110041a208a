CREATE INDEX audit_by_time ON audit (time_ms)
