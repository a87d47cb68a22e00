//! A restore that is interrupted by a signal or by `kill -9`: no broker starts with its partial
//! data, and the next restore succeeds.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use crate::common::restorable::{
    Aside, chunks_of_state, contents_below, restore_and_go_on, with_backup,
};
use crate::common::{Place, Running, SKEP};

/// A restore of two partitions that hangs half-way: one of the chunks is a named pipe, and opening
/// it blocks forever.
struct Halfway {
    restoring: Running,
    pipe: PathBuf,
    chunk: Aside,
}

fn halfway(place: &Place) -> Halfway {
    let pipe = chunks_of_state(place).remove(0);
    let chunk = Aside::take([pipe.clone()]);
    let made = Command::new("mkfifo").arg(&pipe).status().unwrap();
    assert!(made.success());
    let mut command = place.command(SKEP);
    command.args(["restore", "--backupId=1"]);
    let mut restoring = Running::spawn_until(&mut command, "Starting to restore");
    for _ in 0..2 {
        restoring.await_line("restoring a partition");
    }
    Halfway {
        restoring,
        pipe,
        chunk,
    }
}

#[test]
fn cancelled_restore_is_50_and_leaves_the_directory_as_it_was() {
    for signal in ["TERM", "INT"] {
        let place = with_backup(2);
        let halfway = halfway(&place);
        // It stops although the store never responds.
        assert_eq!(halfway.restoring.signal(signal), Some(50));
        assert!(!place.data().exists());
        halfway.chunk.put_back();
        restore_and_go_on(&place);
    }
}

#[test]
fn killed_restore_blocks_the_broker_until_it_is_repeated() {
    let place = with_backup(2);
    let found = place.data().join("lost+found");
    fs::create_dir_all(&found).unwrap();
    fs::write(found.join("#1"), "what fsck has found").unwrap();
    let halfway = halfway(&place);
    halfway.restoring.kill();
    let left = contents_below(&place.data());
    assert!(
        left.contains_key(&place.data().join("restore-in-progress.json")),
        "{:?}",
        left.keys()
    );
    let (code, text) = place.fails(&["broker"]);
    assert_eq!(code, 3, "{text}");
    let says = "contains an interrupted restore. Run the restore again; it starts over";
    assert!(text.contains(says), "{text}");
    assert_eq!(contents_below(&place.data()), left, "the broker touched it");

    // The next restore fails as well: it removes the interrupted restore's files and keeps the
    // earlier ones.
    fs::remove_file(&halfway.pipe).unwrap();
    let (code, text) = place.fails(&["restore", "--backupId=1"]);
    assert_eq!(code, 21, "{text}");
    let left = contents_below(&place.data());
    assert!(left.keys().eq([&found.join("#1")]), "{:?}", left.keys());

    halfway.chunk.put_back();
    restore_and_go_on(&place);
    assert_eq!(
        fs::read_to_string(found.join("#1")).unwrap(),
        "what fsck has found"
    );
}

#[test]
fn concurrent_restore_is_46_and_leaves_the_first_alone() {
    let place = with_backup(2);
    let halfway = halfway(&place);
    // The pipe stays in place: the first restore may not have opened it yet.
    let (code, text) = place.fails(&["restore", "--backupId=1"]);
    assert_eq!(code, 46, "{text}");
    assert!(text.contains("another restore is running"), "{text}");
    let noted = place.data().join("restore-in-progress.json");
    assert!(noted.exists() && place.data().join("restoring-1").exists());
    assert_eq!(halfway.restoring.signal("TERM"), Some(50));
    assert!(!place.data().exists());
    halfway.chunk.put_back();
    restore_and_go_on(&place);
}
