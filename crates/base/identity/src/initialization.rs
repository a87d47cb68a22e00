//! The entries of `camunda.security.initialization`.

use std::fmt;

use skep_protocol::access::{IdSet, ResourceType};
use skep_protocol::values::Identity;
use skep_protocol::{IdentityIntent, RejectionType};
use thiserror::Error;

use crate::{Directory, Entry, Kind, is_built_in};

/// The users and groups that exist without an entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct External {
    /// All with OIDC; otherwise those of Zeebe's authentication settings.
    pub users: IdSet,
    /// Whether groups come from tokens.
    pub groups: bool,
}

impl Default for External {
    fn default() -> External {
        External {
            users: IdSet::NONE,
            groups: false,
        }
    }
}

impl External {
    /// Whether an entry's owner, or the user that an authorization is about, is external.
    pub fn has_user_of(&self, entry: &Entry) -> bool {
        let is_about_user = entry.kind() == Kind::Authorization
            && entry.resource_type() == Some(ResourceType::User)
            && entry.resource_id != IdSet::WILDCARD;
        self.users.contains(&entry.owner_id)
            || is_about_user && self.users.contains(&entry.resource_id)
    }

    /// The value of a command for one entry.
    pub fn command(&self, entry: Entry) -> Identity {
        Identity {
            external_users: self.has_user_of(&entry),
            external_groups: self.groups,
            ..Identity::of(entry)
        }
    }
}

/// A configured user.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct InitialUser {
    /// Its id.
    pub username: String,
    /// In plain text.
    pub password: String,
    /// The display name.
    pub name: String,
    /// May be empty.
    pub email: String,
}

impl fmt::Debug for InitialUser {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("InitialUser").field(&self.username).finish()
    }
}

/// What the configuration creates, each item once in the life of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Initialization {
    /// Users.
    pub users: Vec<InitialUser>,
    /// All other entities, memberships and authorizations, in any order.
    pub entries: Vec<Entry>,
    /// The members and owners that it need not define.
    pub external: External,
}

/// A configured entry that cannot be created.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("camunda.security.initialization has an invalid {entry}. {reason}.")]
pub struct InvalidInitialization {
    entry: String,
    reason: String,
}

impl Initialization {
    /// All entries, each after those that it refers to. Users have no password hash.
    pub fn ordered(&self) -> Vec<Entry> {
        let users = self.users.iter().map(|user| Entry {
            email: user.email.clone(),
            ..Entry::named(Kind::User, &user.username, &user.name)
        });
        let mut entries: Vec<_> = users.chain(self.entries.iter().cloned()).collect();
        // A default role or the default tenant is listed to give it members.
        entries.retain(|it| it.kind() == Kind::Authorization || !is_built_in(it));
        entries.sort_by_key(|it| it.owner_kind() != Kind::Unspecified);
        entries
    }

    /// Checks that a new cluster could create everything.
    pub fn validate(&self) -> Result<(), InvalidInitialization> {
        if let Some(user) = self.users.iter().find(|user| user.password.is_empty()) {
            return Err(InvalidInitialization {
                entry: format!("user '{}'", user.username),
                reason: "No password provided".to_owned(),
            });
        }
        let (mut directory, mut key) = (Directory::default(), 0);
        let mut keys = || {
            key += 1;
            key
        };
        for entry in self.ordered() {
            let command = self.external.command(entry.clone());
            let rejection = match directory.edit(IdentityIntent::Create, &command, &mut keys) {
                Ok(edit) => {
                    directory = edit.directory;
                    continue;
                }
                Err(rejection) => rejection,
            };
            let reason = match rejection.rejection_type {
                RejectionType::AlreadyExists if entry.owner_kind() != Kind::Unspecified => continue,
                RejectionType::AlreadyExists => "It is defined twice".to_owned(),
                RejectionType::NotFound => format!(
                    "{} in the configuration: define it there, or correct the id",
                    rejection.reason
                ),
                _ => rejection.reason,
            };
            return Err(InvalidInitialization {
                entry: entry.to_string(),
                reason,
            });
        }
        Ok(())
    }
}
