//! Differences between `camunda.security.initialization` and the directory, each with the command
//! that applies the configuration.
//!
//! **Absent on purpose**: applying them. Nodes can have different configurations, and a missing
//! file must not delete the administrators.

use std::collections::BTreeSet;
use std::fmt;

use crate::edit::{markers, permission_marker};
use crate::{Directory, Entry, Kind};

/// An item in which the directory differs from the configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Drift {
    problem: String,
    /// The arguments of `skep identity` that apply the configuration.
    pub command: String,
}

impl fmt::Display for Drift {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Drift { problem, command } = self;
        write!(
            f,
            "{problem}. To apply camunda.security.initialization, run `skep identity {command}`"
        )
    }
}

impl Drift {
    /// A user whose configured password is not the stored one.
    pub fn of_password(user: &Entry) -> Drift {
        Drift {
            problem: format!(
                "the configured password of {user} is not in effect, and another one is valid"
            ),
            command: command(user, "update") + " --set-password",
        }
    }
}

impl Directory {
    /// All differences from the configured entries, except for passwords. Entries that were never
    /// configured do not count.
    pub fn drift(&self, configured: &[Entry]) -> Vec<Drift> {
        let wanted = configured
            .iter()
            .flat_map(markers)
            .map(|it| it.id)
            .collect();
        let omitted = self
            .stored_after("")
            .filter_map(|it| self.omitted(it, &wanted));
        let others = configured
            .iter()
            .filter_map(|it| self.deleted(it).or_else(|| self.changed(it)));
        omitted.chain(others).collect()
    }

    /// `wanted` has the ids of the markers of all configured entries.
    fn omitted(&self, stored: &Entry, wanted: &BTreeSet<String>) -> Option<Drift> {
        let is_omitted = |marker: &Entry| self.contains(marker) && !wanted.contains(&marker.id);
        if !markers(stored).iter().any(is_omitted) {
            return None;
        }
        let (mut omitted, mut kept) = (stored.clone(), stored.clone());
        (omitted.permissions, kept.permissions) = stored
            .permissions
            .iter()
            .partition(|&&it| is_omitted(&permission_marker(stored, it)));
        let command = if stored.is_membership() {
            command(stored, "unassign") + &owner(stored)
        } else if kept.permissions.is_empty() {
            command(stored, "delete")
        } else {
            command(stored, "update") + &option("permission", &permissions(&kept))
        };
        let problem = format!(
            "the {} is no longer configured, but still exists",
            describe(&omitted)
        );
        Some(Drift { problem, command })
    }

    fn deleted(&self, configured: &Entry) -> Option<Drift> {
        let mut missing = configured.clone();
        missing.permissions.retain(|&it| {
            self.contains(&permission_marker(configured, it))
                && self.duplicate(configured, it).is_none()
        });
        if !self.is_initialized(&missing) || self.contains(&missing) {
            return None;
        }
        let problem = format!(
            "the configured {} was deleted in the cluster, and is not created again",
            describe(&missing)
        );
        Some(Drift {
            problem,
            command: creation(&missing),
        })
    }

    fn changed(&self, configured: &Entry) -> Option<Drift> {
        let options = changed_fields(configured, self.at(&configured.path())?);
        (!options.is_empty()).then(|| Drift {
            problem: format!(
                "the configured {configured} differs from the stored one, which stays in effect"
            ),
            command: command(configured, "update") + &options,
        })
    }
}

fn creation(entry: &Entry) -> String {
    match entry.resource_type() {
        Some(on) => {
            let target = match entry.property() {
                Some(property) => option("property", property.name()),
                None => option("resource", &entry.resource_id),
            };
            format!(
                "authorization create{} --type {on}{target} --permission {}",
                owner(entry),
                permissions(entry)
            )
        }
        None if entry.is_membership() => command(entry, "assign") + &owner(entry),
        None => command(entry, "create") + &changed_fields(entry, &Entry::default()),
    }
}

/// The options for the fields that are configured and have another stored value.
fn changed_fields(configured: &Entry, stored: &Entry) -> String {
    [
        ("name", &configured.name, &stored.name),
        ("description", &configured.description, &stored.description),
        ("email", &configured.email, &stored.email),
        ("claim-name", &configured.claim_name, &stored.claim_name),
        ("claim-value", &configured.claim_value, &stored.claim_value),
    ]
    .into_iter()
    .filter(|(_, configured, stored)| !configured.is_empty() && configured != stored)
    .map(|(name, configured, _)| option(name, configured))
    .collect()
}

fn describe(entry: &Entry) -> String {
    match entry.kind() {
        Kind::Authorization => format!("{entry} with {}", permissions(entry)),
        _ => entry.to_string(),
    }
}

fn permissions(entry: &Entry) -> String {
    Vec::from_iter(entry.permissions().map(|it| it.name())).join(",")
}

fn command(entry: &Entry, verb: &str) -> String {
    format!("{} {verb} {}", noun(entry.kind()), quoted(&entry.id))
}

fn owner(entry: &Entry) -> String {
    option(&noun(entry.owner_kind()), &entry.owner_id)
}

fn noun(kind: Kind) -> String {
    kind.to_string().replace(' ', "-")
}

fn option(name: &str, value: &str) -> String {
    let separator = if value.starts_with('-') { '=' } else { ' ' };
    format!(" --{name}{separator}{}", quoted(value))
}

/// Quotes a word for a POSIX shell.
fn quoted(word: &str) -> String {
    match word
        .chars()
        .all(|it| it.is_ascii_alphanumeric() || "_@.,+-".contains(it))
    {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', r"'\''")),
    }
}
