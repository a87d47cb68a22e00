"""Turns a data directory of Zeebe into what the runbook copies: a snapshot, and no runtime folder.

Usage: pip install rocksdict==0.3.29 msgpack crc32c; python3 zeebe-snapshot.py DIRECTORY MINOR [aged]

It changes the directory, so give it a copy. A real RocksDB writes the snapshot with the options that
Zeebe 8.MINOR has stored. With `aged`, the same rows lie among overwritten and deleted ones on several
levels, the log is compacted, and an incomplete snapshot remains.
"""

import json
import random
import shutil
import struct
import sys
from pathlib import Path

import msgpack
from crc32c import crc32c
from rocksdict import (
    BottommostLevelCompaction,
    Checkpoint,
    CompactOptions,
    Env,
    Options,
    Rdict,
    WriteOptions,
)

POSITION = b"LAST_PROCESSED_EVENT_KEY"
NO_EXPORTERS = 2**63 - 1
ROUNDS = 60


def open_database(path: Path) -> Rdict:
    options, families = Options.load_latest(str(path), Env(), True)
    database = Rdict(str(path), options, families)
    # As in production from 8.2 on.
    writes = WriteOptions()
    writes.disable_wal = True
    database.set_write_options(writes)
    return database


def compact(database: Rdict) -> None:
    """Rewrites all tables. By default, RocksDB would only move a single one to the lowest level."""
    options = CompactOptions()
    options.set_bottommost_level_compaction(BottommostLevelCompaction.force())
    database.flush()
    database.compact_range(None, None, options)


