"""The steps of a rule, which README.md describes: requests, and expectations of the records."""

import json
import re
from concurrent.futures import Future
from datetime import datetime

from broker import Answer, Broker, Failure, Json, form, wait_for
from notation import resource

UNITS = {"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000}
SIGNS = {"EVENT": "", "COMMAND": ">", "COMMAND_REJECTION": "!"}
NAME_FIELDS = "elementId targetElementId catchEventId startEventId type name messageName signalName".split()
NAME_FIELDS += "decisionId decisionRequirementsId formId resourceId".split()
# What `$KIND:NAME` is the key of.
KEYS = {
    "element": "PROCESS_INSTANCE ELEMENT_ACTIVATING",
    "definition": "PROCESS CREATED",
    "task": "USER_TASK CREATING",
    "message": "MESSAGE PUBLISHED",
    "drg": "DECISION_REQUIREMENTS CREATED",
}
# Requests to an object: the kind of its key, and the path.
BY_KEY = {
    "complete": ("job", "jobs/{}/completion"),
    "fail": ("job", "jobs/{}/failure"),
    "throw": ("job", "jobs/{}/error"),
    "resolve": ("incident", "incidents/{}/resolution"),
    "cancel": ("element", "process-instances/{}/cancellation"),
    "modify": ("element", "process-instances/{}/modification"),
    "migrate": ("element", "process-instances/{}/migration"),
    "set": ("element", "element-instances/{}/variables"),
}
# Requests by name: the path, the field of the name, and defaults.
BY_NAME: dict[str, tuple[str, str, Json]] = {
    "create": ("process-instances", "processDefinitionId", {}),
    "publish": ("messages/publication", "name", {"correlationKey": "k"}),
    "correlate": ("messages/correlation", "name", {"correlationKey": "k"}),
    "signal": ("signals/broadcast", "signalName", {}),
    "activate": ("jobs/activation", "type", {"timeout": 60_000, "maxJobsToActivate": 100, "requestTimeout": -1}),
}


def names(record: Json) -> list[str]:
    value = record["value"]
    return [value[field] for field in NAME_FIELDS if value.get(field)] or [value.get("bpmnProcessId", "")]


def label(record: Json) -> str:
    return " ".join([SIGNS[record["recordType"]] + record["valueType"], record["intent"], *names(record)])


def millis(text: str) -> int:
    return round(datetime.fromisoformat(text).timestamp() * 1000)


def matches(expected: Json, actual: Json, is_exact: bool = False) -> bool:
    if isinstance(expected, dict):
        if list(expected) == ["exactly"]:
            return matches(expected["exactly"], actual, True)
        if list(expected) == ["not"]:
            return not matches(expected["not"], actual)
        if not isinstance(actual, dict) or ((is_exact or not expected) and len(expected) != len(actual)):
            return False
        return all(key in actual and matches(value, actual[key], is_exact) for key, value in expected.items())
    if isinstance(expected, list):
        is_alike = isinstance(actual, list) and len(expected) == len(actual)
        return is_alike and all(matches(one, other, is_exact) for one, other in zip(expected, actual, strict=True))
    if isinstance(expected, Key):
        return expected == str(actual)
    if isinstance(expected, str) and expected.startswith("~"):
        return isinstance(actual, str) and expected[1:] in actual
    return bool(expected == actual) and isinstance(expected, bool) == isinstance(actual, bool)


def expect(expected: Json, actual: Json, is_exact: bool = False) -> None:
    if not matches(expected, actual, is_exact):
        raise Failure(f"expected {json.dumps(expected)[:2000]}\nfound    {json.dumps(actual)[:4000]}")


class Key(str):
    """A key, which is a string in the REST API and a number in records."""


class Run:
    def __init__(self, broker: Broker, program: str) -> None:
        self.broker, self.program = broker, program
        self.pending: dict[str, Future[Answer]] = {}
        self.expectations = 0

    def select(self, pattern: str) -> list[Json]:
        words = pattern.split()
        if not re.fullmatch(r"[>!]?[A-Z_]{3,}", words[0]):
            intent = "SEQUENCE_FLOW_TAKEN" if words[1] == "TAKEN" else f"ELEMENT_{words[1]}"
            words = ["PROCESS_INSTANCE", intent, words[0]]
        return [
            record
            for record in self.broker.records
            if SIGNS[record["recordType"]] + record["valueType"] == words[0]
            and words[1] in ("*", record["intent"])
            and all(name in names(record) for name in words[2:])
        ]

    def key(self, reference: str) -> Key:
        parts = re.fullmatch(r"\$(\w+):([^#@]*)(?:#(\d+))?(?:@(\w+))?", reference)
        if not parts:
            raise Failure(f"{reference} is no reference")
        kind, name, number, field = parts.groups()
        found = self.select(f"{KEYS.get(kind, kind.upper() + ' CREATED')} {name}")
        if kind == "job" and not number:
            waiting = {job["key"] for job in self.broker.open_jobs()}
            found = [job for job in found if job["key"] in waiting][:1] or found
        if len(found) < int(number or 1):
            raise Failure(f"there is no {reference}")
        record = found[int(number or 0) - 1]
        if field:
            later = (
                other for other in reversed(self.select(record["valueType"] + " *")) if other["key"] == record["key"]
            )
            return Key(next(later)["value"][field])
        return Key(record["key"])

    def resolved(self, value: Json) -> Json:
        if isinstance(value, dict):
            return {key: self.resolved(inner) for key, inner in value.items()}
        if isinstance(value, list):
            return [self.resolved(inner) for inner in value]
        if not isinstance(value, str) or not re.match(r"\$\w+:", value):
            return value
        kind, _, rest = value.partition(":")
        match kind:
            case "$time":
                return millis(rest)
            case "$text":
                return "x" * int(rest)
            case "$answer":
                name, *path = rest.split(".")
                found = self.pending[name].result()[1]
                for part in path:
                    found = found[int(part) if part.isdigit() else part]
                return Key(found)
        return self.key(value)

    def subject(self, kind: str, name: str | int) -> str:
        return str(name) if isinstance(name, int | Key) else self.key(f"${kind}:{name}")

    def step(self, step: Json) -> None:
        (verb, subject), *rest = self.resolved(step).items()
        options = dict(rest)
        if check := getattr(self, f"expect_{verb}", None):
            self.expectations += 1
            check(subject, **options)
            return
        if verb == "clock":
            span = re.fullmatch(r"(\d+)(ms|[smhd])", subject)
            self.broker.pin(self.broker.now + int(span[1]) * UNITS[span[2]] if span else millis(subject))
        elif verb == "upgrade":
            self.broker.upgrade(self.program, subject)
        else:
            self.send(verb, subject, options)
        self.broker.settle()

    def send(self, verb: str, subject: Json, body: Json) -> None:
        expected = {name: body.pop(name) for name in ("status", "answer") if name in body}
        self.expectations += len(expected)
        user, name, waits = body.pop("user", "admin"), body.pop("as", ""), body.pop("background", False)
        self.pending[name] = self.broker.send_in_background(*self.request(verb, subject, body), user)
        if expected or not waits:
            self.expect_answered(name, **expected)

    def request(self, verb: str, subject: Json, body: Json) -> tuple[str, str, Json]:
        if verb == "deploy":
            files = subject if isinstance(subject, dict) else {"model.bpmn": subject}
            content = {name: resource(name, text) for name, text in files.items()}
            return "POST", "/v2/deployments", form(content, body.get("tenantId"))
        if verb in BY_NAME:
            path, field, defaults = BY_NAME[verb]
            return "POST", f"/v2/{path}", {field: subject} | defaults | body
        if verb == "migrate":
            pairs = body.pop("map", {}).items()
            body.setdefault("mappingInstructions", [{"sourceElementId": a, "targetElementId": b} for a, b in pairs])
            body["targetProcessDefinitionKey"] = self.subject("definition", body.pop("to", ""))
        if verb in BY_KEY:
            kind, path = BY_KEY[verb]
            return "PUT" if verb == "set" else "POST", "/v2/" + path.format(self.subject(kind, subject)), body
        if verb not in ("get", "post", "put", "patch", "delete"):
            raise Failure(f"there is no step '{verb}'")
        path = "/".join(self.resolved(subject.split("/")))
        path = path if path.startswith("/") else f"/v2/{path}"
        return verb.upper(), path, None if verb in ("get", "delete") else body.get("body", body)

    def expect_answered(self, name: str, status: int | None = None, answer: Json = None) -> None:
        found, body = self.pending[name].result()
        if found != status if status else found >= 300:
            raise Failure(f"expected {status or 'success'}, found {found} {str(body)[:2000]}")
        if answer is not None:
            expect(answer, body["detail"] if status and isinstance(answer, str) else body)

    def expect_until(self, pattern: str) -> None:
        wait_for(pattern, lambda: self.broker.read() and bool(self.select(pattern)))
        self.broker.settle()

    def expect_active(self, expected: list[str]) -> None:
        values = [record["value"] for record in self.broker.active_elements()]
        expect(sorted(expected), sorted(value["elementId"] for value in values))

    def expect_jobs(self, expected: list[str]) -> None:
        expect(sorted(expected), sorted(job["value"]["type"] for job in self.broker.open_jobs()))

    def expect_incidents(self, expected: list[str]) -> None:
        found = ["{elementId} {errorType}".format(**record["value"]) for record in self.broker.open_incidents()]
        expect(sorted(expected), sorted(found))

    def expect_variables(self, scopes: Json) -> None:
        values = [record["value"] for record in self.broker.events("VARIABLE", "CREATED", "UPDATED")]
        for scope, expected in scopes.items():
            key = int(self.subject("element", scope))
            found = {value["name"]: json.loads(value["value"]) for value in values if value["scopeKey"] == key}
            expect({scope: expected}, {scope: found}, True)

    def expect_order(self, patterns: list[str]) -> None:
        places = {id(record): at for at, record in enumerate(self.broker.records)}
        last = -1
        for pattern in patterns:
            later = [places[id(record)] for record in self.select(pattern) if places[id(record)] > last]
            if not later:
                raise Failure(f"'{pattern}' does not follow")
            last = later[0]

    def expect_count(self, counts: dict[str, int]) -> None:
        expect(counts, {pattern: len(self.select(pattern)) for pattern in counts})

    def expect_records(self, patterns: Json) -> None:
        for pattern, expected in patterns.items():
            listed = expected if isinstance(expected, list) else [expected]
            fields = {field for one in listed for field in one}
            flat = [record | record["value"] for record in self.select(pattern)]
            found = [{field: value for field, value in one.items() if field in fields} for one in flat]
            expect({pattern: listed}, {pattern: found if listed is expected else found[-1:]})
