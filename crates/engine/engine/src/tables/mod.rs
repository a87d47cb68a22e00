//! The tables of the state, one file each: keys, values, invariants.
//!
//! Each table has a prefix of one byte; values are protobuf messages. Numbers below 10 belong to
//! the partition, which stores its own bookkeeping in the same key space.

pub mod added_partition;
pub(crate) mod agents;
pub mod awaited_correlations;
pub mod awaited_results;
pub mod backups;
pub mod banned;
pub mod batch_operations;
pub(crate) mod bindings;
pub(crate) mod business_ids;
pub(crate) mod channels;
pub mod checkpoint;
pub mod clock;
pub(crate) mod cluster_variables;
pub(crate) mod compensation_subscriptions;
pub(crate) mod conditional_subscriptions;
pub mod continuations;
pub(crate) mod decisions;
pub(crate) mod distributions;
pub mod documents;
pub(crate) mod draining_processes;
pub mod element_instances;
pub(crate) mod erasures;
pub mod event_triggers;
pub mod facts;
pub(crate) mod forms;
pub mod global_listeners;
pub mod growth;
pub mod identity;
pub(crate) mod inboxes;
pub mod incidents;
pub(crate) mod job_pauses;
pub mod jobs;
pub mod keys;
pub(crate) mod lists;
pub(crate) mod message_queues;
pub(crate) mod message_start_events;
pub(crate) mod message_subscriptions;
pub(crate) mod messages;
pub(crate) mod plain_resources;
pub(crate) mod process_message_subscriptions;
pub mod processes;
pub mod purge;
pub(crate) mod retry_backoffs;
pub mod returned;
pub mod settings;
pub(crate) mod signal_subscriptions;
pub(crate) mod start_timer_progress;
pub mod suspensions;
pub mod taken_sequence_flows;
pub mod task_transitions;
pub(crate) mod tenants;
pub mod timers;
pub(crate) mod turns;
pub mod user_tasks;
pub mod variables;
pub(crate) mod versions;
pub(crate) mod watches;
pub(crate) mod withdrawn_versions;

use prost::Message;
use skep_protocol::names::NAME_BYTES_MAX;
use skep_protocol::{Key, Tenant};
use skep_state::{KeyBytes, KeyRange, KeyReader, Read, StateError, TableKey, Txn, Visit};

// The longest keys contain three names, each with two bytes at its end, between a prefix with its
// tenant and a number.
const _: () = assert!(
    1 + (Tenant::ID_BYTES_MAX + 3) + 3 * (NAME_BYTES_MAX + 2) + 8 <= skep_state::KEY_BYTES_MAX
);

/// Which partitions have the entries of a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// Partition 1 decides them, and every partition has a copy. An added partition gets them. The
    /// commands that change them are listed in `Intent::changes_global_state`.
    Global,
    /// The same for the subscriptions of start events; the others are local.
    GlobalForStartEvents,
    /// Each partition has its own. An added partition gets none.
    Local,
}

