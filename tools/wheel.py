#!/usr/bin/env python3
"""tools/wheel.py DISTRIBUTION VERSION DIRECTORY: packs a distribution as a wheel, and prints its path.

The wheel has no Python code: pip copies the program to the environment's bin/. Its platform tag
follows from the program. The same files and SOURCE_DATE_EPOCH give the same bytes.
"""

from __future__ import annotations

import base64
import hashlib
import os
import re
import stat
import subprocess
import sys
import time
import zipfile
from pathlib import Path

# The name skep belongs to another project on PyPI.
NAME = "skep-broker"
ARCHITECTURES = {"Advanced Micro Devices X86-64": "x86_64", "AArch64": "aarch64"}
# A manylinux wheel may rely on these being installed.
SYSTEM_LIBRARIES = re.compile(r"(lib(c|m|dl|rt|pthread|util|gcc_s)|ld-linux-[\w-]+)\.so\.\d")
# pip knows no older tag for arm64.
OLDEST_GLIBC = (2, 17)
# Required versions that name a feature of glibc, and the release that introduced it.
GLIBC_FEATURES = {"ABI_DT_RELR": "2.36"}
# 1980, the first year that a zip file can hold.
OLDEST_TIME = 315532800

DESCRIPTION = """\
Skep is a workflow engine for BPMN, DMN and FEEL that works with unmodified Zeebe (Camunda 8)
clients. It is a single program with built-in replication, search, backup and restore.

This package installs the program `skep`, and no Python module. `skep dev` starts a local broker,
and `skep init FOLDER --language python` creates a project with a job worker.

The web console draws models and forms with libraries of bpmn.io, whose licence requires that their
watermark stays visible.
"""


def platform_tag(program: Path) -> str:
    """The oldest manylinux platform on which the dynamic linker accepts the program."""
    elf = subprocess.run(
        ["readelf", "--wide", "--file-header", "--dynamic", "--version-info", str(program)],
        env={**os.environ, "LC_ALL": "C"},
        stdout=subprocess.PIPE,
        text=True,
        check=False,
    ).stdout
    machine = re.search(r"Machine:\s+(.*)", elf)
    if not machine or machine[1] not in ARCHITECTURES:
        sys.exit(f"error: {program} is not a Linux program for x86-64 or arm64")
    for library in re.findall(r"\(NEEDED\).*\[(.*)\]", elf):
        if not SYSTEM_LIBRARIES.fullmatch(library):
            sys.exit(f"error: {program} needs {library}, which a wheel cannot rely on")
    glibc = OLDEST_GLIBC
    for required in re.findall(r"Name: GLIBC_(\S+)", elf):
        release = re.match(r"(\d+)\.(\d+)", GLIBC_FEATURES.get(required, required))
        if not release:
            sys.exit(f"error: {program} needs GLIBC_{required}; add its release to GLIBC_FEATURES in {__file__}")
        glibc = max(glibc, (int(release[1]), int(release[2])))
    return f"manylinux_{glibc[0]}_{glibc[1]}_{ARCHITECTURES[machine[1]]}"


def python_version(version: str) -> str:
    """Cargo's version as PEP 440 spells it: 1.0.0-rc.1 is 1.0.0rc1."""
    parts = re.fullmatch(r"(\d+\.\d+\.\d+)(?:-(alpha|beta|rc)\.(\d+))?", version)
    if not parts:
        sys.exit(f"error: a wheel cannot have the version {version}. Use X.Y.Z, or add -alpha.N, -beta.N or -rc.N.")
    if not parts[2]:
        return parts[1]
    return parts[1] + {"alpha": "a", "beta": "b", "rc": "rc"}[parts[2]] + parts[3]


def metadata(version: str, licences: list[Path]) -> str:
    fields = [
        "Metadata-Version: 2.4",
        f"Name: {NAME}",
        f"Version: {version}",
        "Summary: Workflow engine for Zeebe's clients, with consistent backups",
        "Keywords: bpmn,dmn,workflow,zeebe",
        "License-Expression: Apache-2.0 AND LicenseRef-bpmn.io",
        *(f"License-File: {file.name}" for file in licences),
        "Classifier: Operating System :: POSIX :: Linux",
        "Classifier: Programming Language :: Rust",
        "Description-Content-Type: text/markdown",
    ]
    return "\n".join(fields) + "\n\n" + DESCRIPTION


def record_line(name: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=")
    return f"{name},sha256={digest.decode()},{len(content)}\n"


def write_wheel(distribution: Path, version: str, directory: Path) -> Path:
    program = distribution / "bin/skep"
    tag = f"py3-none-{platform_tag(program)}"
    stem = f"{NAME.replace('-', '_')}-{version}"
    script, share, info = f"{stem}.data/scripts/skep", f"{stem}.data/data/share", f"{stem}.dist-info"
    licences = [distribution / "LICENSE", distribution / "THIRD-PARTY-NOTICES"]
    # Rust's own notices are absent with some toolchains, of which ./distribution warns.
    licences += distribution.glob("THIRD-PARTY-NOTICES-rust.html")

    files = {script: program.read_bytes()}
    for page in sorted(distribution.glob("share/man/man1/*")):
        files[f"{share}/man/man1/{page.name}"] = page.read_bytes()
    for licence in licences:
        files[f"{info}/licenses/{licence.name}"] = licence.read_bytes()
    files[f"{info}/METADATA"] = metadata(version, licences).encode()
    files[f"{info}/WHEEL"] = f"Wheel-Version: 1.0\nGenerator: skep\nRoot-Is-Purelib: false\nTag: {tag}\n".encode()
    record = "".join(record_line(name, content) for name, content in files.items())
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()

    modified = time.gmtime(max(int(os.environ.get("SOURCE_DATE_EPOCH") or 0), OLDEST_TIME))
    wheel = directory / f"{stem}-{tag}.whl"
    with zipfile.ZipFile(wheel, "w") as archive:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name, modified[:6])
            entry.external_attr = (stat.S_IFREG | (0o755 if name == script else 0o644)) << 16
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return wheel


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit("usage: tools/wheel.py DISTRIBUTION VERSION DIRECTORY")
    print(write_wheel(Path(sys.argv[1]), python_version(sys.argv[2]), Path(sys.argv[3])))
