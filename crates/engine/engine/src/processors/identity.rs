//! IDENTITY: changes of the directory. Partition 1 validates them, writes their events, and sends
//! the resulting deltas to the other partitions.
//!
//! **Absent on purpose**: permissions, which the gateway checks.

use prost::Message;
use skep_identity::{Edit, Entry, Event, Kind};
use skep_protocol::preview::Preview;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::Identity;
use skep_protocol::{Command, IdentityIntent, Intent, Key, RecordValue, Rejection, RejectionType};
use skep_state::Read;

use crate::behaviours::{channel, distribution};
use crate::processing::{Processing, Result};
use crate::tables::{growth, identity, purge};

/// Evaluates an IDENTITY command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let (Intent::Identity(intent), RecordValue::Identity(value)) = (command.intent, &command.value)
    else {
        unreachable!("an IDENTITY command carries entries");
    };
    if p.config.partition == DEPLOYMENT_PARTITION {
        match evaluate(p, intent, value)? {
            Ok(edit) => commit(p, edit)?,
            Err(rejection) => p.reject(command, rejection),
        }
    } else if let (IdentityIntent::Apply, [delta]) = (intent, &value.deltas[..]) {
        identity::apply(p.txn, delta);
    } else {
        let reason = "Only partition 1 changes users and authorizations";
        p.reject(command, Rejection::invalid_argument(reason));
    }
    Ok(())
}

/// Answers a read. A partly purged or replaced directory is never shown. A query with an entry
/// also asks whether the data permits the initial setup.
pub(crate) fn fetch(
    state: &dyn Read,
    query: &Identity,
    key_floor: u64,
) -> Result<std::result::Result<Preview, Rejection>> {
    if identity::head(state)?.is_replacing || purge::get(state)?.is_running() {
        let reason = "A restore or a purge is replacing the users and authorizations";
        return Ok(Err(Rejection::invalid_state(reason)));
    }
    if growth::is_awaiting(state)? {
        let reason = "The partition is new, and has not received the users and authorizations yet";
        return Ok(Err(Rejection::invalid_state(reason)));
    }
    if !query.entries.is_empty()
        && let Some(closed) = setup_refusal(state, key_floor)?
    {
        return Ok(Err(closed));
    }
    Ok(Ok(Preview {
        identity: Some(Box::new(identity::fetch(state, query)?)),
        ..Preview::default()
    }))
}

/// Nobody may become the administrator of existing data without credentials. A key floor means that
/// the cluster was restored, or that its backup store has the data of an earlier one.
fn setup_refusal(state: &dyn Read, key_floor: u64) -> Result<Option<Rejection>> {
    let reason = "The initial setup is closed, because the cluster already has data or backups, or was restored. To create an administrator, run `skep identity recover-admin` on a broker's machine";
    let is_used = key_floor > 0 || identity::has_data_to_protect(state)?;
    Ok(is_used.then(|| Rejection::new(RejectionType::Forbidden, reason)))
}

fn evaluate(
    p: &mut Processing,
    intent: IdentityIntent,
    value: &Identity,
) -> Result<std::result::Result<Edit, Rejection>> {
    if intent == IdentityIntent::SetUp
        && let Some(closed) = setup_refusal(p.txn, p.context.key_floor)?
    {
        return Ok(Err(closed));
    }
    let directory = match p.remembered.directory.take() {
        Some(known) if known.head == identity::head(p.txn)? => known,
        _ => identity::load(p.txn)?,
    };
    // Only the first key of an evaluation reads the state.
    let needs_keys = intent != IdentityIntent::Protect;
    let mut first = needs_keys.then(|| p.next_key()).transpose()?;
    let mut keys = || {
        first
            .take()
            .map_or_else(|| p.next_key(), Ok)
            .expect("the key counter is in memory")
            .0
    };
    let mut edit = directory.edit(intent, value, &mut keys);
    // Only a directory that an earlier release has begun lacks the record.
    if let Ok(edit) = &mut edit
        && directory.head.version == 0
        && intent != IdentityIntent::Replace
        && !edit.events.is_empty()
    {
        let protection = &mut edit.directory.head.protection;
        protection.get_or_insert(directory.protection());
    }
    p.remembered.directory = Some(directory);
    Ok(edit)
}

fn commit(p: &mut Processing, edit: Edit) -> Result<()> {
    let Edit {
        mut directory,
        mut delta,
        events,
        is_partial,
    } = edit;
    if !events.is_empty() || directory.head != identity::head(p.txn)? {
        delta.previous = directory.head.digest;
        delta.head.clone_from(&directory.head);
        delta.head.version += 1;
        let hash = blake3::hash(&delta.encode_to_vec());
        delta.head.digest = u64::from_le_bytes(std::array::from_fn(|at| hash.as_bytes()[at]));
        directory.head.clone_from(&delta.head);
        identity::apply(p.txn, &delta);
        let value = Identity {
            deltas: vec![delta],
            ..Identity::default()
        };
        for other in distribution::others(p)? {
            channel::send(
                p,
                other,
                Command::new(Key::NONE, IdentityIntent::Apply, value.clone()),
            )?;
        }
    }
    let answer = Identity {
        entries: Vec::from_iter(events.last().map(|(_, entry)| entry.clone())),
        head: directory.head.clone(),
        has_more: is_partial,
        ..Identity::default()
    };
    for (event, entry) in events {
        write_event(p, event, entry);
    }
    p.respond(
        Key::new(DEPLOYMENT_PARTITION, 0),
        IdentityIntent::Changed,
        answer,
    );
    p.remembered.directory = Some(directory);
    Ok(())
}

fn write_event(p: &mut Processing, event: Event, entry: Entry) {
    // The six value types number their intents alike.
    let code = match (event, entry.is_membership()) {
        (Event::Created, false) => 0,
        (Event::Updated, false) => 1,
        (Event::Deleted, false) => 2,
        (Event::Created | Event::Updated, true) => 3,
        (Event::Deleted, true) => 4,
    };
    let (key, entry) = (Key(entry.key), Box::new(entry));
    let value = match entry.kind() {
        Kind::User => RecordValue::User(entry),
        Kind::Group => RecordValue::Group(entry),
        Kind::Role => RecordValue::Role(entry),
        Kind::Tenant => RecordValue::Tenant(entry),
        Kind::MappingRule => RecordValue::MappingRule(entry),
        Kind::Authorization => RecordValue::Authorization(entry),
        Kind::Marker | Kind::Client | Kind::Unspecified => return,
    };
    let intent = Intent::from_codes(value.value_type().code(), code);
    p.event(
        key,
        intent.expect("only groups, roles and tenants have members"),
        value,
    );
}
