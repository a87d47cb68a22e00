//! The switch of a running cluster's data directory to other content, and back: a state machine over
//! files. `docs/internals/formats/in-place-restore.md`.
//!
//! ```text
//! {data}/in-place-restore.json   from when this broker has promised to switch until it has
//! {data}/next-restore/           what the switch puts into place
//! {data}/before-restore/{id}/    what was there before, until an operator lets it go
//! ```
//!
//! # Invariants
//! - What comes next follows from the file and from what lies where: [`next_step`] knows nothing
//!   else. Each step is durable before the next one. So a crash at any point goes on where it was.
//! - Nothing is deleted but empty folders: old content is moved away whole before any new content
//!   is moved into place.
//! - Settings of operators, documents of users and unknown files stay where they are.

use std::path::{Path, PathBuf};
use std::{fs, io};

use serde::{Deserialize, Serialize};
use skep_backup::document::Format;
use skep_backup::{RestoreError, document};

use crate::identity::{IdentityFile, KeptIdentity};
use crate::marker::Incarnation;
use crate::target::{
    DataDirState, disk, inspect_data_dir, read_optional, remove_file, sync_dir, write_synced,
};

pub(crate) const STATE: &str = "in-place-restore.json";
pub(crate) const NEXT: &str = "next-restore";
pub(crate) const KEPT: &str = "before-restore";
pub(crate) const STORE_KEY: &str = "backup-store.json";

const FORMAT: Format = Format {
    name: "skep-in-place-restore",
    version: 1,
};

/// What a data directory's content consists of. Everything else there stays in place.
pub(crate) const CONTENT: [&str; 7] = [
    "log",
    "log.synced",
    "partitions",
    "owner.json",
    STORE_KEY,
    "restore-marker.json",
    KeptIdentity::NAME,
];
/// With what the names of an index's folders begin, in the directory of the indexes.
pub(crate) const INDEX: &str = "partition-";

/// How far a switch is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Stage {
    /// The broker has promised to switch if the deciding broker does.
    Promised,
    /// Decided: the old content is moved away.
    Keeping,
    /// The new content is moved into place.
    Placing,
    /// Everything is in place, but the backup store is still to be taken over.
    Placed,
}

/// A switch of a data directory to other content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Switch {
    /// Names the restore, and the folder of what was before.
    pub id: String,
    /// How far it is.
    pub stage: Stage,
    /// The incarnation of the new content.
    pub incarnation: Incarnation,
    /// The broker that decides.
    pub decided_by: u32,
    /// The restore that is undone: the new content is what was before it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undone: Option<String>,
    /// Whether this broker has to take the backup store over, which the undone restore had.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub takes_store: bool,
}

/// The directories of a broker whose content is switched.
#[derive(Clone, Debug)]
pub struct Places {
    /// The data directory.
    pub data: PathBuf,
    /// The directory of the indexes, if there are any. It may be elsewhere.
    pub index: Option<PathBuf>,
}

/// The content that was there before a restore.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Kept {
    /// The restore before which it was there.
    pub id: String,
    /// Its size.
    pub bytes: u64,
}

/// A step of a switch.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Step {
    /// Move a file or folder.
    Move(PathBuf, PathBuf),
    /// Write down that this stage has begun.
    Enter(Stage),
    /// Remove the empty folders, and then the file.
    Finish,
}

/// The folders in which a switch moves things: from `live` to `kept`, and from `next` to `live`.
struct Root {
    live: PathBuf,
    kept: PathBuf,
    next: PathBuf,
    is_content: fn(&str) -> bool,
}

impl Places {
    fn roots(&self, switch: &Switch) -> Vec<Root> {
        let next = |root: &Path| match &switch.undone {
            Some(id) => root.join(KEPT).join(id),
            None => root.join(NEXT),
        };
        let root = |path: &PathBuf, is_content| Root {
            live: path.clone(),
            kept: path.join(KEPT).join(&switch.id),
            next: next(path),
            is_content,
        };
        let index = self.index.iter();
        let index = index.map(|path| root(path, |name| name.starts_with(INDEX)));
        let data = root(&self.data, |name| CONTENT.contains(&name));
        // It comes last, and so replaces what the previous data has from an earlier restore.
        let identity = Root {
            next: self.next(),
            ..root(&self.data, |name| name == KeptIdentity::NAME)
        };
        std::iter::once(data)
            .chain(index)
            .chain([identity])
            .collect()
    }

