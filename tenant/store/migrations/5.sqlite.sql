CREATE VIEW sluice_objects AS
	SELECT kind, id, revision, body, strftime('%Y-%m-%dT%H:%M:%SZ', updated_ms / 1000, 'unixepoch') AS updated_at, updated_by,
		CASE WHEN expires_ms > 0 THEN strftime('%Y-%m-%dT%H:%M:%SZ', expires_ms / 1000, 'unixepoch') END AS until
	FROM objects WHERE body IS NOT NULL AND (expires_ms = 0 OR expires_ms > unixepoch() * 1000);
CREATE VIEW sluice_key_use AS SELECT id, strftime('%Y-%m-%dT%H:%M:%SZ', used_ms / 1000, 'unixepoch') AS last_used FROM key_use
