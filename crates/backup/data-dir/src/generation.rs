//! Replaces the current generation of a data directory. Restore, undo, promotion, adoption and
//! reset differ only in the [`Replacement`] that they plan.
//!
//! A primary's current generation is at the root, where operators expect it.
//!
//! # Invariants
//! - One write of the control file commits a replacement: it has the new sections, and the renames
//!   that remain. Nothing is moved before it, and no broker opens the directory until all is moved.
//! - A phase can be repeated until the control file no longer lists it.
//! - Settings of operators and unknown files stay where they are.

#[cfg(test)]
mod tests;

use std::fs::TryLockError;
use std::io;
use std::path::{Component, Path, PathBuf};

use skep_backup::RestoreError;
use skep_system::clock::now_ms;
use tracing::warn;

use crate::control::{self, CONTROL, Control};
use crate::files::{create_synced, disk, move_synced, names, remove_synced};
use crate::hold::{LOCK_TIMEOUT, lock_within};
use crate::marker::Role;
use crate::sections::{Reset, Sections, Step, Volume};
use crate::{
    BROKER_LOCK, DataDirState, Hold, IdentityFile, KeptFacts, KeptIdentity, barrier,
    inspect_data_dir,
};

/// The generation that an in-place restore prepares.
pub(crate) const NEXT: &str = "next-restore";
/// Generations that an undo can return to, by restore.
pub(crate) const KEPT: &str = "before-restore";
/// The generations of a standby, by number.
pub(crate) const STANDBY: &str = "standby";
/// Generations that only an operator reads or deletes.
pub(crate) const ASIDE: &str = "set-aside";
/// A generation that is being deleted.
pub(crate) const DISCARDED: &str = "discarded-generation";

pub(crate) const PARTITIONS: &str = "partitions";
/// The entries of a generation.
pub(crate) const CONTENT: [&str; 5] = [
    "log",
    "log.synced",
    PARTITIONS,
    KeptIdentity::NAME,
    KeptFacts::NAME,
];
/// The prefixes of its entries in the index directory.
const INDEXES: [&str; 2] = ["partition-", "standby-"];

/// The directories of a broker whose content is replaced.
#[derive(Clone, Debug)]
pub struct Places {
    /// The data directory.
    pub data: PathBuf,
    /// The directory of the indexes, if there are any. It may be elsewhere.
    pub index: Option<PathBuf>,
}

/// The plan for replacing a generation.
pub(crate) struct Replacement {
    pub generation: u64,
    pub sections: Sections,
    /// Clears the root.
    pub retire: Vec<Step>,
    /// Fills the root, and deletes what is left over.
    pub install: Vec<Step>,
}

/// Ends the name of a folder with work that its cluster may lack.
const DIVERGED: &str = "-diverged";

impl Places {
    /// The number of a primary's current generation.
    pub fn current_generation(&self) -> Result<u64, RestoreError> {
        Ok(Control::read(&self.data)?.generation)
    }

    /// Commits and completes a replacement. The caller holds the directory, and no partition runs.
    pub(crate) fn replace(&self, replacement: Replacement) -> Result<(), RestoreError> {
        let _lock = control::lock(&self.data)?;
        let mut control = Control::open(&self.data)?;
        control.generation = replacement.generation;
        *control.sections() = replacement.sections;
        control.reset = None;
        control.pending = vec![replacement.retire, replacement.install];
        control.pending.retain(|phase| !phase.is_empty());
        control.write(&self.data)?;
        self.finish(control)
    }

    fn finish(&self, mut control: Control) -> Result<(), RestoreError> {
        barrier::write(&self.data, control.sections().role.as_ref())?;
        while !control.pending.is_empty() {
            for step in control.pending.remove(0) {
                self.run(&step)?;
            }
            control.write(&self.data)?;
        }
        Ok(())
    }

