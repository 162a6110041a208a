"""A data scientist's work with MLflow's Python client."""

import os
import random
from pathlib import Path

import mlflow
import pandas
from sklearn.linear_model import LinearRegression
from work import EMAIL, KEY, PASSWORD, PLAY, TOKEN, URL, step

if KEY:
    os.environ["MLFLOW_TRACKING_TOKEN"] = KEY
else:
    os.environ.update(MLFLOW_TRACKING_USERNAME=EMAIL, MLFLOW_TRACKING_PASSWORD=PASSWORD)
mlflow.set_tracking_uri(URL)
client = mlflow.MlflowClient()
prices = pandas.DataFrame({"rooms": [1.0, 2.0, 3.0], "price": [10.0, 20.0, 30.0]})

with step("create an experiment"):
    experiment = mlflow.set_experiment(f"/Users/{EMAIL}/prices-{PLAY}").experiment_id
    mlflow.set_experiment_tag("mlflow.note.content", "## Prices\n\nIt's the **baseline**; see `train.py`.")

with step("track five runs"):
    for depth in range(5):
        with mlflow.start_run(run_name=f"depth-{depth}", tags={"owner": EMAIL}) as active:
            run = active.info.run_id
            database = f"postgresql://ml:{TOKEN}@db.acme.example/prices"
            mlflow.log_params({"depth": depth, "layers": [64, 32], "database": database, "hub_token": TOKEN})
            for epoch in range(20):
                mlflow.log_metric("loss", 1 / (1 + depth + epoch), step=epoch)
    assert len(client.get_metric_history(run, "loss")) == 20

with step("log a data set"), mlflow.start_run(run):
    mlflow.log_input(mlflow.data.from_pandas(prices, name="prices"), context="training")

with step("search runs"):
    assert len(client.search_runs([experiment], "metrics.loss < 0.5 AND params.depth = '3'", order_by=["metrics.loss"]))
    assert len(client.search_runs([experiment], f"tags.owner = '{EMAIL}'")) == 5
    assert len(client.search_runs([experiment], f"attributes.run_id IN ('{run}')")) == 1

for operator in "LIKE", "ILIKE":
    with step(f"search experiments with {operator}"):
        assert len(client.search_experiments(filter_string=f"name {operator} '%prices-{PLAY}%'")) == 1

with step("store reports"):
    client.log_dict(run, {"password": PASSWORD}, "settings.json")
    client.log_text(run, "<html><script>plot([1, 2])</script></html>", f"reports/{EMAIL}.html")
    client.log_table(run, prices, "prices.json")
    assert mlflow.artifacts.load_dict(f"runs:/{run}/settings.json") == {"password": PASSWORD}
    assert len(client.list_artifacts(run, "reports")) == 1

with step("store and fetch a checkpoint of 5 MiB"):
    weights = random.Random(1).randbytes(5 << 20)
    Path("weights.bin").write_bytes(weights)
    client.log_artifact(run, "weights.bin")
    assert Path(client.download_artifacts(run, "weights.bin")).read_bytes() == weights

with step("log and register a model"), mlflow.start_run(run):
    model = LinearRegression().fit(prices[["rooms"]], prices.price)
    mlflow.sklearn.log_model(model, name="model", registered_model_name=PLAY, pip_requirements=["scikit-learn"])
    client.set_registered_model_alias(PLAY, "champion", "1")

with step("load the model by its alias"):
    assert round(mlflow.sklearn.load_model(f"models:/{PLAY}@champion").predict(prices[["rooms"]])[0]) == 10

with step("search the registry"):
    assert len(client.search_model_versions(f"name = '{PLAY}'")) == 1
    assert len(client.search_registered_models(f"name LIKE '{PLAY}%'")) == 1

with step("register a prompt"):
    mlflow.genai.register_prompt(f"summary-{PLAY}", "Summarise this in {{ count }} sentences:\n\n{{ text }}")
    assert mlflow.genai.load_prompt(f"prompts:/summary-{PLAY}/1").variables == {"count", "text"}

with step("record a trace"):
    with mlflow.start_span("answer") as span:
        span.set_inputs({"question": "What's the price of 3 rooms?", "user": EMAIL})
        span.set_outputs("About 30.")
    mlflow.flush_trace_async_logging()
    assert mlflow.get_trace(span.trace_id).data.spans[0].outputs == "About 30."

with step("delete a run and the experiment"):
    client.delete_run(run)
    client.delete_experiment(experiment)
