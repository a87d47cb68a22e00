//! Documents, and the uploads that hold their content.
//!
//! **Invariants**
//! - A document refers to a committed upload, which refers back to it and never changes.
//! - An upload has all pieces below its size, and no others. Only the last one may be short.
//! - Every upload that is not committed has a deadline, so no content is left behind.
//! - Several documents have the same id only if they share no tenant, or were imported with
//!   different content.
//!
//! A document is on the partition that takes messages with its id as correlation key.

use bytes::Bytes;
use prost::Message;
use skep_protocol::values::{DOCUMENT_TRANSFER_BYTES, StoredDocument};
use skep_state::{Read, TableKey, Txn};

use super::{corrupt, delete, due_entries, entries_with_prefix, prefix, purge, put, read};
use crate::result::Result;

/// Size of a stored piece; part of the format. Pieces are small because the store reads whole
/// blocks, also when it scans a neighbouring table.
pub(crate) const PIECE_BYTES: u64 = 32 << 10;
const _: () = assert!((DOCUMENT_TRANSFER_BYTES as u64).is_multiple_of(PIECE_BYTES));

/// Kinds of entries in the table of documents.
const DOCUMENT: u32 = 0;
const TOMBSTONE: u32 = 1;

/// The content of a document, from its first piece until its last piece is removed.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Upload {
    /// Bytes stored.
    #[prost(uint64, tag = "1")]
    pub size: u64,
    /// When its removal begins, in epoch milliseconds.
    #[prost(int64, optional, tag = "2")]
    pub deadline: Option<i64>,
    /// Id, tenant and hash of its document, while it is committed.
    #[prost(message, optional, tag = "3")]
    pub document: Option<StoredDocument>,
    /// Whether its removal has begun.
    #[prost(bool, tag = "4")]
    pub is_discarded: bool,
}

/// The id is hashed, since it may be longer than a key.
fn id_key(kind: u32, tenant_id: &str, id: &str) -> TableKey {
    let key = TableKey::new(prefix::DOCUMENTS).u32(kind).text(tenant_id);
    key.text(&blake3::hash(id.as_bytes()).to_hex())
}

fn key(kind: u32, document: &StoredDocument) -> TableKey {
    let key = id_key(kind, &document.tenant_id, &document.document_id).text(&document.content_hash);
    // Different tenants may store the same content under the same id.
    match document.tenant_ids.first() {
        Some(tenant) if kind == DOCUMENT => key.text(tenant),
        _ => key,
    }
}

fn upload_key(upload_id: &str) -> TableKey {
    TableKey::new(prefix::DOCUMENT_UPLOADS).text(upload_id)
}

fn deadline_key(deadline: i64, upload_id: &str) -> TableKey {
    TableKey::new(prefix::DOCUMENT_DEADLINES)
        .i64(deadline)
        .text(upload_id)
}

fn piece_key(upload_id: &str, number: u64) -> TableKey {
    TableKey::new(prefix::DOCUMENT_PIECES)
        .text(upload_id)
        .u64(number)
}

/// The documents with this id, without content. Includes expired ones that are not removed yet.
///
/// # Errors
/// If the state cannot be read.
pub fn find(state: &dyn Read, tenant_id: &str, id: &str) -> Result<Vec<StoredDocument>> {
    let found = entries_with_prefix(state, &id_key(DOCUMENT, tenant_id, id), |_| ())?;
    Ok(found.into_iter().map(|((), document)| document).collect())
}

/// Up to [`DOCUMENT_TRANSFER_BYTES`] of an upload's content from `offset` on; empty at its end.
/// `None` if the upload does not exist or is being removed.
///
/// # Errors
/// If the state cannot be read, or lacks a piece.
pub fn content(state: &dyn Read, upload_id: &str, offset: u64) -> Result<Option<Bytes>> {
    let Some(upload) = upload(state, upload_id)?.filter(|upload| !upload.is_discarded) else {
        return Ok(None);
    };
    let length = upload
        .size
        .saturating_sub(offset)
        .min(DOCUMENT_TRANSFER_BYTES as u64) as usize;
    let mut content = Vec::with_capacity(length);
    while content.len() < length {
        let at = offset + content.len() as u64;
        let key = piece_key(upload_id, at / PIECE_BYTES);
        let piece = state.get(key.as_bytes())?.unwrap_or_default();
        let rest = piece.get((at % PIECE_BYTES) as usize..).unwrap_or_default();
        if rest.is_empty() {
            return Err(corrupt(key.as_bytes(), "a piece of a document is missing"));
        }
        content.extend_from_slice(&rest[..rest.len().min(length - content.len())]);
    }
    Ok(Some(content.into()))
}

