//! Backups that are encrypted before they leave the broker.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::path::{Path, PathBuf};

use crate::common::{Place, repository};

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
