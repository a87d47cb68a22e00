"""Every MCP tool with the official client, as users with different permissions and tenants."""

import asyncio
import contextlib
import json
import os
import pathlib
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Any

import httpx2
from mcp import Client, MCPError
from mcp.client.streamable_http import streamable_http_client

ADDRESS = os.environ["CAMUNDA_REST_ADDRESS"].rstrip("/")
MODELS = pathlib.Path(__file__).parent / "models"
PASSWORD = "clover-honey"
# Only a test that hangs takes this many seconds.
TIMEOUT = 60
# More than a page of the tool list.
MANY_TOOLS = 205

admin = httpx2.Client(base_url=f"{ADDRESS}/v2", auth=("root", PASSWORD), timeout=TIMEOUT, trust_env=False)
called: set[str] = set()


def rest(method: str, path: str, **options: Any) -> Any:
    response = admin.request(method, path, **options)
    assert response.is_success, response.text
    return response.json() if response.content else None


def deploy(tenant: str, xml: str) -> None:
    rest("POST", "/deployments", data={"tenantId": tenant}, files={"resources": ("process.bpmn", xml)})


def tool_model(names: list[str], purpose: str) -> str:
    """The process `refund`, with a message start event for each tool."""
    properties = {"purpose": purpose, "inputs": "order", "when_not_to_use": "Twice."}
    messages, events = "", ""
    for name in names:
        listed = {"name": name, **properties}.items()
        lines = "".join(f'<zeebe:property name="io.camunda.tool:{key}" value="{value}"/>' for key, value in listed)
        messages += f'<message id="{name}-message" name="{name}"/>'
        events += f"""<startEvent id="{name}-start">
            <extensionElements><zeebe:properties>{lines}</zeebe:properties></extensionElements>
            <messageEventDefinition messageRef="{name}-message"/></startEvent>"""
    return f"""<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL" id="tools" targetNamespace="tools"
        xmlns:zeebe="http://camunda.org/schema/zeebe/1.0">
        {messages}<process id="refund" isExecutable="true">{events}</process></definitions>"""


def set_up() -> None:
    """ann may do everything in north, and bob in south; eve is in north without permissions."""
    for tenant in ["north", "south"]:
        rest("POST", "/tenants", json={"tenantId": tenant, "name": tenant})
        rest("PUT", f"/tenants/{tenant}/users/root")
    for user, tenant in [("ann", "north"), ("bob", "south"), ("eve", "north")]:
        rest("POST", "/users", json={"username": user, "password": PASSWORD})
        rest("PUT", f"/tenants/{tenant}/users/{user}")
    for user in ["ann", "bob"]:
        rest("PUT", f"/roles/admin/users/{user}")
    for model in ["work.bpmn", "approval.bpmn"]:
        deploy("north", (MODELS / model).read_text())
    deploy("north", tool_model(["refund"], "Refunds an order."))


def grant(user: str, process: str, permission: str) -> None:
    owner = {"ownerType": "USER", "ownerId": user, "permissionTypes": [permission]}
    rest("POST", "/authorizations", json={**owner, "resourceType": "PROCESS_DEFINITION", "resourceId": process})


@contextlib.asynccontextmanager
async def connect(server: str, user: str, password: str = PASSWORD) -> AsyncIterator[Client]:
    async with httpx2.AsyncClient(auth=(user, password), timeout=TIMEOUT, trust_env=False) as http:
        async with Client(streamable_http_client(f"{ADDRESS}/mcp/{server}", http_client=http)) as client:
            yield client


async def call(client: Client, tool: str, /, **arguments: Any) -> Any:
    """The structured content of a successful call, or else its text."""
    result = await client.call_tool(tool, arguments)
    text = result.content[0].text
    assert not result.is_error, f"{tool}: {text}"
    called.add(tool)
    if result.structured_content is None:
        return text
    assert json.loads(text) == result.structured_content
    return result.structured_content


async def refused(status: int, client: Client, tool: str, /, **arguments: Any) -> str:
    result = await client.call_tool(tool, arguments)
    assert result.is_error and result.structured_content["status"] == status, f"{tool}: {result}"
    return result.structured_content["detail"]


async def protocol_error(request: Awaitable[Any]) -> str:
    try:
        await request
    except Exception as error:
        while hasattr(error, "exceptions"):
            error = error.exceptions[0]
        assert isinstance(error, MCPError), repr(error)
        return str(error)
    raise AssertionError("it was not refused")


async def until(read: Callable[[], Awaitable[Any]], holds: Callable[[Any], Any]) -> Any:
    """Polls the index, which follows commands."""
    deadline = time.monotonic() + TIMEOUT
    while not holds(found := await read()):
        assert time.monotonic() < deadline, found
        await asyncio.sleep(0.02)
    return found


