//! The answers of the scripted node.

use super::*;
use crate::LatestCheckpoint;

impl Node for Fake {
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
        let created = *latest < id.0;
        *latest = (*latest).max(id.0);
        ready(self.check().map(|()| CheckpointAnswer {
            created,
            latest: *latest,
        }))
    }
    fn latest_checkpoint(
        &self,
        partition: u32,
    ) -> BoxFuture<'_, Result<LatestCheckpoint, RequestError>> {
        if self.silent {
            return Box::pin(std::future::pending());
        }
        ready(self.check().map(|()| LatestCheckpoint {
            generation: self.generation(partition),
            id: self.latest.lock().unwrap().get(&partition).copied(),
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
    fn supports_generations(&self, _: u32) -> BoxFuture<'_, Result<bool, RequestError>> {
        ready(Ok(!self.has_earlier_release))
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
    fn delete_backup(&self, id: BackupId) -> BoxFuture<'_, Result<(), RequestError>> {
        self.stored
            .lock()
            .unwrap()
            .retain(|status| status.backup_id != id);
        ready(self.check())
    }
    fn backup_schedule(&self) -> BoxFuture<'_, Result<BackupSchedule, RequestError>> {
        ready(self.check().map(|()| BackupSchedule {
            next_ms: Some(1_769_817_600_000),
            failures: 2,
            behind_ms: Some(4_200),
            ..BackupSchedule::default()
        }))
    }
    fn store_key(&self) -> Option<String> {
        Some("the-key".to_owned())
    }
    fn take_store_over(&self) -> BoxFuture<'_, Result<(), RequestError>> {
        ready(self.check())
    }
    fn health(&self) -> Health {
        Health {
            started: true,
            ready: false,
            alive: true,
        }
    }
    fn problems(&self) -> Vec<String> {
        Vec::new()
    }
    fn partitions(&self) -> BoxFuture<'_, Vec<(u32, PartitionReport)>> {
        ready(vec![])
    }
    fn report(&self) -> BoxFuture<'_, BrokerReport> {
        ready(BrokerReport {
            release: "1.2.3",
            started_at_ms: 5,
            disk_free_bytes: None,
            disk_bytes: None,
            data_bytes: None,
            log_bytes: 7,
            index_bytes: None,
            exporting: "EXPORTING",
            supports_generations: true,
            replicas: Vec::new(),
        })
    }
    fn cluster(&self) -> Vec<ClusterBroker> {
        let partition = ClusterPartition {
            id: 2,
            state: "ACTIVE",
            priority: 3,
        };
        vec![ClusterBroker {
            id: 1,
            state: "ACTIVE",
            partitions: vec![partition],
        }]
    }
    fn rebalance(&self) -> BoxFuture<'_, Result<(), RequestError>> {
        ready(self.check())
    }
    fn change_exporting(&self, change: ExportingChange) -> Result<(), String> {
        match &*self.failure.lock().unwrap() {
            Some(_) => Err("the disk is broken".to_owned()),
            None => {
                self.exporting.lock().unwrap().push(change);
                Ok(())
            }
        }
    }
    fn change_clock(&self, change: ClockChange) -> BoxFuture<'_, Result<i64, (u16, String)>> {
        let mut clock = self.clock.lock().unwrap();
        let changed = match (&mut *clock, change) {
            (None, _) => Err((403, "nobody may".to_owned())),
            (Some(time), ClockChange::Pin(to)) => {
                *time = to;
                Ok(*time)
            }
            (Some(time), ClockChange::Add(offset)) => {
                *time += offset;
                Ok(*time)
            }
            (Some(_), ClockChange::Reset) => Ok(7),
        };
        ready(changed)
    }
    fn restores(&self, asked: Asked) -> BoxFuture<'_, Answered> {
        ready(Answered {
            status: 202,
            body: format!("{} {}", asked.method, asked.target).into_bytes(),
        })
    }
    fn metrics(&self) -> String {
        "zeebe_checkpoint_id{partition=\"1\"} 7\n".to_owned()
    }
}

impl Fake {
    fn generation(&self, partition: u32) -> u64 {
        *self
            .generations
            .lock()
            .unwrap()
            .entry(partition)
            .or_default()
    }
}
