# An application of make long SUITE=apps, with its clients.
channels: [conda-forge]
dependencies: [gitea=1.25.5, tea=0.12.0, python=3.13, requests=2.34.2, git=2.55.0]
