//! Backups that are encrypted before they leave the broker.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;

use skep_blob::{LocalBlobStore, MasterKey, SealedStore, hidden_backups};

use crate::common::orders::{create, deploy, each_once};
use crate::common::restorable::contents_below;
use crate::common::{PAUSE, Place, TIMEOUT, repository};

const KEY_FILE: &str = "ZEEBE_BROKER_DATA_BACKUP_ENCRYPTION_KEYFILE";

/// A file with a key.
fn key(place: &Place, letter: char) -> String {
    let path = place.directory.path().join(format!("{letter}.key"));
    std::fs::write(&path, letter.to_string().repeat(64)).unwrap();
    path.to_str().unwrap().to_owned()
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(directory).unwrap();
    let paths = entries.map(|entry| entry.unwrap().path());
    paths
        .flat_map(|path| match path.is_dir() {
            true => files(&path),
            false => vec![path],
        })
        .collect()
}

#[test]
fn encrypted_backups_are_restored_after_the_key_has_changed() {
    let mut place = Place::new(2);
    let (old, new) = (key(&place, 'a'), key(&place, 'b'));
    place.set(KEY_FILE, &old);
    let broker = place.start();
    let order = repository().join("examples/order.bpmn");
    place.skep(&["deploy", order.to_str().unwrap()]);
    let variables = r#"{"item":"honeycomb"}"#;
    place.skep(&["start", "order", "--count", "10", "--variables", variables]);
    place.skep(&["backup", "take", "1", "--wait"]);
    broker.kill();

    let backups = place.directory.path().join("backups");
    for file in files(&backups) {
        let bytes = std::fs::read(&file).unwrap();
        let magic = bytes.starts_with(b"SKPE");
        assert!(magic, "{} is not encrypted", file.display());
    }

    let before = place.skep(&["backup", "keys"]);
    place.skep(&["backup", "keys", "--add", &new]);
    place.set(KEY_FILE, &new);
    let id = before.split_whitespace().next().unwrap();
    place.skep(&["backup", "keys", "--remove", id]);

    // Whoever has kept only the old key learns of it before the night when it is needed.
    place.set(KEY_FILE, &old);
    let (_, text) = place.fails(&["backup", "verify", "1"]);
    assert!(text.contains("no key opens the backups"), "{text}");

    place.variables.retain(|(name, _)| name != KEY_FILE);
    for command in [
        &["backup", "list", "--store"][..],
        &["restore", "--dry-run"],
    ] {
        let (_, text) = place.fails(command);
        assert!(text.contains("none is configured"), "{text}");
    }

    place.set(KEY_FILE, &new);
    place.skep(&["backup", "verify", "1"]);
    place.lose_data();
    place.skep(&["restore", "--backupId=1"]);
    let broker = place.start();
    let worked = place.skep(&["work", "payment", "--idle", "2s"]);
    assert!(worked.contains("Completed 10 jobs"), "{worked}");
    assert_eq!(broker.stop(), Some(0));
}

fn copy(from: &Path, to: &Path) {
    for file in files(from) {
        let target = to.join(file.strip_prefix(from).unwrap());
        std::fs::create_dir_all(target.parent().unwrap()).unwrap();
        std::fs::copy(file, target).unwrap();
    }
}