/// The upload with this id.
pub(crate) fn upload(state: &dyn Read, upload_id: &str) -> Result<Option<Upload>> {
    read(state, &upload_key(upload_id))
}

/// Replaces or deletes an upload, with its deadline.
fn set_upload(txn: &mut dyn Txn, upload_id: &str, new: Option<&Upload>) -> Result<()> {
    if let Some(deadline) = upload(txn, upload_id)?.and_then(|old| old.deadline) {
        delete(txn, &deadline_key(deadline, upload_id));
    }
    if let Some(deadline) = new.and_then(|new| new.deadline) {
        put(txn, &deadline_key(deadline, upload_id), &());
    }
    match new {
        Some(new) => put(txn, &upload_key(upload_id), new),
        None => delete(txn, &upload_key(upload_id)),
    }
    Ok(())
}

/// Appends a range to an upload, which must end at the range's offset, after a whole piece.
pub(crate) fn append(txn: &mut dyn Txn, range: &StoredDocument, deadline: i64) -> Result<()> {
    let pieces = range.content.chunks(PIECE_BYTES as usize);
    for (piece, number) in pieces.zip(range.offset / PIECE_BYTES..) {
        txn.insert(
            piece_key(&range.upload_id, number).as_bytes(),
            piece.to_vec(),
        );
    }
    let upload = Upload {
        size: range.offset + range.content.len() as u64,
        deadline: Some(deadline),
        ..Upload::default()
    };
    set_upload(txn, &range.upload_id, Some(&upload))
}

/// Creates or updates a document, and commits its upload.
pub(crate) fn commit(txn: &mut dyn Txn, document: &StoredDocument) -> Result<()> {
    put(txn, &key(DOCUMENT, document), document);
    let upload = Upload {
        size: document.size,
        deadline: document.expires_at,
        document: Some(document.for_record()),
        is_discarded: false,
    };
    set_upload(txn, &document.upload_id, Some(&upload))
}

/// Removes an upload's document, and up to `limit` of its pieces. If pieces remain, the upload is
/// due at once.
pub(crate) fn discard(txn: &mut dyn Txn, upload_id: &str, limit: u64) -> Result<()> {
    let Some(upload) = upload(txn, upload_id)? else {
        return Ok(());
    };
    if let Some(document) = &upload.document {
        delete(txn, &key(DOCUMENT, document));
    }
    let pieces = upload.size.div_ceil(PIECE_BYTES);
    let kept = pieces.saturating_sub(limit);
    for number in kept..pieces {
        delete(txn, &piece_key(upload_id, number));
    }
    let rest = Upload {
        size: kept * PIECE_BYTES,
        deadline: Some(0),
        document: None,
        is_discarded: true,
    };
    set_upload(txn, upload_id, (kept > 0).then_some(&rest))
}

/// Up to `limit` uploads whose deadline has passed, and the next deadline.
pub(crate) fn due(state: &dyn Read, now: i64, limit: usize) -> Result<(Vec<String>, Option<i64>)> {
    due_entries(state, prefix::DOCUMENT_DEADLINES, now, limit, |key| {
        key.text()
    })
}

/// Whether a client has deleted the imported document with this id and hash. A purge deletes all
/// of them, including those whose import had not begun.
pub(crate) fn has_tombstone(state: &dyn Read, document: &StoredDocument) -> Result<bool> {
    Ok(purge::purged_at_ms(state)?.is_some()
        || state.get(key(TOMBSTONE, document).as_bytes())?.is_some())
}

/// Prevents further imports of the document with this id and hash.
pub(crate) fn put_tombstone(txn: &mut dyn Txn, document: &StoredDocument) {
    put(txn, &key(TOMBSTONE, document), &());
}
