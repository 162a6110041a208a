CREATE VIEW sluice_tenants AS
	SELECT id, body ->> 'name' AS name, body ->> 'tier' AS tier, CASE WHEN body ->> 'suspended' IS NULL THEN 'active' ELSE 'suspended' END AS status,
		body ->> 'suspended' AS reason, body ->> 'limit' AS own_limit, body ->> 'routes' AS route_limits, body ->> 'raise' AS raised,
		body ->> 'notes' AS notes, updated_at, updated_by
	FROM sluice_objects WHERE kind = 'tenant';
CREATE VIEW sluice_tiers AS
	SELECT id AS name, CAST(body ->> 'requests' AS BIGINT) AS requests, body ->> 'per' AS per, body ->> 'burst' AS burst, body ->> 'notes' AS notes, updated_at, updated_by
	FROM sluice_objects WHERE kind = 'tier';
CREATE VIEW sluice_keys AS
	SELECT o.id, body ->> 'name' AS name, body ->> 'tenant' AS tenant, body ->> 'permissions' AS permissions, body ->> 'routes' AS routes, body ->> 'addresses' AS addresses,
		body ->> 'limit' AS own_limit, body ->> 'expires' AS expires, last_used, updated_at, updated_by
	FROM sluice_objects o LEFT JOIN sluice_key_use u ON u.id = o.id WHERE kind = 'key';
CREATE VIEW sluice_address_lists AS
	SELECT id AS name, body ->> 'action' AS action, body ->> 'networks' AS networks, body ->> 'route' AS route, body ->> 'reason' AS reason, updated_at, updated_by
	FROM sluice_objects WHERE kind = 'address-list';
CREATE VIEW sluice_security_rules AS
	SELECT id AS name, body ->> 'route' AS route, body ->> 'tenant' AS tenant, body ->> 'rule' AS rule, body ->> 'tag' AS tag, body ->> 'argument' AS argument,
		body ->> 'mode' AS mode, body ->> 'threshold' AS threshold, body ->> 'reason' AS reason, updated_at, updated_by
	FROM sluice_objects WHERE kind = 'security-rule';
CREATE VIEW sluice_alert_rules AS
	SELECT id AS name, body ->> 'condition' AS condition, body ->> 'reason' AS reason, updated_at, updated_by
	FROM sluice_objects WHERE kind = 'alert-rule';
CREATE VIEW sluice_bans AS
	SELECT id AS target, CASE kind WHEN 'ban' THEN 'operator' ELSE 'detector' END AS source, COALESCE(body -> 'value' ->> 'a', 'block') AS action,
		body -> 'value' ->> 'r' AS reason, body -> 'value' ->> 'b' AS made_by, updated_at, until
	FROM sluice_objects WHERE kind IN ('ban', 'ban-auto') AND body ->> 'value' IS NOT NULL;
CREATE VIEW sluice_bypasses AS
	SELECT id, body -> 'value' ->> 'tenant' AS tenant, body -> 'value' ->> 'route' AS route, body -> 'value' ->> 'reason' AS reason, body -> 'value' ->> 'by' AS made_by, updated_at, until
	FROM sluice_objects WHERE kind = 'bypass' AND body ->> 'value' IS NOT NULL