    /// Adds the identity to what the next switch puts into place, which may be an undo.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn keep_identity(&self, identity: &KeptIdentity) -> Result<(), RestoreError> {
        let next = self.next();
        fs::create_dir_all(&next).map_err(disk("create directory", &next))?;
        sync_dir(&self.data)?;
        identity.write(&next)
    }

    /// Where a restore puts what the switch moves into place.
    pub fn next(&self) -> PathBuf {
        self.data.join(NEXT)
    }

    /// Removes what was prepared and will not be switched to.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn drop_next(&self) -> Result<(), RestoreError> {
        remove_dir_all(&self.next())
    }

    /// Reads how far a switch is; `None` if there is none.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub fn switch(&self) -> Result<Option<Switch>, RestoreError> {
        let path = self.data.join(STATE);
        let Some(bytes) = read_optional(&path)? else {
            return Ok(None);
        };
        let switch = document::decode(FORMAT, &bytes);
        switch.map(Some).map_err(|e| RestoreError::MarkerDamaged {
            path,
            detail: e.to_string(),
        })
    }

    /// Writes a switch down durably.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn note(&self, switch: &Switch) -> Result<(), RestoreError> {
        write_synced(&self.data.join(STATE), &document::encode(FORMAT, switch))
    }

    /// Forgets a switch that was not decided.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn forget(&self) -> Result<(), RestoreError> {
        remove_file(&self.data.join(STATE))?;
        sync_dir(&self.data)
    }

    /// Completes a switch that was decided, wherever it was interrupted. No process may use the
    /// directories meanwhile. Its file stays if the backup store is still to be taken over.
    ///
    /// # Errors
    /// If the disk fails. The next call goes on.
    pub fn complete(&self, mut switch: Switch) -> Result<(), RestoreError> {
        let roots = self.roots(&switch);
        loop {
            let step = next_step(switch.stage, &roots, &names)?;
            match step {
                Step::Move(from, to) => move_synced(&from, &to)?,
                Step::Enter(stage) => {
                    switch.stage = stage;
                    self.note(&switch)?;
                }
                Step::Finish => {
                    for root in &roots {
                        remove_dir_all(&root.next)?;
                    }
                    if !switch.takes_store {
                        return self.forget();
                    }
                    switch.stage = Stage::Placed;
                    return self.note(&switch);
                }
            }
        }
    }

    /// What was there before earlier restores, by age.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn kept(&self) -> Result<Vec<Kept>, RestoreError> {
        let mut ids = names(&self.data.join(KEPT))?;
        ids.sort();
        let all = ids.into_iter().map(|id| {
            let roots = std::iter::once(&self.data).chain(&self.index);
            let bytes = roots.map(|root| bytes_below(&root.join(KEPT).join(&id)));
            Kept {
                bytes: bytes.sum(),
                id,
            }
        });
        Ok(all.collect())
    }

    /// The incarnation of what was there before a restore; `None` if that is not kept.
    ///
    /// # Errors
    /// If its marker cannot be read.
    pub fn incarnation_before(&self, id: &str) -> Result<Option<Incarnation>, RestoreError> {
        Ok(match inspect_data_dir(&self.data.join(KEPT).join(id))? {
            DataDirState::Restored(marker) => Some(marker.incarnation),
            DataDirState::Occupied { .. } => Some(Incarnation([0; 16])),
            DataDirState::Empty | DataDirState::Interrupted | DataDirState::Standby(_) => None,
        })
    }

    /// Deletes what was there before a restore. The caller has found the id among those kept.
    ///
    /// # Errors
    /// If the disk fails. The next call goes on.
    pub fn let_go(&self, id: &str) -> Result<(), RestoreError> {
        // That of the data directory is listed, so it is deleted last.
        for root in self.index.iter().chain([&self.data]) {
            remove_dir_all(&root.join(KEPT).join(id))?;
        }
        Ok(())
    }
}

/// What to do next, by what lies where.
fn next_step(
    stage: Stage,
    roots: &[Root],
    names: &dyn Fn(&Path) -> Result<Vec<String>, RestoreError>,
) -> Result<Step, RestoreError> {
    for root in roots {
        let (from, to) = match stage {
            Stage::Promised | Stage::Placed => continue,
            Stage::Keeping => (&root.live, &root.kept),
            Stage::Placing => (&root.next, &root.live),
        };
        let mut found = names(from)?;
        found.sort();
        found.retain(|name| (root.is_content)(name));
        if let Some(name) = found.first() {
            return Ok(Step::Move(from.join(name), to.join(name)));
        }
    }
    Ok(match stage {
        Stage::Promised => Step::Enter(Stage::Keeping),
        Stage::Keeping => Step::Enter(Stage::Placing),
        Stage::Placing | Stage::Placed => Step::Finish,
    })
}

