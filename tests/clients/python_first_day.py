"""A first day with camunda-orchestration-sdk; CAMUNDA_REST_ADDRESS names the server."""

import asyncio
import io
import pathlib
import threading
import time

import camunda_orchestration_sdk.models as models
from camunda_orchestration_sdk import CamundaAsyncClient, CamundaClient, WorkerConfig
from camunda_orchestration_sdk.runtime.eventual import ConsistencyOptions
from camunda_orchestration_sdk.types import File

from scenarios import equal, main, of, refused, scenario

PATIENCE_SECONDS = 30
# A key that the first partition has not given.
UNKNOWN = "2251799899999999"
MODELS = pathlib.Path(__file__).parent / "models"

camunda = CamundaClient()


def until(predicate):
    return ConsistencyOptions(PATIENCE_SECONDS * 1000, poll_interval_ms=50, predicate=predicate)


SOON = ConsistencyOptions(PATIENCE_SECONDS * 1000, poll_interval_ms=50)


def start(process, **variables):
    data = of("ProcessCreationById", processDefinitionId=process, variables=variables)
    return camunda.create_process_instance(data=data)


def ended(key, state):
    return camunda.get_process_instance(key, consistency=until(lambda instance: instance.state == state))


def activate(kind, **more):
    fields = {"type": kind, "maxJobsToActivate": 1, "timeout": 60_000, "requestTimeout": 10_000} | more
    return camunda.activate_jobs(data=of("JobActivationRequest", **fields)).jobs


def search(what, model, filter, sort=None, page=None, wait=SOON):
    """The answer of a search; `what` is the end of the method's name."""
    fields = {"filter": filter, "sort": sort, "page": page}
    data = of(model, **{name: value for name, value in fields.items() if value is not None})
    return getattr(camunda, f"search_{what}")(data=data, consistency=wait)


def versions_of(process):
    sort = [{"field": "version", "order": "ASC"}]
    return search("process_definitions", "ProcessDefinitionSearchQuery", {"processDefinitionId": process}, sort).items


@scenario("topology names every partition with its leader")
def topology():
    found = camunda.get_topology()
    partitions = [partition for broker in found.brokers for partition in broker.partitions]
    leaders = [partition for partition in partitions if partition.role == "leader" and partition.health == "healthy"]
    equal(len(leaders), found.partitions_count)


@scenario("status, license and authentication answer")
def status():
    camunda.get_status()
    equal(camunda.get_license().valid_license, False)
    equal(len(camunda.get_authentication().tenants), 1)


@scenario("files are deployed together")
def deploy():
    names = ["work.bpmn", "approval.bpmn", "payment.bpmn", "alarm.bpmn", "price.bpmn", "discount.dmn"]
    deployed = camunda.deploy_resources_from_files([MODELS / name for name in names])
    equal(
        sorted(process.process_definition_id for process in deployed.processes),
        ["alarm", "approval", "payment", "price", "work"],
    )
    equal([decision.decision_definition_id for decision in deployed.decisions], ["discount"])
    again = camunda.deploy_resources_from_files([MODELS / "work.bpmn"])
    equal(again.processes[0].process_definition_version, 1)
    changed = camunda.deploy_resources_from_files([MODELS / "work-2.bpmn"])
    equal(changed.processes[0].process_definition_version, 2)


@scenario("a broken file is refused")
def broken():
    file = File(payload=io.BytesIO(b"<not-a-process/>"), file_name="broken.bpmn")
    data = models.CreateDeploymentData(resources=[file])
    refused(400, "INVALID_ARGUMENT", camunda.create_deployment, data=data)


@scenario("an instance starts by id, by version and by key")
def starts():
    latest = start("work", kind="unused")
    equal((latest.process_definition_version, latest.variables.to_dict()), (2, {}))
    first = of("ProcessCreationById", processDefinitionId="work", processDefinitionVersion=1)
    first = camunda.create_process_instance(data=first)
    by_key = of("ProcessCreationByKey", processDefinitionKey=first.process_definition_key)
    equal(camunda.create_process_instance(data=by_key).process_definition_version, 1)


@scenario("an unknown process is not found")
def unknown_process():
    refused(404, "NOT_FOUND", start, "nowhere")


