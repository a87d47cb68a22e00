//! PROCESS_INSTANCE_CREATION: creates a process instance for a client.

mod given;

use std::fmt;
use std::sync::Arc;

use skep_bpmn::model::{ElementIndex, ElementKind};
use skep_protocol::{
    Command, Intent, Key, ProcessInstanceCreationIntent, RecordValue, Rejection, values,
};

use crate::behaviours::incidents::{Step, Stop};
use crate::behaviours::instances::{self, ACTIVATABLE_TYPES, Creator};
use crate::behaviours::{business_ids, deletions};
use crate::definitions::Definition;
use crate::json::Document;
use crate::processing::{Processing, Result};
use crate::processors::process_instance_return;
use crate::tables::awaited_results::{self, AwaitedResult};
use crate::tables::element_instances::Given;
use crate::tables::processes;

/// Evaluates a PROCESS_INSTANCE_CREATION command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::ProcessInstanceCreation(value) = &command.value else {
        unreachable!("a PROCESS_INSTANCE_CREATION command carries a creation");
    };
    if !value.past.is_empty() {
        return process_instance_return::process(p, command, &value.past);
    }
    let checked = match Document::from_client(&value.variables) {
        Ok(variables) => check(p, value)?.map(|found| (found, variables)),
        Err(rejection) => Err(rejection),
    };
    let ((process, start, given), variables) = match checked {
        Ok(found) => found,
        Err(rejection) => {
            p.reject(command, rejection);
            return Ok(());
        }
    };
    let tags = given.tags.clone();
    let creator = Creator {
        given: (given != Given::default()).then_some(given),
        trace_parent: value.trace_parent.as_deref(),
    };
    let instance = match create(p, &process, creator, &start, variables) {
        Ok(instance) => instance,
        Err(Stop::State(error)) => return Err(error),
        Err(Stop::Incident(failure)) => {
            p.take_back(command, Rejection::invalid_argument(failure.message));
            return Ok(());
        }
    };
    let created = values::ProcessInstanceCreation {
        bpmn_process_id: process.id.to_string(),
        version: process.version,
        process_definition_key: process.key.0,
        process_instance_key: instance.0,
        tags,
        ..value.without_past()
    };
    let key = p.next_key()?;
    p.event(key, ProcessInstanceCreationIntent::Created, created.clone());
    let awaits_result =
        Intent::ProcessInstanceCreation(ProcessInstanceCreationIntent::CreateWithAwaitingResult);
    if command.intent == awaits_result {
        await_result(p, instance, &value.fetch_variables);
    } else {
        p.respond(key, ProcessInstanceCreationIntent::Created, created);
    }
    Ok(())
}

/// Where the instance starts.
enum Begin {
    /// At the none start event.
    NoneEvent,
    /// At these elements.
    Elements(Vec<ElementIndex>),
}

fn create(
    p: &mut Processing,
    process: &Arc<Definition>,
    creator: Creator,
    begin: &Begin,
    variables: Document,
) -> Step<Key> {
    match begin {
        Begin::NoneEvent => {
            let start = instances::Start::NoneEvent(variables);
            Ok(instances::create_given(p, process, creator, start)?)
        }
        Begin::Elements(targets) => instances::create_at(p, process, creator, targets, variables),
    }
}

/// Delays the answer until the instance completes.
fn await_result(p: &mut Processing, instance: Key, fetch_variables: &[String]) {
    if let Some(request) = p.request {
        let awaited = AwaitedResult {
            gateway: request.gateway,
            request: request.request,
            fetch_variables: fetch_variables.to_vec(),
        };
        awaited_results::create(p.txn, instance, &awaited);
        p.instances
            .change(instance, |instance| instance.has_awaited_result = true);
    }
}

type Checked = std::result::Result<(Arc<Definition>, Begin, Given), Rejection>;

fn check(p: &mut Processing, value: &values::ProcessInstanceCreation) -> Result<Checked> {
    let process = match find(p, value)? {
        Ok(process) => process,
        Err(rejection) => return Ok(Err(rejection)),
    };
    let given = match given::check(&process, value) {
        Ok(given) => given,
        Err(rejection) => return Ok(Err(rejection)),
    };
    if let Some(rejection) = business_ids::taken(p, &process.id, &value.business_id)? {
        return Ok(Err(rejection));
    }
    if !value.start_instructions.is_empty() {
        let targets = value
            .start_instructions
            .iter()
            .map(|id| start_element(&process, id))
            .collect();
        let targets: std::result::Result<Vec<_>, _> = targets;
        return Ok(targets.map(|targets| (process, Begin::Elements(targets), given)));
    }
    if process.none_start().is_none() {
        let reason = "Expected to create instance of process with none start event, but there is no such event";
        return Ok(Err(Rejection::invalid_state(reason)));
    }
    Ok(Ok((process, Begin::NoneEvent, given)))
}

