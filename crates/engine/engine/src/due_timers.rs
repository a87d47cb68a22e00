//! Reads due timers one by one, for a partition that decides their order.

use skep_protocol::{Command, Key, Tenant, TimerIntent, values};
use skep_state::{Read, StateError, TableKey, Visit};

pub use crate::tables::timers::DueTimer;
use crate::tables::{
    element_instances, prefix, process_message_subscriptions, processes, scan_range,
    signal_subscriptions, tenants, timers,
};

/// The root process instance for which a timer runs.
#[derive(Debug)]
pub struct Root {
    /// Its process definition, or that of a start event.
    pub definition: Key,
    /// The tenant of that.
    pub tenant: Tenant,
    /// The rows that were read to find it.
    pub reads: usize,
}

/// At most `limit` timers from one on that are due at a time, and the first one after them.
///
/// # Errors
/// If the state cannot be read.
pub fn read(
    state: &dyn Read,
    from: DueTimer,
    now: i64,
    limit: usize,
) -> Result<(Vec<DueTimer>, DueTimer), StateError> {
    let (mut found, mut next) = (Vec::new(), DueTimer::END);
    let end = TableKey::new(prefix::TIMER_DUE_DATES).end();
    scan_range(state, from.stored().as_bytes(), &end, |key, _| {
        let timer = DueTimer::of_stored(key).expect("it is in the table");
        if timer.date > now || found.len() == limit {
            next = timer;
            return Ok(Visit::Stop);
        }
        found.push(timer);
        Ok(Visit::Next)
    })?;
    Ok((found, next))
}

/// Whether a timer is still due at its date.
///
/// # Errors
/// If the state cannot be read.
pub fn is_stored(state: &dyn Read, timer: DueTimer) -> Result<bool, StateError> {
    Ok(state.peek(timer.stored().as_bytes())?.is_some())
}

/// The root of a stored timer.
///
/// # Errors
/// If the state cannot be read.
pub fn root_of(state: &dyn Read, timer: DueTimer) -> Result<Root, StateError> {
    let value = value_of(state, timer)?;
    let (mut definition, mut reads) = (value.process_definition_key, 1);
    let mut next = Key(value.process_instance_key);
    while next.0 > 0
        && let Some(instance) = element_instances::get(state, next)?
    {
        definition = instance.process_definition_key;
        next = Key(instance.parent_process_instance_key);
        reads += 1;
    }
    Ok(Root {
        definition: Key(definition),
        tenant: tenant_of(state, definition)?,
        reads,
    })
}

/// Whether a message or a signal could cancel a timer: something waits for one in the element that
/// has the timer or around it, or may do so inside it.
///
/// # Errors
/// If the state cannot be read.
pub fn races_with_events(state: &dyn Read, timer: DueTimer) -> Result<bool, StateError> {
    let mut key = timer.owner;
    while key.0 > 0
        && let Some(element) = element_instances::get(state, key)?
    {
        let has_inner = element.children > 0 || element.called_process_instance_key > 0;
        if key == timer.owner && has_inner
            || !process_message_subscriptions::of(state, key)?.is_empty()
            || !signal_subscriptions::of(state, key)?.is_empty()
        {
            return Ok(true);
        }
        key = match element.flow_scope_key {
            scope @ 1.. => Key(scope),
            _ => Key(element.parent_element_instance_key),
        };
    }
    Ok(false)
}

/// The command that triggers a timer; `None` if it is no longer stored.
///
/// # Errors
/// If the state cannot be read.
pub fn trigger(state: &dyn Read, timer: DueTimer) -> Result<Option<Command>, StateError> {
    if !is_stored(state, timer)? {
        return Ok(None);
    }
    let value = value_of(state, timer)?;
    let tenant = tenant_of(state, value.process_definition_key)?;
    let command = Command::new(timer.key, TimerIntent::Trigger, value);
    Ok(Some(command.in_tenant(tenant)))
}

fn value_of(state: &dyn Read, timer: DueTimer) -> Result<values::Timer, StateError> {
    let (key, value) = (timer.key, timers::get(state, timer.owner, timer.key)?);
    Ok(value.unwrap_or_else(|| panic!("timer {key} has a due date but does not exist")))
}

/// The tenant of a process definition.
pub(crate) fn tenant_of(state: &dyn Read, definition: i64) -> Result<Tenant, StateError> {
    Ok(match tenants::are_in_use(state)? {
        true => processes::tenant(state, Key(definition))?.unwrap_or_default(),
        false => Tenant::default(),
    })
}
