"""A data team's work with Prefect's Python client."""

import asyncio
import os

from work import EMAIL, KEY, PASSWORD, PLAY, TOKEN, URL, step

# Prefect reads its settings when it is imported.
os.environ["PREFECT_API_URL"] = URL + "/api"
if KEY:
    os.environ["PREFECT_CLIENT_CUSTOM_HEADERS"] = f'{{"X-API-Key": "{KEY}"}}'
    os.environ["PREFECT_CLIENT_SERVER_VERSION_CHECK_ENABLED"] = "false"  # That check omits the custom headers.

from prefect import flow, get_client, get_run_logger, task
from prefect.artifacts import Artifact, create_markdown_artifact, create_table_artifact
from prefect.automations import Automation, DoNothing, EventTrigger
from prefect.blocks.system import Secret
from prefect.blocks.webhook import Webhook
from prefect.client.schemas.actions import (
    GlobalConcurrencyLimitCreate,
    WorkPoolCreate,
)
from prefect.client.schemas.filters import FlowRunFilter, LogFilter
from prefect.concurrency.sync import concurrency
from prefect.deployments import run_deployment
from prefect.events import Event
from prefect.events.clients import get_events_client, get_events_subscriber
from prefect.events.filters import EventFilter
from prefect.logging.handlers import APILogWorker
from prefect.variables import Variable
from prefect.workers.process import ProcessWorker

QUERY = "SELECT id, total FROM orders WHERE day = '2026-03-01' ORDER BY total DESC"


@task(retries=1)
def load(number):
    get_run_logger().info("Loading s3://orders/2026/part-%d.parquet", number)
    return number * 2


@flow(name=f"orders-{PLAY}")
def orders(parts: int = 5, notify: str = EMAIL):
    """Loads the day's orders, and tells `notify` of the result."""
    get_run_logger().info("Running %s for %s", QUERY, notify)
    return sum(load.map(range(parts)).result())


@flow(name=f"broken-{PLAY}")
def broken():
    raise ConnectionError(f"cannot connect to postgresql://etl:{TOKEN}@db.acme.example/orders")


def logs_of(state):
    APILogWorker.drain_all()
    logs = client.read_logs(LogFilter(flow_run_id={"any_": [state.state_details.flow_run_id]}))
    return "\n".join(log.message for log in logs)


async def echo_event():
    event = Event(event=f"orders.{PLAY}", resource={"prefect.resource.id": "orders"})
    async with get_events_subscriber(filter=EventFilter(event={"name": [event.event]})) as subscriber:
        async with get_events_client() as sender:
            await sender.emit(event)
        assert (await anext(subscriber)).id == event.id


async def poll_for_work():
    async with ProcessWorker(work_pool_name=PLAY) as worker:
        await worker.sync_with_backend()
        await worker.get_and_submit_flow_runs()


client = get_client(sync_client=True)

with step("run a flow with tasks, and read its log"):
    state = orders(return_state=True)
    assert state.result() == 20
    assert QUERY in logs_of(state)

with step("run a flow that fails, and read its traceback"):
    state = broken(return_state=True)
    assert state.is_failed()
    assert "Traceback" in logs_of(state)

with step("run a backfill"):
    for parts in range(4):
        assert orders(parts) == parts * (parts - 1)

with step("store a secret"):
    Secret(value=PASSWORD).save(PLAY)
    assert Secret.load(PLAY).get() == PASSWORD

with step("store a webhook"):
    Webhook(url="https://chat.acme.example/hook", headers={"Authorization": f"Bearer {TOKEN}"}).save(PLAY)
    assert TOKEN in Webhook.load(PLAY).headers.get_secret_value()["Authorization"]

with step("set, change and delete a variable"):
    Variable.set(PLAY, "none")
    Variable.set(PLAY, {EMAIL: ["orders"]}, overwrite=True)
    assert Variable.get(PLAY) == {EMAIL: ["orders"]}
    assert Variable.unset(PLAY)

with step("publish artifacts"):
    report = f"# Orders\n\n| day | total |\n| --- | --- |\n| Monday | 17 |\n\n```sql\n{QUERY}\n```\n"
    create_markdown_artifact(report, key=f"report-{PLAY}")
    create_table_artifact([{"customer": "O'Brien & Sons", "contact": EMAIL}], key=f"table-{PLAY}")
    assert Artifact.get(f"report-{PLAY}").data == report

with step("hold a slot of a concurrency limit"):
    client.create_global_concurrency_limit(GlobalConcurrencyLimitCreate(name=PLAY, limit=1))
    with concurrency(PLAY, strict=True):
        assert client.read_global_concurrency_limit_by_name(PLAY).active_slots == 1

with step("create a work pool, and let a worker poll it"):
    template = ProcessWorker.get_default_base_job_template()
    client.create_work_pool(WorkPoolCreate(name=PLAY, type="process", base_job_template=template))
    asyncio.run(poll_for_work())
    assert len(client.read_workers_for_work_pool(PLAY)) == 1

with step("deploy a flow, and request a run"):
    os.chdir(os.path.dirname(__file__))  # A deployment names its file relative to the working directory.
    variables = {"env": {"WAREHOUSE_TOKEN": TOKEN}}
    deployment = orders.to_deployment("nightly", cron="0 3 * * *", work_pool_name=PLAY, job_variables=variables).apply()
    assert run_deployment(deployment, parameters={"parts": 2}, timeout=0).state.is_scheduled()
    client.delete_deployment(deployment)

with step("create an automation"):
    trigger = EventTrigger(expect={"prefect.flow-run.Failed"}, match={"prefect.resource.id": "prefect.flow-run.*"})
    Automation(name=PLAY, trigger=trigger, actions=[DoNothing()]).create()
    assert Automation.read(name=PLAY).delete()

with step("send and receive an event over WebSockets"):
    asyncio.run(asyncio.wait_for(echo_event(), 180))

with step("find and delete the failed run"):
    (failed,) = client.read_flow_runs(flow_run_filter=FlowRunFilter(state={"type": {"any_": ["FAILED"]}}))
    client.delete_flow_run(failed.id)
