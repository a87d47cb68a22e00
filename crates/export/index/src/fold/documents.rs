//! Documents have no rows. A deletion leaves a tombstone, from which each broker learns, also after
//! a restart, that its log and state have bytes to erase.

use skep_protocol::DocumentIntent;
use skep_protocol::values::StoredDocument;
use skep_query::TombstoneColumn;

use super::{Fold, Result};
use crate::export::NO_INSTANCE;

#[allow(clippy::unnecessary_wraps, reason = "all folds have this signature")]
pub(super) fn event(fold: &mut Fold, intent: DocumentIntent, value: &StoredDocument) -> Result<()> {
    // Large content is removed in further steps, which name no document.
    let is_step = intent == DocumentIntent::Expired && value.document_id.is_empty();
    if intent == DocumentIntent::Deleted || is_step {
        fold.tombstone(Some((TombstoneColumn::ProcessInstanceKey, NO_INSTANCE)));
    }
    Ok(())
}
