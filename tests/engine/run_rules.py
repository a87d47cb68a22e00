"""Runs the rules of the engine against real brokers; see README.md."""

import argparse
import itertools
import json
import sys
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import yaml
from broker import Broker, Failure, Json, default_program
from steps import Run, label

FIELDS = {"rule", "differs", "settings", "model", "steps"}


class Loader(yaml.CSafeLoader):
    """Leaves times as text."""


Loader.add_constructor("tag:yaml.org,2002:timestamp", lambda _, node: node.value)


def check(broker: Broker, rule: Json, program: str) -> str | None:
    """Returns why the rule does not hold."""
    run, step = Run(broker, program), None
    try:
        if unknown := set(rule) - FIELDS:
            raise Failure(f"unknown fields {unknown}")
        broker.reset()
        for step in ([{"deploy": rule["model"]}] if "model" in rule else []) + rule["steps"]:
            run.step(step)
        if "ERROR CREATED" not in str(rule) and (errors := broker.events("ERROR", "CREATED")):
            raise Failure(f"the engine failed: {errors[0]['value']}")
        return None if run.expectations else "the rule expects nothing"
    except Exception as error:
        return f"at {json.dumps(step)[:300]}\n{error if isinstance(error, Failure) else repr(error)}"


def check_all(options: argparse.Namespace, rules: list[tuple[str, Json]]) -> int:
    """Returns the number of failures."""
    failures = 0
    for settings, group in itertools.groupby(rules, lambda named: named[1].get("settings", {})):
        environment = {name: value if isinstance(value, str) else json.dumps(value) for name, value in settings.items()}
        broker = Broker(options.previous or options.program, environment)
        try:
            for subject, rule in group:
                if problem := check(broker, rule, options.program):
                    failures += 1
                    print(f"FAIL {subject}: {rule['rule']}\n  " + problem.replace("\n", "\n  "), flush=True)
                for record in broker.records if options.verbose else []:
                    value = record["value"]
                    brief = record["rejectionReason"] or value.get("errorMessage") or value.get("value", "")
                    print("   ", label(record), json.dumps(record) if options.verbose > 1 else str(brief)[:300])
        finally:
            broker.close()
    return failures


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="*", type=Path, help="files of rules; by default all")
    parser.add_argument("--program", default=default_program(), help="the skep program")
    parser.add_argument("--previous", help="the program that runs until the step `upgrade`")
    parser.add_argument("-k", "--only", action="append", help="only the rules that contain this text")
    parser.add_argument("-j", "--jobs", type=int, default=6, help="brokers at a time")
    parser.add_argument("-v", "--verbose", action="count", default=0, help="print the records; twice: whole")
    options = parser.parse_args()
    rules = [
        (path.stem, rule)
        for path in options.files or sorted(Path(__file__).parent.glob("rules/*.yaml"))
        for rule in yaml.load(path.read_text(), Loader)
        if any(text in rule["rule"] for text in options.only or [""])
    ]
    rules.sort(key=lambda named: json.dumps(named[1].get("settings", {})))
    size = 1 if options.previous else min(40, max(8, len(rules) // options.jobs + 1))
    shares = [rules[at : at + size] for at in range(0, len(rules), size)]
    with ProcessPoolExecutor(options.jobs) as pool:
        failures = sum(pool.map(check_all, itertools.repeat(options), shares))
    print(f"{len(rules) - failures} passed, {failures} failed")
    return 1 if failures or not rules else 0


if __name__ == "__main__":
    sys.exit(main())
