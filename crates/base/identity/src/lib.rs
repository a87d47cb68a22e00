//! The directory of users, groups, roles, tenants, mapping rules and authorizations: the rules for
//! changing it, and the rights that it gives to a caller.
//!
//! **Invariants**
//! - The default roles and the default tenant are in every directory, and are never stored.
//! - No `Debug` output and no message contains a password or its hash.
//!
//! **Absent on purpose**: I/O, time, hashing of passwords, and the access decisions themselves,
//! which `Rights` makes.

mod claims;
mod defaults;
mod directory;
mod drift;
mod edit;
mod explain;
mod initialization;
pub mod limits;
mod resolve;
mod resource_ids;
mod validate;

pub use claims::{InvalidClaim, check_claim, claim, matches as claim_matches};
pub use defaults::{ADMIN, RECOVERY_ACTOR, is_built_in};
pub use directory::Directory;
pub use drift::Drift;
pub use edit::{Edit, Event};
pub use explain::{Explanation, Grant, Question};
pub use initialization::{External, InitialUser, Initialization, InvalidInitialization};
pub use resolve::{Checks, Memberships, Owner, Principal};
pub use resource_ids::{impossible_id, needs_wildcard};
pub use skep_protocol::values::{IdentityEntry as Entry, IdentityKind as Kind};
pub use validate::validate;
