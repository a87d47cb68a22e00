//! Applies the configured filters to records.

use serde::Deserialize;
use skep_config::{SearchFilter, VariableRules};
use skep_protocol::values::Variable;
use skep_protocol::{Intent, RecordType, RecordValue, ValueType};

/// Whether records with this type and intent can pass.
pub(crate) fn accepts_intent(
    filter: &SearchFilter,
    record_type: RecordType,
    intent: Intent,
) -> bool {
    filter.record_types.contains(&record_type)
        && filter.value_types.contains(&intent.value_type())
        && (!filter.is_for_optimize || is_for_optimize(intent))
}

fn is_for_optimize(intent: Intent) -> bool {
    let intents: &[&str] = match intent.value_type() {
        ValueType::AgentInstance => &["CREATED", "UPDATED", "COMPLETED"],
        ValueType::Incident => &["CREATED", "RESOLVED"],
        ValueType::Process => &["CREATED"],
        ValueType::ProcessInstance => &[
            "ELEMENT_ACTIVATING",
            "ELEMENT_COMPLETED",
            "ELEMENT_TERMINATED",
        ],
        ValueType::UserTask => &["CREATING", "ASSIGNED", "COMPLETED", "CANCELED"],
        ValueType::Variable => &["CREATED", "UPDATED"],
        _ => &[],
    };
    intents.contains(&intent.name())
}

pub(crate) fn accepts_value(filter: &SearchFilter, value: &RecordValue) -> bool {
    match value {
        RecordValue::Variable(variable) => {
            let of_scope = match variable.scope_key == variable.process_instance_key {
                true => Some(&filter.root_variables),
                false => filter.local_variables.as_ref(),
            };
            accepts_variable(&filter.variables, variable)
                && of_scope.is_some_and(|rules| accepts_variable(rules, variable))
        }
        RecordValue::ProcessInstance(element) if filter.is_for_optimize => !matches!(
            element.element_type().name(),
            "SEQUENCE_FLOW" | "UNSPECIFIED"
        ),
        // A distribution contains its command.
        RecordValue::CommandDistribution(distribution) => !distribution
            .command_intent()
            .is_ok_and(|intent| SearchFilter::IDENTITY.contains(&intent.value_type())),
        _ => true,
    }
}

fn accepts_variable(rules: &VariableRules, variable: &Variable) -> bool {
    let json_type = match variable.value.trim_start().bytes().next() {
        Some(b'"') => "string",
        Some(b'{' | b'[') => "object",
        Some(b't' | b'f') => "boolean",
        Some(b'n') => "null",
        Some(b'-' | b'0'..=b'9') => "number",
        _ => "unknown",
    };
    rules.names.accepts(&variable.name) && rules.types.accepts(json_type)
}

/// Whether a record's process passes; it does if the record names none. Reading the id from the
/// JSON covers every value type that has one.
pub(crate) fn accepts_process(filter: &SearchFilter, json: &[u8]) -> bool {
    #[derive(Deserialize)]
    struct Record {
        value: Value,
    }
    #[derive(Deserialize)]
    struct Value {
        #[serde(default, rename = "bpmnProcessId")]
        id: String,
    }
    filter.processes.is_empty()
        || serde_json::from_slice(json).ok().is_none_or(
            |Record {
                 value: Value { id },
             }| id.is_empty() || filter.processes.accepts(&id),
        )
}
