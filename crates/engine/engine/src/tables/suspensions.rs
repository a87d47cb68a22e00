//! Suspended process instances, and what waits until they are resumed: commands by the positions of
//! their records, then jobs and subscriptions for messages by their keys.
//!
//! **Invariants**
//! - The first table has the number of its other entries, too, unless it is empty.
//! - Something waits only for an instance with an entry there.
//! - A job that waits is in the state SUSPENDED, and in no queue.

use prost::Message;
use skep_protocol::wire::Reader;
use skep_protocol::{Command, Key, Position, values::ProcessMessageSubscription};
use skep_state::{KeyReader, Read, StateError, TableKey, Txn, Visit};

use super::{decode, delete as delete_value, prefix, put, read, scan, scan_range};

/// What happens to the commands, jobs and subscriptions of an instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum Phase {
    /// They wait.
    Suspended = 0,
    /// They have their turn, in portions.
    Resuming = 1,
    /// The instance ends, so they are dropped, in portions.
    Ending = 2,
}

/// A suspended process instance.
#[derive(Clone, PartialEq, Message)]
pub struct Suspension {
    /// See [`Phase`].
    #[prost(enumeration = "Phase", tag = "1")]
    pub phase: i32,
    /// The next element instance whose jobs and subscriptions are withdrawn, after the scopes around
    /// it, outermost first; empty once all are.
    #[prost(sfixed64, repeated, tag = "2")]
    pub path: Vec<i64>,
    /// The last command, or then the last job or subscription, that has had its turn. A search from
    /// there does not pass the traces of all deleted ones.
    #[prost(sint64, tag = "3")]
    pub reached: i64,
}

const COMMANDS: i64 = 0;
const OTHERS: i64 = 1;

/// A job if it has no subscription.
#[derive(Clone, PartialEq, Message)]
struct Other {
    #[prost(message, optional, tag = "1")]
    subscription: Option<ProcessMessageSubscription>,
}

/// A job, or a subscription for a message, that waits.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Withdrawn {
    Job(Key),
    Subscription(Key, ProcessMessageSubscription),
}

impl Withdrawn {
    /// Its key, by which it is stored.
    pub fn key(&self) -> Key {
        match self {
            Withdrawn::Job(key) | Withdrawn::Subscription(key, _) => *key,
        }
    }
}

fn by_instance(process_instance: Key) -> TableKey {
    TableKey::new(prefix::SUSPENDED_INSTANCES).i64(process_instance.0)
}

fn waiting(process_instance: Key, kind: i64) -> TableKey {
    TableKey::new(prefix::WAITING_FOR_RESUMPTION)
        .i64(process_instance.0)
        .i64(kind)
}

/// Number of entries in the table of suspended instances.
#[derive(Clone, PartialEq, Message)]
struct Count {
    #[prost(uint64, tag = "1")]
    number: u64,
}

/// The key below which their number is stored. No instance has it.
pub(crate) const NUMBER: Key = Key(0);

fn count(state: &dyn Read) -> Result<u64, StateError> {
    let count: Option<Count> = read(state, &by_instance(NUMBER))?;
    Ok(count.unwrap_or_default().number)
}

fn set_count(txn: &mut dyn Txn, number: u64) {
    match number {
        0 => delete_value(txn, &by_instance(NUMBER)),
        _ => put(txn, &by_instance(NUMBER), &Count { number }),
    }
}

/// Whether any process instance is suspended. The number says so: a search for one would pass the
/// traces of all deleted ones.
pub(crate) fn any(state: &dyn Read) -> Result<bool, StateError> {
    Ok(count(state)? > 0)
}

/// The suspension of a process instance.
pub fn get(state: &dyn Read, process_instance: Key) -> Result<Option<Suspension>, StateError> {
    read(state, &by_instance(process_instance))
}

/// Adds a suspension.
pub(crate) fn add(
    txn: &mut dyn Txn,
    process_instance: Key,
    suspension: &Suspension,
) -> Result<(), StateError> {
    let number = count(txn)?;
    set_count(txn, number + 1);
    set(txn, process_instance, suspension);
    Ok(())
}

/// Changes a suspension.
pub(crate) fn set(txn: &mut dyn Txn, process_instance: Key, suspension: &Suspension) {
    put(txn, &by_instance(process_instance), suspension);
}

/// Deletes a suspension that exists.
pub(crate) fn delete(txn: &mut dyn Txn, process_instance: Key) -> Result<(), StateError> {
    let number = count(txn)?;
    set_count(txn, number.saturating_sub(1));
    delete_value(txn, &by_instance(process_instance));
    Ok(())
}

