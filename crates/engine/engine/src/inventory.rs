//! What exists in a partition's state, told as events: as if everything had just been created.
//!
//! An index that begins anew reads it from a frozen state, piece by piece.
//!
//! **Invariants**
//! - What something belongs to comes before it: definitions, then element instances from the
//!   outermost one on, then what they have.
//! - An element instance whose activation is still to come is left out: its first event follows in
//!   the log.
//!
//! **Absent on purpose**: dates, which the state mostly does not have, and everything that only the
//! engine needs.

mod batches;
mod definitions;
mod instances;
mod messages;
mod tenants;

use prost::Message;
use skep_protocol::{
    FactsIntent, Intent, Key, OperationReference, Position, Record, RecordType, RecordValue, values,
};
use skep_state::{Read, StateError, TableKey, Visit};

use crate::limits::{INVENTORY_BYTES, INVENTORY_RECORDS};
use crate::tables::{decode, prefix, scan_range};

/// The tables in the order in which they are read.
const TABLES: &[u8] = &[
    prefix::AUDIT_KEY_OFFSET,
    prefix::PROCESSES,
    prefix::DECISION_REQUIREMENTS,
    prefix::DECISIONS,
    prefix::FORMS,
    prefix::PLAIN_RESOURCES,
    prefix::CLUSTER_VARIABLES,
    prefix::RETRY_BACKOFFS,
    prefix::JOB_PAUSES,
    prefix::MESSAGE_START_EVENTS,
    prefix::GLOBAL_LISTENERS,
    prefix::ELEMENT_INSTANCES,
    prefix::SUSPENDED_INSTANCES,
    prefix::VARIABLES,
    prefix::JOBS,
    prefix::INCIDENTS,
    prefix::USER_TASKS,
    prefix::PROCESS_MESSAGE_SUBSCRIPTIONS,
    prefix::SIGNAL_SUBSCRIPTIONS,
    prefix::CONDITIONAL_SUBSCRIPTIONS,
    prefix::TIMERS,
    prefix::MESSAGES,
    prefix::AGENTS,
    prefix::BATCH_OPERATIONS,
    prefix::BATCH_OPERATION_ITEMS,
];

/// Reads what exists, piece by piece.
#[derive(Debug)]
pub struct Inventory {
    /// The current table, and those after it.
    tables: &'static [u8],
    /// Where the current table goes on.
    from: Vec<u8>,
    /// The process definition of the last element instance.
    definition: Option<values::Process>,
}

impl Default for Inventory {
    fn default() -> Inventory {
        Inventory::of(TABLES)
    }
}

impl Inventory {
    /// Only what an index of feature level 3 lacks.
    pub fn of_waits() -> Inventory {
        Inventory::of(&[
            prefix::RETRY_BACKOFFS,
            prefix::JOB_PAUSES,
            prefix::JOBS,
            prefix::INCIDENTS,
            prefix::TIMERS,
            prefix::MESSAGES,
        ])
    }

    fn of(tables: &'static [u8]) -> Inventory {
        Inventory {
            tables,
            from: vec![tables[0]],
            definition: None,
        }
    }

