"""layouts.py SEED COUNT: prints random layouts of configuration files and variables as JSON lines."""

import itertools
import json
import sys
from random import choice, randint, random, sample, seed

KEYS = ["server.port", "server.address", "management.server.port", "zeebe.clock.controlled", "zeebe.broker.time-zone"]
PROFILES = ["p", "d", "e"]
CONDITIONS = ["p", "d", "!e", "p & d", "e,d", "default", "broker", "!(p | e)"]
DIRECTORIES = ["", "config/", "config/", "config/a/", "config/b/", "config/..data/", "x/", "y/"]
IMPORTS = ["i.yaml", "file:i.yaml", "file:x/j.properties", "file:./x/", "file:y/;optional:file:x/", "configtree:t/*/",
           "configtree:t/a/", "file:h[.yaml]", "file:${DIR:x}/", "file:config/*/application.yaml"]
numbers = itertools.count()


def value():
    return f"v{next(numbers) % 1000}"


def some(items):
    return sample(items, randint(1, 3))


def locations():
    return [("optional:" if random() < 0.95 or ";" in one else "") + one for one in some(IMPORTS)]


def settings(density, profile_rate):
    entries = [(key, value() if random() < 0.95 else "") for key in KEYS if random() < density]
    if random() < density:
        entries.append(("server.allowed-hosts", [value() for _ in range(randint(0, 3))]))
    for key in ["active", "include", "default", "group.p", "group.d"]:
        if random() < profile_rate:
            entries.append(("spring.profiles." + key, some(PROFILES)))
    if random() < 0.2:
        entries.append(("spring.config.import", locations()))
    return entries


def flat(entries):
    for key, given in entries:
        if isinstance(given, str):
            yield key, given
        elif given and random() < 0.5:
            yield from ((f"{key}[{index}]", one) for index, one in enumerate(given))
        else:
            yield key, ",".join(given)


def yaml(entries):
    lines = {}
    for key, given in entries:
        parts = key.split(".")
        cut = randint(1, len(parts))
        outer, inner = ".".join(parts[:cut]), ".".join(parts[cut:])
        given = json.dumps(given).replace('"', "'")
        if inner and outer not in lines:
            lines[outer] = f"{{{inner}: {given}}}"
        else:
            lines[key] = given
    return "".join(f"{key}: {given}\n" for key, given in lines.items())


def properties(entries):
    return "".join(key + choice(["=", "=", " = ", ":", " "]) + given.replace("v", choice(["v", "v", "\\u0076", "v\\\n  "]))
                   + choice(["\n", "\n", "\r\n"]) for key, given in flat(entries))


def file(name):
    documents = []
    for index in range(choice([1, 1, 1, 2, 3])):
        is_conditional = index > 0 and random() < 0.7
        entries = settings(0.25, 0.002 if is_conditional or "-" in name else 0.08)
        if is_conditional:
            entries.append(("spring.config.activate.on-profile", choice(CONDITIONS)) if random() < 0.8
                           else ("spring.config.activate.on-cloud-platform", choice(["kubernetes", "none"])))
        if random() < 0.3:
            entries.insert(randint(0, len(entries)), (choice(["server.port", "zeebe.broker.timeZone"]), value()))
        documents.append(entries)
    if name.endswith(".properties"):
        separators = ["#---\n"] * 5 + ["!---\n", "#a\n#---\n", "#---\n#a\n", " #---\n", "#a\n\n#---\n", "#---\n\n#a\n"]
        return choice(separators).join(map(properties, documents))
    return "---\n".join(map(yaml, documents))


def external():
    entries = settings(0.08, 0.1)
    entries += [("spring.config." + key, locations()) for key in ["location", "additional-location"] if random() < 0.12]
    if random() < 0.05:
        entries.append(("spring.config.name", some(["application", "i", "j"])))
    return entries


def layout():
    def profile():
        return choice(["", "", "", "", "-p", "-p", "-d", "-d", "-e", "-default", "-broker"])

    names = [f"{choice(DIRECTORIES)}application{profile()}.{choice(['yaml', 'yaml', 'yml', 'properties'])}" for _ in range(randint(2, 8))]
    names += [choice(["i%s.yaml", "i%s.yaml", "config/i%s.yaml", "x/j%s.properties", "h%s"]) % profile() for _ in range(randint(0, 4))]
    files = {name: file(name) for name in names}
    files |= {f"t/{tree}/{choice(KEYS).replace('.', choice('./'))}": value() + "\n" for tree in "ab" if random() < 0.4}
    dash = choice(["", "_"])
    environment = {key.translate(str.maketrans(".[", "__", "]")).replace("-", dash).upper(): given for key, given in flat(external())}
    result = {"files": files, "environment": environment}
    if random() < 0.6:
        environment["SPRING_PROFILES_ACTIVE"] = ",".join(some(PROFILES))
        # Only with an active profile: in Skep, that of the program does not displace the default.
        result["program"] = "broker"
    if random() < 0.3:
        environment |= {"KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": "1", "DIR": "y"}
    if random() < 0.2:
        environment["SPRING_APPLICATION_JSON"] = json.dumps({"server.port": None} | dict(external()))
    if random() < 0.2:
        environment["JAVA_OPTS"] = " ".join(f"-D{key}={given}" for key, given in flat(external()))
    return result


seed(int(sys.argv[1]))
for _ in range(int(sys.argv[2])):
    print(json.dumps(layout()))
