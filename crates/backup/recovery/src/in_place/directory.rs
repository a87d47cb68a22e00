//! A broker's real data directory and backup store, for an in-place restore.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use skep_admin::orders::Check;
use skep_admin::{Estimate, Point, PreviousData, Reply, RequestError, Selection};
use skep_backup::{Cancel, RestoreError};
use skep_config::BrokerConfig;
use skep_data_dir::{Incarnation, Places, Switch};
use skep_protocol::CutId;
use skep_system::disk;
use tokio::time::timeout;

use crate::in_place::content::{fill, incarnation};
use crate::in_place::host::{Disk, FromStore};
use crate::in_place::read::Read;
use crate::restore::Outcome;

/// How often the free disk space is checked during a restore.
const SPACE_INTERVAL: Duration = Duration::from_secs(1);

/// Content on the disk is at most about so many times as large as in the backup store, where it is
/// compressed better.
const GROWTH: u64 = 2;

/// The directories of a broker whose content a restore in place switches.
pub fn places(config: &BrokerConfig) -> Places {
    let index = config.index.as_ref();
    Places {
        data: config.data.directory.clone(),
        index: index.map(|index| index.directory.clone()),
    }
}

/// A broker's data directory.
pub struct DataDirectory {
    config: BrokerConfig,
    places: Places,
}

impl DataDirectory {
    /// The directory of the broker with this configuration.
    pub fn new(config: &BrokerConfig) -> DataDirectory {
        DataDirectory {
            config: config.clone(),
            places: places(config),
        }
    }

    /// Works on the directories without holding up others.
    async fn on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Places) -> Result<T, RestoreError> + Send + 'static,
    ) -> Reply<T> {
        let places = self.places.clone();
        let worked = tokio::task::spawn_blocking(move || work(&places)).await;
        let worked = worked.map_err(|error| RequestError::Failed(error.to_string()))?;
        worked.map_err(|error| RequestError::Failed(error.to_string()))
    }

    /// Room on the disk, without what is reserved for processing.
    fn free_bytes(&self) -> Reply<u64> {
        let space = disk::space(&self.places.data);
        let space = space.map_err(|error| RequestError::Failed(error.to_string()))?;
        let reserved = self.config.data.free_space_bytes;
        Ok(space.free.saturating_sub(reserved))
    }

    async fn dry_run(&self, selection: Selection, from_store: FromStore) -> Reply<Check> {
        // What an interrupted restore has left is no reason against the next one.
        let directory = self.places.next().join("check");
        let read = Arc::default();
        let point = (selection, "check", from_store);
        let found = fill(&self.config, point, (&directory, true), read, Cancel::new()).await?;
        let Outcome::WouldDo {
            partitions,
            stored_bytes,
            ..
        } = found.outcome
        else {
            return Err(RequestError::Failed("nothing was checked".to_owned()));
        };
        let (needed_bytes, free_bytes) = (stored_bytes * GROWTH, self.free_bytes()?);
        if needed_bytes > free_bytes {
            return Err(RequestError::Conflict(format!(
                "the disk of the data directory {} has {free_bytes} bytes left beside what is reserved for processing, and the restored content needs up to {needed_bytes}, since that of today is kept. Run 'skep restore discard-previous', or free disk space",
                self.places.data.display()
            )));
        }
        let point = match found.point.cut {
            CutId::NONE => Point::Backup(found.point.backup),
            cut => Point::At(
                found
                    .place
                    .as_ref()
                    .map_or(cut.0, |place| place.time_ms.cast_signed()),
            ),
        };
        let timeline = found.timeline.or(selection.timeline);
        Ok(Check {
            found: Selection { point, timeline },
            shared_until_ms: found.shared_until_ms,
            estimate: Estimate {
                partitions,
                read_bytes: stored_bytes,
                needed_bytes,
                free_bytes,
            },
            notes: found
                .place
                .and_then(|place| place.gap)
                .map(|gap| format!("The restore stops early: {gap}"))
                .into_iter()
                .chain(found.notes)
                .collect(),
        })
    }
}

impl Disk for DataDirectory {
    fn switch(&self) -> BoxFuture<'_, Reply<Option<Switch>>> {
        Box::pin(self.on_disk(Places::switch))
    }

    fn record(&self, switch: Option<Switch>) -> BoxFuture<'_, Reply<()>> {
        Box::pin(self.on_disk(move |places| match switch {
            Some(switch) => places.note(&switch),
            None => places.forget(),
        }))
    }

    fn check(&self, selection: Selection, from_store: FromStore) -> BoxFuture<'_, Reply<Check>> {
        Box::pin(self.dry_run(selection, from_store))
    }

    fn prepare(
        &self,
        (selection, stored_identity): (Selection, bool),
        id: String,
        read: Arc<Read>,
        cancel: Cancel,
    ) -> BoxFuture<'_, Reply<Incarnation>> {
        Box::pin(async move {
            let directory = self.places.next();
            let place = (directory.as_path(), false);
            let from_store = FromStore {
                identity: stored_identity,
                facts: true,
            };
            let point = (selection, id.as_str(), from_store);
            let filling = fill(&self.config, point, place, read, cancel.clone());
            let mut filling = std::pin::pin!(filling);
            loop {
                if let Ok(filled) = timeout(SPACE_INTERVAL, &mut filling).await {
                    filled?;
                    return self.on_disk(|places| incarnation(&places.next())).await;
                }
                if self.free_bytes().is_ok_and(|free| free == 0) {
                    cancel.cancel();
                    let _ = filling.await;
                    let text = "the disk is full. Free disk space, and restore again";
                    return Err(RequestError::Conflict(text.to_owned()));
                }
            }
        })
    }

    fn drop_prepared(&self) -> BoxFuture<'_, Reply<()>> {
        Box::pin(self.on_disk(Places::drop_next))
    }

    fn complete(&self, switch: Switch) -> BoxFuture<'_, Reply<()>> {
        Box::pin(self.on_disk(move |places| places.complete(switch)))
    }

    fn previous(&self) -> BoxFuture<'_, Reply<Vec<PreviousData>>> {
        Box::pin(self.on_disk(|places| {
            let all = places.kept()?.into_iter().map(|kept| PreviousData {
                restore_id: kept.id,
                bytes: kept.bytes,
            });
            Ok(all.collect())
        }))
    }

    fn incarnation_before(&self, id: String) -> BoxFuture<'_, Reply<Option<Incarnation>>> {
        Box::pin(async move {
            let name = id.clone();
            let read = move |places: &Places| {
                Ok((
                    places.incarnation_before(&name)?,
                    places.layout_before(&name)?,
                ))
            };
            let (incarnation, layout) = self.on_disk(read).await?;
            let version = self.config.cluster.layout().version;
            if incarnation.is_some() && layout.map_or(0, |it| it.version) != version {
                return Err(RequestError::Conflict(format!(
                    "the brokers, replicas or partitions have changed since the restore {id}. Restore that state from the backup store instead: 'skep backup timeline' shows its timeline for 'skep restore cluster --timeline'"
                )));
            }
            Ok(incarnation)
        })
    }

    fn discard(&self, id: String) -> BoxFuture<'_, Reply<()>> {
        Box::pin(self.on_disk(
            move |places| match places.kept()?.iter().any(|kept| kept.id == id) {
                true => places.let_go(&id),
                false => Ok(()),
            },
        ))
    }
}
