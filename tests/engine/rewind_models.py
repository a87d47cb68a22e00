"""Runs each model of a folder to its end, disturbs and rewinds it, and expects the same end again."""

import argparse
import itertools
import re
import sys
import time
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import override
from xml.etree.ElementTree import Element, ParseError, fromstring

from broker import Broker, Failure, Json, default_program, form, wait_for
from drive import STEPS_MAX, Action, Driver
from notation import resource
from run_models import SETTINGS, stand_ins
from values import Values, tag

BYSTANDER = "bystander: process\n  bystander-start: start\n  bystander-start -> bystander-work"
COMPARED = {
    ("PROCESS_INSTANCE", "ELEMENT_COMPLETED"),
    ("PROCESS_INSTANCE", "SEQUENCE_FLOW_TAKEN"),
    ("VARIABLE", "CREATED"),
    ("VARIABLE", "UPDATED"),
    ("INCIDENT", "CREATED"),
}


class Forgetful(Driver):
    """Its choices do not depend on the elements that an abandoned path has reached."""

    @override
    def activated(self) -> set[str]:
        return set()

    def alike(self, action: Action) -> list[Action]:
        """The actions for the same element that are possible now, oldest first."""
        possible = [*self.work({}), *self.events({}), *self.ad_hoc()]
        same = [one for one in possible if (one.target, kind(one)) == (action.target, kind(action))]
        return sorted(same, key=lambda one: one.owner)


class Recorder(Forgetful):
    """Notes each action, with its place among those that are alike."""

    sent: tuple[tuple[Action, int], ...] = ()

    @override
    def send(self, action: Action) -> None:
        self.sent += ((action, [one.owner for one in self.alike(action)].index(action.owner)),)
        super().send(action)

    def repeat_without_messages(self) -> None:
        for action, place in self.sent:
            if kind(action) != "messages":
                if len(possible := self.alike(action)) <= place:
                    raise Failure(f"with its messages delivered again, it does not wait at {action.target}")
                Forgetful.send(self, replace(possible[place], body=action.body))

    def is_repeatable(self) -> bool:
        """Whether it has sent messages, and only such work before them as they wait for."""
        kinds = [kind(action) for action, _ in self.sent]
        while kinds and kinds[-1] != "messages":
            kinds.pop()
        # Resolving an incident or triggering a condition draws new variables.
        draws = any(kind(action) in ("incidents", "") for action, _ in self.sent)
        return bool(kinds) and not draws and set(kinds) <= {"messages", "jobs", "user-tasks", "timers", "signals"}


def kind(action: Action) -> str:
    return action.path.partition("/")[0]


def outcome(records: list[Json]) -> Counter[str]:
    """What has happened, in any order and without keys."""
    lines = []
    for record in records:
        if (record["valueType"], record["intent"]) in COMPARED:
            details = [record["value"].get(name) for name in ("elementId", "name", "errorType", "value")]
            lines.append(re.sub(r"\d{16}", "KEY", f"{record['intent']} {details}"))
    return Counter(lines)


def rewind(broker: Broker, root: int, millis: int, *, drops: bool) -> None:
    to = datetime.fromtimestamp(millis / 1000, UTC).isoformat(timespec="milliseconds")
    request = {"filter": {"processInstanceKey": str(root)}, "to": to, "withoutMessages": drops, "again": True}
    key = broker.require("POST", "/v2/process-instances/rewind", request)["batchOperationKey"]

    def has_ended() -> bool:
        status, operation = broker.request("GET", f"/v2/batch-operations/{key}")
        return status == 200 and operation["endDate"] is not None

    wait_for("the rewind", has_ended)
    items = broker.require("POST", "/v2/batch-operation-items/search", {"filter": {"batchOperationKey": key}})["items"]
    if [item["state"] for item in items] != ["COMPLETED"]:
        raise Failure(f"the rewind has the items {items}")
    broker.settle()


