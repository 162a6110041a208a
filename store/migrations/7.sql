-- Version 7 only adds tables, so nodes that know version 6 go on working.
ALTER TABLE sluice_schema ADD COLUMN needs BIGINT;
UPDATE sluice_schema SET needs = 6;
