//! What the messages of an inbox wait for: (owner of the inbox, kind, ...).
//!
//! **Invariant**: waits and held subscriptions may have ended. Whoever reads one checks that. All
//! entries are deleted with the inbox.

use prost::Message;
use skep_protocol::{Command, Key};
use skep_state::{KeyReader, Read, StateError, TableKey, Txn, Visit};

use super::{
    decode, delete, entries_with_prefix, keys_with_prefix, prefix, put, read, scan, scan_range,
};
use crate::past::FormerIds;

/// Work that is still to be repeated: (element id, rank of the first message after it).
const WORK: u32 = 0;
/// Element instances that wait for such work: (element id, element instance).
const WAITS: u32 = 1;
/// Subscriptions whose oldest message is held: (rank, subscription, element instance).
const HELD: u32 = 2;
/// Commands that complete a scope, and wait for its messages: (element instance).
const POSTPONED: u32 = 3;
/// The ids that a migrated instance has in the entries above: (process instance).
const FORMER_IDS: u32 = 4;

/// How often work is to be repeated.
#[derive(Message)]
struct Repetitions {
    #[prost(uint64, tag = "1")]
    count: u64,
}

/// A subscription whose oldest message is held.
#[derive(Clone, Copy)]
pub(crate) struct Held {
    pub rank: u64,
    pub subscription: Key,
    pub element: Key,
}

fn of_owner(owner: Key) -> TableKey {
    TableKey::new(prefix::TURNS).i64(owner.0)
}

fn of_kind(owner: Key, kind: u32) -> TableKey {
    of_owner(owner).u32(kind)
}

/// Skips the owner and the kind.
fn rest<'a, 'k>(reader: &'a mut KeyReader<'k>) -> &'a mut KeyReader<'k> {
    reader.i64();
    reader.u32();
    reader
}

/// Whether any instance has an entry.
pub(crate) fn any(state: &dyn Read) -> Result<bool, StateError> {
    let mut is_any = false;
    scan(state, &TableKey::new(prefix::TURNS), |_, _| {
        is_any = true;
        Ok(Visit::Stop)
    })?;
    Ok(is_any)
}

/// Deletes all entries of an instance.
pub(crate) fn clear(txn: &mut dyn Txn, owner: Key) -> Result<(), StateError> {
    for key in keys_with_prefix(txn, &of_owner(owner))? {
        txn.delete(&key);
    }
    Ok(())
}

/// Sets how often the work of an element precedes the message with a rank.
pub(crate) fn set_work(txn: &mut dyn Txn, owner: Key, id: &str, (rank, count): (u64, u64)) {
    let key = of_kind(owner, WORK).text(id).u64(rank);
    match count {
        0 => delete(txn, &key),
        _ => put(txn, &key, &Repetitions { count }),
    }
}

/// The rank of the first message that work of an element precedes, and how often it does.
pub(crate) fn next_work(
    state: &dyn Read,
    owner: Key,
    id: &str,
) -> Result<Option<(u64, u64)>, StateError> {
    let mut found = None;
    scan(state, &of_kind(owner, WORK).text(id), |key, value| {
        let mut reader = KeyReader::new(key);
        rest(&mut reader).borrowed_text();
        found = Some((reader.u64(), decode::<Repetitions>(key, value)?.count));
        Ok(Visit::Stop)
    })?;
    Ok(found)
}

/// The element id, rank and count of all work.
pub(crate) fn all_work(
    state: &dyn Read,
    owner: Key,
) -> Result<Vec<(String, u64, u64)>, StateError> {
    let name = |reader: &mut KeyReader<'_>| (rest(reader).text(), reader.u64());
    let found = entries_with_prefix::<_, Repetitions>(state, &of_kind(owner, WORK), name)?;
    let found = found.into_iter();
    Ok(found.map(|((id, rank), it)| (id, rank, it.count)).collect())
}

fn wait(owner: Key, id: &str, element: Key) -> TableKey {
    of_kind(owner, WAITS).text(id).i64(element.0)
}

pub(crate) fn add_wait(txn: &mut dyn Txn, owner: Key, id: &str, element: Key) {
    txn.put(wait(owner, id, element).as_bytes(), Vec::new());
}

pub(crate) fn remove_wait(txn: &mut dyn Txn, owner: Key, id: &str, element: Key) {
    delete(txn, &wait(owner, id, element));
}

/// The first wait whose element id is greater than `after`.
pub(crate) fn next_wait(
    state: &dyn Read,
    owner: Key,
    after: Option<&str>,
) -> Result<Option<(String, Key)>, StateError> {
    let (all, mut found) = (of_kind(owner, WAITS), None);
    let from = match after {
        Some(id) => of_kind(owner, WAITS).text(id).end(),
        None => all.as_bytes().into(),
    };
    scan_range(state, &from, &all.end(), |key, _| {
        let mut reader = KeyReader::new(key);
        found = Some((rest(&mut reader).text(), Key(reader.i64())));
        Ok(Visit::Stop)
    })?;
    Ok(found)
}

fn held_key(owner: Key, held: Held) -> TableKey {
    let of_rank = of_kind(owner, HELD).u64(held.rank);
    of_rank.i64(held.subscription.0).i64(held.element.0)
}

pub(crate) fn hold(txn: &mut dyn Txn, owner: Key, held: Held) {
    txn.put(held_key(owner, held).as_bytes(), Vec::new());
}

/// Removes and returns the subscriptions that are held with a rank before `end`.
pub(crate) fn take_held(txn: &mut dyn Txn, owner: Key, end: u64) -> Result<Vec<Held>, StateError> {
    let (from, to) = (of_kind(owner, HELD), of_kind(owner, HELD).u64(end));
    let mut found = Vec::new();
    scan_range(txn, from.as_bytes(), to.as_bytes(), |key, _| {
        let mut reader = KeyReader::new(key);
        found.push(Held {
            rank: rest(&mut reader).u64(),
            subscription: Key(reader.i64()),
            element: Key(reader.i64()),
        });
        Ok(Visit::Next)
    })?;
    for held in &found {
        delete(txn, &held_key(owner, *held));
    }
    Ok(found)
}

/// Stores the command that completes a scope.
pub(crate) fn postpone(txn: &mut dyn Txn, owner: Key, command: &Command) {
    let mut step = Vec::new();
    command.encode(&mut step);
    put(txn, &of_kind(owner, POSTPONED).i64(command.key.0), &step);
}

/// The scopes whose completion is postponed, with the encoded commands.
pub(crate) fn postponed(state: &dyn Read, owner: Key) -> Result<Vec<(Key, Vec<u8>)>, StateError> {
    let name = |reader: &mut KeyReader<'_>| Key(rest(reader).i64());
    entries_with_prefix(state, &of_kind(owner, POSTPONED), name)
}

pub(crate) fn remove_postponed(txn: &mut dyn Txn, owner: Key, scope: Key) {
    delete(txn, &of_kind(owner, POSTPONED).i64(scope.0));
}

pub(crate) fn former_ids(
    state: &dyn Read,
    owner: Key,
    instance: Key,
) -> Result<Option<FormerIds>, StateError> {
    read(state, &of_kind(owner, FORMER_IDS).i64(instance.0))
}

pub(crate) fn set_former_ids(txn: &mut dyn Txn, owner: Key, instance: Key, ids: &FormerIds) {
    put(txn, &of_kind(owner, FORMER_IDS).i64(instance.0), ids);
}
