-- Version 7 only adds tables, so nodes that know version 6 go on working.
ALTER TABLE sluice_schema ADD COLUMN needs BIGINT;
UPDATE sluice_schema SET needs = 6;
-- Usage. Times are Unix seconds, and cells are in the format of telemetry/usage.
CREATE TABLE usage_state (id TEXT NOT NULL, closed BIGINT NOT NULL, folded BIGINT NOT NULL,
	hours_from BIGINT NOT NULL, days_from BIGINT NOT NULL);
INSERT INTO usage_state VALUES ('', 0, 0, 0, 0);
CREATE TABLE usage_writers (id TEXT PRIMARY KEY, node TEXT NOT NULL, batch BIGINT NOT NULL, through BIGINT NOT NULL,
	state TEXT NOT NULL, lost BIGINT NOT NULL, lost_from BIGINT NOT NULL, lost_to BIGINT NOT NULL);
CREATE TABLE usage_queue (export TEXT NOT NULL, part BIGINT NOT NULL, closed BIGINT NOT NULL, cells BYTEA NOT NULL);
CREATE INDEX usage_queue_part ON usage_queue (export, part);
CREATE TABLE usage_hours (start BIGINT PRIMARY KEY, day BIGINT NOT NULL);
CREATE TABLE usage_rows (span TEXT NOT NULL, start BIGINT NOT NULL, tenant TEXT NOT NULL, cells BYTEA NOT NULL,
	PRIMARY KEY (span, start, tenant));
CREATE TABLE usage_exports (name TEXT PRIMARY KEY, owner TEXT NOT NULL, until BIGINT NOT NULL, sealed BIGINT NOT NULL);
CREATE TABLE usage_events (id TEXT PRIMARY KEY, export TEXT NOT NULL, due BIGINT NOT NULL, body TEXT NOT NULL);
CREATE INDEX usage_events_due ON usage_events (export, due);
CREATE TABLE certificates (
	name     TEXT   PRIMARY KEY,
	revision BIGINT NOT NULL UNIQUE,
	state    TEXT,
	issued   TEXT,
	pem      TEXT
);
