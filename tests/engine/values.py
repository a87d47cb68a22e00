"""Generates variables for a model, from the way in which its expressions use them."""

import copy
import re
from random import Random
from xml.etree.ElementTree import Element

from broker import Json

KEYWORDS = set("and or not if then else for in return some every satisfies true false null between instance of".split())
STRING = r'"(?:[^"\\]|\\.)*"'
LITERAL = rf"{STRING}|-?\d+(?:\.\d+)?|true\b|false\b|null\b"
# A string, the name of a function, or the path of a variable.
TOKEN = re.compile(rf"{STRING}|(?:(?:is|list|string|get|date and|starts|ends|upper|lower) )?\w+\s*\(|([^\W\d][\w.]*)")
TIME = "2031-02-01T00:00:00Z"
# Values for a variable that is the whole expression of an attribute or an element.
BY_PLACE: dict[str, list[Json]] = {
    "conditionExpression": [True, False],
    "condition": [True, False],
    "completionCondition": [True, False],
    "inputCollection": [["a", "b"]],
    "activeElementsCollection": [[]],
    "candidateGroups": [["a"]],
    "candidateUsers": [["a"]],
    "correlationKey": ["key"],
    "timeDuration": ["PT1H"],
    "timeCycle": ["R2/PT1H"],
    "timeDate": [TIME],
    "dueDate": [TIME],
    "followUpDate": [TIME],
    "retries": [3],
    "priority": [3],
}
BY_FUNCTION: dict[str, list[Json]] = {
    "count": [[], ["a", "b"]],
    "sum": [[1, 2]],
    "is empty": [[], ["a"]],
    "not": [True, False],
    "duration": ["PT1H"],
    "date and time": [TIME],
    "date": [TIME[:10]],
    "number": ["1", "1000"],
}


def tag(element: Element) -> str:
    return element.tag.rpartition("}")[2]


def around(literal: str) -> list[Json]:
    """Values for which a comparison with the literal has either result."""
    if literal in ("true", "false"):
        return [True, False]
    if literal == "null":
        return [None]
    if literal.startswith('"'):
        return [literal[1:-1], literal[1:-1], "other"]
    number = float(literal) if "." in literal else int(literal)
    return [number - 1, number, number + 1]


def candidates(place: str, before: str, after: str) -> list[Json]:
    """Values for a variable, by the text around it."""
    if compared := re.match(rf"(?:[!<>]?=|[<>]|in\s*[\[(]?)\s*({LITERAL})", after):
        return around(compared[1])
    if before.endswith("contains(") and (item := re.match(rf",\s*({LITERAL})", after)):
        return [[one] for one in around(item[1])] if before.endswith("list contains(") else around(item[1])
    for function, values in BY_FUNCTION.items():
        if before.endswith(function + "("):
            return values
    if re.search(r"\bin$", before) or after.startswith("["):
        return [["a", "b"]]
    if re.search(r"([<>]=?|[*/-])$", before) or re.match(r"[<>*/-]|\+\s*\d", after):
        return [1, 2, 1000]
    if re.search(r"\b(if|and|or)$", before) or re.match(r"(and|or|then)\b", after):
        return [True, False]
    return [] if before or after else BY_PLACE.get(place, [])


class Values:
    def __init__(self, model: Element) -> None:
        self.paths: dict[str, list[Json]] = {}
        for element in model.iter():
            for place, text in [*element.attrib.items(), (tag(element), element.text or "")]:
                if text.strip().startswith("="):
                    self.learn(place, text.strip()[1:])

    def learn(self, place: str, expression: str) -> None:
        for token in TOKEN.finditer(expression):
            before, after = expression[: token.start()].strip()[-40:], expression[token.end() :].strip()
            if token[1] and token[1] not in KEYWORDS and not after.startswith(":"):
                self.paths.setdefault(token[1], []).extend(candidates(place, before, after))

    def draw(self, random: Random) -> Json:
        variables: Json = {}
        for path, values in sorted(self.paths.items()):
            *outer, last = path.split(".")
            scope = variables
            for name in outer:
                if not isinstance(scope.get(name), dict):
                    scope[name] = {}
                scope = scope[name]
            if all(value is None for value in values):
                values = [*values, f"{last}-{random.getrandbits(64):x}"]
            scope[last] = copy.copy(random.choice(values))
        # The engine sets these.
        return {name: value for name, value in variables.items() if not re.match("camunda$|loopCounter|adHocSub", name)}
