"""Turns the short notation of models, which README.md describes, into BPMN and DMN."""

import re
import shlex
import textwrap
from xml.etree.ElementTree import Element, SubElement, fromstring, tostring

NAMESPACES = {
    "xmlns": "http://www.omg.org/spec/BPMN/20100524/MODEL",
    "xmlns:zeebe": "http://camunda.org/schema/zeebe/1.0",
}
KINDS = {
    "start": "startEvent",
    "end": "endEvent",
    "catch": "intermediateCatchEvent",
    "throw": "intermediateThrowEvent",
    "boundary": "boundaryEvent",
    "xor": "exclusiveGateway",
    "and": "parallelGateway",
    "or": "inclusiveGateway",
}
# The attribute that identifies each kind of event outside the process.
NAMED_EVENTS = {"message": "name", "signal": "name", "error": "errorCode", "escalation": "escalationCode"}
# Option `PREFIX:NAME=VALUE`: the list, its item, and the attributes for the name and the value.
LISTS = {
    "in": ("ioMapping", "input", "target", "source"),
    "out": ("ioMapping", "output", "target", "source"),
    "header": ("taskHeaders", "header", "key", "value"),
    "listener": ("executionListeners", "executionListener", "eventType", "type"),
    "taskListener": ("taskListeners", "taskListener", "eventType", "type"),
}
ALIASES = {
    "on": "attachedToRef",
    "job": "taskDefinition.type",
    "retries": "taskDefinition.retries",
    "calls": "calledElement.processId",
}
LOOP = {"each": "inputCollection", "item": "inputElement", "collect": "outputElement", "into": "outputCollection"}
ATTRIBUTES = """attachedToRef name triggeredByEvent isForCompensation isExecutable cancelRemainingInstances
    default messageRef ordering""".split()


def child(parent: Element, tag: str) -> Element:
    for found in parent:
        if found.tag == tag:
            return found
    made = Element(tag)
    parent.insert(0 if tag == "extensionElements" else len(parent), made)
    return made


def extension(parent: Element, name: str) -> Element:
    return child(child(parent, "extensionElements"), f"zeebe:{name}")


