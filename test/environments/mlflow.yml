# An application of make long SUITE=apps, with its client. The package mlflow adds the UI and large libraries that the
# work does not use.
channels: [conda-forge]
dependencies: [mlflow-skinny=3.10.1, python=3.13, sqlalchemy=2.0, alembic=1.18.4, flask=3.1.3, huey=2.6.0, pandas=2.3.3,
  scikit-learn=1.9.1, cryptography, flask-cors, graphene]
