//! Conditional start events of processes. A client asks for their evaluation with variables, and
//! gets an instance for each condition that is true.
//!
//! **Invariant**: each partition has the conditional start events of the latest version of each
//! process, so whichever is asked gives the same answer.

use std::sync::Arc;

use skep_bpmn::model::{Element, Trigger};
use skep_feel::{Environment, Expression, Scope};
use skep_protocol::access::{Permission, ResourceType};
use skep_protocol::values::{BpmnElementType, ConditionalSubscription, StartedInstance};
use skep_protocol::{ConditionalSubscriptionIntent as Intent, Key, Rejection, RejectionType};

use crate::behaviours::{conditions, expressions, instances};
use crate::definitions::Definition;
use crate::json::Document;
use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables::{conditional_subscriptions as subscriptions, processes};

/// The subscriptions for the conditional start events of a process.
fn starts(definition: &Definition) -> Vec<ConditionalSubscription> {
    let starts = definition.scope().start_events.iter();
    let starts = starts.map(|&start| definition.element(start));
    let subscription = |start: &Element| match start.trigger() {
        Some(Trigger::Condition(condition)) => Some(ConditionalSubscription {
            element_instance_key: Key::NONE.0,
            process_instance_key: Key::NONE.0,
            process_definition_key: definition.key.0,
            bpmn_process_id: definition.id.to_string(),
            element_type: BpmnElementType::StartEvent.into(),
            ..conditions::subscription(start, condition)
        }),
        _ => None,
    };
    starts.filter_map(subscription).collect()
}

/// Opens the conditional start events of a new latest version, and closes those of the previous
/// one.
pub(crate) fn definition_deployed(p: &mut Processing, definition: Key) -> Result<()> {
    let Some(definition) = p.definitions.process(p.txn, definition)? else {
        return Ok(());
    };
    if let Some(before) =
        processes::version_below(p.txn, &p.tenant, &definition.id, definition.version)?
    {
        close(p, before.key())?;
    }
    for subscription in starts(&definition) {
        let key = p.next_key()?;
        subscriptions::insert_start(p.txn, &p.tenant, key, &subscription);
        p.event(key, Intent::Created, subscription);
    }
    Ok(())
}

/// Closes the conditional start events of a process definition.
pub(crate) fn close(p: &mut Processing, definition: Key) -> Result<()> {
    for (key, subscription) in subscriptions::starts_of(p.txn, &p.tenant, definition)? {
        subscriptions::delete_start(p.txn, &p.tenant, key, &subscription);
        p.event(key, Intent::Deleted, subscription);
    }
    Ok(())
}

/// Starts an instance at each start event whose condition is true with these variables: those of one
/// definition, or of all latest versions.
pub(crate) fn evaluate(
    p: &mut Processing,
    definition: Option<Arc<Definition>>,
    variables: &str,
    document: &Document,
) -> Result<std::result::Result<Vec<StartedInstance>, Rejection>> {
    let met = match &definition {
        Some(definition) => starts(definition),
        None => subscriptions::starts(p.txn, &p.tenant, limits::CONDITIONAL_STARTS_MAX + 1)?,
    };
    if met.len() > limits::CONDITIONAL_STARTS_MAX {
        return Ok(Err(too_much(format!(
            "Expected to evaluate at most {} conditional start events at once, but there are more. Name a process definition",
            limits::CONDITIONAL_STARTS_MAX
        ))));
    }
    let met = expressions::with_document(p, document, |variables, environment| {
        with_true_condition(met, variables, environment)
    })?;
    let met = match met.flatten() {
        Ok(met) => met,
        Err(rejection) => return Ok(Err(rejection)),
    };
    if let Some(rights) = &p.rights {
        let (resource, permission) = (
            ResourceType::ProcessDefinition,
            Permission::CreateProcessInstance,
        );
        let mut ids = met.iter().map(|start| &start.bpmn_process_id);
        if let Err(forbidden) = ids.try_for_each(|id| rights.require(resource, permission, id)) {
            return Ok(Err(forbidden.into()));
        }
    }
    let bytes = variables.len().saturating_mul(met.len());
    if bytes > limits::CORRELATION_BYTES_MAX {
        return Ok(Err(too_much(format!(
            "Expected to start {} process instances, but their variables would take {bytes} bytes, more than {}. \
             Send fewer variables",
            met.len(),
            limits::CORRELATION_BYTES_MAX
        ))));
    }
    let mut started = Vec::with_capacity(met.len());
    for subscription in &met {
        started.push(start(p, subscription, variables)?);
    }
    Ok(Ok(started))
}

fn too_much(reason: impl Into<String>) -> Rejection {
    Rejection::new(RejectionType::ExceededBatchRecordSize, reason)
}

/// Definitions are not compiled for this: there may be many, and most conditions are false.
fn with_true_condition(
    starts: Vec<ConditionalSubscription>,
    variables: &dyn Scope,
    environment: &Environment,
) -> std::result::Result<Vec<ConditionalSubscription>, Rejection> {
    let (mut met, mut steps) = (Vec::new(), 0);
    for start in starts {
        if steps >= limits::CONDITIONAL_STARTS_STEPS_MAX.max(environment.fuel) {
            return Err(too_much(
                "Expected to evaluate conditional start events, but their conditions take too long together. \
                 Name a process definition, or send fewer variables",
            ));
        }
        let Some(Ok(condition)) = start.condition.strip_prefix('=').map(Expression::parse) else {
            continue;
        };
        match condition.evaluate(variables, environment) {
            Ok(evaluation) => {
                steps += evaluation.steps;
                if evaluation.value.as_bool() == Some(true) {
                    met.push(start);
                }
            }
            Err(error) if error.cause.is_limit() => {
                return Err(Rejection::invalid_argument(format!(
                    "Expected to evaluate the condition of start event '{}' of process '{}', but {error}",
                    start.catch_event_id, start.bpmn_process_id
                )));
            }
            Err(_) => {}
        }
    }
    Ok(met)
}

fn start(
    p: &mut Processing,
    subscription: &ConditionalSubscription,
    variables: &str,
) -> Result<StartedInstance> {
    let definition = Key(subscription.process_definition_key);
    let definition = p
        .definitions
        .process(p.txn, definition)?
        .expect("start events belong to deployed definitions");
    let start = definition
        .element_by_id(&subscription.catch_event_id)
        .expect("a start event is an element of its definition")
        .index;
    let at = instances::Start::Event(start, variables);
    let instance = instances::create(p, &definition, at)?;
    Ok(StartedInstance {
        process_definition_key: definition.key.0,
        process_instance_key: instance.0,
    })
}
