//! DOCUMENT: stores, reads and removes the files that clients upload.
//!
//! **Invariants**
//! - Every command but DELETE is idempotent, so a gateway can repeat it after a leader change.
//! - A command that changes nothing writes no record, even if it is rejected.
//! - No answer depends on a document that shares no tenant with the command.
//!
//! **Absent on purpose**: hashing the content. Gateways compute and verify the hash.

use skep_protocol::values::{DOCUMENT_TRANSFER_BYTES, StoredDocument};
use skep_protocol::{Command, DocumentIntent, Intent, Key, RecordValue, Rejection, Response};
use skep_state::Read;

use crate::behaviours::erasures;
use crate::due::Due;
use crate::limits::{DOCUMENT_PIECES_REMOVED_MAX, DOCUMENT_UPLOAD_IDLE_MS, EXPIRE_DOCUMENTS_MAX};
use crate::processing::{Processing, Result};
use crate::tables::documents::{self, PIECE_BYTES};
use crate::tables::erasures::is_document_erased;

type Answer = std::result::Result<StoredDocument, Rejection>;

/// Evaluates a DOCUMENT command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    use DocumentIntent as To;
    let (Intent::Document(intent), RecordValue::Document(value)) = (command.intent, &command.value)
    else {
        unreachable!("a DOCUMENT command carries a document");
    };
    let (event, answer) = match intent {
        To::Append => (To::Appended, append(p, value)?),
        To::Create => (To::Created, create(p, value)?),
        To::Import => (To::Imported, import(p, value)?),
        To::Abort => (To::Aborted, abort(p, value)?),
        To::Find => (To::Found, find(p, value)?),
        To::Fetch => (To::Fetched, fetch(p, value)?),
        To::Delete => (To::Deleted, delete(p, value)?),
        To::Expire => (To::Expired, expire(p, value)?),
        _ => {
            let reason = format!("{} is not a command", command.intent.name());
            (intent, Err(Rejection::invalid_argument(reason)))
        }
    };
    if p.leave_no_trace() {
        let result = answer.map(|value| Command::new(Key::NONE, event, value));
        let response = p.request.map(|request| Response { request, result });
        p.outcome.responses.extend(response);
        return Ok(());
    }
    match answer {
        Ok(value) => {
            p.event(Key::NONE, event, value.for_record());
            p.respond(Key::NONE, event, value);
        }
        Err(rejection) => p.reject(command, rejection),
    }
    Ok(())
}

/// Adds the next removal step of expired documents, abandoned uploads and deleted content.
pub(crate) fn due(state: &dyn Read, now: i64, due: &mut Due) -> Result<()> {
    let (uploads, next) = documents::due(state, now, EXPIRE_DOCUMENTS_MAX)?;
    due.commands.extend(uploads.into_iter().map(|upload_id| {
        let value = StoredDocument {
            upload_id,
            ..StoredDocument::default()
        };
        Command::new(Key::NONE, DocumentIntent::Expire, value)
    }));
    due.look_again(next);
    Ok(())
}

fn append(p: &mut Processing, range: &StoredDocument) -> Result<Answer> {
    let is_valid = !range.upload_id.is_empty()
        && range.content.len() <= DOCUMENT_TRANSFER_BYTES
        && range.offset.is_multiple_of(PIECE_BYTES);
    if !is_valid {
        return Ok(Err(Rejection::invalid_argument(format!(
            "Expected an upload id and at most {DOCUMENT_TRANSFER_BYTES} bytes at a multiple of {PIECE_BYTES}"
        ))));
    }
    let end = range.offset.saturating_add(range.content.len() as u64);
    let is_next = match documents::upload(p.txn, &range.upload_id)? {
        None => range.offset == 0,
        Some(upload) if upload.is_discarded => false,
        Some(upload) if end <= upload.size => return Ok(Ok(range.for_record())),
        Some(upload) => upload.document.is_none() && range.offset == upload.size,
    };
    if !is_next {
        return Ok(Err(incomplete()));
    }
    let deadline = p.now().saturating_add(DOCUMENT_UPLOAD_IDLE_MS);
    documents::append(p.txn, range, deadline)?;
    Ok(Ok(range.for_record()))
}

fn create(p: &mut Processing, document: &StoredDocument) -> Result<Answer> {
    match &visible(p, document)?[..] {
        [] => commit(p, document),
        found if found.iter().any(|it| it.upload_id == document.upload_id) => {
            Ok(Ok(document.for_record()))
        }
        _ => Ok(Err(Rejection::already_exists(format!(
            "There is a document with the id '{}'; its content cannot be replaced",
            document.document_id
        )))),
    }
}

/// Like [`create`] for a file of a document directory. If the content is not needed, it succeeds
/// without an upload. A document with the same id and other content is kept beside the new one.
fn import(p: &mut Processing, file: &StoredDocument) -> Result<Answer> {
    if !is_expired(p, file) && !documents::has_tombstone(p.txn, file)? {
        let mut found = visible(p, file)?.into_iter();
        let Some(stored) = found.find(|it| it.content_hash == file.content_hash) else {
            return commit(
                p,
                &StoredDocument {
                    is_imported: true,
                    ..file.clone()
                },
            );
        };
        // One document stands for both copies, so the later expiry applies.
        let expires_at = stored
            .expires_at
            .zip(file.expires_at)
            .map(|(a, b)| a.max(b));
        if !stored.is_imported || expires_at != stored.expires_at {
            let merged = StoredDocument {
                is_imported: true,
                expires_at,
                ..stored
            };
            documents::commit(p.txn, &merged)?;
        }
    }
    abort(p, file)
}