def churn(database: Rdict, rows: dict[bytes, bytes], rng: random.Random, count: int) -> list[bytes]:
    """Spoils half of the rows, and adds others among them. Returns the keys that it has changed."""
    keys = list(rows)
    spoiled = rng.sample(keys, len(keys) // 2)
    added = [rng.choice(keys) + rng.randbytes(8) for _ in range(count)]
    for key in spoiled + added:
        if rng.random() < 0.2:
            database.delete(key)
        else:
            database.put(key, rng.randbytes(20) * 10)
    database.flush()
    return spoiled + added


def repair(database: Rdict, rows: dict[bytes, bytes], keys: list[bytes]) -> None:
    for key in keys:
        if key in rows:
            database.put(key, rows[key])
        else:
            database.delete(key)
    database.flush()


def age(database: Rdict, rows: dict[bytes, bytes]) -> None:
    """Leaves wrong rows on the lowest level, which only newer ones on the other levels hide."""
    rng = random.Random(1)
    database.set_options({"max_bytes_for_level_base": "262144", "target_file_size_base": "65536"})
    buried = churn(database, rows, rng, 20_000)
    compact(database)
    for number in range(ROUNDS):
        repair(database, rows, churn(database, rows, rng, 200) + buried[number::ROUNDS])
    database.set_options({"disable_auto_compactions": "true"})
    repair(database, rows, churn(database, rows, rng, 200))


def describe(database: Rdict, is_aged: bool) -> str:
    files = database.live_files()
    levels = sorted({file["level"] for file in files})
    deletions = sum(file["num_deletions"] for file in files)
    if is_aged and (len(levels) < 2 or deletions == 0):
        sys.exit(f"error: the database has not aged: levels {levels}, {deletions} tombstones")
    return f"{len(files)} tables on levels {levels} with {deletions} tombstones"


def seal(taken: Path, minor: int, index: int, position: int) -> Path:
    """Gives a checkpoint the name, the metadata and the checksum file of a snapshot."""
    metadata = {
        "version": 1,
        "processedPosition": position,
        "exportedPosition": NO_EXPORTERS,
        "lastFollowupEventPosition": position,
    }
    if minor >= 8:
        metadata["isBootstrap"] = False
    (taken / "zeebe.metadata").write_text(json.dumps(metadata, separators=(",", ":")))
    lines, combined = "", 0
    for file in sorted(taken.iterdir()):
        content = file.read_bytes()
        lines += f"{file.name}   {crc32c(content):x}\n"
        combined = crc32c(file.name.encode() + content, combined)
    name = f"{index}-1-{position}-{NO_EXPORTERS}"
    if minor >= 8:
        name += f"-0-{combined:x}"
    else:
        lines = f"; combinedValue = {combined:x}\n{lines}"
    taken.with_name(f"{name}.checksum").write_text(lines)
    return taken.rename(taken.with_name(name))


def split_segment(content: bytes) -> tuple[bytes, list[bytes]]:
    """Returns the descriptor and the frames of a segment."""
    end = 25 + struct.unpack_from("<H", content, 17)[0]
    descriptor, frames = content[17:end], []
    while end < len(content) and content[end] == 1:
        length = 21 + struct.unpack_from("<I", content, end + 17)[0]
        frames.append(content[end : end + length])
        end += length
    return descriptor, frames


def index_of(frame: bytes) -> int:
    return struct.unpack_from("<q", frame, 29)[0]


def compact_log(partition: Path, minor: int) -> None:
    """Spreads the entries over the segments 8 to 10, of which the first is marked as deleted."""
    frames = []
    for file in sorted(partition.glob("*.log"), key=lambda it: int(it.stem.rsplit("-", 1)[1])):
        content = file.read_bytes()
        file.unlink()
        if content[0] != 0:
            head, (descriptor, more) = content[:9], split_segment(content)
            frames += more
    prefix, third = f"raft-partition-partition-{partition.name}", len(frames) // 3
    parts = [
        (8, "log_0-deleted", frames[:third]),
        (9, "log", frames[third : 2 * third]),
        (10, "log", frames[2 * third :]),
    ]
    for number, extension, part in parts:
        fields = struct.pack("<qq", number, index_of(part[0])) + descriptor[24:28]
        own = (descriptor[:8] + fields).ljust(len(descriptor), b"\0")
        content = head + struct.pack("<q", crc32c(own)) + own + b"".join(part) + bytes(4096)
        (partition / f"{prefix}-{number}.{extension}").write_bytes(content)
    if minor >= 2:
        (partition / f"{prefix}-11.log").write_bytes(bytes(4096))


def convert(partition: Path, minor: int, is_aged: bool) -> str:
    runtime, snapshots = partition / "runtime", partition / "snapshots"
    snapshots.mkdir(exist_ok=True)
    database = open_database(runtime)
    rows = dict(database.items())
    position_key = bytes(8) + struct.pack(">I", len(POSITION)) + POSITION
    position = msgpack.unpackb(rows[position_key])["lastProcessPosition"]
    compact(database)
    if is_aged:
        age(database, rows)
        compact_log(partition, minor)
    if dict(database.items()) != rows:
        sys.exit(f"error: the rows of {runtime} have changed")
    description = describe(database, is_aged)
    Checkpoint(database).create_checkpoint(str(snapshots / "taken"))
    database.close()
    shutil.rmtree(runtime)
    snapshot = seal(snapshots / "taken", minor, 4, position)
    if is_aged:
        incomplete = partition / ("pending" if minor < 3 else "snapshots") / "1-1-1-1"
        shutil.copytree(snapshot, incomplete, ignore=shutil.ignore_patterns("MANIFEST-*"))
    return description


def main(arguments: list[str]) -> None:
    if len(arguments) < 2 or not arguments[1].isdigit() or arguments[2:] not in ([], ["aged"]):
        sys.exit(__doc__)
    partitions = sorted(Path(arguments[0]).glob("raft-partition/partitions/*/runtime"))
    if not partitions:
        sys.exit(f"error: {arguments[0]} has no raft-partition/partitions/N/runtime")
    for runtime in partitions:
        print(convert(runtime.parent, int(arguments[1]), arguments[2:] == ["aged"]))


if __name__ == "__main__":
    main(sys.argv[1:])
