//! Notes what the items of a rewind do between their selection and their turn.
//!
//! Their past is read from the log archive, which lags behind. Without this, a message that an
//! instance consumes meanwhile would not be delivered again.
//!
//! **Invariant**: while no rewind is running, nothing is read here.

use std::collections::BTreeMap;

use prost::Message;
use skep_protocol::{Key, Record, RecordType};

use crate::limits::WATCHED_BYTES_MAX;
use crate::past::{PastInstance, Since};
use crate::processing::{Processing, Result};
use crate::tables::batch_operations::{self, Phase};
use crate::tables::{returned, watches};

/// Begins to watch an item.
pub(crate) fn begin(p: &mut Processing, operation: Key, item: Key) -> Result<()> {
    p.remembered.rewinds = None;
    for root in returned::lineage(p.txn, item)? {
        if watches::get(p.txn, operation, root)?.is_none() {
            watches::set(p.txn, operation, root, &Since::default());
        }
    }
    Ok(())
}

/// Ends that, after the item was deleted. A successor may be an item itself.
pub(crate) fn end(p: &mut Processing, operation: Key, item: Key) -> Result<()> {
    for root in returned::lineage(p.txn, item)? {
        if batch_operations::item(p.txn, operation, root.0)?.is_some() {
            break;
        }
        if watches::get(p.txn, operation, root)?.is_some() {
            watches::delete(p.txn, operation, root);
        }
    }
    Ok(())
}

/// Notes the records of the current evaluation.
pub(crate) fn observe(p: &mut Processing) -> Result<()> {
    if p.remembered.rewinds.is_none() {
        let mut all = batch_operations::in_phase(p.txn, Phase::Collecting, usize::MAX)?;
        all.extend(batch_operations::in_phase(
            p.txn,
            Phase::Rewinding,
            usize::MAX,
        )?);
        all.retain(|one| one.creation.rewind.is_some());
        p.remembered.rewinds = Some(all.iter().map(|one| one.operation).collect());
    }
    let Some(operations) = p.remembered.rewinds.as_ref().filter(|it| !it.is_empty()) else {
        return Ok(());
    };
    let mut by_root: BTreeMap<Key, Vec<&Record>> = BTreeMap::new();
    for record in &p.outcome.records {
        if record.record_type == RecordType::Event
            && let Some(root) = record.root_process_instance_key()
        {
            by_root.entry(root).or_default().push(record);
        }
    }
    for (root, records) in by_root {
        for &operation in operations {
            let watch = watches::get(p.txn, operation, root)?;
            let Some(mut since) = watch.filter(|since| !since.is_incomplete) else {
                continue;
            };
            if records.iter().filter(|it| since.observe(it)).count() == 0 {
                continue;
            }
            if since.encoded_len() > WATCHED_BYTES_MAX {
                since.clear();
                since.is_incomplete = true;
            }
            watches::set(p.txn, operation, root, &since);
        }
    }
    Ok(())
}

/// Completes the past state of an item with what was noted, and moves its messages to the inbox.
pub(crate) fn add_to(p: &Processing, operation: Key, past: &mut PastInstance) -> Result<()> {
    let lineage = returned::lineage(p.txn, past.key())?;
    let Some(rewind) = &mut past.rewind else {
        return Ok(());
    };
    for root in lineage {
        let watched = watches::get(p.txn, operation, root)?;
        rewind.since.absorb(watched.unwrap_or_default());
    }
    // One that was on its way is among the consumed ones, unless another instance has got it.
    past.messages.clear();
    let work = std::mem::take(&mut rewind.since.work);
    let mut consumed = std::mem::take(&mut rewind.since.messages);
    if rewind.instructions.drops_messages {
        // Also those that an earlier rewind had left to be delivered.
        past.inbox.clear();
        past.work.clear();
    } else {
        let earlier = past.inbox.len();
        past.work
            .extend(work.into_iter().map(|it| it.after(earlier)));
        // The inbox stores a message once, however often it is added.
        past.inbox.append(&mut consumed);
    }
    for mapping in past.later_mappings() {
        past.mappings.get_or_insert_default().add(mapping);
    }
    Ok(())
}
