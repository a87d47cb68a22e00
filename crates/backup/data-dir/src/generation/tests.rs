//! Every replacement with a crash before each change, on directories that release d2d9676e wrote
//! (`tools/previous-layouts`).

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::BTreeMap;
use std::fs;
use std::process::Command;

use tempfile::TempDir;

use super::*;
use crate::barrier::MARKER;
use crate::files::crash;
use crate::{
    Activation, Adopted, DataDir, FenceRecord, Incarnation, Owner, RestoreMarker, RestoreTarget,
    RoleChange, Stage, StandbyRecord, Switch, migrations,
};

const TESTDATA: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../testdata");

/// The hashes of files, by path.
type Files = BTreeMap<String, blake3::Hash>;

fn unpack(layout: &str) -> (TempDir, Places) {
    let root = tempfile::tempdir().unwrap();
    let archive = format!("{TESTDATA}/layouts/d2d9676e.tar.gz");
    let mut tar = Command::new("tar");
    tar.args(["-xzf", &archive, &format!("./{layout}")]);
    assert!(tar.current_dir(&root).status().unwrap().success());
    let data = root.path().join(layout);
    fs::write(data.join("unknown"), "stays").unwrap();
    let index = Some(data.join("index"));
    (root, Places { data, index })
}

/// Leaves out the files with sections.
fn content(folder: &Path) -> Files {
    let mut files = Files::new();
    for name in names(folder).unwrap() {
        let path = folder.join(&name);
        if path.is_dir() {
            // What is set aside is named after the time.
            let name = if folder.ends_with(ASIDE) { "id" } else { &name };
            let below = content(&path).into_iter();
            files.extend(below.map(|(path, hash)| (format!("{name}/{path}"), hash)));
        } else if name == KeptIdentity::NAME || !name.contains(".json") && !name.contains(".lock") {
            let head = io::Read::take(fs::File::open(path).unwrap(), 4096);
            files.insert(
                name,
                blake3::Hasher::new()
                    .update_reader(head)
                    .unwrap()
                    .finalize(),
            );
        }
    }
    files
}

fn sections(folder: &Path) -> Sections {
    Sections::read(folder).unwrap()
}

/// What a broker does before it opens the directory.
fn start(places: &Places) -> Result<(), RestoreError> {
    places.recover()?;
    if let DataDirState::Standby(record) = inspect_data_dir(&places.data)? {
        places.change_role(&record)?;
    }
    match places.switch()? {
        Some(switch) if switch.stage != Stage::Placed => places.complete(switch),
        _ => Ok(()),
    }
}

/// Checks that a start after `decide` has the same result wherever it crashes, and returns it.
fn start_with_crashes(layout: &str, decide: impl Fn(&Places)) -> (TempDir, Places) {
    let state = |places: &Places| {
        let kept = places
            .kept()
            .unwrap()
            .into_iter()
            .map(|kept| places.data.join(KEPT).join(kept.id));
        let aside = places
            .aside_ids()
            .unwrap()
            .into_iter()
            .map(|id| places.aside(&id).data);
        let all = kept.chain(aside).chain([places.data.clone()]);
        (
            content(&places.data),
            Vec::from_iter(all.map(|folder| sections(&folder))),
        )
    };
    let (root, whole) = unpack(layout);
    decide(&whole);
    let before = state(&whole);
    start(&whole).unwrap();
    let after = state(&whole);
    for changes in 0.. {
        let (_root, places) = unpack(layout);
        decide(&places);
        let has_crashed = crash::after(changes, || start(&places));
        let (control, found) = (Control::read(&places.data).unwrap(), state(&places));
        if control.is_changing() {
            assert!(DataDir::open(&places.data).is_err());
        } else {
            assert!(found == before || found == after, "{changes}: {found:?}");
        }
        crash::after(1, || start(&places));
        start(&places).unwrap();
        assert_eq!(state(&places), after, "after {changes} changes");
        assert!(barrier::exists(&places.data));
        if !has_crashed {
            assert!(changes > 1);
            break;
        }
    }
    (root, whole)
}

fn marker(places: &Places) -> RestoreMarker {
    match inspect_data_dir(&places.data).unwrap() {
        DataDirState::Restored(marker) => marker,
        other => panic!("{other:?}"),
    }
}

fn kept(places: &Places) -> PathBuf {
    places.data.join(KEPT).join(&places.kept().unwrap()[0].id)
}