/// The requested process: by id and version or version tag, or by key.
fn find(
    p: &mut Processing,
    value: &values::ProcessInstanceCreation,
) -> Result<std::result::Result<Arc<Definition>, Rejection>> {
    let (id, tag) = (&value.bpmn_process_id, &value.version_tag);
    let missing = |named: fmt::Arguments| {
        Rejection::not_found(format!(
            "Expected to find process definition with {named}, but none found"
        ))
    };
    let version = value.version;
    Ok(if !id.is_empty() && !tag.is_empty() {
        let found = match processes::tagged(p.txn, &p.tenant, id, tag)? {
            Some(key) => p.definitions.process(p.txn, key)?,
            None => None,
        };
        found.ok_or_else(|| missing(format_args!("process ID '{id}' and version tag '{tag}'")))
    } else if !id.is_empty() && version >= 0 {
        let found = p.definitions.version(p.txn, &p.tenant, id, version)?;
        if found.is_none()
            && let Some(key) = deletions::draining_version(p, id, version)?
            && let Some(process) = p.definitions.process(p.txn, key)?
        {
            return Ok(Err(deletions::draining(&process)));
        }
        found.ok_or_else(|| missing(format_args!("process ID '{id}' and version '{version}'")))
    } else if !id.is_empty() {
        let found = p.definitions.latest(p.txn, &p.tenant, id)?;
        found.ok_or_else(|| missing(format_args!("process ID '{id}'")))
    } else if value.process_definition_key >= 0 {
        let key = Key(value.process_definition_key);
        let found = p.definitions.process(p.txn, key)?;
        if let Some(process) = found.as_ref().filter(|it| it.is_deleting) {
            return Ok(Err(deletions::draining(process)));
        }
        found.ok_or_else(|| missing(format_args!("key '{key}'")))
    } else {
        let reason = "Expected at least a bpmnProcessId or a key greater than -1, but none given";
        Err(Rejection::invalid_argument(reason))
    })
}

/// The type of an element to which no instruction of a client can refer.
fn unsupported_type(kind: &ElementKind) -> Option<&'static str> {
    match kind {
        ElementKind::StartEvent(_) => Some("START_EVENT"),
        ElementKind::BoundaryEvent(_) => Some("BOUNDARY_EVENT"),
        ElementKind::Process(_) => Some("PROCESS"),
        ElementKind::AdHocInnerInstance(_) => Some("AD_HOC_SUB_PROCESS_INNER_INSTANCE"),
        _ => None,
    }
}

/// The element of a start instruction, if an instance can start there.
fn start_element(process: &Definition, id: &str) -> std::result::Result<ElementIndex, Rejection> {
    let refuse = |reason: String| {
        let lead = "Expected to create instance of process with start instructions but";
        Err(Rejection::invalid_argument(format!("{lead} {reason}")))
    };
    if process.flow_by_id(id).is_some() {
        return refuse(format!(
            "the element with id '{id}' targets unsupported element type 'SEQUENCE_FLOW'. \
             Supported element types are: {ACTIVATABLE_TYPES}"
        ));
    }
    let Some(element) = process.element_by_id(id) else {
        return refuse(format!("no element found with id '{id}'."));
    };
    if let Some(unsupported) = unsupported_type(&element.kind) {
        return refuse(format!(
            "the element with id '{id}' targets unsupported element type '{unsupported}'. \
             Supported element types are: {ACTIVATABLE_TYPES}"
        ));
    }
    if process
        .flow_scopes(element.index)
        .any(|scope| scope.multi_instance.is_some())
    {
        return refuse(format!(
            "the element with id '{id}' is inside a multi-instance subprocess. \
             The creation of elements inside a multi-instance subprocess is not supported."
        ));
    }
    let behind_gateway = matches!(
        &element.kind,
        ElementKind::IntermediateCatchEvent(event) if event.behind_event_based_gateway
    );
    if behind_gateway {
        return refuse(format!(
            "the element with id '{id}' belongs to an event-based gateway. \
             The creation of elements belonging to an event-based gateway is not supported."
        ));
    }
    Ok(element.index)
}
