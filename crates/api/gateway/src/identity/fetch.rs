//! Reads the directory from a partition: the changes since a known version, or else all pages.

use futures::FutureExt;
use futures::future::select_ok;
use skep_dispatch::{BrokerError, Brokers};
use skep_identity::Directory;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::Identity;
use skep_protocol::{IdentityIntent, PartitionId};
use tokio::time::{Instant, sleep, timeout};

use crate::failure::Failure;
use crate::limits::{DIRECTORY_AGE_MAX, DIRECTORY_FALLBACK_DELAY};

/// A directory, and a time at which it was the partition's latest.
pub struct Read {
    pub directory: Directory,
    pub at: Instant,
    /// Whether it comes from another partition than the first.
    pub is_copy: bool,
}

/// Reads from partition 1, which has every change first.
pub async fn from_first(brokers: &dyn Brokers, known: &Directory) -> Result<Read, Failure> {
    read(brokers, DEPLOYMENT_PARTITION, known).await
}

/// Reads from partition 1 or, if that takes long, from the first one that answers.
pub async fn from_any(brokers: &dyn Brokers, known: &Directory) -> Result<Read, Failure> {
    let attempt = |partition| async move {
        if partition != DEPLOYMENT_PARTITION {
            sleep(DIRECTORY_FALLBACK_DELAY).await;
        }
        read(brokers, partition, known).await
    };
    let partitions = 1..=brokers.topology().partition_count().max(1);
    let attempts = select_ok(partitions.map(|id| attempt(PartitionId(id)).boxed()));
    Ok(attempts.await?.0)
}

async fn read(
    brokers: &dyn Brokers,
    partition: PartitionId,
    known: &Directory,
) -> Result<Read, Failure> {
    let (mut directory, mut after, mut has_paged) = (known.clone(), None, false);
    loop {
        let at = Instant::now();
        let query = Identity {
            head: directory.head.clone(),
            after: after.take(),
            ..Identity::default()
        };
        let answer = ask(brokers, partition, query).await?;
        let is_behind =
            partition != DEPLOYMENT_PARTITION && answer.head.version < known.head.version;
        let is_first_page = answer.after.as_deref() == Some("");
        if is_behind || is_first_page && has_paged {
            return Err(Failure::StaleDirectory);
        }
        if is_first_page {
            // Later pages can be of later versions. The deltas since this one then correct that.
            (directory, has_paged) = (Directory::new(answer.head, Vec::new()), true);
        }
        after = answer
            .entries
            .last()
            .filter(|_| answer.has_more)
            .map(|last| last.path());
        directory.extend(answer.entries);
        for delta in answer.deltas {
            directory.apply(delta);
        }
        if answer.after.is_none() && !answer.has_more {
            return Ok(Read {
                directory,
                at,
                is_copy: partition != DEPLOYMENT_PARTITION,
            });
        }
    }
}

pub async fn ask(
    brokers: &dyn Brokers,
    partition: PartitionId,
    query: Identity,
) -> Result<Identity, Failure> {
    let answer = timeout(
        DIRECTORY_AGE_MAX,
        brokers.dry_run(partition, &query.into_query()),
    )
    .await;
    match answer.unwrap_or(Err(BrokerError::Timeout))? {
        Ok(preview) => Ok(*preview.identity.ok_or(Failure::StaleDirectory)?),
        Err(rejection) => Err(Failure::Rejected {
            intent: IdentityIntent::Fetch.into(),
            rejection,
        }),
    }
}
