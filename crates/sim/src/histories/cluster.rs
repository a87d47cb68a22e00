//! The brokers of a cluster: their data directories, and their ownership of the store.

use std::fs;
use std::path::PathBuf;
use std::sync::{Arc, Weak};

use futures::future::{BoxFuture, join_all};
use skep_backup::StoreOwner;
use skep_backup_service::scheduler::figures::Shown;
use skep_backup_service::scheduler::keeping::Keeper;
use skep_backup_service::store::{OwnedStore, Peers, StartingData};
use skep_blob::BlobRef;
use skep_data_dir::{DataDirState, RestoreMarker};
use skep_protocol::Fence;
use tokio::sync::Mutex;

use super::failed;
use super::ledger::Branch;
use super::node::{CLUSTER_NAME, Node, Replicated};
use super::sites::Watches;
use super::stores::WallClock;
use crate::violation::Check;

/// The only file of store ownership that an in-place restore exchanges.
const KEY_FILE: &str = "backup-store.json";

/// What one broker has beside the replicated data.
#[derive(Clone, Debug, Default)]
pub struct Local {
    marker: Option<RestoreMarker>,
    has_run: bool,
    /// Whether it has yet to take the store over after an undo.
    pub is_undone: bool,
}

/// The content of all data directories.
pub struct Data {
    pub branch: Branch,
    pub replicated: Arc<Mutex<Replicated>>,
    pub fence: Arc<std::sync::Mutex<Fence>>,
    pub locals: Vec<Local>,
}

impl Data {
    pub fn new(
        branch: Branch,
        replicated: Replicated,
        marker: Option<RestoreMarker>,
        brokers: usize,
    ) -> Data {
        let locals = vec![
            Local {
                marker,
                ..Local::default()
            };
            brokers
        ];
        Data {
            branch,
            replicated: Arc::new(Mutex::new(replicated)),
            fence: Arc::default(),
            locals,
        }
    }

    /// Makes the incarnation unique, as the nonce of an in-place restore does.
    pub fn with_nonce(mut self) -> Data {
        for marker in self.locals.iter_mut().filter_map(|one| one.marker.as_mut()) {
            marker.incarnation.0 = (self.branch as u128).to_be_bytes();
        }
        self
    }
}

pub struct Running {
    pub brokers: Vec<Arc<OwnedStore>>,
    pub leader: Arc<Node>,
    pub keeper: Keeper<Node>,
    pub shown: Arc<Shown>,
    /// Only in a history with standbys.
    pub watches: Option<Watches>,
}

pub struct Cluster {
    pub directory: PathBuf,
    pub data: Data,
    /// What an undo can bring back.
    pub kept: Vec<Data>,
    pub running: Option<Running>,
}

#[derive(Debug)]
struct Others(Vec<Weak<OwnedStore>>);

impl Peers for Others {
    fn store_keys(&self) -> BoxFuture<'_, Vec<String>> {
        Box::pin(async {
            // Lets the other brokers read the same history, so that their claims race.
            tokio::task::yield_now().await;
            self.0
                .iter()
                .filter_map(|other| Some(other.upgrade()?.key_or_token()))
                .collect()
        })
    }
}

impl Cluster {
    /// A stopped cluster on new disks.
    pub fn new(directory: PathBuf, data: Data) -> Cluster {
        // It may not exist yet.
        let _ = fs::remove_dir_all(&directory);
        Cluster {
            directory,
            data,
            kept: Vec::new(),
            running: None,
        }
    }

    pub fn size(&self) -> usize {
        self.data.locals.len()
    }

    fn directory_of(&self, broker: usize) -> PathBuf {
        self.directory.join(broker.to_string())
    }

    /// Stores the key of the log on all disks, as the sealing of a standby does.
    pub fn give_key(&self, owner: &StoreOwner) -> Check {
        for directory in (0..self.size()).map(|broker| self.directory_of(broker)) {
            fs::create_dir_all(&directory).map_err(failed)?;
            fs::write(directory.join(KEY_FILE), owner.encode()).map_err(failed)?;
        }
        Ok(())
    }

    /// Empties one broker's disk. Its partitions will catch up from the others.
    pub fn replace_disk(&mut self, broker: usize) {
        let _ = fs::remove_dir_all(self.directory_of(broker));
        self.data.locals[broker] = Local::default();
        self.kept.clear();
    }

    /// Exchanges the data, as an in-place restore or an undo does.
    pub fn switch(&mut self, data: Data) {
        self.running = None;
        for broker in 0..self.size() {
            let file = self.directory_of(broker).join(KEY_FILE);
            // Data that has never reached the store has no key.
            let _ = fs::rename(&file, file.with_extension(self.data.branch.to_string()));
            let _ = fs::rename(file.with_extension(data.branch.to_string()), &file);
        }
        self.kept.push(std::mem::replace(&mut self.data, data));
    }

    /// Activates all brokers, and returns them with their key floors.
    pub async fn activate(
        &mut self,
        store: &BlobRef,
        clock: &Arc<WallClock>,
    ) -> Check<(Vec<Arc<OwnedStore>>, Vec<u64>)> {
        let (mut brokers, mut floors, size) = (Vec::new(), Vec::new(), self.size());
        for broker in 0..size {
            let directory = &self.directory_of(broker);
            fs::create_dir_all(directory).map_err(failed)?;
            let local = &mut self.data.locals[broker];
            let found = local
                .marker
                .clone()
                .map_or(DataDirState::Empty, DataDirState::Restored);
            let owned = OwnedStore::new(
                store.clone(),
                (CLUSTER_NAME, size as u32),
                directory,
                &found,
            )
            .with_clock(clock.clone());
            let is_first_run = !std::mem::replace(&mut local.has_run, true);
            let data = StartingData {
                directory,
                marker: local.marker.as_ref(),
                is_first_run,
            };
            floors.push(owned.activate(data).await.map_err(failed)?);
            brokers.push(Arc::new(owned));
        }
        for broker in &brokers {
            let others = brokers.iter().filter(|other| !Arc::ptr_eq(other, broker));
            broker.meet_others(Arc::new(Others(others.map(Arc::downgrade).collect())));
        }
        Ok((brokers, floors))
    }

    /// Lets all brokers claim the store at once. Returns how many may use it.
    pub async fn claim(&mut self) -> usize {
        let Some(running) = &self.running else {
            return 0;
        };
        let claims =
            running
                .brokers
                .iter()
                .zip(&mut self.data.locals)
                .map(|(broker, local)| async move {
                    local.is_undone =
                        local.is_undone && broker.take_over_from_undone().await.is_err();
                    usize::from(broker.checked().await.is_ok())
                });
        join_all(claims).await.into_iter().sum()
    }
}
