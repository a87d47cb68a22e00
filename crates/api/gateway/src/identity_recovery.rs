//! Reads and changes identity for a broker that recovers it. Nothing here is checked, and errors are
//! texts for operators.

use std::sync::Arc;
use std::time::Duration;

use skep_dispatch::Brokers;
use skep_identity::{ADMIN, Directory, Entry, Initialization, Kind, RECOVERY_ACTOR};
use skep_protocol::access::IdSet;
use skep_protocol::values::Identity;
use skep_protocol::{Actor, ActorKind, IdentityIntent};
use tokio::time::Instant;

use crate::failure::Failure;
use crate::identity::DirectoryFeed;

/// How long partition 1 may take for a change.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);

/// Unchecked access to the stored identity.
pub struct IdentityRecovery {
    /// The cluster.
    pub brokers: Arc<dyn Brokers>,
    /// Whether stored users are the only ones who can sign in.
    pub has_only_stored_users: bool,
    /// The users for whom a stored password has no effect.
    pub external_users: IdSet,
}

impl IdentityRecovery {
    /// A new feed has nothing cached, and initializes nothing.
    fn feed(&self) -> Arc<DirectoryFeed> {
        DirectoryFeed::new(Arc::clone(&self.brokers), Initialization::default())
    }

    /// The encoded directory of partition 1 or, with `accepts_copy`, of any partition; `None` if
    /// nothing was ever stored.
    pub async fn snapshot(&self, accepts_copy: bool) -> Result<Option<Vec<u8>>, String> {
        let directory = match accepts_copy {
            true => self.feed().refresh().await,
            false => self.feed().snapshot().await,
        };
        let directory = directory.map_err(|failure| failure.text())?;
        Ok(directory.head.had_entries().then(|| directory.encode()))
    }

    /// Replaces the directory, once for each restore.
    pub async fn replace(&self, snapshot: &[u8], restore_id: &str) -> Result<(), String> {
        let directory = Directory::decode(snapshot).map_err(|error| error.to_string())?;
        let replaced = self.feed().replace(&directory, restore_id).await;
        replaced.map_err(|failure| failure.text())
    }

    /// Assigns the role `admin`. A password hash first creates or updates the user.
    pub async fn appoint(
        &self,
        id: &str,
        is_client: bool,
        password_hash: Option<&str>,
    ) -> Result<(), String> {
        if password_hash.is_some() && self.external_users.contains(id) {
            return Err(format!(
                "the password of '{id}' is managed by the identity provider or in the authentication settings. Change it there, and omit --set-password"
            ));
        }
        let feed = self.feed();
        let directory = feed.snapshot().await.map_err(|failure| failure.text())?;
        let kind = if is_client { Kind::Client } else { Kind::User };
        let mut changes = Vec::new();
        let with = |hash: &str, user| Entry {
            password_hash: hash.to_owned(),
            ..user
        };
        match (password_hash, directory.get(kind, id)) {
            (Some(hash), Some(user)) => {
                changes.push((IdentityIntent::Update, with(hash, user.clone())))
            }
            (Some(hash), None) => changes.push((
                IdentityIntent::Create,
                with(hash, Entry::named(kind, id, id)),
            )),
            (None, None) if self.has_only_stored_users && !is_client => {
                return Err(format!(
                    "there is no user '{id}'. Add --set-password to create it"
                ));
            }
            (None, _) => {}
        }
        let membership = Entry::membership(Kind::Role, ADMIN, kind, id);
        if directory.at(&membership.path()).is_none() {
            changes.push((IdentityIntent::Create, membership));
        }
        let mut result = Ok(());
        for (intent, entry) in changes {
            let change = Identity {
                external_users: true,
                ..Identity::of(entry)
            };
            let actor = Actor {
                kind: ActorKind::Client,
                id: RECOVERY_ACTOR.to_owned(),
                tool: None,
            };
            let applied = feed.apply(
                intent,
                change,
                Some(actor.into()),
                Instant::now() + CHANGE_TIMEOUT,
            );
            match applied.await {
                Ok(_) => {}
                // The administrator may be needed to repair that very partition.
                Err(failure @ Failure::UnconfirmedRevocation { .. }) => {
                    result = Err(format!(
                        "'{id}' has the role admin and the new password. {failure}"
                    ));
                }
                Err(failure) => return Err(failure.text()),
            }
        }
        result
    }
}
