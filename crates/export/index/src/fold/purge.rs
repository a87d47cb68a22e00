//! A purge of the cluster deletes every row.

use skep_protocol::PurgeIntent;
use skep_query::Entity;

use super::{Definitions, Fold, Result};

/// Folds a PURGE event. Rows are deleted like any others, so that a running merge notices.
pub(super) fn event(fold: &mut Fold, intent: PurgeIntent) -> Result<()> {
    if intent != PurgeIntent::Purged {
        return Ok(());
    }
    for entity in Entity::ALL {
        for key in fold.rows.keys(*entity)? {
            fold.rows.delete(*entity, key)?;
        }
    }
    fold.rows.pending = Default::default();
    fold.tombstone(None);
    fold.known.definitions = Definitions::default();
    fold.known.graphs.clear();
    fold.known.hidden_messages = None;
    fold.known.instance = None;
    Ok(())
}
