//! How far the timer start events of superseded versions had come, by process id and times.
//!
//! An entry is the timer that was pending, or one without repetitions if all runs have happened.

use skep_protocol::Tenant;
use skep_protocol::values::Timer;
use skep_state::{Read, StateError, TableKey, Txn, Visit};

use super::{prefix, read, scan, tenant_key};

/// The times of a start event, and its number among the start events with these times.
pub(crate) type Times = ([i64; 5], u64);

fn of_process(tenant: &Tenant, process_id: &str) -> TableKey {
    tenant_key(prefix::START_TIMER_PROGRESS, tenant).text(process_id)
}

fn by_times(tenant: &Tenant, process_id: &str, (anchor, number): Times) -> TableKey {
    anchor
        .into_iter()
        .fold(of_process(tenant, process_id), TableKey::i64)
        .u64(number)
}

pub(crate) fn get(
    state: &dyn Read,
    tenant: &Tenant,
    process_id: &str,
    times: Times,
) -> Result<Option<Timer>, StateError> {
    read(state, &by_times(tenant, process_id, times))
}

pub(crate) fn put(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    process_id: &str,
    times: Times,
    timer: &Timer,
) {
    super::put(txn, &by_times(tenant, process_id, times), timer);
}

/// Deletes the entries of a process id.
pub(crate) fn clear(
    txn: &mut dyn Txn,
    tenant: &Tenant,
    process_id: &str,
) -> Result<(), StateError> {
    let mut keys = Vec::new();
    scan(txn, &of_process(tenant, process_id), |key, _| {
        keys.push(key.to_vec());
        Ok(Visit::Next)
    })?;
    for key in keys {
        txn.delete(&key);
    }
    Ok(())
}
