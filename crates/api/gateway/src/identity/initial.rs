//! Applies `camunda.security.initialization`, and reports the edits that it does not apply.

use skep_auth::{hash_password, verify_password};
use skep_dispatch::Brokers;
use skep_identity::{Directory, Drift, Entry, Initialization, Kind};
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::{Identity, IdentityHead};
use skep_protocol::{Command, IdentityIntent, Key};
use tokio::time::Instant;
use tracing::{debug, warn};

use super::changes::{execute, first_page};
use crate::limits::DIRECTORY_POLL_INTERVAL;

/// The configured entries.
#[derive(Clone)]
pub struct Initial {
    config: Initialization,
    /// A user gets its hash when it is first needed.
    entries: Vec<Entry>,
    /// The latest version that is known to have them all.
    complete: Option<IdentityHead>,
}

impl Initial {
    pub fn new(config: Initialization) -> Initial {
        Initial {
            entries: config.ordered(),
            config,
            complete: None,
        }
    }

    /// Creates the entries that were never applied to `stored`. Returns whether it has created any.
    /// After a failure, the next read tries again.
    pub async fn store(&mut self, brokers: &dyn Brokers, stored: &Directory) -> bool {
        if self.complete.as_ref() == Some(&stored.head) {
            return false;
        }
        let pending = self.pending(stored).await;
        if pending.is_empty() {
            self.complete = Some(stored.head.clone());
        }
        if !brokers.topology().has_leader(DEPLOYMENT_PARTITION) {
            return false;
        }
        let mut done = 0;
        while done < pending.len() {
            let value = self.command(&pending[done..]);
            let count = value.entries.len();
            let command = Command::new(Key::NONE, IdentityIntent::Initialize, value);
            if let Err(error) =
                execute(brokers, &command, Instant::now() + DIRECTORY_POLL_INTERVAL).await
            {
                debug!(%error, "the configured users and authorizations are not stored yet");
                break;
            }
            done += count;
        }
        done > 0
    }

    /// Warns of each difference between the configuration and `stored`.
    pub async fn report_drift(&self, stored: &Directory) {
        for drift in stored.drift(&self.entries) {
            warn!("{drift}");
        }
        // The entries begin with the users, in the same order.
        for (user, entry) in self.config.users.iter().zip(&self.entries) {
            if let Some(hash) = stored.password_hash(&user.username)
                && hash != entry.password_hash
                && !has_hash(&user.password, Some(hash)).await
                && !has_hash(&user.password, stored.assigned_password_hash(entry)).await
            {
                warn!("{}", Drift::of_password(entry));
            }
        }
    }

    /// The directory that requests are checked against. Until anything is stored, that is the
    /// configured one.
    pub fn shown(&self, stored: &Directory) -> Directory {
        let (mut directory, mut done, mut key) = (stored.clone(), 0, 0);
        let mut keys = || {
            key += 1;
            key
        };
        while !stored.head.had_entries() && done < self.entries.len() {
            let command = self.command(&self.entries[done..]);
            done += command.entries.len();
            let edit = directory.edit(IdentityIntent::Initialize, &command, &mut keys);
            directory = edit
                .expect("an initialization skips what it cannot create")
                .directory;
        }
        directory
    }

    async fn pending(&mut self, stored: &Directory) -> Vec<Entry> {
        let mut pending = Vec::new();
        for entry in &mut self.entries {
            if stored.is_initialized(entry) {
                continue;
            }
            // Hashing fails only after a wait for its turn.
            while entry.kind() == Kind::User && entry.password_hash.is_empty() {
                let user = self
                    .config
                    .users
                    .iter()
                    .find(|user| user.username == entry.id);
                let password = &user.expect("users are made from this list").password;
                entry.password_hash = hash_password(password).await.unwrap_or_default();
            }
            pending.push(entry.clone());
        }
        pending
    }

    /// A command for the first entries, of which all or none belong to external users.
    fn command(&self, entries: &[Entry]) -> Identity {
        let external = &self.config.external;
        let mut command = external.command(entries[0].clone());
        let is_alike = |entry: &&Entry| external.has_user_of(entry) == command.external_users;
        (command.entries, _) = first_page(entries.iter().take_while(is_alike));
        command
    }
}

async fn has_hash(password: &str, hash: Option<&str>) -> bool {
    let Some(hash) = hash else { return false };
    loop {
        // Hashing fails only after a wait for its turn.
        if let Ok(matches) = verify_password(password, hash).await {
            return matches;
        }
    }
}
