-- Run this as the superuser, and restart PostgreSQL. The first node creates the tables.
CREATE ROLE gateway LOGIN PASSWORD '${DB_PASSWORD}';
CREATE DATABASE sluice OWNER gateway;

ALTER SYSTEM SET listen_addresses = 'localhost,${POSTGRES_IP}';
ALTER SYSTEM SET port = ${POSTGRES_PORT};
ALTER SYSTEM SET ssl = on;
ALTER SYSTEM SET ssl_cert_file = '${POSTGRES_DIR}/node.pem';
ALTER SYSTEM SET ssl_key_file = '${POSTGRES_DIR}/node-key.pem';
ALTER SYSTEM SET hba_file = '${POSTGRES_DIR}/pg_hba.conf';