fn decide_undo(places: &Places, id: &str) {
    let undone = places.kept().unwrap().remove(0).id;
    let switch = Switch {
        id: id.to_owned(),
        stage: Stage::Keeping,
        incarnation: places.incarnation_before(&undone).unwrap().unwrap(),
        decided_by: 0,
        undone: Some(undone),
        takes_store: true,
    };
    places.note(&switch).unwrap();
}

fn keep_identity(places: &Places, id: &str) {
    let (restore_id, snapshot) = (id.to_owned(), String::new());
    places
        .keep(&KeptIdentity {
            restore_id,
            snapshot,
        })
        .unwrap();
}

fn decide_seal(places: &Places, has_state: bool) {
    let Some(Role::Standby(mut record)) = sections(&unpack("sealing").1.data).role else {
        panic!("it is not a standby");
    };
    if let Some(RoleChange::Seal { marker, .. }) = &mut record.change {
        marker.partitions.retain(|_| has_state);
    }
    record.write(&places.data).unwrap();
}

#[test]
fn interrupted_switch_of_an_earlier_release_is_completed() {
    let (_root, restored) = unpack("restored");
    let stores = content(&unpack("keeping").1.next().join(PARTITIONS));
    for layout in ["keeping", "placing"] {
        let (_root, places) = start_with_crashes(layout, |_| {});
        assert_eq!(marker(&places).incarnation, marker(&restored).incarnation);
        assert_eq!(content(&places.data.join(PARTITIONS)), stores);
        assert_eq!(content(&kept(&places)), content(&kept(&restored)));
        assert_eq!(sections(&kept(&places)), sections(&kept(&restored)));
        assert_eq!(
            (places.store_owner(), places.switch().unwrap()),
            (None, None)
        );
    }
}

#[test]
fn undo_exchanges_generations_and_can_be_undone() {
    let (_root, original) = unpack("restored");
    let (_root, places) = start_with_crashes("restored", |places| {
        keep_identity(places, "undo");
        decide_undo(places, "undo");
    });
    assert_eq!(
        sections(&places.data).take_generation(),
        sections(&kept(&original))
    );
    assert_eq!(
        content(&places.data.join("log")),
        content(&kept(&original).join("log"))
    );
    assert_eq!(places.switch().unwrap().unwrap().stage, Stage::Placed);

    decide_undo(&places, &original.kept().unwrap()[0].id);
    start(&places).unwrap();
    places.forget().unwrap();
    let mut found = content(&places.data);
    found.retain(|path, _| !(path.starts_with(KEPT) && path.ends_with(KeptIdentity::NAME)));
    assert_eq!(found, content(&original.data));
    assert_eq!(sections(&places.data), sections(&original.data));

    keep_identity(&places, "third");
    decide_undo(&places, "third");
    start(&places).unwrap();
    assert_eq!(
        KeptIdentity::read(&places.data)
            .unwrap()
            .unwrap()
            .restore_id,
        "third"
    );
    assert_eq!(places.current_generation().unwrap(), 3);
}

#[test]
fn switch_to_a_missing_generation_changes_nothing() {
    let (_root, places) = unpack("restored");
    decide_undo(&places, "undo");
    places.let_go(&places.kept().unwrap()[0].id).unwrap();
    let before = content(&places.data);
    assert!(
        before
            .keys()
            .all(|path| !path.contains(KEPT) && !path.contains(DISCARDED))
    );
    assert!(start(&places).is_err());
    assert_eq!(content(&places.data), before);
}

#[test]
fn promotion_installs_the_stores_unless_the_broker_joins() {
    for (layout, has_state) in [("standby", true), ("sealing", true), ("standby", false)] {
        let (_root, places) = start_with_crashes(layout, |places| decide_seal(places, has_state));
        let data = DataDir::open(&places.data).unwrap();
        assert!(data.restored().is_some() && places.store_owner().is_some());
        assert_eq!(
            (data.has(1), places.generation(1).exists()),
            (has_state, !has_state)
        );
    }
}

#[test]
fn adoption_keeps_only_stores_and_replaced_generations() {
    let (_root, places) = start_with_crashes("adopting", |_| {});
    let found = sections(&places.data);
    assert_eq!(
        (found.owner, found.store_owner, found.fence),
        (None, None, None)
    );
    assert!(found.activation.is_some() && !places.data.join("log").exists());
    let aside = places.aside(&places.aside_ids().unwrap()[0]);
    let (_original_root, original) = unpack("adopting");
    assert_eq!(content(&kept(&aside)), content(&kept(&original)));
    assert_eq!(sections(&kept(&aside)), sections(&kept(&original)));
    decide_seal(&places, true);
    start(&places).unwrap();
    assert_eq!(names(&places.data.join(PARTITIONS)).unwrap(), ["1"]);
}