async def find(client: Client, tool: str, /, **conditions: Any) -> Any:
    items = (await until(lambda: call(client, tool, filter=conditions), lambda page: page["items"]))["items"]
    assert len(items) == 1, items
    return items[0]


async def process_tools(client: Client) -> list[Any]:
    page = await client.list_tools()
    tools = list(page.tools)
    while page.next_cursor:
        page = await client.list_tools(cursor=page.next_cursor)
        tools += page.tools
    return [tool for tool in tools if "_" in tool.name]


async def is_hidden(bob: Client, eve: Client, tool: str, /, **arguments: Any) -> None:
    """Another tenant's entity does not exist, and one without a permission is forbidden."""
    await refused(404, bob, tool, **arguments)
    await refused(403, eve, tool, **arguments)


async def definitions(ann: Client, bob: Client, eve: Client) -> None:
    assert await call(ann, "getClusterStatus") == "HEALTHY"
    assert (await call(ann, "getTopology"))["partitionsCount"] == 2
    work = await find(ann, "searchProcessDefinitions", processDefinitionId="work", isLatestVersion=True)
    key = {"processDefinitionKey": work["processDefinitionKey"]}
    assert await call(ann, "getProcessDefinition", **key) == work
    assert await call(ann, "getProcessDefinitionXml", **key) == (MODELS / "work.bpmn").read_text()
    for tool in ["getProcessDefinition", "getProcessDefinitionXml"]:
        await is_hidden(bob, eve, tool, **key)
    await find(ann, "searchProcessDefinitions", processDefinitionId="refund")
    sort = [{"field": "processDefinitionId", "order": "DESC"}]
    first = await call(ann, "searchProcessDefinitions", sort=sort, page={"limit": 2})
    second = await call(ann, "searchProcessDefinitions", sort=sort, page={"after": first["page"]["endCursor"]})
    assert [item["processDefinitionId"] for item in first["items"] + second["items"]] == ["work", "refund", "approval"]
    assert "'filter.id' is unknown" in await refused(400, ann, "searchProcessDefinitions", filter={"id": "work"})


async def instances(ann: Client, bob: Client, eve: Client) -> None:
    variables = {"kind": "pack", "long": "x" * 9000}
    new = {"processDefinitionId": "work", "tenantId": "north", "variables": variables}
    for stranger in [bob, eve]:
        await refused(403, stranger, "createProcessInstance", **new)
    key = (await call(ann, "createProcessInstance", **new, tags=["a"], businessId="b"))["processInstanceKey"]
    kind = [{"name": "kind", "value": '"pack"'}]
    found = await find(ann, "searchProcessInstances", tags=["a"], businessId="b", variables=kind)
    assert found == await call(ann, "getProcessInstance", processInstanceKey=int(key))
    await is_hidden(bob, eve, "getProcessInstance", processInstanceKey=key)
    for bound, count in [("from", 1), ("to", 0)]:
        page = await call(ann, "searchProcessInstances", filter={"startDate": {bound: found["startDate"]}})
        assert len(page["items"]) == count, bound

    long = await find(ann, "searchVariables", processInstanceKey=key, name="long")
    assert long["isTruncated"]
    (whole,) = (await call(ann, "searchVariables", filter={"name": "long"}, truncateValues=False))["items"]
    single = await call(ann, "getVariable", variableKey=long["variableKey"])
    assert whole["value"] == single["value"] == json.dumps(variables["long"])
    await is_hidden(bob, eve, "getVariable", variableKey=long["variableKey"])

    ending = {**new, "startInstructions": [{"elementId": "done"}], "awaitCompletion": True, "fetchVariables": ["kind"]}
    assert (await call(ann, "createProcessInstance", **ending))["variables"] == {"kind": "pack"}


async def incidents(ann: Client, bob: Client, eve: Client) -> None:
    poll = {"type": "pack", "timeout": 60_000, "maxJobsToActivate": 1, "tenantIds": ["north"]}
    (job,) = rest("POST", "/jobs/activation", json=poll)["jobs"]
    rest("POST", f"/jobs/{job['jobKey']}/failure", json={"retries": 0, "errorMessage": "no boxes"})
    incident = await find(ann, "searchIncidents", state="ACTIVE", errorType="JOB_NO_RETRIES")
    key = {"incidentKey": incident["incidentKey"]}
    assert (await call(ann, "getIncident", **key))["errorMessage"] == "no boxes"
    for tool in ["getIncident", "resolveIncident"]:
        await is_hidden(bob, eve, tool, **key)
    assert "resolved" in await call(ann, "resolveIncident", **key)
    (again,) = rest("POST", "/jobs/activation", json=poll)["jobs"]
    assert (again["jobKey"], again["retries"]) == (job["jobKey"], 1)
    await refused(404, ann, "resolveIncident", **key)

    # An incident without a job.
    instance = (await call(ann, "createProcessInstance", processDefinitionId="work", tenantId="north"))["processInstanceKey"]
    incident = await find(ann, "searchIncidents", processInstanceKey=instance)
    rest("PUT", f"/element-instances/{instance}/variables", json={"variables": {"kind": "wrap"}})
    await call(ann, "resolveIncident", incidentKey=incident["incidentKey"])
    await find(ann, "searchIncidents", processInstanceKey=instance, state="RESOLVED")