    fn run(&self, step: &Step) -> Result<(), RestoreError> {
        let volume = match step {
            Step::Move(Volume::Index, ..) | Step::Remove(Volume::Index, _) => self.index.as_ref(),
            _ => Some(&self.data),
        };
        let Some(root) = volume else {
            return Ok(());
        };
        let below = |path: &Path| {
            let is_plain = path
                .components()
                .all(|part| matches!(part, Component::Normal(_)));
            match is_plain && path.file_name().is_some() {
                true => Ok(root.join(path)),
                false => Err(RestoreError::ControlDamaged {
                    path: self.data.join(CONTROL),
                    detail: format!("'{}' is not inside the directory", path.display()),
                }),
            }
        };
        match step {
            Step::Move(_, from, to) => move_synced(&below(from)?, &below(to)?),
            Step::Remove(_, path) => remove_synced(&below(path)?),
            Step::Describe(folder, sections) => {
                let folder = below(folder)?;
                create_synced(&folder)?;
                describe(&folder, sections)
            }
        }
    }

    /// Converts generations of an older layout, and completes a replacement that was interrupted or
    /// left to this start. Locks the directory only if there is such work.
    pub fn recover(&self) -> Result<(), RestoreError> {
        if let Err(error) = remove_synced(&self.data.join(DISCARDED)) {
            warn!(%error, "discarded data cannot be deleted");
        }
        // The broker reports these states when it opens the directory.
        if let Err(_) | Ok(DataDirState::Interrupted) = inspect_data_dir(&self.data) {
            return Ok(());
        }
        if !Control::read(&self.data)?.is_changing() && unconverted(&self.data).is_empty() {
            return Ok(());
        }
        let _hold = self.hold()?;
        if Control::read(&self.data)?.is_changing() {
            let mut control = Control::open(&self.data)?;
            match control.reset.take() {
                Some(reset) => self.reset(reset)?,
                None => self.finish(control)?,
            }
        }
        for generation in unconverted(&self.data) {
            // The older layout can be read, so a full disk does not prevent the start.
            if let Err(error) = control::update(&generation, |_| {}) {
                warn!(%error, "a data directory keeps its older layout; the next start tries again");
            }
        }
        Ok(())
    }

    fn hold(&self) -> Result<Hold, RestoreError> {
        let in_use = "it is in use by another broker, or by a restore. Stop it, or choose another directory with ZEEBE_BROKER_DATA_DIRECTORY";
        // Some brokers lock only their file, which is missing until one has run.
        let is_free = |_: &Hold| {
            let file = std::fs::File::open(self.data.join(BROKER_LOCK)).ok();
            file.is_none_or(|file| {
                !matches!(
                    lock_within(&file, LOCK_TIMEOUT),
                    Err(TryLockError::WouldBlock)
                )
            })
        };
        let hold = Hold::take(&self.data, LOCK_TIMEOUT)
            .and_then(|hold| hold.filter(is_free).ok_or_else(|| io::Error::other(in_use)));
        hold.map_err(disk("lock data directory", &self.data))
    }

    /// Records that the broker continues as an empty primary.
    /// The broker may be running: [`Places::recover`] sets the current generation aside.
    pub fn begin_empty(&self, reset: Reset) -> Result<(), RestoreError> {
        create_synced(&self.data)?;
        control::update(&self.data, |control| control.reset = Some(reset))
    }

    /// The folders that were set aside with work that the cluster may lack.
    pub fn diverged(&self) -> Vec<PathBuf> {
        let entries = std::fs::read_dir(self.data.join(ASIDE))
            .into_iter()
            .flatten();
        let folders = entries.flatten().map(|entry| entry.path());
        let mut found: Vec<_> = folders
            .filter(|it| it.to_string_lossy().ends_with(DIVERGED))
            .collect();
        found.sort();
        found
    }