#[test]
fn reset_and_forced_adoption_set_everything_aside() {
    let (_root, original) = unpack("restored");
    let adoption = StandbyRecord {
        adopted: Some(Adopted {
            handover: None,
            partition_count: 1,
            marker: Some(marker(&original)),
        }),
        change: Some(RoleChange::Adopt {
            id: "id".to_owned(),
            keeps_previous: true,
        }),
        ..StandbyRecord::new(String::new(), 1)
    };
    let next = RestoreMarker {
        incarnation: Incarnation([7; 16]),
        ..marker(&original)
    };
    let adopted = start_with_crashes("restored", |places| adoption.write(&places.data).unwrap());
    let reset = start_with_crashes("restored", |places| {
        places
            .begin_empty(Reset {
                marker: Some(next.clone()),
                ..Reset::default()
            })
            .unwrap()
    });
    assert_eq!(marker(&reset.1), next);
    let moved =
        content(&original.data)
            .into_iter()
            .map(|(path, hash)| match path.strip_prefix("index/") {
                Some(rest) => (format!("index/set-aside/id/{rest}"), hash),
                None if path == "unknown" => (path, hash),
                None => (format!("set-aside/id/{path}"), hash),
            });
    let moved: Files = moved.collect();
    for (_root, places) in [adopted, reset] {
        assert_eq!(content(&places.data), moved);
        let aside = places.aside(&places.aside_ids().unwrap()[0]);
        assert_eq!(
            sections(&aside.data),
            sections(&original.data).take_generation()
        );
    }
}

#[test]
fn offline_restore_is_whole_or_interrupted_after_a_crash() {
    let marker = marker(&unpack("restored").1);
    for changes in 0.. {
        let root = tempfile::tempdir().unwrap();
        let places = Places {
            data: root.path().to_owned(),
            index: None,
        };
        let restore = || match RestoreTarget::begin(root.path(), marker.point(), &marker.nonce)? {
            Some(target) => {
                fs::write(target.staging().join(PARTITIONS), "whole").unwrap();
                target.commit(&marker)
            }
            None => Ok(()),
        };
        let has_crashed = crash::after(changes, restore);
        // A child process of another test holds the lock between its fork and its exec.
        for name in names(root.path()).unwrap() {
            let file = fs::File::open(root.path().join(name)).unwrap();
            file.lock().and_then(|()| file.unlock()).unwrap();
        }
        assert!(DataDir::open(root.path()).is_err() || root.path().join(PARTITIONS).exists());
        restore().unwrap();
        start(&places).unwrap();
        assert_eq!(Vec::from_iter(content(root.path()).keys()), [PARTITIONS]);
        assert!(DataDir::open(root.path()).unwrap().restored().is_some());
        if !has_crashed {
            break;
        }
    }
}

/// Converts a directory with a crash before each change. No file and no section may differ.
fn convert_with_crashes(unpack: impl Fn() -> (TempDir, Places)) {
    let state = |places: &Places| {
        let ids = names(&places.data.join(KEPT)).unwrap().into_iter();
        let kept = ids.map(|id| places.data.join(KEPT).join(id));
        let all = kept.chain([places.data.clone()]);
        Vec::from_iter(all.map(|folder| (sections(&folder), content(&folder))))
    };
    for changes in 0.. {
        let (_root, places) = unpack();
        let before = state(&places);
        let has_crashed = crash::after(changes, || places.recover());
        assert_eq!(state(&places), before, "after {changes} changes");
        places.recover().unwrap();
        assert_eq!(state(&places), before, "after {changes} changes");
        let files = Command::new("find").arg(&places.data).output().unwrap();
        assert!(
            !String::from_utf8(files.stdout)
                .unwrap()
                .contains("owner.json")
        );
        assert!(!migrations::has_separate_files(&places.data));
        assert!(!crash::after(0, || places.recover()), "it happens once");
        if !has_crashed {
            break;
        }
    }
}

#[test]
fn standby_and_retired_generations_survive_their_conversion() {
    for layout in ["standby", "restored"] {
        convert_with_crashes(|| unpack(layout));
    }
}

#[test]
fn directory_of_every_release_survives_its_conversion() {
    for archive in fs::read_dir(format!("{TESTDATA}/previous")).unwrap() {
        let archive = archive.unwrap().path();
        convert_with_crashes(|| {
            let root = tempfile::tempdir().unwrap();
            let mut tar = Command::new("tar");
            tar.arg("-xzf")
                .arg(&archive)
                .args(["--exclude=data/log/*", "data"]);
            assert!(tar.current_dir(&root).status().unwrap().success());
            let data = root.path().join("data");
            (root, Places { data, index: None })
        });
    }
}

