//! Intact table files in the wrong place: swapped ones, older ones, or those of another store.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod common;

use std::fs;
use std::path::{Path, PathBuf};

use common::{Content, batch, content_after, open, read_all, write};
use skep_state::{Read, StateError, Store};
use skep_store::{Compact, PartitionStore, StoreError, StoreOptions};

const SIZE: u64 = 150;
const GENERATIONS: u64 = 6;

/// Creates a store with some overlapping tables.
fn build(directory: &Path) {
    let store = open(directory);
    for generation in 1..=GENERATIONS {
        write(&store, &batch(generation, SIZE), "meta").unwrap();
        if generation == 3 {
            while store.compact().unwrap() {}
        }
    }
}

fn tables(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory.join("tree/tables")).unwrap();
    let mut tables: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
    tables.sort();
    tables
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        match entry.path().is_dir() {
            true => copy(&entry.path(), &target),
            false => drop(fs::copy(entry.path(), target).unwrap()),
        }
    }
}

fn swap(one: &Path, other: &Path) {
    let aside = one.with_extension("aside");
    fs::rename(one, &aside).unwrap();
    fs::rename(other, one).unwrap();
    fs::rename(aside, other).unwrap();
}

/// The error that opening a damaged store returns.
fn refusal(directory: &Path) -> String {
    match PartitionStore::open(directory, &StoreOptions::default()) {
        Err(StoreError::State(error @ StateError::Corrupt { .. })) => error.to_string(),
        Err(error) => panic!("{error}"),
        Ok(_) => panic!("it opened"),
    }
}

fn is_whole(directory: &Path) {
    let expected: Content = content_after(GENERATIONS, SIZE);
    assert_eq!(read_all(&open(directory)).unwrap(), expected);
}

#[test]
fn two_swapped_tables_are_noticed_with_and_without_prints() {
    let place = tempfile::tempdir().unwrap();
    build(place.path());
    let tables = tables(place.path());
    assert!(tables.len() > 2, "{tables:?}");
    for has_prints in [true, false] {
        if !has_prints {
            fs::remove_file(place.path().join("TABLES")).unwrap();
        }
        swap(&tables[0], &tables[1]);
        let said = refusal(place.path());
        assert!(said.contains("lies in its place"), "{said}");
        let named = tables[..2]
            .iter()
            .any(|table| said.contains(table.to_str().unwrap()));
        assert!(named, "{said}");
        swap(&tables[0], &tables[1]);
        is_whole(place.path());
    }
}

/// The file has the right number, and all its checksums match.
#[test]
fn a_table_of_another_store_is_noticed_with_and_without_prints() {
    let [place, other] = [0, 1].map(|_| tempfile::tempdir().unwrap());
    build(place.path());
    build(other.path());
    for (at, table) in tables(place.path()).iter().enumerate() {
        let sound = fs::read(table).unwrap();
        fs::copy(&tables(other.path())[at], table).unwrap();
        let said = refusal(place.path());
        assert!(said.contains("another file lies in its place"), "{said}");
        let prints = place.path().join("TABLES");
        let kept = fs::read(&prints).unwrap();
        fs::remove_file(&prints).unwrap();
        let said = refusal(place.path());
        assert!(said.contains("not the file that was written"), "{said}");
        fs::write(&prints, kept).unwrap();
        fs::write(table, sound).unwrap();
        is_whole(place.path());
    }
}

#[test]
fn store_restored_from_an_older_copy_is_accepted() {
    let [place, older] = [0, 1].map(|_| tempfile::tempdir().unwrap());
    build(place.path());
    copy(place.path(), older.path());
    let store = open(place.path());
    write(&store, &batch(GENERATIONS + 1, SIZE), "later").unwrap();
    drop(store);
    // The files alone, or together with their fingerprints.
    fs::remove_dir_all(place.path().join("tree")).unwrap();
    copy(&older.path().join("tree"), &place.path().join("tree"));
    is_whole(place.path());
    is_whole(older.path());
}

/// Some damage is found only when it is read. The next start must not serve requests until it is
/// repaired.
#[test]
fn damaged_store_is_refused_until_it_is_repaired() {
    let place = tempfile::tempdir().unwrap();
    build(place.path());
    let table = tables(place.path()).remove(0);
    let sound = fs::read(&table).unwrap();
    let mut damaged = sound.clone();
    damaged[100] ^= 1;
    fs::write(&table, damaged).unwrap();
    let store = open(place.path());
    read_all(&store).unwrap_err();
    drop(store);
    let said = refusal(place.path());
    assert!(said.contains(table.to_str().unwrap()), "{said}");
    fs::write(&table, sound).unwrap();
    is_whole(place.path());
}

/// Writes to removed files are lost, and the files that replaced them must not be touched.
#[test]
fn store_stops_writing_when_its_directory_is_replaced() {
    let [place, other] = [0, 1].map(|_| tempfile::tempdir().unwrap());
    let directory = place.path().join("store");
    build(&directory);
    build(other.path());
    let store = open(&directory);
    fs::remove_dir_all(&directory).unwrap();
    copy(other.path(), &directory);
    let error = write(&store, &batch(GENERATIONS + 1, SIZE), "later").unwrap_err();
    assert!(error.to_string().contains("its files are gone"), "{error}");
    assert_eq!(store.get(b"any").unwrap_err(), error);
    drop(store);
    is_whole(&directory);
    assert_eq!(open(&directory).meta().unwrap().unwrap(), "meta");
}
