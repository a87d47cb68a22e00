//! Documents. Their records have neither content nor metadata.

use skep_protocol::values::StoredDocument;

use super::writer::Object;

pub(super) fn document(object: &mut Object<'_>, value: &StoredDocument) {
    object
        .text("documentId", &value.document_id)
        .text("uploadId", &value.upload_id)
        .text("contentHash", &value.content_hash)
        .number("size", value.size as i64);
}
