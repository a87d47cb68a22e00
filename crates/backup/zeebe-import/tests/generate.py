"""Writes the databases in testdata/rocksdb with real RocksDB.

Usage: pip install rocksdict==0.3.29; python3 generate.py NEW_DIRECTORY

All databases under `readable` get the same writes. `rows.txt` has their rows as RocksDB scans them.
"""

import random
import sys
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from rocksdict import (
    BlockBasedIndexType,
    BlockBasedOptions,
    ChecksumType,
    DataBlockIndexType,
    DBCompressionType,
    Options,
    Rdict,
    SliceTransform,
    SstFileWriter,
    WriteBatch,
)


@dataclass(frozen=True)
class Layout:
    """Options that change the bytes of a table. Strings are names of rocksdict's constructors."""

    version: int = 5
    checksum: str = "xxh3"
    compression: str = "lz4"
    index: str = "hash_search"
    data_index: str = "binary_and_hash"
    index_restart_interval: int = 1
    block_size: int = 256
    table_size: int = 1024

    def options(self) -> Options:
        table = BlockBasedOptions()
        table.set_format_version(self.version)
        table.set_checksum_type(getattr(ChecksumType, self.checksum)())
        table.set_index_type(getattr(BlockBasedIndexType, self.index)())
        table.set_data_block_index_type(getattr(DataBlockIndexType, self.data_index)())
        table.set_index_block_restart_interval(self.index_restart_interval)
        table.set_block_size(self.block_size)
        table.set_metadata_block_size(64)
        table.set_bloom_filter(10, False)
        options = Options(raw_mode=True)
        options.set_block_based_table_factory(table)
        options.set_compression_type(getattr(DBCompressionType, self.compression)())
        options.set_prefix_extractor(SliceTransform.create_fixed_prefix(8))
        options.set_target_file_size_base(self.table_size)
        options.set_disable_auto_compactions(True)
        return options


LAYOUTS = {
    "format-2": Layout(2, "crc32c", "snappy", "binary_search", "binary_search"),
    "format-3": Layout(3, "xxhash", "none", "two_level_index_search", "binary_search"),
    "format-4": Layout(4, "xxhash64", "lz4hc", "binary_search", "binary_search", 4),
    "format-5": Layout(),
    "format-6": Layout(6, "xxh3", "zstd", "two_level_index_search", "binary_and_hash", 4),
}


def key(table: int, number: int) -> bytes:
    return table.to_bytes(8, "big") + number.to_bytes(2, "big")


def change(db: Rdict, rng: random.Random, count: int, round_name: str) -> None:
    """Writes one batch of puts and deletions."""
    batch = WriteBatch(raw_mode=True)
    for _ in range(count):
        target = key(rng.choice([1, 7, 10]), rng.randrange(40))
        if rng.random() < 0.25:
            batch.delete(target)
        else:
            batch.put(target, f"{round_name} {rng.randrange(100)};".encode() * rng.randrange(4))
    db.write(batch)


def ingest(db: Rdict, path: Path, options: Options, rows: dict[bytes, bytes]) -> None:
    external = path / "external"
    writer = SstFileWriter(options)
    writer.open(str(external))
    for name in sorted(rows):
        writer[name] = rows[name]
    writer.finish()
    db.ingest_external_file([str(external)])
    external.unlink(missing_ok=True)


def fill(db: Rdict, path: Path, options: Options) -> None:
    """Leaves rows on the lowest level, on level 0, in an ingested table and in the log."""
    rng = random.Random(1)
    change(db, rng, 200, "compacted")
    db.flush()
    # The snapshot keeps several versions of a key in one table.
    snapshot = db.snapshot()
    change(db, rng, 40, "rewritten")
    db.compact_range(None, None)
    del snapshot
    change(db, rng, 30, "flushed")
    db.flush()
    ingest(db, path, options, {key(7, number): b"ingested" for number in range(0, 40, 3)})
    change(db, rng, 20, "logged")


def build(path: Path, options: Options, write: Callable[[Rdict], object]) -> str:
    """Returns the rows as text. Closing would flush the log, so it keeps the files from before."""
    path.mkdir(parents=True)
    db = Rdict(str(path), options)
    # The result may be a column family, which rocksdict flushes when it is dropped.
    result = write(db)
    db.flush_wal()
    rows = "".join(f"{name.hex()} {value.hex()}".rstrip() + "\n" for name, value in db.items())
    patterns = ["CURRENT", "MANIFEST-*", "*.sst", "*.log", "*.blob"]
    files = {file: file.read_bytes() for pattern in patterns for file in path.glob(pattern)}
    del result
    db.close()
    for file in path.iterdir():
        file.unlink()
    for file, content in files.items():
        file.write_bytes(content)
    return rows


def build_readable(path: Path, layout: Layout) -> str:
    options = layout.options()
    return build(path, options, lambda db: fill(db, path, options))


def put_in_other_family(db: Rdict) -> Rdict:
    family = db.create_column_family("other", Options(raw_mode=True))
    family.put(b"key", b"value")
    return family


def build_refused(root: Path) -> None:
    writes: dict[str, Callable[[Rdict], object]] = {
        "range-deletion": lambda db: db.delete_range(b"a", b"z"),
        "wide-columns": lambda db: db.put_entity(b"key", [b"column"], [b"value"]),
    }
    for name, write in writes.items():
        build(root / f"{name}-log", Options(raw_mode=True), write)
        build(root / name, Options(raw_mode=True), lambda db, write=write: (write(db), db.flush()))
    build(root / "family-log", Options(raw_mode=True), put_in_other_family)
    build(root / "family", Options(raw_mode=True), lambda db: put_in_other_family(db).flush())

    blobs = Options(raw_mode=True)
    blobs.set_enable_blob_files(True)
    variants = {
        "blob": blobs,
        "bzip2": Layout(compression="bz2").options(),
        "no-checksum": Layout(checksum="no_checksum").options(),
    }
    for name, options in variants.items():
        build(root / name, options, lambda db: (db.put(key(1, 1), b"value" * 50), db.flush()))
    # Outside of raw mode, rocksdict has a comparator of its own.
    path = root / "comparator"
    path.mkdir()
    Rdict(str(path)).close()
    for file in path.iterdir():
        if not file.name.startswith(("CURRENT", "MANIFEST")):
            file.unlink()


def main(root: Path) -> None:
    [rows] = {build_readable(root / "readable" / name, layout) for name, layout in LAYOUTS.items()}
    (root / "rows.txt").write_text(rows)
    build_refused(root / "refused")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