def compare(broker: Broker, model: Element, start: Element, seed: int) -> str:
    values = Values(model)
    point = int(time.time() * 1000) + 50
    broker.pin(point)
    bystander = broker.require("POST", "/v2/process-instances", {"processDefinitionId": "bystander"})
    broker.settle()
    broker.records = [one for one in broker.records if one["value"].get("bpmnProcessId") != "bystander"]

    def go_on(name: str, most: int) -> Counter[str]:
        first, driver = len(broker.records), Forgetful(broker, model, values, f"{seed} {name}", set())
        if name == "begin":
            driver.begin(start)
        all(driver.step() for _ in range(most))
        return outcome(broker.records[first:])

    def roots() -> list[int]:
        begun = broker.events("PROCESS_INSTANCE", "ELEMENT_ACTIVATING")
        is_root = ({"flowScopeKey": -1, "parentProcessInstanceKey": -1}).items()
        return [record["key"] for record in begun if is_root <= record["value"].items()]

    go_on("begin", seed % 3)
    broker.pin(point + 1)
    first, recorder = len(broker.records), Recorder(broker, model, values, f"{seed} right", set())
    all(recorder.step() for _ in range(STEPS_MAX))
    expected, successors = outcome(broker.records[first:]), 0
    if not expected:
        return "nothing follows the point"
    for name in ["messages"] * recorder.is_repeatable() + ["wrong", "right"]:
        if len(roots()) != 1 + successors:
            return "it starts other instances"
        first = len(broker.records)
        rewind(broker, roots()[0], point, drops=name != "messages")
        successors = len(roots()) - 1
        if name == "messages":
            recorder.repeat_without_messages()
            # The rewind's own records restore the point.
            later = itertools.dropwhile(lambda one: one["intent"] != "REWOUND", broker.records[first:])
            require_same(outcome(list(later)), expected)
        elif name == "wrong":
            go_on(name, 1 + seed % 4)
        else:
            require_same(go_on(name, STEPS_MAX), expected)
    if errors := broker.events("ERROR", "CREATED"):
        raise Failure(f"the engine failed: {errors[0]['value']}")
    if any(one["value"].get("processInstanceKey") == int(bystander["processInstanceKey"]) for one in broker.records):
        raise Failure("another instance has changed")
    return "same end, also with its messages delivered again" if recorder.is_repeatable() else "same end"


def require_same(found: Counter[str], expected: Counter[str]) -> None:
    if found != expected:
        raise Failure(f"the rewound run lacks {expected - found!s:.400}, and adds {found - expected!s:.400}")


def check(options: argparse.Namespace, path: Path) -> str:
    # Two runs can be compared only without chance.
    content = path.read_bytes().replace(b"random number()", b"0.4").replace(b"uuid()", b"string(4)")
    often = {"ZEEBE_BROKER_DATA_BACKUP_CONTINUOUSINTERVAL": "100ms", "ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS": "true"}
    broker = Broker(options.program, SETTINGS | often)
    try:
        model = fromstring(content)
        resources = stand_ins(model) | {"bystander.bpmn": resource("bystander.bpmn", BYSTANDER), "the model.bpmn": content}
        processes = [one for one in model if tag(one) == "process" and one.get("isExecutable") == "true"]
        starts = [one for process in processes for one in process if tag(one) == "startEvent"]
        wait_for("the base backup", lambda: broker.require("GET", "/actuator/backupRecovery")["restorable"])
        if not starts or broker.request("POST", "/v2/deployments", form(resources))[0] == 400:
            result = "the model is refused"
        else:
            result = compare(broker, model, starts[options.seed % len(starts)], options.seed + len(content))
    except ParseError:
        result = "the model is refused"
    except (Failure, OSError) as error:
        result = f"FAIL {error}"
    finally:
        broker.close()
    print(f"{path.name}: {result}", flush=True)
    return "failed" if result.startswith("FAIL") else result


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("models", nargs="+", type=Path, help="folders or BPMN files")
    parser.add_argument("--program", default=default_program(), help="the skep program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("-j", "--jobs", type=int, default=8, help="brokers at a time")
    options = parser.parse_args()
    paths = [path for one in options.models for path in (sorted(one.rglob("*.bpmn")) if one.is_dir() else [one])]
    with ProcessPoolExecutor(options.jobs) as pool:
        results = Counter(pool.map(check, itertools.repeat(options), paths))
    print(f"\n{len(paths)} models:", *(f"{count:6} {name}" for name, count in results.most_common()), sep="\n")
    return 1 if results["failed"] or not results["same end"] else 0


if __name__ == "__main__":
    sys.exit(main())
