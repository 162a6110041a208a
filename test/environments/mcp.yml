channels: [conda-forge]
dependencies: [nodejs=26, fastmcp=3.1.0, mcp=1.28.1, fastapi-core=0.136.3]
