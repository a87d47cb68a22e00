//! Hides the correlation key of a message if it may be the value of a hidden variable.
//!
//! A message does not name the variable, so the deployed models decide by its name. Once any of
//! them correlates by a hidden variable, an unknown name counts as hidden: it may be misspelt.

use rustc_hash::FxHashSet;
use skep_protocol::values::Message;
use skep_query::{Entity, ProcessDefinitionColumn};

use super::{Fold, Result, model};
use skep_exporter::hidden::HIDDEN_TEXT;

/// The message names of all models, by whether their correlation key is hidden.
#[derive(Debug, Default)]
pub(super) struct HiddenMessages {
    hidden: FxHashSet<String>,
    visible: FxHashSet<String>,
}

impl HiddenMessages {
    fn hides(&self, name: &str) -> bool {
        !self.hidden.is_empty() && (self.hidden.contains(name) || !self.visible.contains(name))
    }
}

/// The correlation key of a message as it is shown.
pub(super) fn correlation_key<'m>(fold: &mut Fold, message: &'m Message) -> Result<&'m str> {
    if fold.known.hidden.is_empty() || message.correlation_key.is_empty() {
        return Ok(&message.correlation_key);
    }
    if fold.known.hidden_messages.is_none() {
        fold.known.hidden_messages = Some(HiddenMessages::default());
        for definition in fold.rows.keys(Entity::ProcessDefinition)? {
            deployed(fold, definition)?;
        }
    }
    Ok(match &fold.known.hidden_messages {
        Some(names) if !names.hides(&message.name) => &message.correlation_key,
        _ => HIDDEN_TEXT,
    })
}

/// Adds the message names of a process definition, if names are needed at all.
pub(super) fn deployed(fold: &mut Fold, definition: i64) -> Result<()> {
    let Some(names) = &mut fold.known.hidden_messages else {
        return Ok(());
    };
    let column = ProcessDefinitionColumn::Resource.into();
    let resource = fold
        .rows
        .peek(Entity::ProcessDefinition, definition, column)?;
    for (name, expression) in model::correlation_keys(&resource.unwrap_or_default()) {
        match fold.known.hidden.hides_any_in(&expression) {
            true => names.hidden.insert(name),
            false => names.visible.insert(name),
        };
    }
    Ok(())
}
