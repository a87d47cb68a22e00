//! Reads a copy back, since no broker scrubs the other store, and repairs it from the source.

use std::time::Duration;

use futures::{StreamExt, TryStreamExt, stream};

use super::{Copy, CopyError, Needed};
use crate::chunk::StoredObject;
use crate::inventory::fetch::{DamageKind, FetchError, fetch_checked};
use crate::inventory::status::{all_backups, read_backup, verified};
use crate::maintenance::damage::{Finding, record_finding};

impl Copy<'_> {
    /// Returns the number of objects that it has replaced.
    pub(super) async fn scrub(&self) -> Result<u64, CopyError> {
        let (to, retry) = (self.to.as_ref(), &self.options.retry);
        if !self.needs_scrub().await? {
            return Ok(0);
        }
        // After a repair of the source, its manifests name other objects.
        let read = read_backup(to, self.backup, retry).await;
        let (_, manifests) = read.map_err(CopyError::Target)?;
        let chunks = manifests.iter().flat_map(|it| it.all_chunks());
        let objects = chunks.flat_map(|chunk| chunk.objects());
        let objects = Needed::from_iter(objects.map(|object| (object.name(), object)));
        let checks = stream::iter(objects.into_values()).map(|object| self.scrub_object(object));
        let checks = checks.buffer_unordered(self.options.parallelism);
        let results: Vec<Checked> = checks.try_collect().await?;
        if !results.contains(&Checked::Archived) {
            let (finding, now_ms) = (Finding::Complete(&[]), self.options.now_ms);
            let recorded = record_finding(to, self.backup, finding, now_ms, retry).await;
            recorded.map_err(CopyError::Target)?;
        }
        let repaired = results.iter().filter(|it| **it == Checked::Repaired);
        Ok(repaired.count() as u64)
    }

    /// Unless the last verification is recent and sound: what it has not read was written after it.
    async fn needs_scrub(&self) -> Result<bool, CopyError> {
        let Some(period) = self.options.verify_within else {
            return Ok(false);
        };
        let all = all_backups(self.to.as_ref(), &self.options.retry).await;
        let all = all.map_err(CopyError::Target)?;
        let records = all.values().filter_map(|objects| verified(objects));
        Ok(records.max_by_key(|it| it.at_ms).is_none_or(|last| {
            let age = Duration::from_millis(self.options.now_ms.abs_diff(last.at_ms));
            last.has_damage() || age > period
        }))
    }

    async fn scrub_object(&self, object: StoredObject) -> Result<Checked, CopyError> {
        match fetch_checked(self.to, object.clone(), &self.options.retry).await {
            Ok(_) => Ok(Checked::Sound),
            Err(FetchError::Damage {
                kind: DamageKind::Archived,
                ..
            }) => Ok(Checked::Archived),
            Err(FetchError::Damage { .. }) => self.object(&object).await.map(|_| Checked::Repaired),
            Err(FetchError::Other(error)) => Err(CopyError::Target(error)),
        }
    }
}

#[derive(PartialEq, Eq)]
enum Checked {
    Sound,
    Repaired,
    /// A lifecycle rule has moved it to where it cannot be read. Storing it again would undo that.
    Archived,
}
