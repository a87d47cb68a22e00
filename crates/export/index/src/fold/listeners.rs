//! Listeners of all user tasks.

use skep_protocol::{GlobalListenerIntent as Intent, values};
use skep_query::{Entity, GlobalTaskListenerColumn as Column, enums};

use super::choices::choice;
use super::{Fold, Result, get_or_insert, json};

/// Folds an event of such a listener.
pub(super) fn event(fold: &mut Fold, intent: Intent, value: &values::GlobalListener) -> Result<()> {
    let key = fold.key();
    if intent == Intent::Deleted {
        return fold.rows.delete(Entity::GlobalTaskListener, key);
    }
    let source = match value.source() {
        values::GlobalListenerSource::Api => const { choice(enums::GLOBAL_LISTENER_SOURCE, "API") },
        values::GlobalListenerSource::Configuration => {
            const { choice(enums::GLOBAL_LISTENER_SOURCE, "CONFIGURATION") }
        }
    };
    let event_types = json::list(&mut fold.known.text, &value.event_types);
    get_or_insert(fold.rows, Entity::GlobalTaskListener, key)?
        .set_text(Column::Id, &value.id)
        .set_text(Column::Type, &value.job_type)
        .set_text(Column::EventTypes, event_types)
        .set(Column::Retries, i64::from(value.retries))
        .set(Column::AfterNonGlobal, i64::from(value.after_non_global))
        .set(Column::Priority, i64::from(value.priority))
        .set(Column::Source, source);
    Ok(())
}