/// Lets a command wait.
pub(crate) fn keep_command(
    txn: &mut dyn Txn,
    process_instance: Key,
    position: Position,
    command: &Command,
) {
    let mut bytes = Vec::with_capacity(command.value.encoded_len() + 16);
    command.encode(&mut bytes);
    let key = waiting(process_instance, COMMANDS).i64(position.0);
    txn.put(key.as_bytes(), bytes);
}

/// Lets a job or a subscription wait.
pub(crate) fn keep(txn: &mut dyn Txn, process_instance: Key, withdrawn: Withdrawn) {
    let key = waiting(process_instance, OTHERS).i64(withdrawn.key().0);
    let subscription = match withdrawn {
        Withdrawn::Job(_) => None,
        Withdrawn::Subscription(_, subscription) => Some(subscription),
    };
    put(txn, &key, &Other { subscription });
}

/// Deletes a command that has its turn.
pub(crate) fn delete_command(txn: &mut dyn Txn, process_instance: Key, position: Position) {
    let key = waiting(process_instance, COMMANDS).i64(position.0);
    delete_value(txn, &key);
}

/// Deletes a job or a subscription that has its turn.
pub(crate) fn delete_withdrawn(txn: &mut dyn Txn, process_instance: Key, key: Key) {
    delete_value(txn, &waiting(process_instance, OTHERS).i64(key.0));
}

/// The first commands behind a position, up to `limit`.
pub(crate) fn commands(
    state: &dyn Read,
    process_instance: Key,
    after: i64,
    limit: usize,
) -> Result<Vec<(Position, Command)>, StateError> {
    let mut found = Vec::new();
    visit(
        state,
        process_instance,
        COMMANDS,
        after,
        |number, key, value| {
            found.push((Position(number), command_in(key, value)?));
            Ok(found.len() < limit)
        },
    )?;
    Ok(found)
}

/// The first jobs and subscriptions behind a key, up to `limit`.
pub(crate) fn withdrawn(
    state: &dyn Read,
    process_instance: Key,
    after: i64,
    limit: usize,
) -> Result<Vec<Withdrawn>, StateError> {
    let mut found = Vec::new();
    visit(
        state,
        process_instance,
        OTHERS,
        after,
        |number, key, value| {
            let other: Other = decode(key, value)?;
            found.push(match other.subscription {
                None => Withdrawn::Job(Key(number)),
                Some(subscription) => Withdrawn::Subscription(Key(number), subscription),
            });
            Ok(found.len() < limit)
        },
    )?;
    Ok(found)
}

/// What waits for a resumption.
pub(crate) enum Waits {
    Command(Command),
    Job,
    Subscription(Key, ProcessMessageSubscription),
}

/// Visits what waits, of one process instance.
pub(crate) fn visit_of(
    state: &dyn Read,
    instance: Key,
    mut visit: impl FnMut(Waits),
) -> Result<(), StateError> {
    let table = TableKey::new(prefix::WAITING_FOR_RESUMPTION).i64(instance.0);
    scan(state, &table, |key, value| {
        let mut fields = KeyReader::new(key);
        fields.i64();
        visit(match fields.i64() {
            COMMANDS => Waits::Command(command_in(key, value)?),
            _ => match decode::<Other>(key, value)?.subscription {
                None => Waits::Job,
                Some(subscription) => Waits::Subscription(Key(fields.i64()), subscription),
            },
        });
        Ok(Visit::Next)
    })
}

fn command_in(key: &[u8], value: &[u8]) -> Result<Command, StateError> {
    let command = Command::decode(&mut Reader::new(value));
    command.map_err(|error| super::corrupt(key, error))
}

/// Visits entries with numbers above `after` while the visitor wants more.
fn visit(
    state: &dyn Read,
    process_instance: Key,
    kind: i64,
    after: i64,
    mut visit: impl FnMut(i64, &[u8], &[u8]) -> Result<bool, StateError>,
) -> Result<(), StateError> {
    let table = waiting(process_instance, kind);
    let from = waiting(process_instance, kind).i64(after).end();
    scan_range(state, &from, &table.end(), |key, value| {
        let mut fields = KeyReader::new(key);
        fields.i64();
        fields.i64();
        Ok(match visit(fields.i64(), key, value)? {
            true => Visit::Next,
            false => Visit::Stop,
        })
    })
}
