# An application of make long SUITE=apps, with its clients.
channels: [conda-forge]
dependencies: [prefect=3.6.23, python=3.11, sqlalchemy=2.0, fastapi=0.136.3, pydantic=2.13.4, pydocket=0.18.2,
  fakeredis=2.34.1]
