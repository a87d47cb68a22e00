//! Zeebe's tables ("column families"), and what the import does with each.

use super::Version;
use super::key::{split_number, split_text};

/// What happens to the rows of a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Treatment {
    /// Each row belongs to something that is converted or refused, or is an orphan.
    Converted,
    /// Indexes and copies, which follow from converted rows, and Zeebe's own bookkeeping.
    Derived,
    /// Data without a place in a backup of Skep; the report names it.
    Omitted(&'static str),
    /// Work that Zeebe has to finish first, and what to do if it does not.
    Unfinished(&'static str, &'static str),
}

/// A known table.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Table {
    pub name: &'static str,
    pub treatment: Treatment,
}

pub(crate) const DEFAULT: u64 = 0;
pub(crate) const KEY: u64 = 1;
pub(crate) const CHILDREN: u64 = 6;
pub(crate) const ELEMENT_INSTANCES: u64 = 7;
pub(crate) const TAKEN_FLOWS: u64 = 8;
pub(crate) const VARIABLES: u64 = 10;
pub(crate) const TIMERS: u64 = 12;
pub(crate) const JOBS: u64 = 16;
pub(crate) const JOB_STATES: u64 = 17;
pub(crate) const MESSAGES: u64 = 20;
pub(crate) const MESSAGE_DEADLINES: u64 = 22;
pub(crate) const MESSAGE_RECEIVERS: u64 = 24;
pub(crate) const START_LOCKS: u64 = 25;
pub(crate) const START_KEYS: u64 = 26;
pub(crate) const MESSAGE_SUBSCRIPTIONS: u64 = 27;
pub(crate) const INCIDENTS: u64 = 34;
pub(crate) const ELEMENT_INCIDENTS: u64 = 35;
pub(crate) const JOB_INCIDENTS: u64 = 36;
pub(crate) const TRIGGERS: u64 = 38;
pub(crate) const BANNED: u64 = 39;
pub(crate) const MIGRATIONS: u64 = 56;
pub(crate) const FORMS: u64 = 68;
pub(crate) const FORM_VERSIONS: u64 = 69;
pub(crate) const USER_TASKS: u64 = 79;
pub(crate) const USER_TASK_STATES: u64 = 80;
pub(crate) const COMPENSATIONS: u64 = 81;
pub(crate) const CLOCK: u64 = 88;
pub(crate) const ROUTING: u64 = 96;
pub(crate) const RESOURCES: u64 = 100;
pub(crate) const RESOURCE_VERSIONS: u64 = 101;
pub(crate) const USER_TASK_TRANSITIONS: u64 = 107;
pub(crate) const VARIABLE_UPDATES: u64 = 118;
pub(crate) const RUNTIME_INSTRUCTIONS: u64 = 124;
pub(crate) const INPUT_COLLECTIONS: u64 = 125;

/// The tables that have moved when they got a tenant in their keys.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Moved {
    pub has_tenants: bool,
    pub process_versions: u64,
    pub processes: u64,
    pub message_starts: u64,
    pub process_subscriptions: u64,
    pub decisions: u64,
    pub requirements: u64,
    /// By name. Zeebe 8.1 has no signals, and uses their number for something else.
    pub signals: Option<u64>,
}

impl Moved {
    pub fn of(version: Version) -> Moved {
        let has_tenants = version.minor >= 3;
        let choose = |before, after| if has_tenants { after } else { before };
        Moved {
            has_tenants,
            process_versions: choose(2, 57),
            processes: choose(3, 58),
            message_starts: choose(30, 72),
            process_subscriptions: choose(32, 75),
            decisions: choose(43, 61),
            requirements: choose(44, 62),
            signals: match version.minor {
                1 => None,
                2 | 3 => Some(50),
                _ => Some(77),
            },
        }
    }
}

use Treatment::{Converted, Derived, Omitted, Unfinished};

/// The way out if a definition cannot be deleted yet.
pub(crate) const END_INSTANCES: &str =
    "Let the instances of the deleted definition end in Zeebe, or cancel or migrate them there";

const DISTRIBUTION: Treatment = Unfinished(
    "a deployment, signal or other command has not reached all partitions",
    "A deletion waits for the instances of its definition: end them. Otherwise, let all instances end in Zeebe",
);
const DELETION: Treatment = Unfinished("a process definition is being deleted", END_INSTANCES);
const IDENTITY: Treatment = Omitted("users, groups, roles, authorizations and tenant members");
const REQUESTS: Treatment = Omitted("open requests of clients that wait for a result");
const BATCH: Treatment = Unfinished(
    "a batch operation is running or suspended",
    "Resume or cancel the batch operation",
);

