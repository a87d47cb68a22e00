//! The data directory is either restored completely or left unchanged.
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicU32, Ordering};

use skep_backup::*;
use skep_data_dir::*;
use skep_protocol::CutId;

fn marker(backup: u64) -> RestoreMarker {
    RestoreMarker {
        backup_id: BackupId::new(backup),
        cut: 0,
        timeline: None,
        cluster_id: "test".into(),
        incarnation: Incarnation::derive(BackupId::new(backup), "checksum", ""),
        nonce: String::new(),
        partition_count: 2,
        message_partitions: None,
        partitions: vec![PartitionId(1)],
        added_partitions: 0,
        restored_at_ms: 5,
        started_at_ms: None,
        key_ceiling: 0,
        next_timeline: 0,
        layout: None,
        newest_ms: None,
    }
}

fn restore(path: &Path, backup: u64) {
    let target = RestoreTarget::begin(path, BackupId::new(backup), "")
        .unwrap()
        .unwrap();
    fs::create_dir_all(target.staging().join("partitions/1")).unwrap();
    fs::write(target.staging().join("partitions/1/data"), "content").unwrap();
    target.commit(&marker(backup)).unwrap();
}

fn entries(path: &Path) -> Vec<String> {
    let mut names: Vec<_> = fs::read_dir(path)
        .unwrap()
        .map(|e| e.unwrap().file_name().into_string().unwrap())
        .collect();
    names.sort();
    names
}

#[test]
fn a_restore_moves_everything_into_place_and_writes_its_marker() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("data");
    restore(&path, 7);
    assert_eq!(
        entries(&path),
        ["control.json", "partitions", "restore-marker.json"]
    );
    assert_eq!(
        inspect_data_dir(&path).unwrap(),
        DataDirState::Restored(marker(7))
    );
}

#[test]
fn repeated_restore_changes_nothing_and_another_id_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    restore(dir.path(), 7);
    fs::write(dir.path().join("written-by-the-broker"), "").unwrap();
    assert!(
        RestoreTarget::begin(dir.path(), BackupId::new(7), "")
            .unwrap()
            .is_none()
    );
    let e = RestoreTarget::begin(dir.path(), BackupId::new(8), "").unwrap_err();
    assert_eq!(e.exit_code(), 42, "{e}");
    assert_eq!(
        entries(dir.path()),
        [
            "control.json",
            "partitions",
            "restore-marker.json",
            "written-by-the-broker"
        ]
    );
}

#[test]
fn a_directory_with_something_in_it_is_refused_untouched() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join(".hidden"), "precious").unwrap();
    let e = RestoreTarget::begin(dir.path(), BackupId::new(7), "").unwrap_err();
    assert_eq!(e.exit_code(), 40);
    assert!(e.to_string().contains(".hidden"), "{e}");
    assert_eq!(fs::read(dir.path().join(".hidden")).unwrap(), b"precious");
    let file = dir.path().join(".hidden");
    assert_eq!(
        RestoreTarget::begin(&file, BackupId::new(7), "")
            .unwrap_err()
            .exit_code(),
        41
    );
}

#[test]
fn an_aborted_restore_leaves_the_directory_as_it_was() {
    let dir = tempfile::tempdir().unwrap();
    let absent = dir.path().join("absent");
    RestoreTarget::begin(&absent, BackupId::new(7), "")
        .unwrap()
        .unwrap()
        .abort()
        .unwrap();
    assert!(!absent.exists());
    let mounted = dir.path().join("mounted");
    fs::create_dir_all(mounted.join("lost+found")).unwrap();
    let target = RestoreTarget::begin(&mounted, BackupId::new(7), "")
        .unwrap()
        .unwrap();
    fs::write(target.staging().join("half"), "x").unwrap();
    target.abort().unwrap();
    assert_eq!(entries(&mounted), ["lost+found"]);
}

#[test]
fn an_interrupted_restore_is_recognised_and_started_over() {
    let dir = tempfile::tempdir().unwrap();
    let target = RestoreTarget::begin(dir.path(), BackupId::new(7), "")
        .unwrap()
        .unwrap();
    fs::write(target.staging().join("half"), "x").unwrap();
    // The process was killed while it moved the entries into place: one entry is there already.
    fs::write(dir.path().join("moved"), "x").unwrap();
    drop(target);
    assert_eq!(
        inspect_data_dir(dir.path()).unwrap(),
        DataDirState::Interrupted
    );
    restore(dir.path(), 8);
    assert_eq!(
        entries(dir.path()),
        ["control.json", "partitions", "restore-marker.json"]
    );
}

