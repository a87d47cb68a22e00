//! Reads the databases that RocksDB wrote into `testdata/rocksdb`, whole and damaged, and those
//! that the testkit writes.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::ErrorKind;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use skep_zeebe_import::rocksdb::{Database, Error, testkit};
use tempfile::TempDir;

type Rows = Vec<(Vec<u8>, Vec<u8>)>;

fn testdata(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../../testdata/rocksdb")
        .join(path)
}

fn readable() -> impl Iterator<Item = PathBuf> {
    (2..=6).map(|format| testdata(&format!("readable/format-{format}")))
}

fn expected() -> Rows {
    let bytes = |hex: &str| {
        let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).expect("hexadecimal");
        (0..hex.len()).step_by(2).map(byte).collect()
    };
    let text = fs::read_to_string(testdata("rows.txt")).expect("rows.txt exists");
    let fields = text
        .lines()
        .map(|line| line.split_once(' ').unwrap_or((line, "")));
    fields
        .map(|(key, value)| (bytes(key), bytes(value)))
        .collect()
}

fn read_all(dir: &Path) -> Result<Rows, Error> {
    Database::open(dir)?.scan(b"").collect()
}

fn contents(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let entries = fs::read_dir(dir).expect("the directory exists");
    let paths = entries.map(|entry| entry.expect("it can be listed").path());
    paths
        .map(|path| (path.clone(), fs::read(path).expect("a file")))
        .collect()
}

fn copy(dir: &Path) -> TempDir {
    let copy = TempDir::new().expect("a temporary directory");
    for (path, bytes) in contents(dir) {
        let name = path.file_name().expect("a file");
        fs::write(copy.path().join(name), bytes).expect("the copy is writable");
    }
    copy
}

fn key(table: u64, number: u16) -> Vec<u8> {
    [&table.to_be_bytes()[..], &number.to_be_bytes()].concat()
}

#[test]
fn every_format_has_the_rows_that_rocksdb_scans() {
    for dir in readable() {
        assert_eq!(read_all(&dir).unwrap(), expected(), "{dir:?}");
    }
}

#[test]
fn lookups_agree_for_live_deleted_and_absent_keys() {
    let rows: BTreeMap<_, _> = expected().into_iter().collect();
    for dir in readable() {
        let database = Database::open(&dir).unwrap();
        for key in (0..12).flat_map(|table| (0..42).map(move |number| key(table, number))) {
            assert_eq!(database.get(&key).unwrap().as_ref(), rows.get(&key));
            let later = rows.clone().split_off(&key);
            assert!(database.scan_from(&key).map(Result::unwrap).eq(later));
            for prefix in [&key[..7], &key[..8], &key[..]] {
                let mut matching = rows.clone();
                matching.retain(|key, _| key.starts_with(prefix));
                assert!(database.scan(prefix).map(Result::unwrap).eq(matching));
            }
        }
    }
}

#[test]
fn reading_reports_its_files_and_changes_none() {
    let dir = copy(&testdata("readable/format-5"));
    let used = contents(dir.path());
    fs::write(dir.path().join("000001.log"), "an obsolete log").unwrap();
    fs::write(dir.path().join("zeebe.metadata"), "{}").unwrap();
    let before = contents(dir.path());
    let database = Database::open(dir.path()).unwrap();
    std::thread::scope(|scope| {
        scope.spawn(|| assert_eq!(database.scan(b"").count(), expected().len()));
    });
    let mut files = database.files();
    files.sort();
    assert!(files.iter().eq(used.keys()));
    assert_eq!(database.size(), used.values().flatten().count() as u64);
    assert_eq!(database.replayed_batches(), 1);
    assert_eq!(contents(dir.path()), before);
}

#[test]
fn unsupported_features_are_refused_by_name() {
    for (name, feature) in [
        ("blob", "blob files"),
        ("bzip2", "bzip2"),
        ("comparator", "comparator rocksdict"),
        ("family", "column family"),
        ("family-log", "column family"),
        ("no-checksum", "without checksums"),
        ("range-deletion", "range deletions"),
        ("range-deletion-log", "range deletions"),
        ("wide-columns", "wide columns"),
        ("wide-columns-log", "wide columns"),
    ] {
        let result = read_all(&testdata("refused").join(name));
        let Err(Error::Unsupported { file, what }) = result else {
            panic!("{name}: {result:?}");
        };
        assert!(what.contains(feature), "{name}: {what}");
        assert_eq!(is_log(&file), name.ends_with("-log"), "{file:?}");
    }
}