fn commit(p: &mut Processing, document: &StoredDocument) -> Result<Answer> {
    let upload = documents::upload(p.txn, &document.upload_id)?;
    let is_complete = upload.is_some_and(|upload| {
        !upload.is_discarded && upload.document.is_none() && upload.size == document.size
    });
    if !is_complete {
        return Ok(Err(incomplete()));
    }
    // An expired document may have the same key, and would remove the new one with it.
    for earlier in documents::find(p.txn, &document.tenant_id, &document.document_id)? {
        if is_expired(p, &earlier) {
            discard(p, &earlier)?;
        }
    }
    documents::commit(p.txn, document)?;
    Ok(Ok(document.for_record()))
}

fn abort(p: &mut Processing, value: &StoredDocument) -> Result<Answer> {
    let upload = documents::upload(p.txn, &value.upload_id)?;
    if upload.is_some_and(|upload| upload.document.is_none()) {
        discard(p, value)?;
    }
    Ok(Ok(value.for_record()))
}

fn find(p: &mut Processing, wanted: &StoredDocument) -> Result<Answer> {
    let mut found = visible(p, wanted)?;
    if found.is_empty() {
        let upload = &wanted.upload_id;
        let is_erased = !upload.is_empty() && is_document_erased(p.txn, upload)?;
        return Ok(Err(match is_erased {
            true => Rejection::invalid_argument("The document was deleted".to_owned()),
            false => not_found(wanted),
        }));
    }
    let hash = &wanted.content_hash;
    found.retain(|document| hash.is_empty() || document.content_hash == *hash);
    Ok(match found.len() {
        0 => Err(Rejection::invalid_argument(format!(
            "The document has another hash than '{hash}'"
        ))),
        count if count == 1 || !hash.is_empty() => Ok(found.swap_remove(0)),
        _ if has_several_owners(&found) => Err(ambiguous(wanted)),
        count => Err(Rejection::invalid_state(format!(
            "{count} documents have the id '{}' after the import of document directories. Select one with the contentHash of its reference",
            wanted.document_id
        ))),
    })
}

fn fetch(p: &mut Processing, range: &StoredDocument) -> Result<Answer> {
    Ok(
        match documents::content(p.txn, &range.upload_id, range.offset)? {
            Some(content) => Ok(StoredDocument {
                content,
                ..range.for_record()
            }),
            None => Err(not_found(range)),
        },
    )
}

/// With `is_imported`, the command also names a file that may not be imported yet.
fn delete(p: &mut Processing, wanted: &StoredDocument) -> Result<Answer> {
    let found = visible(p, wanted)?;
    if has_several_owners(&found) {
        return Ok(Err(ambiguous(wanted)));
    }
    if wanted.is_imported && !documents::has_tombstone(p.txn, wanted)? {
        documents::put_tombstone(p.txn, wanted);
    } else if found.is_empty() {
        return Ok(Err(not_found(wanted)));
    }
    for document in &found {
        if document.is_imported {
            documents::put_tombstone(p.txn, document);
        }
        discard(p, document)?;
        erasures::record_document(p, &document.upload_id)?;
    }
    Ok(Ok(wanted.for_record()))
}

fn expire(p: &mut Processing, value: &StoredDocument) -> Result<Answer> {
    let upload = documents::upload(p.txn, &value.upload_id)?.unwrap_or_default();
    // The upload may have been continued or committed since it was found to be due.
    if upload.deadline.is_some_and(|deadline| deadline <= p.now()) {
        discard(p, value)?;
    }
    Ok(Ok(upload.document.unwrap_or_else(|| value.for_record())))
}

fn discard(p: &mut Processing, value: &StoredDocument) -> Result<()> {
    documents::discard(p.txn, &value.upload_id, DOCUMENT_PIECES_REMOVED_MAX)
}

fn visible(p: &mut Processing, wanted: &StoredDocument) -> Result<Vec<StoredDocument>> {
    let mut found = documents::find(p.txn, &wanted.tenant_id, &wanted.document_id)?;
    found.retain(|document| !is_expired(p, document) && shares_tenant(wanted, document));
    Ok(found)
}

fn shares_tenant(wanted: &StoredDocument, document: &StoredDocument) -> bool {
    let (callers, owners) = (&wanted.tenant_ids, &document.tenant_ids);
    callers.is_empty()
        || owners.is_empty()
        || owners.iter().any(|id| callers.binary_search(id).is_ok())
}

fn has_several_owners(found: &[StoredDocument]) -> bool {
    found.iter().filter(|it| !it.tenant_ids.is_empty()).count() > 1
}

fn ambiguous(wanted: &StoredDocument) -> Rejection {
    Rejection::invalid_state(format!(
        "Several of your tenants have a document with the id '{}'. Select one with the query parameter tenantId",
        wanted.document_id
    ))
}

fn is_expired(p: &Processing, document: &StoredDocument) -> bool {
    document.expires_at.is_some_and(|time| time <= p.now())
}

fn not_found(wanted: &StoredDocument) -> Rejection {
    let id = &wanted.document_id;
    Rejection::not_found(format!("There is no document with the id '{id}'"))
}

fn incomplete() -> Rejection {
    let reason = "The upload is incomplete: it has timed out, or the cluster was restored. Upload the document again";
    Rejection::invalid_state(reason.to_owned())
}
