//! What a partition begins with that a restore adds to a cluster: everything that was deployed, as
//! partition 1 has it.
//!
//! **Invariant**: this is what the deployments would have left on the new partition, but for the
//! keys of subscriptions of start events, which are partition 1's. Timer start events belong to
//! partition 1 alone.

use skep_protocol::values::SignalSubscription;
use skep_state::{StateError, Txn};

use super::{decode, prefix, processes, signal_subscriptions};

/// Whether a pair of partition 1 belongs to it.
///
/// # Errors
/// If the value is damaged.
pub fn takes(key: &[u8], value: &[u8]) -> Result<bool, StateError> {
    Ok(match key.first() {
        // The other subscriptions are of instances. The table by owner is made by `complete`.
        Some(&prefix::SIGNAL_SUBSCRIPTIONS) => {
            let subscription: SignalSubscription = decode(key, value)?;
            signal_subscriptions::is_of_start_event(&subscription)
        }
        Some(table) => is_taken(*table),
        None => false,
    })
}

/// Whether it takes anything of a table.
pub const fn is_taken(table: u8) -> bool {
    matches!(
        table,
        prefix::CLOCK
            | prefix::PURGE
            | prefix::RETRY_BACKOFFS
            | prefix::IDENTITY_HEAD..=prefix::IDENTITY_DELTAS
            | prefix::TENANTS_IN_USE
            | prefix::PROCESSES..=prefix::PROCESS_VERSIONS
            | prefix::MESSAGE_START_EVENTS
            | prefix::RESOURCES..=prefix::SIGNAL_SUBSCRIPTIONS
            | prefix::PROCESSES_BY_DEPLOYMENT..=prefix::FORM_VERSIONS
            // Global listeners, conditional start events, cluster variables, and deployed files.
            | 33
            | 77..=78
            | 98..=102
    )
}

/// Completes the state after all pairs were taken.
///
/// # Errors
/// If the state cannot be read.
pub fn complete(txn: &mut dyn Txn) -> Result<(), StateError> {
    processes::keep_listed(txn)?;
    signal_subscriptions::note_owners(txn)
}