fn is_log(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "log")
}

#[test]
fn missing_file_is_named() {
    let dir = copy(&testdata("readable/format-5"));
    for (path, bytes) in contents(dir.path())
        .iter()
        .filter(|(path, _)| !is_log(path))
    {
        fs::remove_file(path).unwrap();
        let error = Database::open(dir.path()).unwrap_err();
        assert!(
            matches!(&error, Error::Missing { file } if file == path),
            "{error}"
        );
        fs::write(path, bytes).unwrap();
    }
}

#[test]
fn any_flipped_byte_gives_the_same_rows_or_an_error() {
    let expected = expected();
    for dir in readable().map(|dir| copy(&dir)) {
        for (path, bytes) in contents(dir.path()) {
            let file = File::options().write(true).open(&path).unwrap();
            for (offset, byte) in (0..).zip(bytes) {
                file.write_all_at(&[byte ^ 1 << (offset % 8)], offset)
                    .unwrap();
                if let Ok(rows) = read_all(dir.path()) {
                    assert_eq!(rows, expected, "{path:?} at {offset}");
                }
                file.write_all_at(&[byte], offset).unwrap();
            }
        }
    }
}

#[test]
fn any_truncation_gives_the_same_rows_or_an_error() {
    let expected = expected();
    for dir in readable().map(|dir| copy(&dir)) {
        for (path, bytes) in contents(dir.path()) {
            let file = File::options().write(true).open(&path).unwrap();
            // These logs have one record, and an empty log is a valid earlier state.
            for size in (u64::from(is_log(&path))..bytes.len() as u64).rev() {
                file.set_len(size).unwrap();
                if let Ok(rows) = read_all(dir.path()) {
                    assert_eq!(rows, expected, "{path:?} at {size}");
                }
            }
            fs::write(&path, bytes).unwrap();
        }
    }
}

/// Rows whose keys are long enough for the MANIFEST's record to span pages.
fn write_generated(dir: &Path) -> Rows {
    let row = |number: u16| (key(7, number), vec![number as u8; usize::from(number % 90)]);
    let mut rows = vec![(Vec::new(), b"empty key".to_vec())];
    rows.extend((0..5000).map(row));
    rows.push((vec![0xff; 70_000], vec![1; 200_000]));
    testkit::write(dir, rows.iter().cloned()).expect("the rows are sorted");
    rows
}

#[test]
fn testkit_writes_what_the_reader_reads() {
    let dir = TempDir::new().unwrap();
    let rows = write_generated(dir.path());
    assert_eq!(read_all(dir.path()).unwrap(), rows);
    let database = Database::open(dir.path()).unwrap();
    for (key, value) in rows {
        assert_eq!(database.get(&key).unwrap(), Some(value));
    }
    let empty = dir.path().join("empty");
    testkit::write(&empty, std::iter::empty()).unwrap();
    assert_eq!(read_all(&empty).unwrap(), []);
}

#[test]
fn testkit_refuses_disorder_and_an_existing_database() {
    let dir = TempDir::new().unwrap();
    let write = || testkit::write(dir.path(), std::iter::repeat_n((vec![1], vec![]), 2));
    assert_eq!(write().unwrap_err().kind(), ErrorKind::InvalidInput);
    assert_eq!(write().unwrap_err().kind(), ErrorKind::AlreadyExists);
}

#[test]
fn scan_ends_with_the_location_of_a_damaged_block() {
    let dir = TempDir::new().unwrap();
    let rows = write_generated(dir.path());
    let path = dir.path().join("000002.sst");
    let mut bytes = fs::read(&path).unwrap();
    // The long key makes the index larger than the data blocks before it.
    let flipped = bytes.len() / 16;
    bytes[flipped] ^= 1;
    fs::write(&path, bytes).unwrap();
    let mut results: Vec<_> = Database::open(dir.path()).unwrap().scan(b"").collect();
    let Some(Err(Error::Damaged { file, offset, .. })) = results.pop() else {
        panic!("the scan does not end with damage");
    };
    assert_eq!(file, path);
    assert!((1..=flipped as u64).contains(&offset));
    let before: Rows = results.into_iter().map(Result::unwrap).collect();
    assert!(!before.is_empty() && rows.starts_with(&before));
}