/// The entries of a folder; none if it does not exist.
pub(crate) fn names(folder: &Path) -> Result<Vec<String>, RestoreError> {
    let entries = match fs::read_dir(folder) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.and_then(Iterator::collect::<io::Result<Vec<_>>>),
    };
    let entries = entries.map_err(disk("read directory", folder))?;
    let names = entries.iter().map(|entry| entry.file_name());
    Ok(names
        .map(|name| name.to_string_lossy().into_owned())
        .collect())
}

pub(crate) fn move_synced(from: &Path, to: &Path) -> Result<(), RestoreError> {
    let [source, target] = [from, to].map(|path| path.parent().unwrap_or(Path::new(".")));
    fs::create_dir_all(target).map_err(disk("create directory", target))?;
    // The folder of the target may be new, and the one that it is in.
    for folder in target.ancestors().skip(1).take(2) {
        if folder.is_dir() {
            sync_dir(folder)?;
        }
    }
    fs::rename(from, to).map_err(disk("move", from))?;
    sync_dir(target)?;
    sync_dir(source)
}

pub(crate) fn remove_dir_all(folder: &Path) -> Result<(), RestoreError> {
    match fs::remove_dir_all(folder) {
        Err(e) if e.kind() != io::ErrorKind::NotFound => Err(disk("remove", folder)(e)),
        _ => Ok(()),
    }
}

