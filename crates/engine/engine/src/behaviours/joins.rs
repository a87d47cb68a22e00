//! Gateways that synchronize tokens: parallel and inclusive gateways with several incoming sequence
//! flows.
//!
//! **Invariants**
//! - A waiting token counts as a token of its scope, and is counted for the flow on which it
//!   arrived. Additional tokens on the same flow belong to later rounds.
//! - A parallel gateway waits for a token on each flow. An inclusive gateway waits only as long as
//!   another token in its scope can still arrive on a flow without a token.
//! - Whenever a token in a scope ends or arrives, the scope's inclusive gateways are checked again.
//! - The time to find that a gateway has to wait does not grow with the number of waiting tokens:
//!   one missing token is enough.

use std::collections::BTreeSet;

use skep_bpmn::model::{Element, ElementIndex, ElementKind, ThrowEvent};
use skep_protocol::{Command, Key, ProcessInstanceIntent, RecordValue};

use crate::behaviours::{ad_hoc, instances};
use crate::definitions::Definition;
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};
use crate::tables::{element_instances, taken_sequence_flows as taken};

/// Whether an element synchronizes tokens.
pub(crate) fn is_join(element: &Element) -> bool {
    let waits = matches!(
        element.kind,
        ElementKind::ParallelGateway | ElementKind::InclusiveGateway(_)
    );
    waits && element.incoming.len() > 1
}

/// Notes the arrival of a token at a joining gateway.
pub(crate) fn take(
    p: &mut Processing,
    scope: &ElementInstance,
    join: &Element,
    flow: &str,
) -> Result<()> {
    taken::take(p.txn, scope.key, &join.id, flow)?;
    if let Some(count) = p.remembered.waiting_tokens(scope.key) {
        *count += 1;
    }
    Ok(())
}

/// Deletes all waiting tokens of a scope, and the start elements that are not activated yet.
pub(crate) fn forget(p: &mut Processing, scope: Key) -> Result<()> {
    p.remembered.forget_waiting_tokens(scope);
    instances::forget_rest(p, scope)?;
    taken::delete_scope(p.txn, scope)
}

/// Consumes one token of each flow if a gateway can continue, and returns their number; `None` if
/// it has to wait.
pub(crate) fn consume(
    p: &mut Processing,
    scope: &ElementInstance,
    join: &Element,
) -> Result<Option<u32>> {
    if !is_ready(p, scope, join)? {
        return Ok(None);
    }
    let flows = taken::flows(p.txn, scope.key, &join.id)?;
    for flow in &flows {
        taken::consume(p.txn, scope.key, &join.id, flow)?;
    }
    let consumed = flows.len() as u32;
    if let Some(count) = p.remembered.waiting_tokens(scope.key) {
        *count -= consumed;
    }
    Ok(Some(consumed))
}

/// Activates the inclusive gateways of a scope that have nothing to wait for any more. What happens
/// in an inner instance of an ad-hoc sub-process concerns the gateways of that, too.
pub(crate) fn look_again(p: &mut Processing, scope: Key) -> Result<()> {
    let mut next = p.instance(scope)?;
    while let Some(scope) = next {
        look_at(p, &scope)?;
        next = match ad_hoc::is_inner(&scope) {
            true => p.instance(scope.flow_scope_key)?,
            false => None,
        };
    }
    Ok(())
}

fn look_at(p: &mut Processing, scope: &ElementInstance) -> Result<()> {
    let process = &scope.process;
    let Some(model) = scope.element().scope().filter(|_| !scope.is_body()) else {
        return Ok(());
    };
    if scope.tokens == 0 {
        return Ok(());
    }
    for &join in &model.inclusive_joins {
        let element = process.element(join);
        if is_ready(p, scope, element)? && !is_scheduled(p, scope.key, element) {
            let key = p.next_key()?;
            let value = scope.child_value(join);
            let intent = ProcessInstanceIntent::ActivateElement;
            p.follow_up(Command::new(key, intent, value));
        }
    }
    Ok(())
}

fn is_scheduled(p: &Processing, scope: Key, join: &Element) -> bool {
    p.follow_ups.iter().any(|follow_up| {
        let command = &follow_up.command;
        command.intent == ProcessInstanceIntent::ActivateElement.into()
            && matches!(&command.value, RecordValue::ProcessInstance(value)
                if value.flow_scope_key == scope.0 && *value.element_id == *join.id)
    })
}

fn is_ready(p: &mut Processing, scope: &ElementInstance, join: &Element) -> Result<bool> {
    if !taken::is_any(p.txn, scope.key, &join.id)? {
        return Ok(false);
    }
    if is_complete(p, scope, join)? {
        return Ok(true);
    }
    if matches!(join.kind, ElementKind::ParallelGateway) {
        return Ok(false);
    }
    let scope = p.existing_instance(scope.key)?;
    if scope.tokens > waiting_tokens(p, scope.key)? {
        // A token is on its way to another element; the gateway is checked again when it arrives.
        return Ok(false);
    }
    let is_awaited = can_any_come(p, &scope, join)?;
    Ok(!is_awaited)
}

