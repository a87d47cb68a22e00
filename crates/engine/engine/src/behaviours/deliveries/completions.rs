//! Postpones the completion of a scope until it has received the restored messages that are older.
//!
//! **Invariant**: a completion stays postponed only while steps, a job or a user task are left, and is
//! tried again after each change of the instance. A timer, a signal or a condition may never occur
//! again, so the messages do not wait for those here.

use skep_protocol::{Command, Feature, Key};

use super::{Pending, expect, precede_once, reject_as_postponed, turns};
use crate::behaviours::lifecycle;
use crate::instances::ElementInstance;
use crate::past::Work;
use crate::processing::{Processing, Result};
use crate::tables::element_instances::ElementState;
use crate::tables::{process_message_subscriptions as subscriptions, suspensions, turns as table};

/// Rejects and stores the command, if it would close the subscription of a message that it had not
/// preceded. Returns whether it did.
pub(crate) fn postpone(
    p: &mut Processing,
    command: &Command,
    scope: &ElementInstance,
) -> Result<bool> {
    let owner = Key(scope.given.as_ref().map_or(0, |given| given.inbox));
    let id = (owner.0 > 0).then(|| Work::completion(&scope.element().id, scope.element_type()));
    let Some(id) = id.flatten() else {
        return Ok(false);
    };
    // A resumption continues the steps before it opens the subscriptions again.
    let is_resuming = p.supports(Feature::Rewinds)
        && suspensions::get(p.txn, scope.process_instance_key)?.is_some();
    let is_postponed = is_resuming || has_older_message(p, owner, scope.key, &id)?;
    if is_postponed {
        reject_as_postponed(p, command);
        table::postpone(p.txn, owner, command);
        p.remembered.any_turns = Some(true);
    }
    Ok(is_postponed)
}

/// Whether the completion of this scope is stored.
pub(crate) fn is_postponed(p: &Processing, scope: &ElementInstance) -> Result<bool> {
    let owner = Key(scope.given.as_ref().map_or(0, |given| given.inbox));
    let postponed = table::postponed(p.txn, owner)?;
    Ok(postponed.iter().any(|(key, _)| *key == scope.key))
}

/// Whether a message must arrive first. Delivers the oldest, unless it waits for a task.
fn has_older_message(p: &mut Processing, owner: Key, scope: Key, id: &str) -> Result<bool> {
    let end = turns::first_after(p, owner, scope, id)?;
    for (key, subscription) in subscriptions::of(p.txn, scope)? {
        if subscription.state != subscriptions::CLOSING {
            expect(p, key, &subscription)?;
        }
    }
    let own = p.deliveries.pending.iter().filter(|it| it.element == scope);
    let Some(oldest) = own
        .map(Pending::rank)
        .filter(|it| (1..end).contains(it))
        .min()
    else {
        return Ok(false);
    };
    Ok(oldest >= turns::first_held_by_tasks(p, owner)? || precede_once(p, scope, id)?)
}

/// Schedules the postponed completions of the instances that have changed, and have no steps left.
pub(super) fn repeat(p: &mut Processing) -> Result<()> {
    for owner in std::mem::take(&mut p.deliveries.changed) {
        let postponed = table::postponed(p.txn, owner)?;
        if postponed.is_empty() || turns::has_steps(p, owner)? {
            continue;
        }
        for (key, _) in postponed {
            table::remove_postponed(p.txn, owner, key);
            // Whatever has begun in it meanwhile schedules the completion when it ends.
            let is_ready =
                |it: &ElementInstance| it.state == ElementState::Activated && it.is_idle();
            if let Some(scope) = p.instance(key)?.filter(is_ready) {
                p.tenant.clone_from(&scope.process.tenant);
                lifecycle::schedule_completion(p, &scope);
            }
        }
    }
    Ok(())
}
