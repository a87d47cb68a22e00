"""Prints the fields of each response of the REST API, as the installed Python SDK has them.

The output is crates/api/rest/src/standard_fields.txt. An empty object stands for any value.
"""

import inspect
import json
import re
from pathlib import Path

import camunda_orchestration_sdk as sdk
from camunda_orchestration_sdk import models

Fields = dict[str, "Fields"]


def fields_of(annotation: str) -> Fields:
    found: Fields = {}
    for name in re.findall(r"\w+", annotation):
        model = getattr(models, name, None)
        if hasattr(model, "from_dict"):
            source = inspect.getsource(model.to_dict)
            for field, attribute in re.findall(r'"([\w.]+)"(?::|\] =) \(?\s*(\w+)', source):
                found.setdefault(field, {}).update(fields_of(str(model.__annotations__[attribute])))
    return found


def main() -> None:
    lines = set()
    for path in Path(sdk.__file__).parent.glob("api/*/*.py"):
        source = path.read_text()
        route = re.search(r'"method": "(\w+)",\s*"url": "([^"]+)"', source)
        fields = fields_of(" ".join(re.findall(r"response_2\w+ = \(?\s*(\w+)\.from_dict", source)))
        if route and fields:
            url = re.sub(r"\{\w+\}", "{}", route[2])
            lines.add(f"{route[1].upper()} {url} {json.dumps(fields, separators=(',', ':'), sort_keys=True)}")
    print(*sorted(lines), sep="\n")


if __name__ == "__main__":
    main()