#[test]
fn directory_of_a_running_broker_is_not_converted() {
    let (_root, places) = unpack("restored");
    let running = fs::File::create(places.data.join(BROKER_LOCK)).unwrap();
    running.lock().unwrap();
    let error = places.recover().unwrap_err().to_string();
    assert!(error.contains("in use"), "{error}");
    assert!(migrations::has_separate_files(&places.data));
}

#[test]
fn concurrent_updates_of_sections_are_all_kept() {
    let (_root, Places { data, .. }) = unpack("restored");
    let _open = DataDir::open(&data).unwrap();
    std::thread::scope(|scope| {
        scope.spawn(|| {
            for _ in 0..50 {
                let mut fence = FenceRecord::read(&data).unwrap();
                fence.revision += 1;
                fence.write(&data).unwrap();
            }
        });
        for _ in 0..50 {
            let mut owner = Owner::read(&data).unwrap().unwrap();
            owner.node_id += 1;
            owner.write(&data).unwrap();
        }
    });
    assert_eq!(FenceRecord::read(&data).unwrap().revision, 50);
    assert_eq!(Owner::read(&data).unwrap().unwrap().node_id, 50);
}

#[test]
fn reset_keeps_a_fence_only_if_it_is_lifted() {
    for is_lifted in [false, true] {
        let fence = FenceRecord {
            revision: 7,
            is_lifted,
        };
        let (_root, places) = unpack("restored");
        fence.write(&places.data).unwrap();
        places.begin_empty(Reset::default()).unwrap();
        start(&places).unwrap();
        assert_eq!(sections(&places.data).fence, is_lifted.then_some(fence));
    }
}

#[cfg(target_os = "linux")]
#[test]
fn fence_is_written_again_after_the_reserve_was_released() {
    let (_root, Places { data, .. }) = unpack("restored");
    let _open = DataDir::open(&data).unwrap();
    std::os::unix::fs::symlink("/dev/full", data.join("control.json.tmp")).unwrap();
    let fence = FenceRecord {
        revision: 7,
        is_lifted: false,
    };
    fence.write(&data).unwrap();
    assert_eq!(FenceRecord::read(&data).unwrap(), fence);
}

#[test]
fn copy_is_told_from_a_moved_directory() {
    let (root, Places { data, .. }) = unpack("restored");
    let is_copy = |path: &Path| DataDir::open(path).unwrap().is_copy();
    assert!(!is_copy(&data));
    let [copy, moved] = ["copy", "moved"].map(|name| root.path().join(name));
    assert!(
        Command::new("cp")
            .arg("-a")
            .args([&data, &copy])
            .status()
            .unwrap()
            .success()
    );
    fs::rename(data, &moved).unwrap();
    assert_eq!(
        [is_copy(&moved), is_copy(&copy), is_copy(&copy)],
        [false, true, true]
    );
    crate::record_fingerprint(&copy).unwrap();
    assert!(!is_copy(&copy));
}

#[test]
fn incarnation_outlives_a_damaged_control_file() {
    let (_root, places) = unpack("restored");
    let before = marker(&places);
    places.recover().unwrap();
    fs::write(places.data.join(CONTROL), "{}").unwrap();
    let error = DataDir::open(&places.data).err().unwrap().to_string();
    assert!(error.contains("remove only this file"), "{error}");
    fs::remove_file(places.data.join(CONTROL)).unwrap();
    assert_eq!(marker(&places), before);
}

#[test]
fn control_file_of_version_1_is_read() {
    let golden = format!("{TESTDATA}/golden/control-v1.json");
    let (_root, places) = unpack("restored");
    decide_undo(&places, "undo");
    fs::copy(golden, places.data.join(CONTROL)).unwrap();
    places.recover().unwrap();
    assert!(kept(&places).ends_with("undo"));
    assert!(Activation::read(&places.data).unwrap().is_some());
}

#[test]
fn standby_record_of_version_1_is_read_unless_damaged() {
    let golden = fs::read_to_string(format!("{TESTDATA}/golden/standby-data-v1.json")).unwrap();
    let directory = tempfile::tempdir().unwrap();
    let read = |text: &str| {
        fs::write(directory.path().join(MARKER), text).unwrap();
        inspect_data_dir(directory.path())
    };
    assert!(matches!(read(&golden), Ok(DataDirState::Standby(record)) if record.generation == 1));
    assert!(read(&golden.replace("generation\":1", "generation\":2")).is_err());
}
