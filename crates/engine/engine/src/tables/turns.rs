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
use crate::past::Mappings;

/// Work that is still to be repeated: (element id, rank of the first message after it, definition).
const WORK: u32 = 0;
/// Element instances that wait for such work: (definition, element id, element instance).
const WAITS: u32 = 1;
/// Subscriptions whose oldest message is held: (rank, subscription, element instance).
const HELD: u32 = 2;
/// Commands that complete a scope, and wait for its messages: (element instance).
const POSTPONED: u32 = 3;
/// The migrations that affect the work and the messages: ().
const MAPPINGS: u32 = 4;

/// How often work is to be repeated.
#[derive(Message)]
struct Repetitions {
    #[prost(uint64, tag = "1")]
    count: u64,
}

/// Work of an element that precedes the message with a rank.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Turn {
    pub rank: u64,
    pub id: String,
    pub definition: i64,
}

/// An element instance that waits for work.
pub(crate) struct Wait {
    pub definition: i64,
    pub id: String,
    pub element: Key,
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

/// Sets how often work is to be repeated.
pub(crate) fn set_work(txn: &mut dyn Txn, owner: Key, turn: &Turn, count: u64) {
    let of_rank = of_kind(owner, WORK).text(&turn.id).u64(turn.rank);
    let key = of_rank.i64(turn.definition);
    match count {
        0 => delete(txn, &key),
        _ => put(txn, &key, &Repetitions { count }),
    }
}

fn turn(reader: &mut KeyReader<'_>) -> Turn {
    Turn {
        id: rest(reader).text(),
        rank: reader.u64(),
        definition: reader.i64(),
    }
}

/// The first work with an id in any of the definitions that are meant, and its count.
pub(crate) fn next_work(
    state: &dyn Read,
    owner: Key,
    id: &str,
    is_meant: impl Fn(i64) -> bool,
) -> Result<Option<(Turn, u64)>, StateError> {
    let mut found = None;
    scan(state, &of_kind(owner, WORK).text(id), |key, value| {
        let turn = turn(&mut KeyReader::new(key));
        if !is_meant(turn.definition) {
            return Ok(Visit::Next);
        }
        found = Some((turn, decode::<Repetitions>(key, value)?.count));
        Ok(Visit::Stop)
    })?;
    Ok(found)
}

/// All work with its count.
pub(crate) fn all_work(state: &dyn Read, owner: Key) -> Result<Vec<(Turn, u64)>, StateError> {
    let found = entries_with_prefix::<_, Repetitions>(state, &of_kind(owner, WORK), turn)?;
    let found = found.into_iter();
    Ok(found.map(|(turn, it)| (turn, it.count)).collect())
}

fn waits_like(owner: Key, wait: &Wait) -> TableKey {
    of_kind(owner, WAITS).i64(wait.definition).text(&wait.id)
}

pub(crate) fn add_wait(txn: &mut dyn Txn, owner: Key, wait: &Wait) {
    let key = waits_like(owner, wait).i64(wait.element.0);
    txn.put(key.as_bytes(), Vec::new());
}

pub(crate) fn remove_wait(txn: &mut dyn Txn, owner: Key, wait: &Wait) {
    delete(txn, &waits_like(owner, wait).i64(wait.element.0));
}

/// The first wait that follows all those for the same work as `after`.
pub(crate) fn next_wait(
    state: &dyn Read,
    owner: Key,
    after: Option<&Wait>,
) -> Result<Option<Wait>, StateError> {
    let (all, mut found) = (of_kind(owner, WAITS), None);
    let from = match after {
        Some(wait) => waits_like(owner, wait).end(),
        None => all.as_bytes().into(),
    };
    scan_range(state, &from, &all.end(), |key, _| {
        let mut reader = KeyReader::new(key);
        found = Some(Wait {
            definition: rest(&mut reader).i64(),
            id: reader.text(),
            element: Key(reader.i64()),
        });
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

pub(crate) fn mappings(state: &dyn Read, owner: Key) -> Result<Option<Mappings>, StateError> {
    read(state, &of_kind(owner, MAPPINGS))
}

pub(crate) fn set_mappings(txn: &mut dyn Txn, owner: Key, mappings: &Mappings) {
    put(txn, &of_kind(owner, MAPPINGS), mappings);
}
