//! What a REST route or gRPC call requires of its caller, and where that is checked.

use std::fmt;

use skep_protocol::access::{IdSet, Permission, ResourceType};

use super::Caller;
use crate::failure::Failure;

/// The access rule of a route or call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rule {
    /// No credentials are needed.
    Open,
    /// Valid credentials are enough, even by an outdated directory: operators need the answer
    /// during an outage.
    Diagnostic,
    /// Valid credentials are enough. The answer may depend on the caller's rights.
    Authenticated,
    /// The permission on `*`, checked before the handler runs.
    All(ResourceType, Permission),
    /// The permission on the first id in the path, checked before the handler runs.
    Path(ResourceType, Permission),
    /// The permission on a resource that the handler determines and checks.
    Handler(ResourceType, Permission),
    /// The permission on the command's object, which the engine checks.
    Engine(ResourceType, Permission),
    /// The answer has only objects on which the caller has the permission.
    Filtered(ResourceType, Permission),
}

impl Rule {
    /// Checks what can be checked before the handler runs.
    pub fn check(self, caller: &Caller, id_in_path: &str) -> Result<(), Failure> {
        match self {
            Rule::All(on, permission) => caller.require(on, permission, IdSet::WILDCARD),
            Rule::Path(on, permission) => caller.require(on, permission, id_in_path),
            Rule::Open | Rule::Diagnostic | Rule::Authenticated => Ok(()),
            Rule::Handler(..) | Rule::Engine(..) | Rule::Filtered(..) => Ok(()),
        }
    }

    /// The permission that it names.
    pub fn permission(self) -> Option<(ResourceType, Permission)> {
        match self {
            Rule::Open | Rule::Diagnostic | Rule::Authenticated => None,
            Rule::All(on, permission)
            | Rule::Path(on, permission)
            | Rule::Handler(on, permission)
            | Rule::Engine(on, permission)
            | Rule::Filtered(on, permission) => Some((on, permission)),
        }
    }
}

/// As in the manual and the API's description.
impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self, self.permission()) {
            (Rule::Open, _) => f.write_str("nothing"),
            (_, None) => f.write_str("credentials"),
            (Rule::All(..), Some((on, permission))) => write!(f, "{on} `{permission}` on `*`"),
            (Rule::Filtered(..), Some((on, permission))) => {
                write!(f, "{on} `{permission}`, filtered")
            }
            (_, Some((on, permission))) => write!(f, "{on} `{permission}`"),
        }
    }
}
