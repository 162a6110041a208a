
# The folders that the service of the system may write to:
node: {data_dir: /var/lib/sluice}
logs:
  access: {file: /var/log/sluice/access.log}        # sluice logs -f
  security: {file: /var/log/sluice/security.log}    # sluice logs security
