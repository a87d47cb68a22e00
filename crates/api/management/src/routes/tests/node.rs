//! The answers of the scripted node.

use skep_admin::standby::{ChangeOutcome, ChangeReport};
use skep_admin::{BackupSchedule, BrokerReport, ClockChange, Request, Response};
use skep_backup_service::operations::{self, CheckpointAnswer, LatestCheckpoint};

use super::*;

const STORE_TIMEOUT: Duration = Duration::from_millis(25);

impl BackupNode for Fake {
    fn partition_count(&self) -> u32 {
        2
    }
    fn create_checkpoint(
        &self,
        partition: u32,
        id: BackupId,
        generation: u64,
    ) -> BoxFuture<'_, Result<CheckpointAnswer, RequestError>> {
        assert_eq!(generation, self.generation(partition));
        let mut latest = self.latest.lock().unwrap();
        let latest = latest.entry(partition).or_default();
        let created = *latest < id.number;
        *latest = (*latest).max(id.number);
        ready(self.check().map(|()| CheckpointAnswer {
            created,
            latest: BackupId::new(*latest),
        }))
    }
    fn latest_checkpoint(
        &self,
        partition: u32,
    ) -> BoxFuture<'_, Result<LatestCheckpoint, RequestError>> {
        if self.silent {
            return Box::pin(std::future::pending());
        }
        ready(self.check().map(|()| {
            LatestCheckpoint {
                generation: self.generation(partition),
                id: self
                    .latest
                    .lock()
                    .unwrap()
                    .get(&partition)
                    .copied()
                    .map(BackupId::new),
            }
        }))
    }
    fn begin_generation(
        &self,
        partition: u32,
        generation: u64,
    ) -> BoxFuture<'_, Result<(), RequestError>> {
        if generation > self.generation(partition) {
            self.generations
                .lock()
                .unwrap()
                .insert(partition, generation);
            self.latest.lock().unwrap().remove(&partition);
        }
        ready(self.check())
    }
    fn first_unreserved(
        &self,
        from: BackupId,
    ) -> BoxFuture<'_, Result<Option<BackupId>, RequestError>> {
        ready(Ok(Some(from)))
    }
    fn forget_scheduled_above(&self, _: BackupId) -> BoxFuture<'_, Result<(), RequestError>> {
        ready(self.check())
    }
    fn known_backups(
        &self,
        partition: u32,
    ) -> BoxFuture<'_, Result<Vec<KnownBackup>, RequestError>> {
        ready(Ok(self
            .known
            .lock()
            .unwrap()
            .get(&partition)
            .cloned()
            .unwrap_or_default()))
    }
    fn stored_backup(&self, id: BackupId) -> BoxFuture<'_, Result<BackupStatus, RequestError>> {
        if self.store_hangs {
            return Box::pin(std::future::pending());
        }
        let stored = self
            .stored
            .lock()
            .unwrap()
            .iter()
            .find(|status| status.backup_id == id)
            .cloned();
        let missing =
            |partition| PartitionStatus::new(PartitionId(partition), BackupState::DoesNotExist);
        ready(self.check().map(|()| {
            stored.unwrap_or_else(|| BackupStatus::aggregate(id, vec![missing(1), missing(2)]))
        }))
    }
    fn stored_backups<'a>(
        &'a self,
        prefix: &'a str,
    ) -> BoxFuture<'a, Result<Vec<BackupStatus>, RequestError>> {
        let mut stored = self.stored.lock().unwrap().clone();
        stored.retain(|status| status.backup_id.to_string().starts_with(prefix));
        ready(self.check().map(|()| stored))
    }
}

impl Node for Fake {
    fn health(&self) -> Health {
        Health {
            started: true,
            is_past_elections: false,
            ready: false,
            alive: true,
        }
    }
    fn is_active(&self) -> bool {
        self.is_active
    }
    fn conditions(&self) -> Vec<skep_admin::conditions::Condition> {
        Vec::new()
    }
    fn metrics(&self) -> String {
        "zeebe_checkpoint_id{partition=\"1\"} 7\n".to_owned()
    }
}

impl Admin for Fake {
    fn execute(&self, request: Request) -> BoxFuture<'_, Reply<Response>> {
        Box::pin(self.of_backups(request))
    }
}

