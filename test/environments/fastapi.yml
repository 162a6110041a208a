# The FastAPI of make test-all, as its users install it today. make long SUITE=fastapi tries the newest versions.
channels: [conda-forge]
dependencies:
  - python=3.12
  - fastapi-core=0.136.3
  - starlette=1.6.0
  - uvicorn=0.54.0
  - httptools=0.9.0
  - websockets
  - python-multipart
  - pyjwt
  - cryptography
