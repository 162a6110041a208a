CREATE VIEW sluice_objects AS
	SELECT kind, id, revision, CAST(body AS JSONB) AS body, to_timestamp(updated_ms / 1000.0) AS updated_at, updated_by,
		CASE WHEN expires_ms > 0 THEN to_timestamp(expires_ms / 1000.0) END AS until
	FROM objects WHERE body IS NOT NULL AND (expires_ms = 0 OR expires_ms > extract(epoch FROM now()) * 1000);
CREATE VIEW sluice_key_use AS SELECT id, to_timestamp(used_ms / 1000.0) AS last_used FROM key_use