impl Fake {
    /// Backup operations run the real code on the scripted partitions and store.
    async fn of_backups(&self, request: Request) -> Reply<Response> {
        match request {
            Request::TakeBackup(it) => {
                operations::take(self, BackupId::new(it.id), STORE_TIMEOUT).await?;
                Ok(Response::TakeBackup(()))
            }
            Request::GetBackup(it) => operations::get_backup(self, it.id, STORE_TIMEOUT)
                .await
                .map(Response::GetBackup),
            Request::ListBackups(it) => operations::list_backups(self, &it.prefix)
                .await
                .map(Response::ListBackups),
            Request::GetBackupState(_) => operations::latest_checkpoints(self)
                .await
                .map(Response::GetBackupState),
            Request::ResetBackupState(_) => operations::reset(self)
                .await
                .map(Response::ResetBackupState),
            Request::TakeNextBackup(_) => Err(RequestError::Invalid("no schedule".to_owned())),
            other => self.scripted(other),
        }
    }

    fn scripted(&self, request: Request) -> Reply<Response> {
        self.check()?;
        let change = |dry_run| ChangeReport {
            outcome: if dry_run {
                ChangeOutcome::DryRun
            } else {
                ChangeOutcome::Started
            },
            ..ChangeReport::default()
        };
        Ok(match request {
            Request::Promote(it) => Response::Promote(change(it.dry_run)),
            Request::Switchover(it) => Response::Switchover(change(it.dry_run)),
            Request::DeleteBackup(it) => {
                let mut stored = self.stored.lock().unwrap();
                stored.retain(|status| status.backup_id != it.id);
                Response::DeleteBackup(())
            }
            Request::GetBackupSchedule(_) => Response::GetBackupSchedule(BackupSchedule {
                next_ms: Some(1_769_817_600_000),
                failures: 2,
                behind_ms: Some(4_200),
                ..BackupSchedule::default()
            }),
            Request::GetStoreKey(_) => Response::GetStoreKey(Some("the-key".to_owned())),
            Request::GetBroker(_) => Response::GetBroker(BrokerReport {
                release: "1.2.3".to_owned(),
                log_bytes: 7,
                ..BrokerReport::default()
            }),
            Request::GetPurgeStatus(_) => Response::GetPurgeStatus(self.purges),
            Request::GetClusterState(_) => Response::GetClusterState(self.cluster.clone()),
            Request::ChangeCluster(_) => {
                let plan = scaling::plan(self.cluster.layout.clone());
                self.changes.lock().unwrap().push(request);
                Response::ChangeCluster(plan)
            }
            Request::CancelClusterChange(_) => {
                let mut state = self.cluster.clone();
                state.pending.as_mut().unwrap().is_cancelled = true;
                self.changes.lock().unwrap().push(request);
                Response::CancelClusterChange(state)
            }
            Request::GetPartitions(_) => Response::GetPartitions(Vec::new()),
            Request::GetExporterDirectives(_) => {
                Response::GetExporterDirectives(self.directives.clone())
            }
            Request::Rebalance(_) => Response::Rebalance(()),
            Request::ChangeExporting(it) => {
                self.exporting.lock().unwrap().push(it.change);
                Response::ChangeExporting(())
            }
            Request::GetClock(_) => Response::GetClock(self.change_clock(ClockChange::Add(0))?),
            Request::ChangeClock(it) => Response::ChangeClock(self.change_clock(it.change)?),
            other => panic!("{other:?} is not scripted"),
        })
    }

    fn change_clock(&self, change: ClockChange) -> Reply<i64> {
        let mut clock = self.clock.lock().unwrap();
        match (&mut *clock, change) {
            (None, _) => Err(RequestError::Forbidden("nobody may".to_owned())),
            (Some(time), ClockChange::Pin(to)) => {
                *time = to;
                Ok(*time)
            }
            (Some(time), ClockChange::Add(offset)) => {
                *time += offset;
                Ok(*time)
            }
            (Some(_), ClockChange::Reset | ClockChange::Synchronize) => Ok(7),
        }
    }

    fn generation(&self, partition: u32) -> u64 {
        *self
            .generations
            .lock()
            .unwrap()
            .entry(partition)
            .or_default()
    }
}