/// Release 6db3a4c5 wrote the store: three instances in backup 2, and two more in the log archive.
#[test]
fn a_released_store_is_restored_and_its_key_is_revoked() {
    let mut place = Place::new(1);
    let backups = place.directory.path().join("backups");
    copy(
        &repository().join("testdata/golden/sealed-store-v1"),
        &backups,
    );
    let [old, new, spare] = ['b', 'c', 'd'].map(|letter| key(&place, letter));
    place.set(KEY_FILE, &old);
    let before = contents_below(&backups);
    let listed = place.skep(&["backup", "keys"]);
    place.skep(&["backup", "list", "--store"]);
    place.skep(&["restore"]);
    assert!(contents_below(&backups) == before && !backups.join(".staging").exists());
    place.skep(&["backup", "rehearse", "2"]);
    let mut after = contents_below(&backups);
    let is_record = |path: &Path| path.iter().any(|part| part == "rehearsals");
    assert_eq!(after.extract_if(.., |path, _| is_record(path)).count(), 1);
    assert!(after == before);

    let mut broker = place.start();
    broker.line("random data key");
    for key in [&new, &spare] {
        place.skep(&["backup", "keys", "--add", key]);
    }
    assert_eq!(broker.stop(), Some(0));
    place.set(KEY_FILE, &new);
    let broker = place.start();
    let worked = place.skep(&["work", "payment", "--idle", "2s"]);
    assert!(worked.contains("Completed 5 jobs"), "{worked}");
    place.take_backup(10);
    let (rings, stolen) = (
        backups.join("sealed-keys"),
        place.directory.path().join("stolen"),
    );
    copy(&rings, &stolen);
    let id = listed.split_whitespace().next().unwrap();
    let (_, text) = place.fails(&["backup", "keys", "--remove", id]);
    assert!(text.contains("--keep"), "{text}");
    place.skep(&["backup", "keys", "--remove", id, "--keep", &spare]);
    place.take_backup(20);
    broker.kill();
    place.set(KEY_FILE, &spare);
    for id in ["2", "20"] {
        place.skep(&["backup", "verify", id]);
    }

    std::fs::remove_dir_all(&rings).unwrap();
    copy(&stolen, &rings);
    place.set(KEY_FILE, &old);
    let (_, text) = place.fails(&["backup", "verify", "20"]);
    assert!(text.contains("not in the key ring"), "{text}");
}

/// Whether the view without a key, and that with the key `a`, hides newer backups.
fn hides(backups: &Path) -> [bool; 2] {
    let plain = LocalBlobStore::at(backups);
    let sealed = SealedStore::new(
        Arc::new(plain.clone()),
        MasterKey::parse(&"a".repeat(64)).unwrap(),
    );
    let runtime = tokio::runtime::Builder::new_current_thread()
        .build()
        .unwrap();
    [hidden_backups(&plain), hidden_backups(&sealed)]
        .map(|hidden| runtime.block_on(hidden).unwrap().is_some())
}

#[test]
fn a_broker_without_the_key_writes_only_if_allowed() {
    let mut place = Place::new(1);
    let backups = place.directory.path().join("backups");
    let back_up = |place: &Place, id| {
        let broker = place.start();
        place.take_backup(id);
        place.skep(&["backup", "verify", &id.to_string()]);
        assert_eq!(broker.stop(), Some(0));
    };
    back_up(&place, 10);
    place.set(KEY_FILE, &key(&place, 'a'));
    place.fails(&["backup", "delete", "10", "--store"]);
    assert!(!backups.join("sealed-keys").exists());
    back_up(&place, 20);
    assert_eq!(hides(&backups), [true, false]);

    place.variables.retain(|(name, _)| name != KEY_FILE);
    let before = contents_below(&backups);
    let broker = place.start();
    let end = Instant::now() + TIMEOUT;
    while !place.get("/actuator/health").1.contains("allowUnencrypted") {
        assert!(Instant::now() < end, "health does not name the problem");
        std::thread::sleep(PAUSE);
    }
    let (_, text) = place.fails(&["backup", "take", "30", "--wait"]);
    assert!(text.contains("none is configured"), "{text}");
    assert!(contents_below(&backups) == before);
    place.skep(&["backup", "delete", "10"]);
    assert_eq!(broker.stop(), Some(0));

    place.set(
        "ZEEBE_BROKER_DATA_BACKUP_ENCRYPTION_ALLOWUNENCRYPTED",
        "true",
    );
    back_up(&place, 40);
    assert_eq!(hides(&backups), [false, true]);
}

#[test]
fn undo_to_data_from_before_the_encryption_keeps_the_store() {
    let mut place = Place::new(1);
    let broker = place.start();
    deploy(&place);
    let earlier = create(&place, 2);
    place.take_backup(1);
    let created = earlier.and(create(&place, 3));
    place.insist(&["restore", "cluster", "--backupId=1", "--yes"]);
    assert_eq!(broker.stop(), Some(0));

    place.set(KEY_FILE, &key(&place, 'a'));
    let broker = place.start();
    place.take_backup(2);
    place.insist(&["restore", "undo", "--yes"]);
    place.take_backup(3);
    broker.kill();

    place.lose_data();
    place.skep(&["restore"]);
    let _broker = place.start();
    assert_eq!(each_once(&created, &place), 5);
}