#[test]
fn restore_killed_while_writing_its_first_file_is_started_over() {
    let dir = tempfile::tempdir().unwrap();
    fs::create_dir(dir.path().join("lost+found")).unwrap();
    fs::write(dir.path().join("restore-in-progress.json"), "{").unwrap();
    assert_eq!(
        inspect_data_dir(dir.path()).unwrap(),
        DataDirState::Interrupted
    );
    restore(dir.path(), 7);
    assert_eq!(
        entries(dir.path()),
        [
            "control.json",
            "lost+found",
            "partitions",
            "restore-marker.json"
        ]
    );
}

#[test]
fn of_two_restores_into_one_directory_the_second_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    for existed in [false, true] {
        let path = dir.path().join(existed.to_string());
        if existed {
            fs::create_dir(&path).unwrap();
        }
        let first = RestoreTarget::begin(&path, BackupId::new(7), "")
            .unwrap()
            .unwrap();
        fs::write(first.staging().join("content"), "x").unwrap();
        for second in [7, 8] {
            let e = RestoreTarget::begin(&path, BackupId::new(second), "").unwrap_err();
            assert_eq!(e.exit_code(), 46, "{e}");
        }
        first.commit(&marker(7)).unwrap();
        assert_eq!(
            entries(&path),
            ["content", "control.json", "restore-marker.json"]
        );
        let again = RestoreTarget::begin(&path, BackupId::new(7), "").unwrap();
        assert!(again.is_none());
    }
}

/// Of many restores that begin at once, one continues; after it has given up, the next one can.
#[test]
fn only_one_of_concurrent_restores_works_on_a_directory() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("data");
    let at_work = AtomicU32::new(0);
    let begun = AtomicU32::new(0);
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                for _ in 0..50 {
                    let target = match RestoreTarget::begin(&path, BackupId::new(7), "") {
                        Ok(target) => target.unwrap(),
                        // Refused, or the other restore was just removing its files.
                        Err(e) => {
                            assert!([40, 44, 46].contains(&e.exit_code()), "{e}");
                            continue;
                        }
                    };
                    assert_eq!(at_work.fetch_add(1, Ordering::SeqCst), 0);
                    fs::write(target.staging().join("content"), "x").unwrap();
                    begun.fetch_add(1, Ordering::SeqCst);
                    at_work.fetch_sub(1, Ordering::SeqCst);
                    target.abort().unwrap();
                }
            });
        }
    });
    assert!(begun.into_inner() > 0);
    restore(&path, 7);
}

#[test]
fn restore_that_cannot_commit_leaves_the_directory_as_it_was() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("data");
    for existed in [false, true] {
        if existed {
            fs::create_dir(&path).unwrap();
        }
        let target = RestoreTarget::begin(&path, BackupId::new(7), "")
            .unwrap()
            .unwrap();
        fs::write(target.staging().join("content"), "x").unwrap();
        // A directory with this name prevents the marker from being written.
        fs::create_dir(path.join("restore-marker.json.tmp")).unwrap();
        let e = target.commit(&marker(7)).unwrap_err();
        assert_eq!(e.exit_code(), 44, "{e}");
        assert_eq!(path.exists(), existed);
        assert!(!existed || entries(&path).is_empty());
    }
}

#[test]
fn a_kill_between_marker_and_clean_up_counts_as_success() {
    let dir = tempfile::tempdir().unwrap();
    restore(dir.path(), 7);
    fs::write(dir.path().join("restore-in-progress.json"), "").unwrap();
    assert_eq!(
        inspect_data_dir(dir.path()).unwrap(),
        DataDirState::Restored(marker(7))
    );
    assert!(
        RestoreTarget::begin(dir.path(), BackupId::new(7), "")
            .unwrap()
            .is_none()
    );
    assert_eq!(
        entries(dir.path()),
        ["control.json", "partitions", "restore-marker.json"]
    );
}

#[test]
fn damaged_control_file_is_reported_and_nothing_is_removed() {
    let dir = tempfile::tempdir().unwrap();
    restore(dir.path(), 7);
    fs::write(dir.path().join("control.json"), "{}").unwrap();
    assert_eq!(
        RestoreTarget::begin(dir.path(), BackupId::new(7), "")
            .unwrap_err()
            .exit_code(),
        43
    );
    assert_eq!(
        entries(dir.path()),
        ["control.json", "partitions", "restore-marker.json"]
    );
}

