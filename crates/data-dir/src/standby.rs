//! The data directory of a standby broker, and its changes of role:
//! `docs/internals/formats/standby-data.md`.
//!
//! ```text
//! {data}/restore-marker.json                    the standby record, in place of a restore's marker
//! {data}/standby/{generation}/partitions/{p}/   the store of partition p
//! {data}/set-aside/{id}/                        former data that only an operator deletes
//! ```
//!
//! # Invariants
//! - The record and a restore's marker are the same file, so one rename changes the role, and
//!   releases that know no standby refuse the directory.
//! - A change of role is recorded before its first step. All steps can be repeated after a crash.

#[cfg(test)]
mod tests;

use std::fs;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use skep_backup::{RestoreError, StoreOwner, document};

use crate::marker::{RestoreMarker, RoleChange, STANDBY_FORMAT, StandbyRecord};
use crate::partition_directory;
use crate::switch::{CONTENT, INDEX, KEPT, NEXT, Places, STATE, move_synced, names};
use crate::switch::{STORE_KEY, remove_dir_all};
use crate::target::{MARKER, disk, remove_file, sync_dir, sync_tree, write_synced};

/// The file in which a primary remembers that it is fenced.
pub const FENCE_FILE: &str = "fence.json";

const GENERATIONS: &str = "standby";
const ASIDE: &str = "set-aside";
const PARTITIONS: &str = "partitions";

impl StandbyRecord {
    /// Writes the record durably.
    pub fn write(&self, data: &Path) -> Result<(), RestoreError> {
        write_synced(&data.join(MARKER), &document::encode(STANDBY_FORMAT, self))
    }
}

/// A durable step of a change of role. A missing source means that it is done.
#[derive(Debug)]
enum Step {
    Move(PathBuf, PathBuf),
    Remove(PathBuf),
    Write(PathBuf, Bytes),
}

impl Step {
    fn run(&self) -> Result<(), RestoreError> {
        let exists = |path: &Path| path.try_exists().map_err(disk("look at", path));
        let parent = |path: &Path| path.parent().unwrap_or(Path::new(".")).to_owned();
        match self {
            Step::Move(path, _) | Step::Remove(path) if !exists(path)? => Ok(()),
            Step::Move(from, to) => move_synced(from, to),
            Step::Remove(path) => {
                match path.is_dir() {
                    true => remove_dir_all(path)?,
                    false => remove_file(path)?,
                }
                sync_dir(&parent(path))
            }
            Step::Write(path, bytes) => {
                fs::create_dir_all(parent(path)).map_err(disk("create the directory of", path))?;
                write_synced(path, bytes)
            }
        }
    }
}

impl Places {
    /// What a primary has recorded of itself as the owner of the backup store.
    pub fn store_owner(&self) -> Option<StoreOwner> {
        StoreOwner::decode(&fs::read(self.data.join(STORE_KEY)).ok()?)
    }

    fn both(&self) -> impl Iterator<Item = &PathBuf> {
        std::iter::once(&self.data).chain(&self.index)
    }

    /// The folder of a generation of standby data.
    pub fn generation(&self, number: u64) -> PathBuf {
        self.data.join(GENERATIONS).join(number.to_string())
    }

    /// The folders of what an adoption has set aside.
    pub fn aside(&self, id: &str) -> Places {
        let below = |root: &PathBuf| root.join(ASIDE).join(id);
        Places {
            data: below(&self.data),
            index: self.index.as_ref().map(below),
        }
    }

    /// Makes a new generation durable, before its stores are opened.
    pub fn sync_generation(&self, number: u64) -> Result<(), RestoreError> {
        sync_tree(&self.generation(number))?;
        sync_dir(&self.data.join(GENERATIONS))?;
        sync_dir(&self.data)
    }

    /// Deletes all generations except `current`.
    pub fn drop_generations(&self, current: Option<u64>) -> Result<(), RestoreError> {
        let folder = self.data.join(GENERATIONS);
        for name in names(&folder)? {
            if name.parse().is_ok_and(|number| Some(number) != current) {
                Step::Remove(folder.join(name)).run()?;
            }
        }
        Ok(())
    }

    /// Completes the recorded change of role, wherever it was interrupted. No process may use the
    /// directories meanwhile.
    pub fn change_role(&self, record: &StandbyRecord) -> Result<(), RestoreError> {
        self.steps(record)?.iter().try_for_each(Step::run)
    }

    fn steps(&self, record: &StandbyRecord) -> Result<Vec<Step>, RestoreError> {
        let (mut steps, last) = match &record.change {
            None => return Ok(Vec::new()),
            Some(RoleChange::Seal { marker, owner }) => {
                let mut steps = self.seal_steps(record.generation, marker);
                steps.push(Step::Write(self.data.join(STORE_KEY), owner.encode()));
                (steps, marker.encode())
            }
            Some(RoleChange::Adopt { id, keeps_previous }) => {
                let done = StandbyRecord {
                    change: None,
                    ..record.clone()
                };
                let steps = self.adopt_steps(record, &self.aside(id), *keeps_previous)?;
                (steps, document::encode(STANDBY_FORMAT, &done))
            }
        };
        steps.push(Step::Write(self.data.join(MARKER), last));
        Ok(steps)
    }

    /// Only the stores move: the files beside adopted ones, such as exporter positions, belong to
    /// the former log.
    fn seal_steps(&self, number: u64, marker: &RestoreMarker) -> Vec<Step> {
        let (from, mut steps) = (self.generation(number), Vec::new());
        for partition in &marker.partitions {
            let store = |root| partition_directory(root, partition.0);
            steps.push(Step::Move(store(&from), store(&self.data)));
        }
        if !steps.is_empty() {
            steps.push(Step::Remove(from));
        }
        steps
    }

    fn adopt_steps(
        &self,
        record: &StandbyRecord,
        aside: &Places,
        keeps_previous: bool,
    ) -> Result<Vec<Step>, RestoreError> {
        let generation = self.generation(record.generation);
        let to = if keeps_previous {
            &aside.data
        } else {
            &generation
        };
        let moved = |from: &Path, to: &Path, name: &str| Step::Move(from.join(name), to.join(name));
        let mut steps = vec![moved(&self.data, to, PARTITIONS)];
        if let Some((from, to)) = self.index.as_ref().zip(aside.index.as_ref())
            && keeps_previous
        {
            let indexes = names(from)?.into_iter();
            let indexes = indexes.filter(|name| name.starts_with(INDEX));
            steps.extend(indexes.map(|name| moved(from, to, &name)));
        }
        // No undo may bring this back, but it may be the only copy of its timeline.
        let roots = self.both().zip(aside.both());
        steps.extend(roots.map(|(from, to)| moved(from, to, KEPT)));
        let rest = CONTENT.into_iter().chain([FENCE_FILE]);
        for name in rest.filter(|name| ![PARTITIONS, MARKER].contains(name)) {
            steps.push(match keeps_previous {
                true => moved(&self.data, &aside.data, name),
                false => Step::Remove(self.data.join(name)),
            });
        }
        steps.extend([STATE, NEXT].map(|name| Step::Remove(self.data.join(name))));
        let marker = record.adopted.as_ref().and_then(|one| one.marker.as_ref());
        if let Some(marker) = marker.filter(|_| keeps_previous) {
            steps.push(Step::Write(aside.data.join(MARKER), marker.encode()));
        }
        Ok(steps)
    }
}
