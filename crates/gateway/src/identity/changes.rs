//! Sends changes of the directory to partition 1.

use std::sync::Arc;

use prost::Message;
use skep_identity::limits::PAGE_BYTES;
use skep_identity::{Directory, Entry};
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::Identity;
use skep_protocol::{Actor, Command, IdentityIntent, Key, RecordValue};
use tokio::time::Instant;

use super::DirectoryFeed;
use crate::brokers::Brokers;
use crate::commands::distribution;
use crate::failure::Failure;
use crate::limits::DIRECTORY_AGE_MAX;
use crate::retry;

impl DirectoryFeed {
    /// Applies a change without checking permissions. Returns the entry without a password hash.
    pub async fn apply(
        &self,
        intent: IdentityIntent,
        change: Identity,
        actor: Option<Arc<Actor>>,
        deadline: Instant,
    ) -> Result<Entry, Failure> {
        // The configured entries come first.
        if !self.confirmed().is_ok_and(|known| known.head.version > 0) {
            self.refresh().await?;
        }
        let command = Command::new(Key::NONE, intent, change).given_by(actor);
        let mut answer = execute(&*self.brokers, &command, deadline).await?;
        let seen = self.refresh().await;
        if !seen.is_ok_and(|seen| seen.head.version >= answer.head.version) {
            self.known().confirmed = None;
        }
        Ok(answer.entries.pop().unwrap_or_default())
    }

    /// Checks that the cluster has no data that closes the initial setup. Writes no record.
    pub async fn check_unused(&self) -> Result<(), Failure> {
        let query = Identity::of(Entry::default());
        super::fetch::ask(&*self.brokers, DEPLOYMENT_PARTITION, query)
            .await
            .map(drop)
    }

    /// Replaces the whole directory, unless this restore has done so already. Concurrent calls for
    /// one restore must have the same directory.
    pub async fn replace(&self, directory: &Directory, restore_id: &str) -> Result<(), Failure> {
        let mut page = Identity {
            head: directory.head.clone(),
            has_more: true,
            ..Identity::default()
        };
        restore_id.clone_into(&mut page.head.restore_id);
        while page.has_more {
            page.after = Some(page.entries.last().map(Entry::path).unwrap_or_default());
            (page.entries, page.has_more) = first_page(directory.stored_after(page.after()));
            let command = Command::new(Key::NONE, IdentityIntent::Replace, page.clone());
            while execute(&*self.brokers, &command, Instant::now() + DIRECTORY_AGE_MAX)
                .await?
                .has_more
            {}
        }
        Ok(())
    }
}

/// The entries that fit into one command, and whether there are more.
pub fn first_page<'a>(entries: impl Iterator<Item = &'a Entry>) -> (Vec<Entry>, bool) {
    let (mut page, mut bytes) = (Vec::new(), 0);
    for entry in entries {
        if bytes >= PAGE_BYTES {
            return (page, true);
        }
        bytes += entry.encoded_len();
        page.push(entry.clone());
    }
    (page, false)
}

/// Executes an IDENTITY command.
pub async fn execute(
    brokers: &dyn Brokers,
    command: &Command,
    deadline: Instant,
) -> Result<Identity, Failure> {
    let intent = command.intent;
    let answer = retry::on_partition(brokers, DEPLOYMENT_PARTITION, command, deadline).await?;
    let event = answer.map_err(|rejection| Failure::Rejected { intent, rejection })?;
    // A revocation has to outlast an outage of partition 1.
    distribution::wait(brokers, &event, deadline).await;
    match event.value {
        RecordValue::Identity(answer) => Ok(answer),
        _ => unreachable!("an IDENTITY command is answered with an IDENTITY event"),
    }
}
