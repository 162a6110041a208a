-- Version 8 only adds tables, and columns with defaults, so nodes that know version 6 go on working.
ALTER TABLE usage_queue ADD COLUMN oldest BIGINT;
ALTER TABLE usage_queue ADD COLUMN origins BYTEA;
CREATE INDEX usage_queue_oldest ON usage_queue (export, oldest);
ALTER TABLE usage_writers ADD COLUMN began BIGINT;
CREATE INDEX usage_writers_node ON usage_writers (node, began);
ALTER TABLE usage_exports ADD COLUMN label TEXT;
ALTER TABLE usage_exports ADD COLUMN target TEXT NOT NULL DEFAULT '';
ALTER TABLE usage_exports ADD COLUMN turn BIGINT NOT NULL DEFAULT 0;
ALTER TABLE usage_exports ADD COLUMN failure TEXT NOT NULL DEFAULT '';
ALTER TABLE usage_events ADD COLUMN tenant TEXT NOT NULL DEFAULT '';
ALTER TABLE usage_events ADD COLUMN stamp BIGINT NOT NULL DEFAULT 0;
ALTER TABLE usage_events ADD COLUMN reason TEXT NOT NULL DEFAULT '';
ALTER TABLE usage_events ADD COLUMN detail TEXT NOT NULL DEFAULT '';
ALTER TABLE usage_events ADD COLUMN customer TEXT NOT NULL DEFAULT '';
ALTER TABLE usage_events ADD COLUMN unsure BIGINT NOT NULL DEFAULT 0;
ALTER TABLE usage_events ADD COLUMN version BIGINT NOT NULL DEFAULT 0;
CREATE INDEX usage_events_tenant ON usage_events (tenant);
CREATE INDEX usage_events_reason ON usage_events (export, reason, due, stamp);
-- pg_restore --clean leaves these tables in place when it restores a backup of version 7.
DROP TABLE IF EXISTS usage_sent;
DROP TABLE IF EXISTS usage_restores;
CREATE TABLE usage_sent (id TEXT PRIMARY KEY, sent BIGINT NOT NULL);
CREATE INDEX usage_sent_time ON usage_sent (sent);
CREATE TABLE usage_restores (node TEXT NOT NULL, since BIGINT NOT NULL, until BIGINT NOT NULL, gone BIGINT NOT NULL);