async def user_tasks(ann: Client, bob: Client, eve: Client) -> None:
    await call(ann, "createProcessInstance", processDefinitionId="approval", tenantId="north", variables={"sum": 5})
    task = await find(ann, "searchUserTasks", candidateGroup="accounting", state="CREATED")
    key = {"userTaskKey": task["userTaskKey"]}
    for tool in ["getUserTask", "searchUserTaskVariables", "assignUserTask", "completeUserTask"]:
        await is_hidden(bob, eve, tool, **key)
    (variable,) = (await call(ann, "searchUserTaskVariables", **key, filter={"name": "sum"}))["items"]
    assert variable["value"] == "5"
    await call(ann, "assignUserTask", **key, assignee="ann")
    await find(ann, "searchUserTasks", assignee="ann")
    await refused(409, ann, "assignUserTask", **key, assignee="bob", assignmentOptions={"allowOverride": False})
    await call(ann, "assignUserTask", **key)
    await until(lambda: call(ann, "getUserTask", **key), lambda task: task["assignee"] is None)
    await call(ann, "completeUserTask", **key, completionOptions={"variables": {"approved": True}, "action": "approve"})
    await find(ann, "searchProcessInstances", processInstanceKey=task["processInstanceKey"], state="COMPLETED")
    assert (await find(ann, "searchVariables", name="approved"))["value"] == "true"


async def searches(ann: Client, bob: Client, eve: Client) -> None:
    for entities in ["ProcessDefinitions", "ProcessInstances", "Incidents", "UserTasks", "Variables"]:
        seen = [bool((await call(client, f"search{entities}"))["items"]) for client in [ann, bob, eve]]
        assert seen == [True, False, False], entities
    assert called == {tool.name for tool in (await ann.list_tools()).tools}


async def processes(ann: Client, bob: Client, eve: Client) -> None:
    (tool,) = await until(lambda: process_tools(ann), bool)
    assert tool.name.startswith("refund_") and tool.title == "refund"
    assert tool.description == "Refunds an order.\n\n## Inputs\norder\n\n## When not to use\nTwice.\n\n## Tenant\nnorth"
    for stranger in [bob, eve]:
        assert await process_tools(stranger) == []
        assert "There is no tool" in await protocol_error(stranger.call_tool(tool.name, {}))
    grant("eve", "refund", "READ_PROCESS_INSTANCE")
    await until(lambda: process_tools(eve), bool)
    await refused(403, eve, tool.name)
    grant("eve", "refund", "CREATE_PROCESS_INSTANCE")
    key = (await call(eve, tool.name, order=7, businessId="order-7"))["processInstanceKey"]
    variable = await find(eve, "searchVariables", scopeKey=key)
    assert (variable["name"], variable["value"]) == ("order", "7")
    assert (await call(eve, "getProcessInstance", processInstanceKey=key))["businessId"] == "order-7"
    assert (await call(eve, "searchIncidents"))["items"] == []
    # Calls on any partition leave the tool as it is.
    assert len({(await call(ann, tool.name))["processInstanceKey"] for _ in range(8)}) == 8
    assert await process_tools(ann) == [tool]

    names = ["refund"] + [f"refund-{number}" for number in range(1, MANY_TOOLS)]
    deploy("north", tool_model(names, "Refunds an order sooner."))
    tools = await until(lambda: process_tools(ann), lambda tools: len(tools) == MANY_TOOLS)
    assert sorted(tool.title for tool in tools) == sorted(names)
    assert "replaced" in await refused(404, ann, tool.name)
    await call(ann, tools[-1].name)

    deploy("north", tool_model(["refund"], "Shares a message.").replace('<process id="refund"', '<process id="other"'))
    tools = await until(lambda: process_tools(ann), lambda tools: len(tools) > MANY_TOOLS)
    shared = next(tool for tool in tools if tool.title == "refund")
    assert "also starts the process" in await refused(409, ann, shared.name)


async def wrong_password() -> None:
    async with connect("cluster", "ann", "wrong"):
        pass


async def main() -> None:
    set_up()
    scenarios = {"cluster": [definitions, instances, incidents, user_tasks, searches], "processes": [processes]}
    for server, chosen in scenarios.items():
        async with connect(server, "ann") as ann, connect(server, "bob") as bob, connect(server, "eve") as eve:
            for scenario in chosen:
                await scenario(ann, bob, eve)
                print(f"ok      {scenario.__name__}")
    assert "password" in await protocol_error(wrong_password())
    print(f"{sum(map(len, scenarios.values()))} passed, 0 failed")


asyncio.run(main())
