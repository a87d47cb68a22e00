//! Reads back what the journal of a led partition has stored a moment ago. Its log still has most
//! of that, so what the store has damaged is stored again.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use skep_backup::journal::{CommittedLog as _, JournalName, read_recent};
use skep_backup::{BackupError, RetryPolicy};
use skep_protocol::{Index, PartitionId};
use tokio::time::sleep;
use tracing::{debug, info, warn};

use crate::archive::control::Control;
use crate::archive::log::Log;
use crate::settings::BackupSettings;

/// Pause between two visits, as long as the journal is short.
const INTERVAL: Duration = Duration::from_secs(60);
/// For each such number of segments the pause is longer by as much, since all have to be listed.
const LISTED: usize = 10_000;

/// Reads back the journal of one partition.
pub struct ReadBack {
    /// The partition.
    pub partition: PartitionId,
    /// The backup store.
    pub settings: BackupSettings,
    /// Whether this node leads the partition.
    pub control: Arc<Control>,
    /// The partition's log.
    pub log: Log,
}

/// Why a visit has ended early. The next one tries again.
#[derive(Debug, thiserror::Error)]
enum Fault {
    #[error(transparent)]
    Store(#[from] BackupError),
    #[error("read the log: {0}")]
    Log(#[from] std::io::Error),
}

impl ReadBack {
    /// Works until it is dropped.
    pub async fn run(self) {
        let (mut reached, mut pause) = (None, INTERVAL);
        loop {
            sleep(pause).await;
            if !self.control.told().leads {
                (reached, pause) = (None, INTERVAL);
                continue;
            }
            let is_read = |(_, last): &(_, Index)| last.0.saturating_add(1) >= self.log.end().0;
            if reached.as_ref().is_some_and(is_read) {
                continue;
            }
            // The journal itself tells if the store does not answer.
            match self.visit(&mut reached).await {
                Ok(listed) => pause = INTERVAL * (1 + (listed / LISTED) as u32),
                Err(error) => {
                    debug!(partition = self.partition.0, %error, "the journal could not be read back");
                }
            }
        }
    }

    /// Returns the number of segments that were listed.
    async fn visit(&self, reached: &mut Option<(JournalName, Index)>) -> Result<usize, Fault> {
        let (store, retry) = (&*self.settings.store, RetryPolicy::never());
        let Some(timeline) = self.settings.key() else {
            return Ok(0);
        };
        let partition = skep_backup::PartitionId(self.partition.0);
        let all = JournalName::all(store, &timeline, partition, &retry).await;
        let Some(journal) = all.map_err(BackupError::from)?.into_iter().next() else {
            return Ok(0);
        };
        let known = reached.take().filter(|(known, _)| *known == journal);
        let from = match known {
            Some((_, from)) => from,
            None => self.log.first()?,
        };
        let read = read_recent(store, &journal, from, &retry).await?;
        for hole in &read.holes {
            let entries = self.entries(hole.range()).await?;
            let (partition, reason) = (self.partition.0, &hole.reason);
            match hole.mend(store, &entries, &retry).await? {
                true => info!(
                    partition,
                    reason,
                    "the backup store had damaged a part of the journal; it is stored again"
                ),
                false => warn!(
                    partition,
                    reason,
                    "the backup store has damaged a part of the journal, and the log no longer has it"
                ),
            }
        }
        *reached = Some((journal, read.next));
        Ok(read.listed)
    }

    /// The entries of the log between these, as far as it has them.
    async fn entries(&self, (from, end): (Index, Index)) -> Result<Vec<(Index, Bytes)>, Fault> {
        let log = self.log.clone();
        let reading = move || -> Result<_, Fault> {
            let (mut entries, mut next) = (Vec::new(), from);
            while next < end {
                let read = log.read(next, end)?;
                let Some((last, _)) = read.last() else {
                    break;
                };
                next = Index(last.0 + 1);
                entries.extend(read);
            }
            Ok(entries)
        };
        let read = tokio::task::spawn_blocking(reading).await;
        read.unwrap_or_else(|error| Err(std::io::Error::other(error).into()))
    }
}
