//! The fields of a value that come from its record's hierarchy.

use skep_protocol::{Record, ValueType as V};

use super::job;
use super::writer::Object;

pub(super) fn put(object: &mut Object<'_>, record: &Record) {
    let details = record.hierarchy.details.as_deref();
    let instance = details.map_or(0, |it| it.process_instance_key);
    let definition = details.map_or(0, |it| it.process_definition_key);
    let process_id = details.map_or("", |it| &it.bpmn_process_id);
    let element_type = record.hierarchy.element_type().name();
    match record.intent.value_type() {
        V::ProcessInstance | V::Incident => {
            let path = record.path();
            let keys = path.iter().map(|it| &it.element_instance_keys[..]);
            let definitions = path.iter().map(|it| it.process_definition_key);
            let calls = path.iter().filter_map(|it| it.calling_element);
            object
                .number_lists("elementInstancePath", keys)
                .numbers("processDefinitionPath", definitions)
                .numbers("callingElementPath", calls.map(i64::from))
        }
        V::Job => {
            job::migration(object, record);
            object.text("elementType", element_type)
        }
        V::Timer => object
            .text("elementType", element_type)
            .text("bpmnProcessId", process_id),
        V::ProcessMessageSubscription => object
            .text("elementType", element_type)
            .optional("processDefinitionKey", definition),
        V::SignalSubscription => object
            .text("bpmnElementType", element_type)
            .optional("processInstanceKey", instance),
        V::ProcessInstanceModification | V::ProcessInstanceMigration | V::AgentHistory => object
            .optional("processDefinitionKey", definition)
            .text("bpmnProcessId", process_id),
        V::AgentInstance => object.text("bpmnProcessId", process_id),
        V::ProcessInstanceCreation
        | V::ProcessInstanceBusinessId
        | V::Variable
        | V::UserTask
        | V::DecisionEvaluation
        | V::ConditionalSubscription => object,
        V::ProcessInstanceBatch | V::RuntimeInstruction | V::BufferedCommand => {
            object.optional("processDefinitionKey", definition);
            return;
        }
        _ => return,
    }
    .optional(
        "rootProcessInstanceKey",
        record.root_process_instance_key().map_or(0, |key| key.0),
    );
}
