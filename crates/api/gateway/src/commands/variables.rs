//! Variables of instances and elements.

use skep_protocol::values::VariableDocument;
use skep_protocol::{Command, Key, VariableDocumentIntent};

use super::{Gateway, Terms, variables_of};
use crate::failure::Failure;

/// Sets variables in a scope. Returns the key of the event.
pub async fn set(
    gateway: &Gateway,
    document: VariableDocument,
    terms: Terms,
) -> Result<Key, Failure> {
    Ok(gateway.on_referred(update(document)?, terms).await?.key)
}

/// The command that sets variables in a scope.
pub fn update(mut document: VariableDocument) -> Result<Command, Failure> {
    document.variables = variables_of(document.variables)?;
    let scope = Key(document.scope_key);
    Ok(Command::new(
        scope,
        VariableDocumentIntent::Update,
        document,
    ))
}