@scenario("a result is awaited")
def result():
    data = of("ProcessCreationById", processDefinitionId="price", variables={"amount": 120}, awaitCompletion=True)
    equal(camunda.create_process_instance(data=data).variables.to_dict(), {"amount": 120, "discount": 10})


@scenario("a worker completes jobs, with their variables and headers")
def worker():
    seen = []

    async def handler(job):
        seen.append((job.variables.to_dict()["order"], job.custom_headers.to_dict()["colour"]))
        return {"paid": True}

    async def work():
        async with CamundaAsyncClient() as client:
            config = WorkerConfig(job_type="by-worker", job_timeout_milliseconds=60_000)
            client.create_job_worker(config, handler)
            working = asyncio.create_task(client.run_workers())
            keys = [
                (await asyncio.to_thread(start, "work", kind="by-worker", order=order)).process_instance_key
                for order in (1, 2, 3)
            ]
            for key in keys:
                await asyncio.to_thread(ended, key, "COMPLETED")
            working.cancel()
            await asyncio.gather(working, return_exceptions=True)

    asyncio.run(work())
    equal(sorted(seen), [(1, "yellow"), (2, "yellow"), (3, "yellow")])


@scenario("a request for jobs waits until there is one")
def long_polling():
    jobs = []
    waiting = threading.Thread(target=lambda: jobs.extend(activate("later", requestTimeout=PATIENCE_SECONDS * 1000)))
    waiting.start()
    instance = start("work", kind="later")
    waiting.join()
    equal([job.process_instance_key for job in jobs], [instance.process_instance_key])
    equal(activate("nobody", requestTimeout=200), [])


@scenario("a job that failed comes back after its back-off")
def back_off():
    start("work", kind="flaky")
    [job] = activate("flaky")
    data = of("JobFailRequest", retries=2, retryBackOff=100, errorMessage="no connection")
    camunda.fail_job(job.job_key, data=data)
    [again] = activate("flaky")
    equal((again.job_key, again.retries), (job.job_key, 2))


@scenario("an error of a job is caught by its boundary event")
def boundary():
    instance = start("work", kind="declining")
    [job] = activate("declining")
    camunda.throw_job_error(job.job_key, data=of("JobErrorRequest", errorCode="declined", errorMessage="no cover"))
    ended(instance.process_instance_key, "COMPLETED")
    filter = {"processInstanceKey": instance.process_instance_key, "elementId": "given-up"}
    equal(search("element_instances", "ElementInstanceSearchQuery", filter).items[0].state, "COMPLETED")


@scenario("a job gets more time and retries, and is completed once")
def update():
    start("work", kind="slow")
    [job] = activate("slow")
    changes = of("JobUpdateRequest", changeset={"timeout": 600_000, "retries": 7})
    camunda.update_job(job.job_key, data=changes)
    updated = until(lambda found: found.items and found.items[0].retries == 7)
    search("jobs", "JobSearchQuery", {"jobKey": job.job_key}, wait=updated)
    camunda.complete_job(job.job_key, data=of("JobCompletionRequest", variables={"done": True}))
    refused(404, "NOT_FOUND", camunda.complete_job, job.job_key)


@scenario("an incident is found, its job gets retries, and it is resolved")
def incident():
    key = start("work", kind="machine").process_instance_key
    [job] = activate("machine")
    camunda.fail_job(job.job_key, data=of("JobFailRequest", retries=0, errorMessage="out of order"))
    [found] = search("incidents", "IncidentSearchQuery", {"processInstanceKey": key}).items
    equal((found.error_type, found.state, found.error_message), ("JOB_NO_RETRIES", "ACTIVE", "out of order"))
    equal(camunda.get_process_instance(key).has_incident, True)
    camunda.update_job(job.job_key, data=of("JobUpdateRequest", changeset={"retries": 1}))
    camunda.resolve_incident(found.incident_key)
    camunda.get_incident(found.incident_key, consistency=until(lambda incident: incident.state == "RESOLVED"))
    [again] = activate("machine")
    camunda.complete_job(again.job_key)
    equal(ended(key, "COMPLETED").has_incident, False)


