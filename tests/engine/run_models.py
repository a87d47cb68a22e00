"""Runs each model of a folder from every start event, and again with a restore in the middle."""

import argparse
import itertools
import json
import re
import sys
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from xml.etree.ElementTree import Element, ParseError, fromstring

from broker import Broker, Failure, default_program, form
from drive import STEPS_MAX, Driver, is_flow_node
from notation import resource
from values import Values, tag

# Runs in a row that reach no new element, after which a start event is left.
FRUITLESS_MAX = 5
SETTINGS = {"ZEEBE_BROKER_DATA_BACKUP_STORE": "FILESYSTEM", "ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH": "backups"}


@dataclass
class Report:
    elements: int = 0
    reached: int = 0
    endings: Counter[str] = field(default_factory=Counter)
    notes: Counter[str] = field(default_factory=Counter)
    failure: str = ""


def stand_ins(model: Element) -> dict[str, bytes]:
    """Minimal resources for those that a model refers to."""
    own, found = {process.get("id") for process in model}, {}
    for element in model.iter():
        version = element.get("versionTag", "1")
        for attribute, name in element.attrib.items():
            if not name or name.startswith("="):
                continue
            match tag(element), attribute:
                case "calledElement", "processId" if name not in own and re.fullmatch(r"[\w.-]+", name):
                    body = f"{name}-start: start\n  {name}-start -> {name}-work"
                    found[f"{name}.bpmn"] = f"{name}: process versionTag.value='{version}'\n  {body}"
                case "calledDecision", "decisionId":
                    found[f"graph-{name}.dmn"] = f"{name} @{version}: {element.get('resultVariable')}"
                case "formDefinition", "formId":
                    found[f"{name}.form"] = json.dumps({"id": name, "versionTag": version, "components": []})
                case "linkedResource", "resourceId":
                    found[f"{name}.rpa"] = json.dumps({"id": name, "versionTag": version})
    return {name: resource(name, text) for name, text in found.items()}


def history(broker: Broker) -> list[str]:
    """What has happened, without keys."""
    lines = []
    for record in broker.records:
        value, kind = record["value"], record["valueType"]
        if record["recordType"] == "EVENT" and "processInstanceKey" in value:
            details = [value.get(name) for name in ("elementId", "name", "errorType", "value", "dueDate")]
            lines.append(f"{kind} {record['intent']} {details}")
    return [re.sub(r"\d{16}", "KEY", line) for line in lines]


def kind_of(text: str) -> str:
    return re.sub(r"(?s)'(?![A-Z_\[\], ]+')[^']*'|('[^']*')", lambda quoted: quoted[1] or "…", text).split("\n")[0][
        :170
    ]


def explore(broker: Broker, content: bytes, seed: int, report: Report) -> None:
    # Two runs can be compared only without chance.
    content = content.replace(b"random number()", b"0.4").replace(b"uuid()", b"string(4)")
    model = fromstring(content)
    resources = stand_ins(model) | {"the model.bpmn": content}
    processes = [one for one in model if tag(one) == "process" and one.get("isExecutable") == "true"]
    elements = {one.attrib["id"] for process in processes for one in filter(is_flow_node, process.iter())}
    values = Values(model)
    reached: set[str] = set()

    def run(start: Element, number: int, restore_at: int | None) -> tuple[Driver, int]:
        broker.reset()
        broker.require("POST", "/v2/deployments", form(resources))
        broker.settle()
        driver = Driver(broker, model, values, f"{seed} {number}", reached)
        driver.begin(start)
        for steps in range(STEPS_MAX):
            if steps == restore_at:
                broker.back_up_and_restore()
            if not driver.step():
                break
        if errors := broker.events("ERROR", "CREATED"):
            raise Failure(f"the engine failed: {errors[0]['value']}")
        return driver, steps

    for start in [one for process in processes for one in process if tag(one) == "startEvent"]:
        fruitless = 0
        while fruitless < FRUITLESS_MAX and not elements <= reached:
            number = report.endings.total()
            driver, steps = run(start, number, None)
            report.endings[kind_of(driver.ending())] += 1
            report.notes.update(f"refused: {kind_of(text)}" for text in driver.refusals)
            report.notes.update(
                {"incident " + one["value"]["errorType"] for one in broker.events("INCIDENT", "CREATED")}
            )
            expected = history(broker)
            run(start, number, steps // 2)
            for plain, restored in itertools.zip_longest(expected, history(broker)):
                if plain != restored:
                    raise Failure(f"run {number} has {plain!s:.300}, but with a restore {restored!s:.300}")
            fruitless = fruitless + 1 if driver.reached <= reached else 0
            reached |= driver.reached
    report.elements, report.reached = len(elements), len(elements & reached)


def check(options: argparse.Namespace, path: Path) -> Report:
    report, content = Report(), path.read_bytes()
    broker = Broker(options.program, SETTINGS)
    try:
        broker.reset()
        if broker.request("POST", "/v2/deployments", form({path.name: content}))[0] == 400:
            report.notes["the model is refused"] += 1
        else:
            broker.settle()
            explore(broker, content, options.seed, report)
    except (Failure, ParseError, OSError) as error:
        report.failure = f"FAIL {error}"
    finally:
        broker.close()
    print(f"{path.name}: {report.reached} of {report.elements} {dict(report.endings)} {report.failure}", flush=True)
    return report


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("models", nargs="+", type=Path, help="folders or BPMN files")
    parser.add_argument("--program", default=default_program(), help="the skep program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("-j", "--jobs", type=int, default=4, help="brokers at a time")
    options = parser.parse_args()
    paths = [path for one in options.models for path in (sorted(one.rglob("*.bpmn")) if one.is_dir() else [one])]
    with ProcessPoolExecutor(options.jobs) as pool:
        reports = list(pool.map(check, itertools.repeat(options), paths))
    endings = sum((report.endings for report in reports), Counter[str]())
    notes = sum((report.notes for report in reports), Counter[str]())
    for title, counts in ("Runs ended with", endings), ("On the way", notes):
        print(f"\n{title}:", *(f"{count:6} {kind}" for kind, count in counts.most_common()), sep="\n")
    reached, elements = sum(report.reached for report in reports), sum(report.elements for report in reports)
    failures = sum(bool(report.failure) for report in reports)
    print(f"\n{len(paths)} models, {endings.total()} runs, {reached} of {elements} elements reached, {failures} failed")
    return 1 if failures or not elements else 0


if __name__ == "__main__":
    sys.exit(main())
