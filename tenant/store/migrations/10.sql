-- Version 10 only adds a table, so nodes that know version 6 go on working.
-- pg_restore --clean leaves it in place when it restores a backup of an earlier version.
DROP TABLE IF EXISTS ledger;
CREATE TABLE ledger (
	tenant   TEXT   NOT NULL,
	n        BIGINT NOT NULL,
	revision BIGINT NOT NULL,
	body     TEXT   NOT NULL,
	PRIMARY KEY (tenant, n)
);
