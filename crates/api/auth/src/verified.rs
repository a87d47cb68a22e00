//! An authenticated caller, and for how long its credentials are valid.

use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use skep_identity::{Directory, Principal};
use skep_protocol::ActorKind;

use crate::Denied;

/// An authenticated caller.
#[derive(Clone)]
pub struct Verified {
    /// Who it is. While the credentials are cached, this is the same allocation.
    pub principal: Arc<Principal>,
    pub(crate) validity: Validity,
}

/// What ends the validity of credentials.
#[derive(Clone)]
pub(crate) enum Validity {
    /// Only a restart with another configuration.
    Configured,
    /// A change of this password hash.
    Stored(Arc<str>),
    /// This time, in seconds since 1970.
    Until(u64),
}

impl std::fmt::Debug for Verified {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.principal.id)
    }
}

impl Verified {
    pub(crate) fn user(name: &str, validity: Validity) -> Verified {
        let principal = Arc::new(Principal {
            kind: ActorKind::User,
            id: name.to_owned(),
            token_groups: None,
            claims: serde_json::Value::Null,
        });
        Verified {
            principal,
            validity,
        }
    }

    /// Fails if the user was deleted or has a new password.
    pub fn holds(&self, directory: &Directory) -> Result<(), Denied> {
        let holds = self.fits(directory.password_hash(&self.principal.id));
        holds.then_some(()).ok_or(Denied::Unknown)
    }

    pub(crate) fn fits(&self, stored: Option<&str>) -> bool {
        match &self.validity {
            Validity::Stored(hash) => stored == Some(hash),
            Validity::Configured | Validity::Until(_) => true,
        }
    }

    /// When a token is no longer accepted.
    pub fn expires(&self) -> Option<SystemTime> {
        match self.validity {
            Validity::Until(seconds) => UNIX_EPOCH.checked_add(Duration::from_secs(seconds)),
            Validity::Configured | Validity::Stored(_) => None,
        }
    }
}