/// Number, first and last minor version, name, treatment. The first matching entry counts.
#[rustfmt::skip]
const TABLES: &[(u64, u32, u32, &str, Treatment)] = &[
    (0, 1, 8, "DEFAULT", Converted),
    (1, 1, 8, "KEY", Converted),
    (2, 1, 2, "PROCESS_VERSION", Converted),
    (2, 3, 8, "DEPRECATED_PROCESS_VERSION", Derived),
    (3, 1, 2, "PROCESS_CACHE", Converted),
    (4, 1, 8, "PROCESS_CACHE_BY_ID_AND_VERSION", Derived),
    (5, 1, 8, "PROCESS_CACHE_DIGEST_BY_ID", Derived),
    (6, 1, 8, "ELEMENT_INSTANCE_PARENT_CHILD", Converted),
    (7, 1, 8, "ELEMENT_INSTANCE_KEY", Converted),
    (8, 1, 8, "NUMBER_OF_TAKEN_SEQUENCE_FLOWS", Converted),
    (9, 1, 8, "ELEMENT_INSTANCE_CHILD_PARENT", Derived),
    (10, 1, 8, "VARIABLES", Converted),
    (12, 1, 8, "TIMERS", Converted),
    (13, 1, 8, "TIMER_DUE_DATES", Derived),
    (14, 1, 8, "PENDING_DEPLOYMENT", DISTRIBUTION),
    (15, 1, 8, "DEPLOYMENT_RAW", Derived),
    (16, 1, 8, "JOBS", Converted),
    (17, 1, 8, "JOB_STATES", Converted),
    (18, 1, 8, "JOB_DEADLINES", Derived),
    (19, 1, 8, "JOB_ACTIVATABLE", Derived),
    (20, 1, 8, "MESSAGE_KEY", Converted),
    (21, 1, 8, "MESSAGES", Derived),
    (22, 1, 8, "MESSAGE_DEADLINES", Converted),
    (23, 1, 8, "MESSAGE_IDS", Derived),
    (24, 1, 8, "MESSAGE_CORRELATED", Converted),
    (25, 1, 8, "MESSAGE_PROCESSES_ACTIVE_BY_CORRELATION_KEY", Converted),
    (26, 1, 8, "MESSAGE_PROCESS_INSTANCE_CORRELATION_KEYS", Converted),
    (27, 1, 8, "MESSAGE_SUBSCRIPTION_BY_KEY", Converted),
    (29, 1, 8, "MESSAGE_SUBSCRIPTION_BY_NAME_AND_CORRELATION_KEY", Derived),
    (30, 1, 2, "MESSAGE_START_EVENT_SUBSCRIPTION_BY_NAME_AND_KEY", Converted),
    (31, 1, 8, "MESSAGE_START_EVENT_SUBSCRIPTION_BY_KEY_AND_NAME", Derived),
    (32, 1, 2, "PROCESS_SUBSCRIPTION_BY_KEY", Converted),
    (34, 1, 8, "INCIDENTS", Converted),
    (35, 1, 8, "INCIDENT_PROCESS_INSTANCES", Converted),
    (36, 1, 8, "INCIDENT_JOBS", Converted),
    (37, 1, 8, "EVENT_SCOPE", Derived),
    (38, 1, 8, "EVENT_TRIGGER", Converted),
    (39, 1, 8, "BANNED_INSTANCE", Derived),
    (40, 1, 8, "EXPORTER", Omitted("positions of Zeebe's exporters")),
    (41, 1, 8, "AWAIT_WORKLOW_RESULT", REQUESTS),
    (42, 1, 8, "JOB_BACKOFF", Derived),
    (43, 1, 2, "DMN_DECISIONS", Converted),
    (44, 1, 2, "DMN_DECISION_REQUIREMENTS", Converted),
    (45, 1, 8, "DMN_LATEST_DECISION_BY_ID", Derived),
    (46, 1, 8, "DMN_LATEST_DECISION_REQUIREMENTS_BY_ID", Derived),
    (47, 1, 8, "DMN_DECISION_KEY_BY_DECISION_REQUIREMENTS_KEY", Derived),
    (48, 1, 1, "MESSAGE_STATS", Derived),
    (49, 1, 1, "PROCESS_INSTANCE_KEY_BY_DEFINITION_KEY", Derived),
    (48, 2, 8, "DMN_DECISION_KEY_BY_DECISION_ID_AND_VERSION", Derived),
    (49, 2, 8, "DMN_DECISION_REQUIREMENTS_KEY_BY_DECISION_REQUIREMENT_ID_AND_VERSION", Derived),
    (50, 2, 8, "SIGNAL_SUBSCRIPTION_BY_NAME_AND_KEY", Converted),
    (51, 2, 8, "SIGNAL_SUBSCRIPTION_BY_KEY_AND_NAME", Derived),
    (52, 2, 8, "PENDING_DISTRIBUTION", DISTRIBUTION),
    (53, 2, 8, "COMMAND_DISTRIBUTION_RECORD", Derived),
    (54, 1, 8, "MESSAGE_STATS", Derived),
    (55, 1, 8, "PROCESS_INSTANCE_KEY_BY_DEFINITION_KEY", Derived),
    (56, 1, 8, "MIGRATIONS_STATE", Derived),
    (57, 3, 8, "PROCESS_VERSION", Converted),
    (58, 3, 8, "PROCESS_CACHE", Converted),
    (59, 3, 8, "PROCESS_CACHE_BY_ID_AND_VERSION", Derived),
    (60, 3, 8, "PROCESS_CACHE_DIGEST_BY_ID", Derived),
    (61, 3, 8, "DMN_DECISIONS", Converted),
    (62, 3, 8, "DMN_DECISION_REQUIREMENTS", Converted),
    (63, 3, 8, "DMN_LATEST_DECISION_BY_ID", Derived),
    (64, 3, 8, "DMN_LATEST_DECISION_REQUIREMENTS_BY_ID", Derived),
    (65, 3, 8, "DMN_DECISION_KEY_BY_DECISION_REQUIREMENTS_KEY", Derived),
    (66, 3, 8, "DMN_DECISION_KEY_BY_DECISION_ID_AND_VERSION", Derived),
    (67, 3, 8, "DMN_DECISION_REQUIREMENTS_KEY_BY_DECISION_REQUIREMENT_ID_AND_VERSION", Derived),
    (68, 3, 8, "FORMS", Converted),
    (69, 3, 8, "FORM_VERSION", Converted),
    (70, 3, 8, "FORM_BY_ID_AND_VERSION", Derived),
    (71, 3, 8, "MESSAGES", Derived),
    (72, 3, 8, "MESSAGE_START_EVENT_SUBSCRIPTION_BY_NAME_AND_KEY", Converted),
    (73, 3, 8, "MESSAGE_START_EVENT_SUBSCRIPTION_BY_KEY_AND_NAME", Derived),
    (74, 3, 8, "MESSAGE_SUBSCRIPTION_BY_NAME_AND_CORRELATION_KEY", Derived),
    (75, 3, 8, "PROCESS_SUBSCRIPTION_BY_KEY", Converted),
    (76, 3, 8, "JOB_ACTIVATABLE", Derived),
    (77, 4, 8, "SIGNAL_SUBSCRIPTION_BY_NAME_AND_KEY", Converted),
    (78, 4, 8, "SIGNAL_SUBSCRIPTION_BY_KEY_AND_NAME", Derived),
    (79, 4, 8, "USER_TASKS", Converted),
    (80, 4, 8, "USER_TASK_STATES", Converted),
    (81, 5, 8, "COMPENSATION_SUBSCRIPTION", Converted),
    (82, 6, 8, "PROCESS_DEFINITION_KEY_BY_PROCESS_ID_AND_DEPLOYMENT_KEY", Derived),
    (83, 6, 8, "DMN_DECISION_KEY_BY_DECISION_ID_AND_DEPLOYMENT_KEY", Derived),
    (84, 6, 8, "FORM_KEY_BY_FORM_ID_AND_DEPLOYMENT_KEY", Derived),
    (85, 6, 8, "MESSAGE_CORRELATION", REQUESTS),
    (86, 6, 8, "USERS", IDENTITY),
    (87, 6, 8, "USER_KEY_BY_USERNAME", IDENTITY),
    (88, 6, 8, "CLOCK", Converted),
    (89, 6, 8, "AUTHORIZATIONS", IDENTITY),
    (90, 6, 8, "PERMISSIONS", IDENTITY),
    (91, 6, 8, "PROCESS_DEFINITION_KEY_BY_PROCESS_ID_AND_VERSION_TAG", Derived),
    (92, 6, 8, "DMN_DECISION_KEY_BY_DECISION_ID_AND_VERSION_TAG", Derived),
    (93, 6, 8, "FORM_KEY_BY_FORM_ID_AND_VERSION_TAG", Derived),
    (94, 6, 8, "AUTHORIZATION_KEY_BY_RESOURCE_ID", IDENTITY),
    (95, 6, 8, "OWNER_TYPE_BY_OWNER_KEY", IDENTITY),
    (96, 6, 8, "ROUTING", Converted),
    (97, 6, 8, "QUEUED_DISTRIBUTION", DISTRIBUTION),
    (98, 6, 8, "RETRIABLE_DISTRIBUTION", DISTRIBUTION),
    (99, 6, 8, "DISTRIBUTION_CONTINUATION", DISTRIBUTION),
    (100, 7, 8, "RESOURCES", Converted),
    (101, 7, 8, "RESOURCE_VERSION", Converted),
    (102, 7, 8, "RESOURCE_BY_ID_AND_VERSION", Derived),
    (103, 7, 8, "RESOURCE_KEY_BY_RESOURCE_ID_AND_VERSION_TAG", Derived),
    (104, 7, 8, "RESOURCE_KEY_BY_RESOURCE_ID_AND_DEPLOYMENT_KEY", Derived),
    (105, 8, 8, "ROLES", IDENTITY),
    (106, 8, 8, "TENANTS", IDENTITY),
    (107, 8, 8, "USER_TASK_INTERMEDIATE_STATES", Converted),
    (108, 8, 8, "MAPPING_RULES", IDENTITY),
    (109, 8, 8, "ASYNC_REQUEST_METADATA", REQUESTS),
    (110, 8, 8, "GROUPS", IDENTITY),
    (112, 8, 8, "USERNAME_BY_USER_KEY", IDENTITY),
    (113, 8, 8, "CLAIM_BY_ID", IDENTITY),
    (114, 8, 8, "AUTHORIZATION_KEYS_BY_OWNER", IDENTITY),
    (115, 8, 8, "BATCH_OPERATION", BATCH),
    (116, 8, 8, "PENDING_BATCH_OPERATION", BATCH),
    (117, 8, 8, "BATCH_OPERATION_CHUNKS", BATCH),
    (118, 8, 8, "VARIABLE_DOCUMENT_STATE_BY_SCOPE_KEY", Converted),
    (119, 8, 8, "RELATIONS_BY_ENTITY", IDENTITY),
    (120, 8, 8, "ENTITIES_BY_RELATION", IDENTITY),
    (121, 8, 8, "USER_TASK_INITIAL_ASSIGNEE", Derived),
    (122, 8, 8, "USAGE_METRICS", Omitted("usage metrics")),
    (123, 8, 8, "SCALING_STARTED_AT", Derived),
    (124, 8, 8, "RUNTIME_INSTRUCTIONS", Converted),
    (125, 5, 8, "MULTI_INSTANCE_INPUT_COLLECTION", Converted),
    (159, 8, 8, "PENDING_PROCESS_DELETIONS_PER_PARTITION", DELETION),
];

/// The number of the table that a row belongs to.
///
/// Zeebe 8.1.16 to 8.1.22 note their migrations in table 50, where 8.2 and 8.3 have signal
/// subscriptions. Only late patches move the notes. Their keys are a text without a number.
pub(crate) fn of_row(key: &[u8]) -> u64 {
    match split_number(key) {
        Some((50, fields)) if matches!(split_text(fields), Some((_, []))) => MIGRATIONS,
        Some((number, _)) => number.cast_unsigned(),
        None => u64::MAX,
    }
}

/// For a table of pending distributions, the table with their commands by the same first key.
pub(crate) fn commands_of(table: u64) -> Option<u64> {
    match table {
        14 => Some(15),
        52 | 98 => Some(53),
        _ => None,
    }
}

/// The table with this number in a version.
pub(crate) fn table(version: Version, number: u64) -> Option<Table> {
    let mut all = TABLES.iter();
    let found = all.find(|it| it.0 == number && (it.1..=it.2).contains(&version.minor));
    found.map(|&(_, _, _, name, treatment)| Table { name, treatment })
}
