//! Records deletions of history and documents, and repeats them after a restore.

use skep_protocol::values::{self, Erasure, HistoryDeletion};
use skep_protocol::{
    Command, DocumentIntent, Feature, HistoryDeletionIntent, Key, ProcessInstanceIntent, Tenant,
};

use crate::limits::DOCUMENT_PIECES_REMOVED_MAX;
use crate::processing::{Processing, Result};
use crate::tables::{documents, erasures};

/// Records that a user has deleted history.
pub(crate) fn record_history(p: &mut Processing, deletion: &HistoryDeletion) -> Result<()> {
    let erasure = Erasure {
        history: Some(deletion.clone()),
        ..Erasure::default()
    };
    record(p, erasure)
}

/// Records that a user has deleted a document.
pub(crate) fn record_document(p: &mut Processing, upload_id: &str) -> Result<()> {
    let erasure = Erasure {
        upload_id: upload_id.to_owned(),
        ..Erasure::default()
    };
    record(p, erasure)
}

fn record(p: &mut Processing, mut erasure: Erasure) -> Result<()> {
    if p.supports(Feature::Facts) {
        (erasure.time, erasure.tenant) = (p.now(), p.tenant.stored().to_owned());
        // The steps of a large deletion can have the same time.
        while !erasures::add(p.txn, &erasure)? {
            erasure.time += 1;
        }
    }
    Ok(())
}

/// Repeats an erasure of another timeline, unless the partition knows it.
pub(crate) fn repeat(p: &mut Processing, erasure: &Erasure) -> Result<()> {
    if !erasures::add(p.txn, erasure)? || erasure.is_revoked {
        return Ok(());
    }
    p.tenant = Tenant::from_stored(&erasure.tenant);
    let Some(history) = &erasure.history else {
        return delete_document(p, &erasure.upload_id);
    };
    let deletion = HistoryDeletion {
        is_repeated: true,
        ..history.clone()
    };
    let key = Key(deletion.resource_key);
    if deletion.is_decision || p.instance(key)?.is_none() {
        delete(p, deletion);
        return Ok(());
    }
    erasures::postpone(p.txn, erasure.time, &deletion);
    p.remembered.any_pending_erasure = Some(true);
    if !deletion.only_messages() {
        let value = values::ProcessInstance::default();
        p.follow_up(Command::new(key, ProcessInstanceIntent::Cancel, value));
    }
    Ok(())
}

/// Deletes the history of an instance that has ended, if an erasure waits for that.
pub(crate) fn instance_ended(p: &mut Processing, instance: Key) -> Result<()> {
    let any_pending = match p.remembered.any_pending_erasure {
        Some(known) => known,
        None => *(p.remembered.any_pending_erasure).insert(erasures::any_pending(p.txn)?),
    };
    if any_pending {
        for deletion in erasures::take_pending(p.txn, instance)? {
            p.remembered.any_pending_erasure = None;
            delete(p, deletion);
        }
    }
    Ok(())
}

/// The event makes each broker remove the content from its disk.
fn delete_document(p: &mut Processing, upload_id: &str) -> Result<()> {
    if let Some(upload) = documents::upload(p.txn, upload_id)? {
        documents::discard(p.txn, upload_id, DOCUMENT_PIECES_REMOVED_MAX)?;
        let document = upload.document.unwrap_or_default();
        p.event(Key::NONE, DocumentIntent::Deleted, document);
    }
    Ok(())
}

fn delete(p: &mut Processing, deletion: HistoryDeletion) {
    let key = Key(deletion.resource_key);
    p.follow_up(Command::new(key, HistoryDeletionIntent::Delete, deletion));
}