/// Whether a token has arrived on each flow. The flows are checked in an order that differs from
/// the usual order of arrival, so that a missing token is found soon.
fn is_complete(p: &Processing, scope: &ElementInstance, join: &Element) -> Result<bool> {
    let count = join.incoming.len();
    let step = step_through(count);
    let mut place = 0;
    for _ in 0..count {
        let flow = scope.process.flow(join.incoming[place]);
        if taken::taken(p.txn, scope.key, &join.id, &flow.id)? == 0 {
            return Ok(false);
        }
        place = (place + step) % count;
    }
    Ok(true)
}

/// A step size that visits all places of a ring, and spreads them evenly from the start: about the
/// golden section of the ring.
fn step_through(count: usize) -> usize {
    let are_coprime = |mut a: usize, mut b: usize| {
        while b > 0 {
            (a, b) = (b, a % b);
        }
        a == 1
    };
    let from = count * 618 / 1000;
    let mut steps = from.max(1)..count;
    steps.find(|&step| are_coprime(step, count)).unwrap_or(1)
}

fn waiting_tokens(p: &mut Processing, scope: Key) -> Result<u32> {
    if let Some(count) = p.remembered.waiting_tokens(scope) {
        return Ok(*count);
    }
    let count = taken::count(p.txn, scope)?;
    p.remembered.set_waiting_tokens(scope, count);
    Ok(count)
}

/// Number of children of a scope to read at once; usually the first ones are sufficient.
const CHILDREN_AT_ONCE: usize = 16;

/// Whether another token in the scope can still arrive on a flow without a token.
fn can_any_come(p: &mut Processing, scope: &ElementInstance, join: &Element) -> Result<bool> {
    let mut search = Search {
        process: &scope.process,
        scope: scope.key,
        join,
        seen: BTreeSet::new(),
    };
    let mut scopes = vec![scope.key];
    while let Some(scope) = scopes.pop() {
        if search.can_come_from_gateways(p, scope)?
            || can_come_within(p, &mut search, &mut scopes, scope)?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether a token at an element in a scope can still arrive. Inner instances of an ad-hoc
/// sub-process are added to the scopes to search.
fn can_come_within(
    p: &mut Processing,
    search: &mut Search<'_>,
    scopes: &mut Vec<Key>,
    scope: Key,
) -> Result<bool> {
    p.instances.flush(p.txn);
    let mut after = Key(0);
    loop {
        let children = element_instances::children(p.txn, scope, after, CHILDREN_AT_ONCE)?;
        for &child in &children {
            let child = p.existing_instance(child)?;
            let is_inner = ad_hoc::is_inner(&child);
            if is_inner {
                scopes.push(child.key);
            }
            // A token on its way to an element is looked at when it arrives.
            let is_moving = is_inner && child.tokens > waiting_tokens(p, child.key)?;
            if is_moving || search.can_come(p, child.element)? {
                return Ok(true);
            }
        }
        match children.last() {
            Some(&last) if children.len() == CHILDREN_AT_ONCE => after = last,
            _ => return Ok(false),
        }
    }
}

/// Searches the sequence flows that lead to a joining gateway, each once.
struct Search<'a> {
    process: &'a Definition,
    scope: Key,
    join: &'a Element,
    seen: BTreeSet<ElementIndex>,
}

impl Search<'_> {
    /// Whether a token that waits at another gateway of a scope could arrive.
    fn can_come_from_gateways(&mut self, p: &Processing, scope: Key) -> Result<bool> {
        for gateway in taken::gateways(p.txn, scope)? {
            if gateway != *self.join.id
                && let Some(gateway) = self.process.element_by_id(&gateway)
                && self.can_come(p, gateway.index)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether a token at this element could arrive on a flow without a token.
    fn can_come(&mut self, p: &Processing, from: ElementIndex) -> Result<bool> {
        let mut to_visit: Vec<ElementIndex> = Vec::new();
        to_visit.extend(self.seen.insert(from).then_some(from));
        while let Some(index) = to_visit.pop() {
            let element = self.process.element(index);
            let mut next = element.boundary_events.clone();
            if let ElementKind::IntermediateThrowEvent(ThrowEvent::Link(catch)) = element.kind {
                next.push(catch);
            }
            for &flow in &element.outgoing {
                let flow = self.process.flow(flow);
                if flow.target != self.join.index {
                    next.push(flow.target);
                } else if taken::taken(p.txn, self.scope, &self.join.id, &flow.id)? == 0 {
                    return Ok(true);
                }
            }
            to_visit.extend(next.into_iter().filter(|&index| self.seen.insert(index)));
        }
        Ok(false)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_place_of_a_round_comes_once() {
        for count in 2..200 {
            let step = step_through(count);
            let places: BTreeSet<usize> = (0..count).map(|turn| turn * step % count).collect();
            assert_eq!(places.len(), count, "by steps of {step}");
        }
    }
}