@scenario("an instance is cancelled, once")
def cancel():
    key = start("work", kind="unused").process_instance_key
    # This version of the SDK cannot leave the body out.
    nothing = models.CancelProcessInstanceRequest()
    camunda.cancel_process_instance(key, data=nothing)
    assert ended(key, "TERMINATED").end_date is not None
    refused(404, "NOT_FOUND", camunda.cancel_process_instance, key, data=nothing)


@scenario("variables are set and found as JSON")
def variables():
    key = start("work", kind="unused", name="honey").process_instance_key
    camunda.create_element_instance_variables(
        key, data=of("SetVariableRequest", variables={"name": "wax", "amount": 1.5, "tags": ["a"]})
    )
    sort, four = [{"field": "name"}], until(lambda found: len(found.items) == 4)
    found = search("variables", "VariableSearchQuery", {"processInstanceKey": key}, sort, wait=four)
    equal(
        [(variable.name, variable.value) for variable in found.items],
        [("amount", "1.5"), ("kind", '"unused"'), ("name", '"wax"'), ("tags", '["a"]')],
    )


@scenario("messages are published and correlated")
def messages():
    published = start("payment", order="published").process_instance_key
    message = {"name": "paid", "correlationKey": "published", "timeToLive": 60_000}
    camunda.publish_message(data=of("MessagePublicationRequest", **message))
    ended(published, "COMPLETED")
    correlated = start("payment", order="correlated").process_instance_key
    filter = {"processInstanceKey": correlated, "messageSubscriptionState": "CREATED"}
    search("message_subscriptions", "MessageSubscriptionSearchQuery", filter)
    message = of("MessageCorrelationRequest", name="paid", correlationKey="correlated")
    equal(camunda.correlate_message(data=message).process_instance_key, correlated)
    refused(404, "NOT_FOUND", camunda.correlate_message, data=message)


@scenario("a signal starts an instance")
def signal():
    camunda.broadcast_signal(data=of("SignalBroadcastRequest", signalName="alarm", variables={"floor": 3}))
    filter = {"processDefinitionId": "alarm", "variables": [{"name": "floor", "value": "3"}]}
    search("process_instances", "ProcessInstanceSearchQuery", filter)


@scenario("a user task is found, assigned, returned and completed")
def user_task():
    key = start("approval", amount=7).process_instance_key
    filter = {"processInstanceKey": key, "state": "CREATED", "candidateGroup": "accounting"}
    [task] = search("user_tasks", "UserTaskSearchQuery", filter).items
    equal((task.name, task.element_id, task.assignee), ("Approve", "approve", None))
    assignment = of("UserTaskAssignmentRequest", assignee="bee")
    camunda.assign_user_task(task.user_task_key, data=assignment)
    camunda.get_user_task(task.user_task_key, consistency=until(lambda task: task.assignee == "bee"))
    claim = of("UserTaskAssignmentRequest", assignee="wasp", allowOverride=False)
    refused(409, "INVALID_STATE", camunda.assign_user_task, task.user_task_key, data=claim)
    camunda.unassign_user_task(task.user_task_key)
    camunda.complete_user_task(task.user_task_key, data=of("UserTaskCompletionRequest", variables={"approved": True}))
    ended(key, "COMPLETED")


@scenario("instances are filtered, sorted and paged")
def pages():
    for place in range(5):
        start("work", kind="unused", list="long", place=place)
    filter = {"state": "ACTIVE", "variables": [{"name": "list", "value": '"long"'}]}
    sort = [{"field": "startDate", "order": "DESC"}]

    def page(wait=None, **page):
        return search("process_instances", "ProcessInstanceSearchQuery", filter, sort, page, wait)

    whole = page(until(lambda found: len(found.items) == 5), limit=10)
    equal((whole.page.total_items, whole.page.has_more_total_items), (5, False))
    first = page(limit=2)
    second = page(limit=10, after=first.page.end_cursor)
    keys = [instance.process_instance_key for found in (first, second) for instance in found.items]
    equal(keys, [instance.process_instance_key for instance in whole.items])


