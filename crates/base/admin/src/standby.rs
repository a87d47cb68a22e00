//! The role of a site, and changes of it, as operators see them. Times are epoch milliseconds.

use serde::{Deserialize, Serialize};

use crate::BackupId;

/// What a broker is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum SiteRole {
    /// It processes commands. So does a cluster without any standby.
    #[default]
    Primary,
    /// A primary that refuses commands, because another site has taken over or is about to.
    Fenced,
    /// It follows the continuous backup of another cluster.
    Standby,
}

/// The role of a broker. It is answered from memory, without a request to the backup store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StandbyStatus {
    /// The broker that answers.
    pub broker_id: u32,
    /// Its role.
    pub role: SiteRole,
    /// Whether commands are accepted now: it is a primary, its lease is valid if it has one, and
    /// every partition has a leader.
    pub active: bool,
    /// The timeline that a primary writes, or that of a standby's data.
    pub timeline: Option<u32>,
    /// The primary's lease; `None` if it has none.
    pub lease_ms: Option<u64>,
    /// The progress of a standby; `None` on a primary.
    pub following: Option<Following>,
    /// The role change that this broker runs, or its last failed one.
    pub change: Option<RoleChange>,
    /// What is wrong, and what to do.
    pub problems: Vec<String>,
}

/// The progress of a standby broker.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Following {
    /// It has all of the primary's work up to this time; `None` until the first load has ended.
    pub data_until_ms: Option<u64>,
    /// The age of `data_until_ms`, which includes the delay.
    pub lag_ms: Option<u64>,
    /// The configured delay; 0 for none.
    pub delay_ms: u64,
    /// The backup that it is loading, if any.
    pub loading_backup_id: Option<BackupId>,
    /// The comparisons of its state with the primary's backups.
    pub verification: Verification,
}

/// The comparisons of a standby's partitions with backups, since the broker started.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Verification {
    /// Comparisons that found no difference.
    pub matched: u64,
    /// Comparisons that found one.
    pub mismatched: u64,
    /// Comparisons that could not be made.
    pub skipped: u64,
    /// The last backup that matched.
    pub last_backup_id: Option<BackupId>,
    /// When that was found.
    pub last_matched_ms: Option<u64>,
    /// A difference that has not been repaired yet.
    pub mismatch: Option<String>,
}

/// A promotion, switchover or rejoin. One that succeeds ends with a restart in the new role.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RoleChange {
    /// The id that its request returned.
    pub change_id: String,
    /// What it is doing, such as "waiting for the primary".
    pub step: String,
    /// Why it failed. It is set only when it is certain that the role stays.
    pub failure_reason: Option<String>,
}

/// The restore point of a promotion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum PromoteTo {
    /// The newest one.
    Newest,
    /// The last one that is not after this time.
    At(i64),
}

/// What a request for a role change has done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum ChangeOutcome {
    /// The checks have passed, and nothing has changed.
    #[default]
    DryRun,
    /// The change continues after the response; [`StandbyStatus`] shows its end.
    Started,
    /// The site has that role already.
    Unchanged,
}

/// What stops the old primary after a promotion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Fencing {
    /// Nothing: its release has no fence, or the store is not used.
    None,
    /// It stops when it reads the promotion in the store.
    Store,
    /// Its lease expires before the new primary accepts commands.
    Lease,
}

/// The response to a request for a role change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ChangeReport {
    /// What the request has done.
    pub outcome: ChangeOutcome,
    /// The id of a change that has started.
    pub change_id: Option<String>,
    /// The timeline that begins.
    pub timeline: Option<u32>,
    /// The brokers that take part.
    pub brokers: Vec<u32>,
    /// Of a promotion: the site has all work up to this time.
    pub data_until_ms: Option<u64>,
    /// Of a promotion: up to when the store has later work, which is left out.
    pub left_out_until_ms: Option<u64>,
    /// Of a promotion: whether the primary has written to the store recently.
    pub primary_seems_alive: bool,
    /// Of a promotion: what stops the old primary.
    pub fencing: Option<Fencing>,
    /// What else the operator should know.
    pub notes: Vec<String>,
}
