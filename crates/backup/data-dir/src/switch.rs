//! The generations of an in-place restore and its undo, and the replacement that switches to one:
//! `docs/internals/formats/in-place-restore.md`.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use skep_backup::RestoreError;

use crate::control::{self, read_store_owner};
use crate::facts::KeptFacts;
use crate::files::{bytes_below, create_synced, move_synced, names, remove_synced};
use crate::generation::{DISCARDED, KEPT, NEXT, Places, Replacement};
use crate::identity::{IdentityFile, KeptIdentity};
use crate::marker::Incarnation;
use crate::sections::{Sections, Step, Volume};
use crate::target::{DataDirState, inspect_data_dir};

/// How far a switch is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Stage {
    /// The broker has promised to switch if the deciding broker does.
    Promised,
    /// Decided: the next start replaces the generation.
    Keeping,
    /// An earlier release has retired the old generation, and installed a part of the new one.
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

/// The content that was there before a restore.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Kept {
    /// The restore before which it was there.
    pub id: String,
    /// Its size.
    pub bytes: u64,
}

impl Places {
    /// Adds the identity or the facts to what the next switch puts into place, which may be an undo.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn keep(&self, file: &impl IdentityFile) -> Result<(), RestoreError> {
        let next = self.next();
        create_synced(&next)?;
        file.write(&next)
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
        remove_synced(&self.next())
    }

    /// Reads how far a switch is; `None` if there is none.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub fn switch(&self) -> Result<Option<Switch>, RestoreError> {
        control::read(&self.data, |all| &mut all.switch)
    }

    /// Writes a switch down durably.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn note(&self, switch: &Switch) -> Result<(), RestoreError> {
        control::write(&self.data, |all| &mut all.switch, Some(switch.clone()))
    }

    /// Forgets a switch that was not decided.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn forget(&self) -> Result<(), RestoreError> {
        control::write(&self.data, |all| &mut all.switch, None)
    }

    /// Carries out a switch that was decided. No process may use the directories meanwhile. Its
    /// record stays if the backup store is still to be taken over.
    ///
    /// # Errors
    /// If the disk fails, or the new generation is missing.
    pub fn complete(&self, mut switch: Switch) -> Result<(), RestoreError> {
        let source = match &switch.undone {
            Some(id) => Path::new(KEPT).join(id),
            None => NEXT.into(),
        };
        let path = self.data.join(&source);
        let (mut sections, mut retire) = (Sections::read(&self.data)?, Vec::new());
        if switch.stage < Stage::Placing {
            if incarnation_of(&path)? != Some(switch.incarnation) {
                let detail = format!("the data for the restore {} is missing", switch.id);
                return Err(RestoreError::MarkerDamaged { path, detail });
            }
            retire = self.retire(
                &Path::new(KEPT).join(&switch.id),
                sections.take_generation(),
            )?;
        }
        let next = Sections::read(&path)?;
        sections.role = next.role.or(sections.role);
        sections.owner = next.owner.or(sections.owner);
        sections.store_owner = next.store_owner.or(sections.store_owner);
        switch.stage = Stage::Placed;
        sections.switch = switch.takes_store.then_some(switch);
        let mut install = self.moves(&source, Path::new(""))?;
        // They replace those that a kept generation has from an earlier restore.
        let kept = [KeptIdentity::NAME, KeptFacts::NAME];
        install
            .extend(kept.map(|it| Step::Move(Volume::Data, Path::new(NEXT).join(it), it.into())));
        install.extend([
            Step::Remove(Volume::Index, source.clone()),
            Step::Remove(Volume::Data, source),
            Step::Remove(Volume::Data, NEXT.into()),
        ]);
        self.replace(Replacement {
            generation: self.current_generation()?.saturating_add(1),
            sections,
            retire,
            install,
        })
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

    /// The directories with the indexes from before in-place restores, as far as they can be read.
    pub fn kept_indexes(&self) -> Vec<PathBuf> {
        let kept = self
            .index
            .iter()
            .flat_map(|root| std::fs::read_dir(root.join(KEPT)));
        kept.flatten().flatten().map(|it| it.path()).collect()
    }

    /// The folders of the kept generations that have written a log.
    pub fn kept_of_log(&self, log: &str) -> Vec<Places> {
        let ids = names(&self.data.join(KEPT)).unwrap_or_default();
        let folders = ids.iter().map(|id| Places {
            data: Places::kept_in(&self.data, id),
            index: self.index.as_ref().map(|root| Places::kept_in(root, id)),
        });
        let is_of_log = |it: &Places| read_store_owner(&it.data).is_some_and(|it| it.key == log);
        folders.filter(is_of_log).collect()
    }

    /// Whether the data from before an in-place restore is kept.
    pub fn keeps(&self, id: &str) -> bool {
        names(&self.data.join(KEPT)).is_ok_and(|ids| ids.iter().any(|it| it == id))
    }

    /// The incarnation of what was there before a restore; `None` if that is not kept.
    ///
    /// # Errors
    /// If its marker cannot be read.
    pub fn incarnation_before(&self, id: &str) -> Result<Option<Incarnation>, RestoreError> {
        incarnation_of(&self.data.join(KEPT).join(id))
    }

    /// The folder in a data directory with what was there before a restore.
    pub fn kept_in(data: &Path, id: &str) -> std::path::PathBuf {
        data.join(KEPT).join(id)
    }

    /// The recorded layout of what was there before a restore.
    ///
    /// # Errors
    /// If its owner cannot be read.
    pub fn layout_before(&self, id: &str) -> Result<Option<skep_config::Layout>, RestoreError> {
        crate::layout::recorded_layout(&self.data.join(KEPT).join(id))
    }

    /// Deletes what was there before a restore. The caller has found the id among those kept.
    ///
    /// # Errors
    /// If the disk fails. The next call goes on.
    pub fn let_go(&self, id: &str) -> Result<(), RestoreError> {
        // The folder in the data directory is listed, so it is deleted last. The rename keeps an
        // undo from finding half of it, and needs no disk space.
        for root in self.index.iter().chain([&self.data]) {
            let discarded = root.join(DISCARDED);
            remove_synced(&discarded)?;
            move_synced(&root.join(KEPT).join(id), &discarded)?;
            remove_synced(&discarded)?;
        }
        Ok(())
    }
}

fn incarnation_of(folder: &Path) -> Result<Option<Incarnation>, RestoreError> {
    Ok(match inspect_data_dir(folder)? {
        DataDirState::Restored(marker) => Some(marker.incarnation),
        DataDirState::Occupied { .. } => Some(Incarnation([0; 16])),
        DataDirState::Empty | DataDirState::Interrupted | DataDirState::Standby(_) => None,
    })
}
