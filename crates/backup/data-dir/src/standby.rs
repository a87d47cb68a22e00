//! The generations of a standby broker, and the replacements that change its role:
//! `docs/internals/formats/standby-data.md`.

use std::path::{Path, PathBuf};

use skep_backup::{RestoreError, StoreOwner};

use crate::control::{self, read_store_owner};
use crate::files::{names, remove_synced, sync_dir, sync_tree};
use crate::generation::{
    ASIDE, CONTENT, PARTITIONS, Places, Replacement, STANDBY, abandon_restores,
};
use crate::marker::{Role, RoleChange, StandbyRecord};
use crate::partition_directory;
use crate::sections::{Sections, Step, Volume};

impl StandbyRecord {
    /// Writes the record durably.
    pub fn write(&self, data: &Path) -> Result<(), RestoreError> {
        control::write(
            data,
            |all| &mut all.role,
            Some(Role::Standby(self.clone().into())),
        )
    }
}

impl Places {
    /// What a primary has recorded of itself as the owner of the backup store.
    pub fn store_owner(&self) -> Option<StoreOwner> {
        read_store_owner(&self.data)
    }

    /// The folder of a generation of standby data.
    pub fn generation(&self, number: u64) -> PathBuf {
        self.data.join(STANDBY).join(number.to_string())
    }

    /// Makes a new generation durable, before its stores are opened.
    pub fn sync_generation(&self, number: u64) -> Result<(), RestoreError> {
        sync_tree(&self.generation(number))?;
        sync_dir(&self.data.join(STANDBY))?;
        sync_dir(&self.data)
    }

    /// Deletes all generations except `current`.
    pub fn drop_generations(&self, current: Option<u64>) -> Result<(), RestoreError> {
        let folder = self.data.join(STANDBY);
        for name in names(&folder)? {
            if name.parse().is_ok_and(|number| Some(number) != current) {
                remove_synced(&folder.join(name))?;
            }
        }
        Ok(())
    }

    /// Carries out the recorded change of role. No process may use the directories meanwhile.
    pub fn change_role(&self, record: &StandbyRecord) -> Result<(), RestoreError> {
        let folder = Path::new(STANDBY).join(record.generation.to_string());
        let mut sections = Sections::read(&self.data)?;
        let mut former = sections.take_generation();
        let (mut retire, mut install) = (Vec::new(), Vec::new());
        match &record.change {
            None => return Ok(()),
            Some(RoleChange::Seal { marker, owner }) => {
                // Only the stores move: files beside adopted ones belong to the former log.
                for partition in &marker.partitions {
                    let store = partition_directory(Path::new(""), partition.0);
                    install.push(Step::Move(Volume::Data, folder.join(&store), store));
                }
                if !install.is_empty() {
                    install.push(Step::Remove(Volume::Data, folder));
                }
                sections.role = Some(Role::Restored(marker.clone()));
                sections.store_owner = Some(owner.clone());
            }
            Some(RoleChange::Adopt { id, keeps_previous }) => {
                let aside = Path::new(ASIDE).join(id);
                let marker = record.adopted.as_ref().and_then(|one| one.marker.clone());
                former.role = marker.map(|marker| Role::Restored(marker.into()));
                former.fence = sections.fence.take();
                retire = abandon_restores(&aside);
                if *keeps_previous {
                    retire.extend(self.retire(&aside, former)?);
                } else {
                    retire.extend(CONTENT.map(|name| match name {
                        PARTITIONS => Step::Move(Volume::Data, name.into(), folder.join(name)),
                        _ => Step::Remove(Volume::Data, name.into()),
                    }));
                }
                let adopted = StandbyRecord {
                    change: None,
                    ..record.clone()
                };
                sections.role = Some(Role::Standby(adopted.into()));
                sections.switch = None;
            }
        }
        self.replace(Replacement {
            generation: record.generation,
            sections,
            retire,
            install,
        })
    }
}