    /// The events of the next piece; `None` at the end. The state must be the same each time.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn next(&mut self, state: &dyn Read) -> Result<Option<Vec<Record>>, StateError> {
        while let Some(&table) = self.tables.first() {
            let entries = self.entries(state, table)?;
            if entries.is_empty() {
                self.tables = &self.tables[1..];
                self.from = self.tables.first().copied().into_iter().collect();
                continue;
            }
            let mut records: Vec<Record> = Vec::with_capacity(entries.len());
            let has_tenants = crate::tables::tenants::are_in_use(state)?;
            let mut bytes = 0;
            for entry in entries {
                let told = records.len();
                self.tell(state, table, &entry, &mut records)?;
                if let Some(first) = records.get(told) {
                    match tenants::of(state, first, has_tenants)? {
                        Some(tenant) => {
                            for record in &mut records[told..] {
                                record.tenant.clone_from(&tenant);
                            }
                        }
                        None => records.truncate(told),
                    }
                }
                // The first possible key after this one.
                self.from = [&entry.key[..], &[0][..]].concat();
                // Resources and long lists are not in the entry itself.
                let values = records[told..]
                    .iter()
                    .map(|record| record.value.encoded_len());
                bytes += values.sum::<usize>();
                if bytes > INVENTORY_BYTES {
                    break;
                }
            }
            return Ok(Some(records));
        }
        Ok(None)
    }

    /// The next entries of a table, up to the limits.
    fn entries(&self, state: &dyn Read, table: u8) -> Result<Vec<Entry>, StateError> {
        let (mut entries, mut bytes) = (Vec::new(), 0);
        let end = TableKey::new(table).end();
        scan_range(state, &self.from, &end, |key, value| {
            bytes += key.len() + value.len();
            entries.push(Entry {
                key: key.to_vec(),
                value: value.to_vec(),
            });
            let is_full = entries.len() == INVENTORY_RECORDS || bytes > INVENTORY_BYTES;
            Ok(if is_full { Visit::Stop } else { Visit::Next })
        })?;
        Ok(entries)
    }

    fn tell(
        &mut self,
        state: &dyn Read,
        table: u8,
        entry: &Entry,
        records: &mut Vec<Record>,
    ) -> Result<(), StateError> {
        match table {
            prefix::AUDIT_KEY_OFFSET => {
                let value = values::Facts {
                    audit_key_offset: entry.decode()?,
                    ..values::Facts::default()
                };
                records.push(event(Key::NONE, FactsIntent::Merged, value));
                Ok(())
            }
            prefix::PROCESSES => definitions::process(state, entry, records),
            prefix::DECISION_REQUIREMENTS => definitions::requirements(state, entry, records),
            prefix::DECISIONS => definitions::decision(entry, records),
            prefix::FORMS => definitions::form(state, entry, records),
            prefix::PLAIN_RESOURCES => definitions::plain(state, entry, records),
            prefix::CLUSTER_VARIABLES => definitions::cluster_variable(entry, records),
            prefix::MESSAGE_START_EVENTS => definitions::message_start(entry, records),
            prefix::GLOBAL_LISTENERS => definitions::global_listener(entry, records),
            prefix::ELEMENT_INSTANCES => {
                instances::element(state, entry, &mut self.definition, records)
            }
            prefix::SUSPENDED_INSTANCES => instances::suspended(entry, records),
            prefix::VARIABLES => instances::variable(state, entry, records),
            prefix::JOBS => instances::job(entry, records),
            prefix::INCIDENTS => instances::incident(entry, records),
            prefix::USER_TASKS => instances::user_task(state, entry, records),
            prefix::PROCESS_MESSAGE_SUBSCRIPTIONS => instances::message(entry, records),
            prefix::SIGNAL_SUBSCRIPTIONS => instances::signal(entry, records),
            prefix::CONDITIONAL_SUBSCRIPTIONS => instances::condition(entry, records),
            prefix::AGENTS => instances::agent(entry, records),
            prefix::TIMERS => instances::timer(entry, records),
            prefix::MESSAGES => messages::buffered(state, entry, records),
            prefix::RETRY_BACKOFFS => definitions::retry_backoff(entry, records),
            prefix::JOB_PAUSES => definitions::job_pause(entry, records),
            prefix::BATCH_OPERATIONS => batches::operation(state, entry, records),
            prefix::BATCH_OPERATION_ITEMS => batches::item(state, entry, records),
            table => unreachable!("table {table} is not part of the inventory"),
        }
    }
}

/// A stored pair.
struct Entry {
    key: Vec<u8>,
    value: Vec<u8>,
}

impl Entry {
    fn decode<V: Message + Default>(&self) -> Result<V, StateError> {
        decode(&self.key, &self.value)
    }
}

fn event(key: Key, intent: impl Into<Intent>, value: impl Into<RecordValue>) -> Record {
    Record {
        record_type: RecordType::Event,
        intent: intent.into(),
        key,
        source_position: Position::NONE,
        operation_reference: OperationReference::NONE,
        actor: None,
        tenant: skep_protocol::Tenant::default(),
        hierarchy: skep_protocol::Hierarchy::default(),
        rejection: None,
        value: value.into(),
    }
}
