//! Requests about variables and incidents of element instances.

use skep_gateway::commands::{incidents, variables};
use skep_protocol::values::VariableDocument;

use super::asked::Asked;
use super::dry_runs::{Done, execute};
use super::instances::Reference;
use super::problem::Problem;
use super::shape::{Document, requests};

requests! {
    /// Variables for a scope.
    NewVariables {
        variables: Document,
        /// Whether to create them in this scope, and not where a variable of that name exists.
        local: bool,
        operation_reference: Option<i64>,
    }
}

/// Sets variables.
pub async fn set_variables(asked: Asked, sent: NewVariables) -> Result<Done, Problem> {
    let terms = asked.referred(sent.operation_reference)?;
    if sent.variables.0.is_none() {
        return Err(Problem::invalid_argument("No variables provided."));
    }
    let document = VariableDocument {
        scope_key: asked.key()?,
        local: sent.local,
        variables: sent.variables.text(),
    };
    execute(&asked, variables::update(document)?, terms).await
}

/// Resolves an incident.
pub async fn resolve_incident(asked: Asked, sent: Reference) -> Result<Done, Problem> {
    let terms = asked.referred(sent.operation_reference)?;
    execute(&asked, incidents::resolution(asked.key()?), terms).await
}