@scenario("the elements of an instance tell its way")
def elements():
    key = start("price", amount=5).process_instance_key
    ended(key, "COMPLETED")
    found = search("element_instances", "ElementInstanceSearchQuery", {"processInstanceKey": key}).items
    equal([element.element_id for element in found if element.type_ != "PROCESS"], ["begin", "find-discount", "done"])
    equal({element.state for element in found}, {"COMPLETED"})


@scenario("definitions are found with their XML")
def definitions():
    found = versions_of("work")
    equal([definition.version for definition in found], [1, 2])
    assert 'id="new-work"' in camunda.get_process_definition_xml(found[1].process_definition_key)


@scenario("a decision is evaluated and its evaluation is found")
def decision():
    data = of("DecisionEvaluationByID", decisionDefinitionId="discount", variables={"amount": 150})
    answer = camunda.evaluate_decision(data=data)
    equal((answer.output, answer.evaluated_decisions[0].matched_rules[0].rule_index), ("10", 1))
    filter = {"decisionEvaluationKey": answer.decision_evaluation_key}
    [found] = search("decision_instances", "DecisionInstanceSearchQuery", filter).items
    equal((found.state, found.result), ("EVALUATED", "10"))
    whole = camunda.get_decision_instance(found.decision_evaluation_instance_key)
    equal(whole.evaluated_inputs[0].input_value, "150")


@scenario("an instance is modified")
def modify():
    key = start("work", kind="unused").process_instance_key
    filter = {"processInstanceKey": key, "elementId": "new-work"}
    [task] = search("element_instances", "ElementInstanceSearchQuery", filter).items
    instruction = of(
        "ProcessInstanceModificationInstruction",
        activateInstructions=[{"elementId": "done"}],
        terminateInstructions=[{"elementInstanceKey": task.element_instance_key}],
    )
    camunda.modify_process_instance(key, data=instruction)
    ended(key, "COMPLETED")


@scenario("an instance is migrated to another version")
def migrate():
    first, second = versions_of("work")
    data = of("ProcessCreationByKey", processDefinitionKey=first.process_definition_key, variables={"kind": "moving"})
    key = camunda.create_process_instance(data=data).process_instance_key
    plan = of(
        "ProcessInstanceMigrationInstruction",
        targetProcessDefinitionKey=second.process_definition_key,
        mappingInstructions=[
            {"sourceElementId": "old-work", "targetElementId": "new-work"},
            {"sourceElementId": "declined", "targetElementId": "declined"},
        ],
    )
    camunda.migrate_process_instance(key, data=plan)
    [job] = activate("moving")
    equal(job.element_id, "new-work")
    camunda.complete_job(job.job_key)


@scenario("instances are cancelled by a filter")
def batch():
    key = start("work", kind="unused", list="doomed").process_instance_key
    filter = {"variables": [{"name": "list", "value": '"doomed"'}]}
    data = of("ProcessInstanceCancellationBatchOperationRequest", filter=filter)
    operation = camunda.cancel_process_instances_batch_operation(data=data).batch_operation_key
    completed = until(lambda found: found.state == "COMPLETED")
    equal(camunda.get_batch_operation(operation, consistency=completed).operations_completed_count, 1)
    ended(key, "TERMINATED")


@scenario("all fields of everything that was found are there")
def every_search():
    # The client throws where a field is missing that the API promises.
    for name in (
        "audit_logs batch_operation_items batch_operations correlated_message_subscriptions decision_definitions "
        "decision_instances decision_requirements element_instance_wait_states element_instances incidents jobs "
        "message_subscriptions process_definitions process_instances tenants user_tasks variables"
    ).split():
        assert getattr(camunda, f"search_{name}")(consistency=SOON).items, name


@scenario("errors name what is wrong")
def errors():
    refused(404, "NOT_FOUND", camunda.get_process_instance, UNKNOWN)
    refused(404, "NOT_FOUND", camunda.resolve_incident, UNKNOWN)
    detail = refused(400, "INVALID_ARGUMENT", activate, "", timeout=0)
    assert "type" in detail and "timeout" in detail, detail


@scenario("a definition is deleted")
def delete():
    key = versions_of("alarm")[0].process_definition_key
    equal(camunda.delete_resource(key, data=models.DeleteResourceRequest()).resource_key, key)


main()