/// Declares the prefixes by scope, so that no table is without one.
macro_rules! tables {
    ($($scope:ident { $($(#[$doc:meta])* pub const $name:ident: u8 = $code:literal;)* })*) => {
        /// Prefix bytes. Never reuse one: existing data directories and backups contain them.
        pub mod prefix {
            $($($(#[$doc])* pub const $name: u8 = $code;)*)*
        }

        /// The scope of a table; `None` if the engine has no table with this prefix.
        pub const fn scope(table: u8) -> Option<Scope> {
            match table {
                $($(prefix::$name => Some(Scope::$scope),)*)*
                _ => None,
            }
        }
    };
}

tables! {
    Global {
        /// The time at which a test has stopped the clock.
        pub const CLOCK: u8 = 31;
        /// Listeners of all user tasks, by id.
        pub const GLOBAL_LISTENERS: u8 = 33;
        /// Process definitions by key.
        pub const PROCESSES: u8 = 40;
        /// Latest version of a process id.
        pub const LATEST_PROCESSES: u8 = 41;
        /// Key of (process id, version).
        pub const PROCESS_VERSIONS: u8 = 42;
        /// Message start events of the latest versions: (message name, process definition, start
        /// event).
        pub const MESSAGE_START_EVENTS: u8 = 52;
        /// Resources of deployments: (deployment, resource name).
        pub const RESOURCES: u8 = 56;
        /// Message start events by (process definition, message name, start event).
        pub const MESSAGE_START_EVENTS_BY_PROCESS: u8 = 57;
        /// Processes by (process id, deployment).
        pub const PROCESSES_BY_DEPLOYMENT: u8 = 60;
        /// Processes by (process id, version tag, descending version).
        pub const PROCESSES_BY_TAG: u8 = 61;
        /// Decisions by (decision id, deployment).
        pub const DECISIONS_BY_DEPLOYMENT: u8 = 62;
        /// Decisions by (decision id, version tag, descending version).
        pub const DECISIONS_BY_TAG: u8 = 63;
        /// Forms by (form id, deployment).
        pub const FORMS_BY_DEPLOYMENT: u8 = 64;
        /// Forms by (form id, version tag, descending version).
        pub const FORMS_BY_TAG: u8 = 65;
        /// Decisions by key.
        pub const DECISIONS: u8 = 66;
        /// Latest version of a decision id.
        pub const LATEST_DECISIONS: u8 = 67;
        /// Key of (decision id, version).
        pub const DECISION_VERSIONS: u8 = 68;
        /// Decisions of a decision requirements graph: (graph, decision).
        pub const DECISIONS_OF_REQUIREMENTS: u8 = 69;
        /// Decision requirements graphs by key.
        pub const DECISION_REQUIREMENTS: u8 = 70;
        /// Latest version of a decision requirements graph's id.
        pub const LATEST_DECISION_REQUIREMENTS: u8 = 71;
        /// Key of (decision requirements graph's id, version).
        pub const DECISION_REQUIREMENTS_VERSIONS: u8 = 72;
        /// Forms by key.
        pub const FORMS: u8 = 73;
        /// Latest version of a form id.
        pub const LATEST_FORMS: u8 = 74;
        /// Key of (form id, version).
        pub const FORM_VERSIONS: u8 = 75;
        /// Conditional start events of the latest versions: (process definition, key).
        pub const CONDITIONAL_START_EVENTS: u8 = 77;
        /// Cluster variables: (tenant or nothing, name).
        pub const CLUSTER_VARIABLES: u8 = 78;
        /// Retry back-off policies, by tenant and job type.
        pub const RETRY_BACKOFFS: u8 = 79;
        /// The progress of the latest purge.
        pub const PURGE: u8 = 130;
        /// The version of the directory of users and authorizations.
        pub const IDENTITY_HEAD: u8 = 140;
        /// Its entries, by path.
        pub const IDENTITY_ENTRIES: u8 = 141;
        /// Its latest changes, in a ring by version.
        pub const IDENTITY_DELTAS: u8 = 142;
        /// Deployed files that are neither processes, nor decisions, nor forms, by key.
        pub const PLAIN_RESOURCES: u8 = 98;
        /// Latest version of such a file's id.
        pub const LATEST_PLAIN_RESOURCES: u8 = 99;
        /// Key of (such a file's id, version).
        pub const PLAIN_RESOURCE_VERSIONS: u8 = 100;
        /// Such files by (id, deployment).
        pub const PLAIN_RESOURCES_BY_DEPLOYMENT: u8 = 101;
        /// Such files by (id, version tag, descending version).
        pub const PLAIN_RESOURCES_BY_TAG: u8 = 102;
        /// Marks a state that has had definitions of tenants other than the default one.
        pub const TENANTS_IN_USE: u8 = 150;
        /// The settings that the cluster has recorded.
        pub const SETTINGS: u8 = 152;
        /// Pauses and resumptions of job types: (whether global, tenant, job type).
        pub const JOB_PAUSES: u8 = 158;
    }

    GlobalForStartEvents {
        /// Subscriptions for signals: (signal name, key).
        pub const SIGNAL_SUBSCRIPTIONS: u8 = 58;
    }

    Local {
        /// The counter of keys.
        pub const KEYS: u8 = 10;
        /// Element instances by key.
        pub const ELEMENT_INSTANCES: u8 = 11;
        /// Children of an element instance: (parent, child).
        pub const ELEMENT_INSTANCE_CHILDREN: u8 = 12;
        /// Tokens waiting at joining gateways: (flow scope, gateway, incoming flow).
        pub const TAKEN_SEQUENCE_FLOWS: u8 = 13;
        /// Variables: (scope, name).
        pub const VARIABLES: u8 = 14;
        /// Jobs by key.
        pub const JOBS: u8 = 15;
        /// Activatable jobs: (type, key).
        pub const ACTIVATABLE_JOBS: u8 = 16;
        /// Deadlines of activated jobs: (deadline, key).
        pub const JOB_DEADLINES: u8 = 17;
        /// Back-offs of failed jobs: (time, key).
        pub const JOB_BACK_OFFS: u8 = 18;
        /// Incidents by key.
        pub const INCIDENTS: u8 = 19;
        /// Incident of an element instance or job.
        pub const INCIDENT_BY_OWNER: u8 = 20;
        /// Timers by (element instance, key).
        pub const TIMERS: u8 = 21;
        /// Due dates of timers: (due date, element instance, key).
        pub const TIMER_DUE_DATES: u8 = 22;
        /// Triggers queued in event scopes: (scope, key).
        pub const EVENT_TRIGGERS: u8 = 23;
        /// Banned process instances.
        pub const BANNED_INSTANCES: u8 = 24;
        /// Requests that wait for a process instance's result.
        pub const AWAITED_RESULTS: u8 = 25;
        /// Follow-up commands that did not fit into their evaluation: (position).
        pub const CONTINUATIONS: u8 = 26;
        /// Completed activities that can be compensated.
        pub const COMPENSATION_SUBSCRIPTIONS: u8 = 27;
        /// Completed activities that can be compensated: (scope, key).
        pub const COMPENSATION_SUBSCRIPTIONS_BY_SCOPE: u8 = 28;
        /// Items and outputs of multi-instance bodies, and remaining start elements of process
        /// instances: (body or process instance, variable or nothing, page), and after each page its
        /// long items.
        pub const LISTS: u8 = 29;
        /// Requests that wait until a message is correlated.
        pub const AWAITED_CORRELATIONS: u8 = 30;
        /// Subscriptions for conditions: (element instance, key).
        pub const CONDITIONAL_SUBSCRIPTIONS: u8 = 34;
        /// Changes of user tasks that wait for listeners, by the task's key.
        pub const TASK_TRANSITIONS: u8 = 32;
        /// Process instances of a definition: (definition, process instance).
        pub const PROCESS_INSTANCES_BY_DEFINITION: u8 = 36;
        /// The successors of restored process instances, and the points of rewound ones.
        pub const RETURNED_INSTANCES: u8 = 37;
        /// Buffered messages that were restored with a process instance.
        pub const INBOXES: u8 = 110;
        /// What the messages of an inbox wait for: (process instance, kind, ...).
        pub const TURNS: u8 = 160;
        /// Messages in flight: (correlation key, message, process id).
        pub const MESSAGE_DELIVERIES: u8 = 111;
        /// Sizes of the queues of messages, by correlation key.
        pub const MESSAGE_QUEUES: u8 = 112;
        /// Messages that wait for deliveries: (correlation key, message, process id or nothing).
        pub const QUEUED_MESSAGES: u8 = 113;
        /// User tasks managed by the engine, by key.
        pub const USER_TASKS: u8 = 35;
        /// Messages by key.
        pub const MESSAGES: u8 = 43;
        /// Messages by (name, correlation key, key).
        pub const MESSAGES_BY_NAME: u8 = 44;
        /// Ids of buffered messages: (name, correlation key, id).
        pub const MESSAGE_IDS: u8 = 45;
        /// Deadlines of buffered messages: (deadline, key).
        pub const MESSAGE_DEADLINES: u8 = 46;
        /// Processes to which a message was correlated: (message, process id).
        pub const CORRELATED_MESSAGES: u8 = 47;
        /// Message subscriptions, message's side, by key.
        pub const MESSAGE_SUBSCRIPTIONS: u8 = 48;
        /// Message subscriptions that wait for a message: (name, correlation key, process id, key).
        pub const WAITING_MESSAGE_SUBSCRIPTIONS: u8 = 49;
        /// Message subscriptions by their key on the process instance's side.
        pub const MESSAGE_SUBSCRIPTIONS_BY_PROCESS_KEY: u8 = 50;
        /// Message subscriptions, process instance's side, by (element instance, key).
        pub const PROCESS_MESSAGE_SUBSCRIPTIONS: u8 = 51;
        /// Active instances started by a message: (process id, correlation key).
        pub const MESSAGE_STARTED_INSTANCES: u8 = 53;
        /// Correlation key of an instance started by a message.
        pub const MESSAGE_STARTED_BY_INSTANCE: u8 = 54;
        /// Distributed commands not yet acknowledged by all partitions.
        pub const PENDING_DISTRIBUTIONS: u8 = 55;
        /// Subscriptions for signals by (element instance or process definition, key).
        pub const SIGNAL_SUBSCRIPTIONS_BY_OWNER: u8 = 59;
        /// Subscriptions for conditions by the variables that they read: (scope, variable, key).
        pub const CONDITIONS_BY_VARIABLE: u8 = 76;
        /// Numbers of the channels to and from other partitions.
        pub const CHANNELS: u8 = 80;
        /// Unacknowledged commands: (target, number).
        pub const OUTBOX: u8 = 81;
        /// The latest loss that a channel has detected.
        pub const CHANNEL_LOSS: u8 = 86;
        /// The latest checkpoint.
        pub const CHECKPOINT: u8 = 82;
        /// Running and failed backups: (checkpoint id).
        pub const BACKUPS: u8 = 83;
        /// Deleted processes that other partitions may still have.
        pub const DRAINING_PROCESSES: u8 = 85;
        /// What the deployments that are undone had created: (key of the version).
        pub const WITHDRAWN_VERSIONS: u8 = 161;
        /// The number of partitions after a growth, and the progress of the copy to the new ones.
        pub const GROWTH: u8 = 87;
        /// Batch operations, as they were created.
        pub const BATCH_OPERATIONS: u8 = 90;
        /// How far this partition is with each batch operation.
        pub const BATCH_OPERATION_PARTS: u8 = 91;
        /// Items of batch operations that have not had their turn: (batch operation, item).
        pub const BATCH_OPERATION_ITEMS: u8 = 92;
        /// What instances do while they wait for their rewind: (batch operation, root instance).
        pub const REWIND_WATCHES: u8 = 159;
        /// How far all partitions are with the batch operations that this one has created.
        pub const BATCH_OPERATION_TOTALS: u8 = 93;
        /// Activatable jobs with a priority or a lease: (type, queue, negative priority, key).
        pub const RANKED_JOBS: u8 = 96;
        /// Activatable jobs by process: (type, tenant, process id, lease, rank, key).
        pub const PROCESS_JOBS: u8 = 200;
        /// Root process instances with a business id: (business id, process id, process instance).
        pub const BUSINESS_IDS: u8 = 97;
        /// Documents, and tombstones of imported ones: (kind, tenant, hash of the id, content hash).
        pub const DOCUMENTS: u8 = 103;
        /// Uploads of documents, by id.
        pub const DOCUMENT_UPLOADS: u8 = 104;
        /// When uploads are removed: (deadline, upload).
        pub const DOCUMENT_DEADLINES: u8 = 105;
        /// Content of uploads: (upload, number).
        pub const DOCUMENT_PIECES: u8 = 106;
        /// Runs of AI agents: (process instance, key).
        pub const AGENTS: u8 = 120;
        /// Bookkeeping of agents' reports: (process instance, kind, owner, item).
        pub const AGENT_REPORTS: u8 = 121;
        /// Suspended process instances.
        pub const SUSPENDED_INSTANCES: u8 = 94;
        /// What waits until a process instance is resumed: (process instance, kind, position or key).
        pub const WAITING_FOR_RESUMPTION: u8 = 95;
        /// Progress of the timer start events of superseded versions: (process id, times).
        pub const START_TIMER_PROGRESS: u8 = 151;
        /// Deletions that survive a restore: (instance, time) or (upload).
        pub const ERASURES: u8 = 153;
        /// Process instances whose history a deletion has covered.
        pub const ERASED_INSTANCES: u8 = 154;
        /// Deletions that wait for the end of a restored process instance.
        pub const PENDING_ERASURES: u8 = 155;
        /// Restores and logs whose facts have been merged.
        pub const FACT_SOURCES: u8 = 156;
        /// The offset of the keys of audit entries.
        pub const AUDIT_KEY_OFFSET: u8 = 157;
    }
}

/// Precedes the tenant in a key. No UTF-8 text and no definition key begins with this byte.
const TENANT_MARK: u8 = 0xff;

/// Starts a key of a table that is separate for each tenant. The default tenant adds no bytes, so
/// its keys are those of releases without tenants, and sort before all others.
#[inline]
pub(crate) fn tenant_key(table: u8, tenant: &Tenant) -> TableKey {
    match tenant.is_default() {
        true => TableKey::new(table),
        false => TableKey::new(table).u8(TENANT_MARK).text(tenant.stored()),
    }
}

/// The first possible key after all keys of a tenant in a table.
pub(crate) fn tenant_end(table: u8, tenant: &Tenant) -> KeyBytes {
    match tenant.is_default() {
        true => KeyBytes::from(&[table, TENANT_MARK][..]),
        false => tenant_key(table, tenant).end(),
    }
}

/// The tenant of a key that was started with [`tenant_key`].
pub(crate) fn tenant_in(key: &[u8]) -> Tenant {
    match key {
        [_, TENANT_MARK, ..] => Tenant::from_stored(&KeyReader::new(&key[1..]).borrowed_text()),
        _ => Tenant::default(),
    }
}

/// The entity key with which a table key ends.
pub(crate) fn last_field(key: &[u8]) -> Key {
    // A reader skips one byte.
    Key(KeyReader::new(&key[key.len() - 9..]).i64())
}

/// Reads and decodes a value.
pub(crate) fn read<V: Message + Default>(
    state: &dyn Read,
    key: &TableKey,
) -> Result<Option<V>, StateError> {
    match state.peek(key.as_bytes())? {
        Some(bytes) => decode(key.as_bytes(), &bytes).map(Some),
        None => Ok(None),
    }
}

/// Decodes a value that was read under `key`.
pub(crate) fn decode<V: Message + Default>(key: &[u8], bytes: &[u8]) -> Result<V, StateError> {
    V::decode(bytes).map_err(|error| corrupt(key, error))
}

/// The error for a damaged value.
pub(crate) fn corrupt(key: &[u8], error: impl ToString) -> StateError {
    StateError::Corrupt {
        place: format!("the state's value under key {key:02x?}"),
        reason: error.to_string(),
        mend: "Restore the partition from a backup, or remove this replica's data so that it is fetched again".to_owned(),
    }
}

/// All keys under a prefix.
pub(crate) fn keys_with_prefix(
    state: &dyn Read,
    prefix: &TableKey,
) -> Result<Vec<KeyBytes>, StateError> {
    let mut found = Vec::new();
    scan(state, prefix, |key, _| {
        found.push(key.into());
        Ok(Visit::Next)
    })?;
    Ok(found)
}

/// All values under a prefix, each with the result of `name` for its key.
pub(crate) fn entries_with_prefix<N, V: Message + Default>(
    state: &dyn Read,
    prefix: &TableKey,
    mut name: impl FnMut(&mut KeyReader<'_>) -> N,
) -> Result<Vec<(N, V)>, StateError> {
    let mut found = Vec::new();
    scan(state, prefix, |key, value| {
        found.push((name(&mut KeyReader::new(key)), decode(key, value)?));
        Ok(Visit::Next)
    })?;
    Ok(found)
}

/// The time at which storing this key may make a command due; `None` for most keys.
pub fn due_time(key: &[u8]) -> Option<i64> {
    match *key.first()? {
        prefix::TIMER_DUE_DATES
        | prefix::JOB_DEADLINES
        | prefix::JOB_BACK_OFFS
        | prefix::MESSAGE_DEADLINES
        | prefix::DOCUMENT_DEADLINES => Some(KeyReader::new(key).i64()),
        prefix::PURGE => Some(i64::MIN),
        _ => None,
    }
}

/// Due entries of a table whose keys start with a time: at most `limit` entries up to `now`, and
/// the time of the next one.
pub(crate) fn due_entries<N>(
    state: &dyn Read,
    table: u8,
    now: i64,
    limit: usize,
    mut name: impl FnMut(&mut KeyReader<'_>) -> N,
) -> Result<(Vec<N>, Option<i64>), StateError> {
    let (mut found, mut next) = (Vec::new(), None);
    scan(state, &TableKey::new(table), |key, _| {
        let mut reader = KeyReader::new(key);
        let time = reader.i64();
        if time > now || found.len() == limit {
            next = Some(time);
            return Ok(Visit::Stop);
        }
        found.push(name(&mut reader));
        Ok(Visit::Next)
    })?;
    Ok((found, next))
}

/// Visits the pairs under a prefix in key order, until the visitor stops or fails.
pub(crate) fn scan(
    state: &dyn Read,
    prefix: &TableKey,
    visit: impl FnMut(&[u8], &[u8]) -> Result<Visit, StateError>,
) -> Result<(), StateError> {
    scan_range(state, prefix.as_bytes(), &prefix.end(), visit)
}

/// Visits the pairs of a range in key order, until the visitor stops or fails.
pub(crate) fn scan_range(
    state: &dyn Read,
    from: &[u8],
    to: &[u8],
    mut visit: impl FnMut(&[u8], &[u8]) -> Result<Visit, StateError>,
) -> Result<(), StateError> {
    let mut failed = None;
    state.scan(KeyRange { from, to: Some(to) }, &mut |key, value| {
        visit(key, value).unwrap_or_else(|error| {
            failed = Some(error);
            Visit::Stop
        })
    })?;
    failed.map_or(Ok(()), Err)
}

/// Creates a value. The key must not exist.
pub(crate) fn insert(txn: &mut dyn Txn, key: &TableKey, value: &impl Message) {
    txn.insert(key.as_bytes(), value.encode_to_vec());
}

/// Sets a value.
pub(crate) fn put(txn: &mut dyn Txn, key: &TableKey, value: &impl Message) {
    txn.put(key.as_bytes(), value.encode_to_vec());
}

/// Deletes a value.
pub(crate) fn delete(txn: &mut dyn Txn, key: &TableKey) {
    txn.delete(key.as_bytes());
}