/// The size of all files below a folder, as far as they can be read.
fn bytes_below(folder: &Path) -> u64 {
    let mut pending = vec![folder.to_owned()];
    let mut bytes = 0;
    while let Some(folder) = pending.pop() {
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            match entry.metadata() {
                Ok(found) if found.is_dir() => pending.push(entry.path()),
                Ok(found) => bytes += found.len(),
                Err(_) => {}
            }
        }
    }
    bytes
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use std::collections::BTreeMap;

    use super::*;

    /// Files with their content, by path below the place of a test.
    type Files = BTreeMap<PathBuf, String>;

    struct Broker {
        place: tempfile::TempDir,
        places: Places,
    }

    fn write(path: &Path, text: &str) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    impl Broker {
        /// With content, an index elsewhere, and something of its user.
        fn new() -> Broker {
            let place = tempfile::tempdir().unwrap();
            let [data, index] = ["data", "index"].map(|name| place.path().join(name));
            for (name, text) in [
                ("log/1", "old"),
                ("log.synced", "old"),
                ("partitions/1/STORE", "old"),
                ("backup-store.json", "old"),
                ("documents/contract", "stays"),
                ("exporting", "stays"),
                ("broker.lock", "stays"),
            ] {
                write(&data.join(name), text);
            }
            write(&index.join("partition-1/part"), "old");
            write(&index.join("lost+found/x"), "stays");
            let index = Some(index);
            let places = Places { data, index };
            Broker { place, places }
        }

        fn prepare(&self) {
            write(&self.places.next().join("partitions/1/STORE"), "new");
            write(&self.places.next().join("partitions/1.index/part"), "new");
            write(&self.places.next().join("restore-marker.json"), "new");
        }

        fn files(&self) -> Files {
            let mut files = Files::new();
            let mut pending = vec![self.place.path().to_owned()];
            while let Some(folder) = pending.pop() {
                for name in names(&folder).unwrap() {
                    let path = folder.join(name);
                    if path.is_dir() {
                        pending.push(path);
                    } else {
                        let below = path.strip_prefix(self.place.path()).unwrap().to_owned();
                        files.insert(below, fs::read_to_string(&path).unwrap());
                    }
                }
            }
            files
        }

        /// Takes at most so many steps, and is then killed. Returns whether the switch is complete.
        fn switch_until_killed(&self, steps: usize) -> bool {
            let Some(mut switch) = self.places.switch().unwrap() else {
                return true;
            };
            let roots = self.places.roots(&switch);
            for _ in 0..steps {
                match next_step(switch.stage, &roots, &names).unwrap() {
                    Step::Move(from, to) => move_synced(&from, &to).unwrap(),
                    Step::Enter(stage) => {
                        switch.stage = stage;
                        self.places.note(&switch).unwrap();
                    }
                    Step::Finish => {
                        self.places.complete(switch).unwrap();
                        return true;
                    }
                }
            }
            false
        }
    }

    fn switch(id: &str, undone: Option<&str>) -> Switch {
        Switch {
            id: id.to_owned(),
            stage: Stage::Promised,
            incarnation: Incarnation([7; 16]),
            decided_by: 0,
            undone: undone.map(str::to_owned),
            takes_store: false,
        }
    }

    #[test]
    fn switch_goes_on_wherever_it_was_killed() {
        let whole = Broker::new();
        whole.prepare();
        whole.places.complete(switch("1", None)).unwrap();
        let wanted = whole.files();
        let of = |text: &str| wanted.values().filter(|found| *found == text).count();
        assert_eq!((of("old"), of("new"), of("stays")), (5, 3, 4), "{wanted:?}");
        assert_eq!(wanted[Path::new("data/partitions/1/STORE")], "new");
        assert_eq!(wanted[Path::new("data/before-restore/1/log/1")], "old");
        let mut kills = 0;
        for first in 1.. {
            let broker = Broker::new();
            broker.prepare();
            broker.places.note(&switch("1", None)).unwrap();
            if broker.switch_until_killed(first) {
                break;
            }
            // It is killed again after each further step.
            while !broker.switch_until_killed(1) {
                kills += 1;
            }
            assert_eq!(broker.files(), wanted, "killed after {first} steps");
        }
        assert!(kills > 20);
    }

    #[test]
    fn undone_restore_leaves_everything_as_it_was() {
        let broker = Broker::new();
        let before = broker.files();
        broker.prepare();
        broker.places.complete(switch("1", None)).unwrap();
        write(&broker.places.data.join("log/9"), "work since");
        let restored = broker.files();
        assert_eq!(broker.places.kept().unwrap()[0].id, "1");
        let undo = |id, undone| broker.places.complete(switch(id, Some(undone)));
        undo("2", "1").unwrap();
        assert_eq!(broker.places.incarnation_before("1").unwrap(), None);
        let kept = broker.places.kept().unwrap();
        assert_eq!((kept.len(), kept[0].id.as_str()), (1, "2"));
        // An undo can be undone as well.
        undo("3", "2").unwrap();
        let renamed = restored.into_iter().map(|(path, text)| {
            let path = path.to_string_lossy().replace("restore/1", "restore/3");
            (PathBuf::from(path), text)
        });
        assert_eq!(broker.files(), renamed.collect::<Files>());
        undo("4", "3").unwrap();
        broker.places.let_go("4").unwrap();
        assert_eq!(broker.files(), before);
    }

    #[test]
    fn each_switch_places_the_identity_that_was_kept_for_it() {
        let broker = Broker::new();
        let places = &broker.places;
        for (id, undone, keeps) in [
            ("1", None, true),
            ("2", None, false),
            ("3", Some("2"), true),
        ] {
            if undone.is_none() {
                broker.prepare();
            }
            if keeps {
                let (restore_id, snapshot) = (id.to_owned(), String::new());
                places
                    .keep_identity(&KeptIdentity {
                        restore_id,
                        snapshot,
                    })
                    .unwrap();
            }
            places.note(&switch(id, undone)).unwrap();
            while !broker.switch_until_killed(1) {}
            let placed = KeptIdentity::read(&places.data).unwrap();
            assert_eq!(
                placed.map(|it| it.restore_id).as_deref(),
                keeps.then_some(id)
            );
        }
    }

    /// The file is never changed; a new version gets its own.
    #[test]
    fn switch_that_an_earlier_release_wrote_is_read() {
        let golden = include_bytes!("../../../testdata/golden/in-place-restore-v1.json");
        let bytes: [u8; 16] = std::array::from_fn(|index| index as u8);
        let wanted = Switch {
            id: "20261218T140307Z".to_owned(),
            stage: Stage::Placed,
            incarnation: Incarnation(bytes),
            decided_by: 2,
            undone: Some("20261218T130000Z".to_owned()),
            takes_store: true,
        };
        assert_eq!(document::encode(FORMAT, &wanted), golden.as_slice());
        let read: Switch = document::decode(FORMAT, golden).unwrap();
        assert_eq!(read, wanted);
    }

    #[test]
    fn data_directory_has_nothing_that_a_switch_does_not_know() {
        let layout = include_str!("directory.rs");
        let stays = [
            "activation.json",
            "standby",
            "set-aside",
            "admin-request.json",
            "admin-response.json",
            "broker.lock",
            "exporting",
            STATE,
            NEXT,
            KEPT,
        ];
        let lines = layout.lines().skip_while(|line| !line.contains("```text"));
        let lines = lines.skip(1).take_while(|line| !line.contains("```"));
        let mut count = 0;
        for line in lines {
            let path = line.trim_start_matches("//!").split_whitespace().next();
            let name = path.unwrap().split('/').next().unwrap();
            let is_known = CONTENT.contains(&name) || stays.contains(&name);
            assert!(
                is_known,
                "is {name} content of the cluster, or does it stay?"
            );
            count += 1;
        }
        assert!(count > 10);
    }
}