#[test]
fn incarnation_depends_on_backup_id_checksum_and_nonce() {
    let derive = |id, checksum, nonce| Incarnation::derive(BackupId::new(id), checksum, nonce);
    assert_eq!(derive(7, "c", "n"), derive(7, "c", "n"));
    let others = [
        derive(8, "c", "n"),
        derive(7, "d", "n"),
        derive(7, "c", "m"),
        derive(7, "cn", ""),
    ];
    assert!(others.iter().all(|other| *other != derive(7, "c", "n")));
}

/// The nodes of the first restore of a backup must not join those of a second restore of the same
/// backup.
#[test]
fn restore_over_one_with_another_nonce_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let begin = |nonce| RestoreTarget::begin(dir.path(), BackupId::new(7), nonce);
    let restored = RestoreMarker {
        incarnation: Incarnation::derive(BackupId::new(7), "checksum", "again"),
        nonce: "again".to_owned(),
        ..marker(7)
    };
    begin("again").unwrap().unwrap().commit(&restored).unwrap();
    assert!(begin("again").unwrap().is_none());
    for other in ["", "once more"] {
        let refused = begin(other).unwrap_err();
        assert_eq!(refused.exit_code(), 42, "{refused}");
    }
    assert_ne!(restored.incarnation, marker(7).incarnation);
}

/// A cluster that prepares to go back works on until then.
#[test]
fn a_restored_cluster_begins_with_its_first_start() {
    let dir = tempfile::tempdir().unwrap();
    restore(dir.path(), 7);
    let found = || match inspect_data_dir(dir.path()).unwrap() {
        DataDirState::Restored(marker) => marker,
        other => panic!("{other:?}"),
    };
    let mut marker = found();
    assert_eq!(marker.started_at_ms, None);
    marker.note_start(dir.path(), 60_000).unwrap();
    assert_eq!(found().started_at_ms, Some(60_000));
    assert_eq!(found().incarnation, marker.incarnation);
}

fn point(backup: u64, cut: i64) -> RestorePoint {
    let (backup, cut) = (BackupId::new(backup), CutId(cut));
    RestorePoint { backup, cut }
}

fn marker_of_moment(backup: u64, cut: i64) -> RestoreMarker {
    RestoreMarker {
        cut,
        timeline: Some("a".to_owned()),
        incarnation: Incarnation::of_moment(point(backup, cut), "a", ""),
        ..marker(backup)
    }
}

#[test]
fn restore_of_another_moment_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let begin = |backup, cut| RestoreTarget::begin(dir.path(), point(backup, cut), "");
    let cut = 1_766_063_000_512;
    let target = begin(7, cut).unwrap().unwrap();
    target.commit(&marker_of_moment(7, cut)).unwrap();
    assert!(begin(7, cut).unwrap().is_none());
    for (backup, cut) in [(7, cut + 1), (6, cut), (7, 0)] {
        let refused = begin(backup, cut).unwrap_err();
        assert_eq!(refused.exit_code(), 42, "{refused}");
        let found = "from the moment 2025-12-18T13:03:20.512Z, not from";
        assert!(refused.to_string().contains(found), "{refused}");
    }
    let found = inspect_data_dir(dir.path()).unwrap();
    assert_eq!(found, DataDirState::Restored(marker_of_moment(7, cut)));
}

#[test]
fn brokers_with_different_moments_refuse_each_other() {
    let derive = |point, timeline, nonce| Incarnation::of_moment(point, timeline, nonce);
    let one = derive(point(7, 5), "a", "n");
    assert_eq!(one, derive(point(7, 5), "a", "n"));
    let others = [
        derive(point(7, 6), "a", "n"),
        derive(point(8, 5), "a", "n"),
        derive(point(7, 5), "b", "n"),
        derive(point(7, 5), "a", "m"),
        derive(point(7, 5), "an", ""),
        Incarnation::derive(BackupId::new(7), "a", "n"),
    ];
    assert!(others.iter().all(|other| *other != one));
}

/// A marker that release 0.1.0 has written.
#[test]
fn marker_without_a_moment_is_one_of_a_backup() {
    let dir = tempfile::tempdir().unwrap();
    restore(dir.path(), 7);
    let text = fs::read_to_string(dir.path().join("restore-marker.json")).unwrap();
    assert!(
        !text.contains("cut") && !text.contains("timeline"),
        "{text}"
    );
}
