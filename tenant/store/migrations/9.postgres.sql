-- Version 9 changes no column, so nodes that know version 6 go on working, and so do subscribers of a publication.
-- A published table without a replica identity rejects UPDATE and DELETE. Keys for these tables would need new columns.
ALTER TABLE sequence REPLICA IDENTITY FULL;
ALTER TABLE usage_state REPLICA IDENTITY FULL;
ALTER TABLE usage_queue REPLICA IDENTITY FULL;
ALTER TABLE usage_restores REPLICA IDENTITY FULL;
