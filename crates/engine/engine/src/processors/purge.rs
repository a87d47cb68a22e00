//! PURGE: deletes all data of all partitions, in test mode (docs/internals/purge.md).
//!
//! **Invariants**
//! - A partition that begins a purge sends a marker to all others, and drops their commands up to
//!   their markers. So no command crosses a purge in either direction.
//! - Nothing is evaluated on a partly deleted state.

use skep_protocol::{
    Command, GlobalListenerIntent, Intent, JobBatchIntent, Key, PartitionId, PurgeIntent,
    RecordValue, Rejection, Response, values,
};
use skep_state::{KeyReader, Read};

use crate::banned::Banned;
use crate::behaviours::{channel, distribution};
use crate::definitions::Definitions;
use crate::processing::{Processing, Result};
use crate::remembered::Remembered;
use crate::tables::purge::{self, Progress};
use crate::tables::{awaited_results, channels, global_listeners, identity, keys, prefix};

/// Evaluates a PURGE command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let (Intent::Purge(intent), RecordValue::Purge(value)) = (command.intent, &command.value)
    else {
        unreachable!("a PURGE command carries a purge");
    };
    let progress = purge::get(p.txn)?;
    match intent {
        PurgeIntent::Mark => receive_marker(p, value, &progress)?,
        PurgeIntent::Continue if progress.is_running() => delete_some(p, progress)?,
        PurgeIntent::Continue => {}
        _ if !p.config.controls_clock => {
            let reason = "Expected a cluster in test mode, but zeebe.clock.controlled is not true on all brokers";
            p.reject(command, Rejection::invalid_state(reason));
        }
        PurgeIntent::Purge => {
            let next = values::Purge {
                change_id: progress.change_id + 1,
                ..*value
            };
            begin(p, &next, progress.completed)?;
            p.respond(Key::NONE, PurgeIntent::Purging, next);
        }
        _ => {
            p.leave_no_trace();
            p.respond(Key::NONE, PurgeIntent::Fetched, value_of(&progress));
        }
    }
    Ok(())
}

/// The command that continues a running purge. Nothing else is due meanwhile.
pub(crate) fn due(state: &dyn Read) -> Result<Option<Command>> {
    let progress = purge::get(state)?;
    let command = || Command::new(Key::NONE, PurgeIntent::Continue, value_of(&progress));
    Ok(progress.is_running().then(command))
}

/// Whether a running purge prevents the evaluation of a command.
pub(crate) fn blocks(p: &mut Processing, command: &Command) -> Result<bool> {
    let is_running = match p.remembered.is_purging {
        Some(known) => known,
        None => *p
            .remembered
            .is_purging
            .insert(purge::get(p.txn)?.is_running()),
    };
    Ok(is_running && !matches!(command.intent, Intent::Purge(_) | Intent::Checkpoint(_)))
}

/// Answers a command that a running purge blocks. Workers get no jobs, so their streams stay open.
pub(crate) fn refuse(p: &mut Processing, command: &Command) {
    if command.intent == JobBatchIntent::Activate.into() {
        p.leave_no_trace();
        p.respond(Key::NONE, JobBatchIntent::Activated, command.value.clone());
    } else {
        let reason = "The cluster is being purged. Try again when the purge is completed";
        p.reject(command, Rejection::invalid_state(reason));
    }
}

fn value_of(progress: &Progress) -> values::Purge {
    values::Purge {
        change_id: progress.change_id,
        started_at: progress.started_at,
        completed: progress.completed,
        ..values::Purge::default()
    }
}

fn receive_marker(p: &mut Processing, marker: &values::Purge, own: &Progress) -> Result<()> {
    if marker.change_id > own.change_id {
        begin(p, marker, own.completed)?;
    }
    if marker.change_id >= own.change_id {
        let source = PartitionId(marker.source);
        let mut channel = channels::get(p.txn, source)?;
        channel.last_stale = marker.last_stale;
        channels::set(p.txn, source, &channel);
    }
    Ok(())
}

fn begin(p: &mut Processing, value: &values::Purge, completed: u64) -> Result<()> {
    let counter = keys::given(p.txn)?.max(p.context.key_floor);
    let progress = Progress {
        change_id: value.change_id,
        started_at: value.started_at,
        completed,
        cursor: None,
        last_key: Key::new(p.config.partition, counter).0,
    };
    p.event(Key::NONE, PurgeIntent::Purging, value_of(&progress));
    for other in distribution::others(p)? {
        let mut channel = channels::get(p.txn, other)?;
        channel.last_stale = u64::MAX;
        channels::set(p.txn, other, &channel);
        let marker = values::Purge {
            source: p.config.partition.0,
            last_stale: channel.sent,
            ..value_of(&progress)
        };
        let marker = Command::new(Key::NONE, PurgeIntent::Mark, marker);
        // A deployment cannot be sent again once its resources are deleted.
        for number in channel.acknowledged + 1..=channel.sent {
            let slot = channel.slot(number);
            if let RecordValue::Deployment(_) = channels::kept(p.txn, other, slot)?.value {
                let stamp = channel.stamp(p.txn, other, number)?;
                channels::forget(p.txn, other, slot);
                channels::keep(p.txn, other, slot, &marker, stamp);
            }
        }
        channel::send(p, other, marker)?;
    }
    delete_some(p, progress)
}

fn delete_some(p: &mut Processing, mut progress: Progress) -> Result<()> {
    for key in purge::next_keys(p.txn, &mut progress.cursor)? {
        if key[0] == prefix::AWAITED_RESULTS {
            abort_wait(p, Key(KeyReader::new(&key).i64()))?;
        }
        p.txn.delete(&key);
    }
    *p.definitions = Definitions::default();
    *p.banned = Banned::default();
    *p.remembered = Remembered::default();
    p.outcome.purges = true;
    p.outcome.sets_clock = true;
    if progress.cursor.is_none() {
        progress.completed = progress.change_id;
        identity::purged(p.txn)?;
        p.event(Key::NONE, PurgeIntent::Purged, value_of(&progress));
        // Consumers of the log drop everything at PURGED, but configured listeners remain.
        for listener in global_listeners::all(p.txn)? {
            let key = Key(listener.global_listener_key);
            p.event(key, GlobalListenerIntent::Created, listener);
        }
    }
    purge::set(p.txn, &progress);
    Ok(())
}

fn abort_wait(p: &mut Processing, process_instance: Key) -> Result<()> {
    if let Some(awaited) = awaited_results::get(p.txn, process_instance)? {
        let reason = format!("Process instance {process_instance} was deleted by a purge");
        p.outcome.responses.push(Response {
            request: awaited.request_id(),
            result: Err(Rejection::invalid_state(reason)),
        });
    }
    Ok(())
}
