"""Runs the scenarios of a Python program one after the other, and prints a line for each."""

import json
import sys
import time

import camunda_orchestration_sdk.models as models
from camunda_orchestration_sdk.errors import ApiError

scenarios = []


def scenario(name):
    def add(run):
        scenarios.append((name, run))
        return run

    return add


def of(model, **fields):
    """A request of the SDK's type, from its fields as the API names them."""
    return getattr(models, model).from_dict(fields)


def equal(found, expected):
    assert found == expected, f"found {found!r}, expected {expected!r}"


def refused(status, title, call, *arguments, **named):
    try:
        call(*arguments, **named)
    except ApiError as error:
        problem = json.loads(error.content)
        equal((error.status_code, problem["title"]), (status, title))
        return problem["detail"]
    raise AssertionError("it was not refused")


def main():
    wanted = sys.argv[1] if len(sys.argv) > 1 else ""
    chosen = [(name, run) for name, run in scenarios if wanted in name]
    failed = 0
    for name, run in chosen:
        began = time.monotonic()
        try:
            run()
            print(f"ok      {name}")
        except Exception as error:
            failed += 1
            text = " ".join(f"{type(error).__name__}: {error}".split())
            print(f"FAILED  {name} after {time.monotonic() - began:.1f} s: {text}")
    print(f"{len(chosen) - failed} passed, {failed} failed")
    sys.exit(1 if failed or not chosen else 0)
