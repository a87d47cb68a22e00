"""Drives one instance of a model as its workers, users and partners would, towards new elements."""

import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from random import Random
from xml.etree.ElementTree import Element

from broker import Broker, Failure, Json
from values import Values, tag

STEPS_MAX = 60
# How often the same thing is done to one element instance, and to all instances of an element.
REPEATS_MAX = 3
LOOPS_MAX = 8


@dataclass
class Action:
    # The element that it activates or completes.
    target: str
    owner: int
    path: str
    body: Json
    # Whether it leaves the usual path.
    is_detour: bool = False


class Driver:
    def __init__(self, broker: Broker, model: Element, values: Values, seed: str, reached: set[str]) -> None:
        self.broker, self.values, self.random, self.reached = broker, values, Random(seed), set(reached)
        self.elements = {element.get("id", ""): element for element in model.iter()}
        self.parents = {inner: outer for outer in model.iter() for inner in outer}
        self.done: Counter[tuple[str, int]] = Counter()
        self.refusals: list[str] = []

    def send(self, action: Action) -> None:
        self.done.update([(action.target, action.owner), (action.target, 0)])
        if action.path.startswith("incidents") or not action.path:
            variables = {"variables": self.values.draw(self.random) or {"unused": 1}, "local": bool(action.path)}
            self.broker.request("PUT", f"/v2/element-instances/{action.owner}/variables", variables)
        if action.path.startswith("user-tasks"):
            self.broker.send_in_background("POST", f"/v2/{action.path}", action.body)
        elif action.path:
            status, answer = self.broker.request("POST", f"/v2/{action.path}", action.body)
            if status >= 500:
                raise Failure(f"{action.path}: {status} {answer}")
            if status >= 300:
                self.refusals.append(answer["detail"])
        self.broker.settle()
        self.reached |= self.activated()

    def activated(self) -> set[str]:
        return {record["value"]["elementId"] for record in self.broker.events("PROCESS_INSTANCE", "ELEMENT_ACTIVATING")}

    def begin(self, start: Element) -> None:
        name, data = start.attrib["id"], {"variables": self.values.draw(self.random)}
        kinds = {tag(inner) for inner in start}
        found = [action for action in self.events(data) if action.target == name]
        for record in self.broker.events("MESSAGE_START_EVENT_SUBSCRIPTION", "CREATED"):
            if record["value"]["startEventId"] == name:
                found.append(Action(name, -1, "messages/publication", data | {"name": record["value"]["messageName"]}))
        if "conditionalEventDefinition" in kinds:
            found = [Action(name, -1, "conditionals/evaluation", data)]
        if not any(kind.endswith("EventDefinition") for kind in kinds):
            found = [
                Action(name, -1, "process-instances", data | {"processDefinitionId": self.parents[start].get("id")})
            ]
        # A timer with a past date has fired by itself.
        for action in found[:1]:
            self.send(action)

    def step(self) -> bool:
        """Does one thing, if anything is left."""
        data = {"variables": self.values.draw(self.random)}
        actions = [
            action
            for action in [*self.work(data), *self.events(data), *self.ad_hoc()]
            if action.owner > 0
            and self.done[action.target, action.owner] < REPEATS_MAX
            and self.done[action.target, 0] < LOOPS_MAX
        ]
        # A rewind keeps the order of keys, but not that of records.
        actions.sort(key=lambda action: (action.target, action.owner))
        new = [action for action in actions if action.target not in self.reached and not self.done[action.target, 0]]
        usual = [action for action in actions if not action.is_detour or self.random.random() < 0.1]
        if actions:
            self.send(self.random.choice(new or usual or actions))
        return bool(actions)

    def work(self, data: Json) -> Iterator[Action]:
        for record in self.broker.open_incidents():
            value = record["value"]
            path = f"incidents/{record['key']}/resolution"
            yield Action(f"incident of {value['elementId']}", value["variableScopeKey"], path, {})
        for record in self.broker.open("USER_TASK", "CREATED", "COMPLETING", "CANCELING"):
            if record["intent"].endswith("ED"):
                yield Action(
                    record["value"]["elementId"], record["key"], f"user-tasks/{record['key']}/completion", data
                )
        for record in self.broker.open_jobs():
            key, name, kind = record["key"], record["value"]["elementId"], record["value"]["jobKind"]
            end = {"result": {"type": "adHocSubProcess", "isCompletionConditionFulfilled": True}}
            body = {"TASK_LISTENER": {}, "AD_HOC_SUB_PROCESS": data | end}.get(kind, data)
            yield Action(name, key, f"jobs/{key}/completion", body)
            for event, code in [] if "LISTENER" in kind else self.error_events(record["value"]["elementInstanceKey"]):
                yield Action(event, key, f"jobs/{key}/error", data | {"errorCode": code}, True)

    def error_events(self, key: int) -> Iterator[tuple[str, str]]:
        """The events around an element instance that catch errors, with their codes."""
        active = {record["key"]: record["value"] for record in self.broker.active_elements()}
        scopes = set()
        while value := active.get(key):
            scopes.add(value["elementId"])
            key = max(value["flowScopeKey"], value["parentElementInstanceKey"])
        for definition, event in self.parents.items():
            if tag(definition) == "errorEventDefinition" and tag(event) != "endEvent":
                sub_process = self.parents[event]
                owner = event.get("attachedToRef") or self.parents[sub_process].get("id")
                if owner in scopes and (tag(event) == "boundaryEvent" or sub_process.get("id") not in scopes):
                    error = self.elements.get(definition.get("errorRef", "?"), definition)
                    yield event.attrib["id"], error.get("errorCode") or "any"

    def events(self, data: Json) -> Iterator[Action]:
        def event(name: str, owner: int, path: str, body: Json) -> Action:
            return Action(name, owner, path, body, tag(self.elements[name]) in ("boundaryEvent", "startEvent"))

        for record in self.broker.open("TIMER", "CREATED", "TRIGGERED", "CANCELED"):
            value = record["value"]
            yield event(value["targetElementId"], value["elementInstanceKey"], f"timers/{record['key']}/trigger", {})
        for record in self.broker.open("PROCESS_MESSAGE_SUBSCRIPTION", "CREATING", "DELETING"):
            value = record["value"]
            if record["intent"] != "CORRELATED" or not value["interrupting"]:
                body = data | {"name": value["messageName"], "correlationKey": value["correlationKey"]}
                yield event(value["elementId"], value["elementInstanceKey"], "messages/publication", body)
        for record in self.broker.open("SIGNAL_SUBSCRIPTION", "CREATED", "DELETED"):
            value = record["value"]
            body = data | {"signalName": value["signalName"]}
            yield event(value["catchEventId"], value["catchEventInstanceKey"], "signals/broadcast", body)
        for record in self.broker.open("CONDITIONAL_SUBSCRIPTION", "CREATED", "DELETED", "TRIGGERED"):
            yield event(record["value"]["catchEventId"], record["value"]["elementInstanceKey"], "", {})

    def ad_hoc(self) -> Iterator[Action]:
        for record in self.broker.active_elements():
            if record["value"]["bpmnElementType"] == "AD_HOC_SUB_PROCESS" and record["intent"] == "ELEMENT_ACTIVATED":
                scope = self.elements[record["value"]["elementId"]]
                targets = {flow.get("targetRef") for flow in scope if tag(flow) == "sequenceFlow"}
                path = f"element-instances/ad-hoc-activities/{record['key']}/activation"
                for inner in filter(is_flow_node, scope):
                    name = inner.attrib["id"]
                    if name not in targets and not {"attachedToRef", "triggeredByEvent"} & set(inner.attrib):
                        yield Action(name, record["key"], path, {"elements": [{"elementId": name}]}, True)

    def ending(self) -> str:
        if incidents := self.broker.open_incidents():
            return "incident {errorType}: {errorMessage}".format(**incidents[0]["value"])
        if not self.broker.active_elements():
            return "completed" if self.activated() else "not started"
        if any(action.owner > 0 for action in [*self.work({}), *self.ad_hoc()]) or any(
            action.owner > 0 and not action.is_detour for action in self.events({})
        ):
            return "stopped in a loop"
        roots = [record["key"] for record in self.broker.active_elements() if record["value"]["flowScopeKey"] < 0]
        if any(self.broker.require("GET", f"/v2/process-instances/{key}/waiting-joins")["items"] for key in roots):
            return "a join waits for a path that was not taken"
        raise Failure(
            f"nothing can continue {[record['value']['elementId'] for record in self.broker.active_elements()]}"
        )


def is_flow_node(element: Element) -> bool:
    is_bpmn = "BPMN/20100524/MODEL" in element.tag
    return is_bpmn and bool(re.search("([tT]ask|Event|Gateway|[sS]ubProcess|callActivity)$", tag(element)))
