//! CLUSTER_VARIABLE: creates, changes and deletes a variable that all processes can read.
//!
//! The deployment partition decides, and distributes the change to the others. The gateway waits
//! for them before it answers the client.

use skep_feel::Value;
use skep_protocol::values::{ClusterVariable, ClusterVariableKind};
use skep_protocol::{ClusterVariableIntent, Command, Intent, RecordValue, Rejection};

use crate::behaviours::{distribution, secrets};
use crate::limits::{CLUSTER_VARIABLE_BYTES_MAX, CLUSTER_VARIABLE_NAME_CHARS_MAX};
use crate::processing::{Processing, Result};
use crate::tables::cluster_variables;

/// Evaluates a CLUSTER_VARIABLE command: a client's, or a distributed one, which has a key.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::ClusterVariable(asked) = &command.value else {
        unreachable!("a CLUSTER_VARIABLE command carries a cluster variable");
    };
    if command.key.is_some() {
        apply(p, command, asked.clone());
        return distribution::acknowledge(p, command);
    }
    let before = cluster_variables::get(p.txn, &asked.tenant_id, &asked.name)?;
    let mut variable = match checked(command.intent, asked, before) {
        Ok(variable) => variable,
        Err(rejection) => {
            p.reject(command, rejection);
            return Ok(());
        }
    };
    let key = p.next_key()?;
    if variable.variable_key == 0 {
        variable.variable_key = key.0;
    }
    let distributed = Command::new(key, command.intent, variable.clone());
    apply(p, &distributed, variable);
    let others = distribution::others(p)?;
    distribution::distribute(p, &distributed, &others)
}

fn apply(p: &mut Processing, command: &Command, variable: ClusterVariable) {
    let event = match command.intent {
        Intent::ClusterVariable(ClusterVariableIntent::Create) => ClusterVariableIntent::Created,
        Intent::ClusterVariable(ClusterVariableIntent::Update) => ClusterVariableIntent::Updated,
        _ => ClusterVariableIntent::Deleted,
    };
    match event {
        ClusterVariableIntent::Deleted => {
            cluster_variables::delete(p.txn, &variable.tenant_id, &variable.name);
        }
        _ => cluster_variables::put(p.txn, &variable),
    }
    p.event(command.key, event, variable.clone());
    p.respond(command.key, event, variable);
}

/// The variable as it will be, or was before its deletion.
fn checked(
    intent: Intent,
    asked: &ClusterVariable,
    before: Option<ClusterVariable>,
) -> std::result::Result<ClusterVariable, Rejection> {
    let name = &asked.name;
    let place = match asked.tenant_id.as_str() {
        "" => "the cluster".to_owned(),
        tenant => format!("tenant '{tenant}'"),
    };
    if intent == Intent::from(ClusterVariableIntent::Create) {
        if before.is_some() {
            return Err(Rejection::already_exists(format!(
                "Expected to create cluster variable '{name}', but {place} has one with this name already. Update it"
            )));
        }
        check_name(name)?;
        return with_value(asked, asked.clone());
    }
    let Some(before) = before else {
        return Err(Rejection::not_found(format!(
            "Expected to find cluster variable '{name}', but {place} has none with this name"
        )));
    };
    if intent == Intent::from(ClusterVariableIntent::Delete) {
        return Ok(before);
    }
    let metadata = match asked.metadata.is_empty() {
        true => before.metadata.clone(),
        false => asked.metadata.clone(),
    };
    let after = ClusterVariable { metadata, ..before };
    with_value(asked, after)
}

/// The variable with the value that is asked for.
fn with_value(
    asked: &ClusterVariable,
    mut variable: ClusterVariable,
) -> std::result::Result<ClusterVariable, Rejection> {
    let bytes = asked.value.len() + variable.metadata.len();
    if bytes > CLUSTER_VARIABLE_BYTES_MAX {
        return Err(Rejection::invalid_argument(format!(
            "Expected a cluster variable of at most {CLUSTER_VARIABLE_BYTES_MAX} bytes, but '{}' has {bytes}. \
             Keep large data elsewhere, and its address here",
            asked.name
        )));
    }
    let value = Value::from_json(&asked.value).map_err(|error| {
        Rejection::invalid_argument(format!(
            "Expected the value of cluster variable '{}' to be JSON that expressions can read, but {error}",
            asked.name
        ))
    })?;
    variable.value = value.to_json();
    variable.secret_references = match variable.kind() {
        ClusterVariableKind::Json => Vec::new(),
        ClusterVariableKind::SecretReference => secrets::in_value(&value),
    };
    Ok(variable)
}

fn check_name(name: &str) -> std::result::Result<(), Rejection> {
    let is_known = |c: char| c.is_ascii_alphanumeric() || "_~@.+-".contains(c);
    if (1..=CLUSTER_VARIABLE_NAME_CHARS_MAX).contains(&name.len()) && name.chars().all(is_known) {
        return Ok(());
    }
    Err(Rejection::invalid_argument(format!(
        "Expected the name of a cluster variable to have 1 to {CLUSTER_VARIABLE_NAME_CHARS_MAX} letters, digits \
         and _~@.+-, but it is '{}'",
        name.chars()
            .take(CLUSTER_VARIABLE_NAME_CHARS_MAX)
            .collect::<String>()
    )))
}
