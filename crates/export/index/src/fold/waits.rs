//! What element instances wait for.
//!
//! **Invariant**: there is a row exactly as long as something is waited for. Its key is that of the
//! job, user task, timer or subscription.

use skep_protocol::values::BpmnElementType;
use skep_query::{ElementInstanceColumn as Element, Entity, WaitStateColumn as Column, enums};

use super::choices::{choice, element_type};
use super::json::Object;
use super::{Fold, Result, get_or_insert};

/// What is waited for, by name and index.
#[derive(Debug, Clone, Copy)]
pub(super) struct Kind(&'static str, i64);

impl Kind {
    const fn new(name: &'static str) -> Kind {
        Kind(name, choice(enums::WAIT_STATE_TYPE, name))
    }

    pub const CONDITION: Kind = Kind::new("CONDITION");
    pub const JOB: Kind = Kind::new("JOB");
    pub const MESSAGE: Kind = Kind::new("MESSAGE");
    pub const SIGNAL: Kind = Kind::new("SIGNAL");
    pub const TIMER: Kind = Kind::new("TIMER");
    pub const USER_TASK: Kind = Kind::new("USER_TASK");
}

/// Who waits, and for what.
#[derive(Debug, Clone, Copy)]
pub(super) struct Wait<'a> {
    /// Key of the job, user task, timer or subscription.
    pub key: i64,
    pub element_instance: i64,
    pub process_instance: i64,
    /// Id of the waiting element, if the record has it.
    pub element_id: Option<&'a str>,
    /// Id of the catch, boundary or start event that is waited for.
    pub event_id: Option<&'a str>,
}

/// Sets what an element instance waits for.
pub(super) fn set(
    fold: &mut Fold,
    wait: Wait<'_>,
    kind: Kind,
    details: impl FnOnce(&mut Object<'_>),
) -> Result<()> {
    let instance = fold.instance(wait.process_instance)?;
    let definition = match instance.definition {
        Some(definition) => fold.definition(definition)?,
        None => Default::default(),
    };
    let element = wait.element_instance;
    // The process instance itself waits for its event sub-processes.
    let (mut element_id, mut of_type) = (None, element_type(BpmnElementType::Process));
    if let Some(row) = fold.rows.get(Entity::ElementInstance, element)? {
        of_type = row.number(Element::Type).unwrap_or(of_type);
        if wait.element_id.is_none() {
            element_id = row.text(Element::ElementId);
        }
    }
    let element_id = wait.element_id.or(element_id.as_deref());
    let text = &mut fold.known.text;
    let mut object = Object::begin(text);
    object.text("waitStateType", kind.0);
    details(&mut object);
    if let Some(id) = wait.event_id {
        let name = definition.model.elements.get(id).map_or("", |name| name);
        object.text("eventId", id).text_or_null("eventName", name);
    }
    object.end();
    let mut row = get_or_insert(fold.rows, Entity::WaitState, wait.key)?;
    row.set(Column::RootProcessInstanceKey, instance.root)
        .set(Column::ProcessInstanceKey, wait.process_instance)
        .set(Column::ElementInstanceKey, element)
        .set(Column::ElementType, of_type)
        .set(Column::Type, kind.1)
        .set_text(Column::ElementId, element_id.unwrap_or(&definition.id))
        .set_text(Column::TenantId, fold.exported.record.tenant.id())
        .set_text(Column::DefinitionId, &definition.id)
        .set_unique_text(Column::Details, text);
    Ok(())
}

/// Notes that nobody waits any more for what has this key.
pub(super) fn end(fold: &mut Fold, key: i64) -> Result<()> {
    fold.rows.delete(Entity::WaitState, key)
}