    fn reset(&self, reset: Reset) -> Result<(), RestoreError> {
        let mut id = now_ms();
        let suffix = if reset.has_diverged { DIVERGED } else { "" };
        while self.aside(&format!("{id}{suffix}")).data.exists() {
            id += 1;
        }
        let folder = Path::new(ASIDE).join(format!("{id}{suffix}"));
        let mut sections = Sections::read(&self.data)?;
        let (mut former, mut retire) = (sections.take_generation(), abandon_restores(&folder));
        // It is that of the former log, and would spread to the cluster that the broker joins.
        former.fence = sections.fence.take_if(|fence| !fence.is_lifted);
        if CONTENT
            .iter()
            .chain(&[STANDBY])
            .any(|name| self.data.join(name).exists())
        {
            retire.push(Step::Move(
                Volume::Data,
                STANDBY.into(),
                folder.join(STANDBY),
            ));
            retire.extend(self.retire(&folder, former)?);
            warn!(directory = %self.data.join(&folder).display(), "former data is set aside; delete it when it is no longer needed");
        }
        sections.role = reset.marker.map(|marker| Role::Restored(marker.into()));
        sections.store_owner = reset.store_owner;
        sections.owner = reset.owner;
        sections.switch = None;
        self.replace(Replacement {
            generation: self.current_generation()?.saturating_add(1),
            sections,
            retire,
            install: Vec::new(),
        })
    }

    /// The ids of the generations that were set aside, oldest first.
    pub fn aside_ids(&self) -> Result<Vec<String>, RestoreError> {
        let mut ids = names(&self.data.join(ASIDE))?;
        ids.sort();
        Ok(ids)
    }

    /// The folders of a generation that was set aside.
    pub fn aside(&self, id: &str) -> Places {
        let below = |root: &PathBuf| root.join(ASIDE).join(id);
        Places {
            data: below(&self.data),
            index: self.index.as_ref().map(below),
        }
    }

    /// The steps that keep the generation at the root, which has these sections, in a folder.
    pub(crate) fn retire(
        &self,
        folder: &Path,
        sections: Sections,
    ) -> Result<Vec<Step>, RestoreError> {
        let mut steps = self.moves(Path::new(""), folder)?;
        steps.push(Step::Describe(folder.to_owned(), sections.into()));
        Ok(steps)
    }

    /// The steps that move a generation with its indexes.
    pub(crate) fn moves(&self, from: &Path, to: &Path) -> Result<Vec<Step>, RestoreError> {
        let step = |volume, name: &str| Step::Move(volume, from.join(name), to.join(name));
        let mut steps = Vec::from(CONTENT.map(|name| step(Volume::Data, name)));
        if let Some(index) = &self.index {
            let mut found = names(&index.join(from))?;
            found.retain(|name| INDEXES.iter().any(|prefix| name.starts_with(prefix)));
            steps.extend(found.iter().map(|name| step(Volume::Index, name)));
        }
        Ok(steps)
    }
}

/// The folders of a generation and of those that it has retired, if their layout is an older one.
fn unconverted(generation: &Path) -> Vec<PathBuf> {
    // Damage is reported when the generation is needed.
    let is_older = Control::read(generation).is_ok_and(|it| it.needs_conversion(generation));
    let mut found = Vec::from_iter(is_older.then(|| generation.to_owned()));
    for parent in [KEPT, ASIDE].map(|name| generation.join(name)) {
        let entries = std::fs::read_dir(parent).into_iter().flatten().flatten();
        let folders = entries.filter(|entry| entry.file_type().is_ok_and(|it| it.is_dir()));
        found.extend(folders.flat_map(|entry| unconverted(&entry.path())));
    }
    found
}

/// Completes the folder of a retired generation, so that it is a data directory of its own. An
/// earlier release that was interrupted may have moved some of its sections there already.
fn describe(folder: &Path, sections: &Sections) -> Result<(), RestoreError> {
    let (mut control, mut all) = (Control::open(folder)?, sections.clone());
    let moved = std::mem::take(control.sections());
    all.role = all.role.or(moved.role);
    all.owner = all.owner.or(moved.owner);
    all.store_owner = all.store_owner.or(moved.store_owner);
    all.fence = all.fence.or(moved.fence);
    *control.sections() = all;
    control.write(folder)
}

/// The steps after which no restore can be completed or undone. Kept generations move to `folder`,
/// since each may be the only copy of its timeline.
pub(crate) fn abandon_restores(folder: &Path) -> Vec<Step> {
    vec![
        Step::Move(Volume::Data, KEPT.into(), folder.join(KEPT)),
        Step::Move(Volume::Index, KEPT.into(), folder.join(KEPT)),
        Step::Remove(Volume::Data, NEXT.into()),
    ]
}
