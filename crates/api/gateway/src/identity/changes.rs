//! Sends changes of the directory to partition 1.

use std::sync::Arc;

use prost::Message;
use skep_dispatch::Brokers;
use skep_identity::limits::PAGE_BYTES;
use skep_identity::{Directory, Entry};
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::Identity;
use skep_protocol::{Actor, Command, IdentityIntent, Key, RecordValue, RejectionType};
use tokio::time::Instant;

use super::DirectoryFeed;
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
        if !self.confirmed().is_ok_and(|known| known.head.had_entries()) {
            self.refresh().await?;
        }
        let command = Command::new(Key::NONE, intent, change).given_by(actor);
        // Rights only add up, so a new entry revokes none.
        if matches!(intent, IdentityIntent::Create | IdentityIntent::SetUp) {
            let answer = execute(&*self.brokers, &command, deadline).await?;
            return Ok(self.catch_up(answer).await);
        }
        let (result, outcome) = match send(&*self.brokers, &command, deadline).await {
            Ok(event) => (
                Ok(self.catch_up(value_of(event)).await),
                "The change is stored".to_owned(),
            ),
            // The client may be repeating an unconfirmed deletion, and would take this for success.
            Err(Failure::Rejected { intent, rejection })
                if rejection.rejection_type == RejectionType::NotFound =>
            {
                let outcome = format!(
                    "{}. If it was deleted, that change is stored",
                    rejection.reason
                );
                (Err(Failure::Rejected { intent, rejection }), outcome)
            }
            Err(failure) => return Err(failure),
        };
        let partitions =
            distribution::confirm(&*self.brokers, DEPLOYMENT_PARTITION, deadline).await;
        match partitions.is_empty() {
            true => result,
            false => Err(Failure::UnconfirmedRevocation {
                outcome,
                partitions,
            }),
        }
    }

    /// Brings the copy up to an answered change, or stops trusting it. Returns the changed entry.
    async fn catch_up(&self, mut answer: Identity) -> Entry {
        let seen = self.refresh().await;
        if !seen.is_ok_and(|seen| seen.head.version >= answer.head.version) {
            self.known().confirmed = None;
        }
        answer.entries.pop().unwrap_or_default()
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
            let command = Command::new(Key::NONE, IdentityIntent::Replace, page.clone())
                .given_by(Some(Arc::new(Actor::restore())));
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

/// Executes an IDENTITY command, and waits for the partitions that have a leader.
pub async fn execute(
    brokers: &dyn Brokers,
    command: &Command,
    deadline: Instant,
) -> Result<Identity, Failure> {
    let event = send(brokers, command, deadline).await?;
    distribution::wait(brokers, &event, deadline).await;
    Ok(value_of(event))
}

async fn send(
    brokers: &dyn Brokers,
    command: &Command,
    deadline: Instant,
) -> Result<Command, Failure> {
    let intent = command.intent;
    let answer = retry::on_partition(brokers, DEPLOYMENT_PARTITION, command, deadline).await?;
    answer.map_err(|rejection| Failure::Rejected { intent, rejection })
}

fn value_of(event: Command) -> Identity {
    match event.value {
        RecordValue::Identity(answer) => answer,
        _ => unreachable!("an IDENTITY command is answered with an IDENTITY event"),
    }
}