class Model:
    def __init__(self, text: str) -> None:
        self.root = Element("definitions", NAMESPACES, id="definitions", targetNamespace="urn:rules")
        self.nodes: dict[str, Element] = {}
        self.flows: list[tuple[Element, str, str, str]] = []
        if not re.match(r"\S+: process\b", text):
            text = "p: process\n" + textwrap.indent(text, "  ")
        scopes = [(-1, self.root)]
        for line in filter(str.strip, text.splitlines()):
            depth = len(line) - len(line.lstrip())
            while scopes[-1][0] >= depth:
                scopes.pop()
            scope, line = scopes[-1][1], line.strip()
            if line.startswith("<"):
                self.literal(scope, line)
            elif declared := re.fullmatch(r"(\S+): (.*)", line):
                scopes.append((depth, self.declare(scope, declared[1], *shlex.split(declared[2]))))
            else:
                chain = re.split(r" -(?:\[(.*?)\]-)?> ", line)
                if len(chain) == 1:
                    self.implied(scope, line)
                self.flows += [(scope, chain[at], chain[at + 1], chain[at + 2]) for at in range(0, len(chain) - 1, 2)]
        for flow in self.flows:
            self.connect(*flow)

    def literal(self, scope: Element, xml: str) -> None:
        element = fromstring(re.sub(r"(</?)zeebe:", r"\1zeebe.", xml))
        for inner in element.iter():
            inner.tag = inner.tag.replace("zeebe.", "zeebe:")
        (child(scope, "extensionElements") if xml.startswith("<zeebe:") else scope).append(element)

    def implied(self, scope: Element, name: str) -> Element:
        if name in self.nodes:
            return self.nodes[name]
        if not re.fullmatch(r"[\w.-]+", name):
            raise ValueError(f"'{name}' is neither an id, a declaration nor a chain of flows")
        kind = name.rstrip("0123456789")
        return self.declare(scope, name, kind if kind in KINDS else "job")

    def connect(self, scope: Element, source: str, label: str | None, target: str) -> None:
        name = f"{source}-{target}"
        if named := re.fullmatch(r"#(\S+) ?(.*)", label or ""):
            name, label = named.groups()
        SubElement(self.implied(scope, source), "outgoing").text = name
        SubElement(self.implied(scope, target), "incoming").text = name
        flow = SubElement(scope, "sequenceFlow", id=name, sourceRef=source, targetRef=target)
        if label == "default":
            self.nodes[source].set("default", name)
        elif label:
            SubElement(flow, "conditionExpression").text = label

    def declare(self, scope: Element, name: str, kind: str, *options: str) -> Element:
        kind, *implied = {
            "job": ["serviceTask", f"job={name}"],
            "user": ["userTask", "userTask."],
            "eventSubProcess": ["subProcess", "triggeredByEvent=true"],
            "process": ["process", "isExecutable=true"],
        }.get(kind, [KINDS.get(kind, kind)])
        node = self.nodes[name] = SubElement(scope, kind, id=name)
        for option in [*implied, *options]:
            key, has_value, value = option.partition("=")
            if key == "handler":
                child(node, "compensateEventDefinition")
                SubElement(scope, "association", id=f"{name}-{value}", sourceRef=name, targetRef=value)
            elif key in NAMED_EVENTS:
                self.named_event(node, key, value if has_value else None)
            elif not (self.event_option(node, key, value) or activity_option(node, ALIASES.get(key, key), value)):
                raise ValueError(f"'{name}' has the unknown option '{key}'")
        return node

    def named_event(self, node: Element, kind: str, name: str | None) -> None:
        owner = node if node.tag.endswith("Task") else SubElement(node, f"{kind}EventDefinition")
        if name is not None:
            reference = f"{kind}-{len(self.root)}"
            SubElement(self.root, kind, {"id": reference, NAMED_EVENTS[kind]: name})
            owner.set(f"{kind}Ref", reference)

    def event_option(self, node: Element, key: str, value: str) -> bool:
        match key:
            case "key":
                extension(self.root[-1], "subscription").set("correlationKey", value)
            case "duration" | "date" | "cycle":
                child(child(node, "timerEventDefinition"), f"time{key.title()}").text = value
            case "link":
                child(node, "linkEventDefinition").set("name", value)
            case "terminate":
                child(node, "terminateEventDefinition")
            case "compensate":
                child(node, "compensateEventDefinition").attrib.update({"activityRef": value} if value else {})
            case "condition":
                child(child(node, "conditionalEventDefinition"), "condition").text = value
            case "variableEvents":
                extension(child(node, "conditionalEventDefinition"), "conditionalFilter").set(key, value)
            case "nonInterrupting":
                node.set("isInterrupting" if node.tag == "startEvent" else "cancelActivity", "false")
            case _:
                return False
        return True


def activity_option(node: Element, key: str, value: str) -> bool:
    loop = "multiInstanceLoopCharacteristics"
    if ":" in key:
        prefix, name = key.split(":", 1)
        container, item, name_attribute, value_attribute = LISTS[prefix]
        SubElement(extension(node, container), f"zeebe:{item}", {name_attribute: name, value_attribute: value})
    elif "." in key:
        element, attribute = key.split(".")
        extension(node, element).attrib.update({attribute: value} if attribute else {})
    elif key in LOOP:
        extension(child(node, loop), "loopCharacteristics").set(LOOP[key], value)
    elif key == "sequential":
        child(node, loop).set("isSequential", "true")
    elif key == "until":
        child(child(node, loop), "completionCondition").text = value
    elif key == "completionCondition":
        child(node, key).text = value
    elif key in ATTRIBUTES:
        node.set(key, value or "true")
    else:
        return False
    return True


def decisions(name: str, text: str) -> Element:
    namespaces = NAMESPACES | {"xmlns": "https://www.omg.org/spec/DMN/20191111/MODEL/"}
    root = Element("definitions", namespaces, id=name, name=name, namespace="urn:rules")
    for line in text.splitlines():
        head, expression = line.split(": ", 1)
        decision_id, *words = head.split()
        decision = SubElement(root, "decision", id=decision_id, name=decision_id)
        SubElement(decision, "variable", name=decision_id)
        for word in words:
            if word.startswith("@"):
                extension(decision, "versionTag").set("value", word[1:])
            else:
                SubElement(SubElement(decision, "informationRequirement"), "requiredDecision", href=f"#{word}")
        SubElement(SubElement(decision, "literalExpression"), "text").text = expression
    return root


def resource(name: str, text: str) -> bytes:
    stem, _, ending = name.rpartition(".")
    if text.startswith("<") or ending not in ("bpmn", "dmn"):
        return text.encode()
    return tostring(Model(text).root if ending == "bpmn" else decisions(stem, text), encoding="unicode").encode()
