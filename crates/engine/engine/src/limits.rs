//! Limits for the work of one command, each with its reason.

/// Keys that partition 1 reads for one piece of the global state, so that other commands get their
/// turn.
pub const PIECE_KEYS_MAX: usize = 2_000;

/// Bytes after which such a piece ends. Its last definition brings a whole resource.
pub const PIECE_BYTES_MAX: usize = 1 << 20;

/// Partitions after a growth: the highest id that fits into a key.
pub const GROWN_PARTITIONS_MAX: u32 = 4_095;

/// Keys that a purge deletes in one evaluation, so that its log entry stays small.
pub const PURGE_KEYS_MAX: usize = 20_000;

/// Bytes of keys and values after which such an evaluation ends.
pub const PURGE_BYTES_MAX: usize = 8 << 20;

/// Follow-up commands evaluated together with the command that caused them. Zeebe's
/// `maxCommandsInBatch` is 100. The others are evaluated separately, so that an endless loop in a
/// process does not block its partition.
pub const FOLLOW_UPS_MAX: usize = 100;

/// Number of records after which the remaining follow-up commands are evaluated later: some
/// milliseconds of work, during which other commands wait.
pub const FOLLOW_UP_RECORDS_MAX: usize = 1_000;

/// Bytes of writes and records after which the remaining follow-up commands are evaluated later.
/// The last command may exceed this, up to [`skep_state::EVALUATION_BYTES_MAX`].
pub const FOLLOW_UP_BYTES_MAX: usize = 8 << 20;

/// Largest size of a document with variables. Zeebe limits every record to its message size of 4
/// MiB.
pub const DOCUMENT_BYTES_MAX: usize = 4 << 20;

/// Largest size of a cluster variable with its metadata: configuration, which every expression that
/// reads it has to parse.
pub const CLUSTER_VARIABLE_BYTES_MAX: usize = 256 << 10;

/// Largest length of a cluster variable's name, as in Zeebe.
pub const CLUSTER_VARIABLE_NAME_CHARS_MAX: usize = 256;

/// Largest total size of the cluster variables that an expression reads as one context.
pub const CLUSTER_VARIABLES_AT_ONCE_BYTES_MAX: usize = 1 << 20;

/// Largest total size of the values in the record of a decision evaluation: that of a document.
pub const DECISION_RECORD_BYTES_MAX: usize = 4 << 20;

/// Largest total size of the jobs with their variables in one activation: a gateway message of 4
/// MiB, with some room.
pub const JOB_BATCH_BYTES_MAX: usize = (4 << 20) - (8 << 10);

/// Largest size of a job's variables that the record of its activation repeats. Each job of a loop
/// sees the loop's collections, so the log would otherwise grow with the square of their length.
pub const JOB_VARIABLES_RECORDED_BYTES_MAX: usize = 4 << 10;

/// Size from which a variable counts as large: its parsed value is cached.
pub const LARGE_VARIABLE_BYTES: usize = 1 << 10;

/// Number of large variables whose parsed values are cached. A lookup compares with each.
pub const PARSED_VARIABLES_MAX: usize = 8;

/// Total JSON size of these variables, unless there is only one. A value takes several times that.
pub const PARSED_VARIABLES_BYTES_MAX: usize = 1 << 20;

/// Jobs activated by one command. The gateway sends further requests for the others, so that other
/// commands do not wait for all of them.
pub const JOBS_AT_ONCE_MAX: usize = 1_000;

/// Calls that lead to the jobs activated by one command. Their callers are read, to find the process
/// instance that nothing has called; so jobs of very deep calls take several commands.
pub const CALLS_AT_ONCE_MAX: u32 = 10_000;

/// Largest length of an error message in characters, as in Zeebe.
pub const ERROR_MESSAGE_CHARS_MAX: usize = 10_000;

/// Number of due commands collected at once, so that very many timers do not delay clients.
pub const DUE_COMMANDS_MAX: usize = 256;

/// Number of unacknowledged commands sent again at once, per target.
pub const RESEND_MAX: usize = 256;

/// Total size after which no further command is sent again at once, since each may be a deployment.
pub const RESEND_BYTES_MAX: usize = 16 << 20;

/// Number of compiled processes, and of compiled decision requirements graphs, kept in memory:
/// ten for each of a thousand tenants, which share none.
pub const COMPILED_PROCESSES_MAX: usize = 10_000;

/// Total size of the resources whose compiled definitions are kept in memory, per kind. A compiled
/// model takes a small multiple of its XML.
pub const COMPILED_RESOURCE_BYTES_MAX: usize = 64 << 20;

/// Largest total size of a deployment's resources: Zeebe's largest message.
pub const DEPLOYMENT_BYTES_MAX: usize = 4 << 20;

/// Largest size that a deployment may add to the log and the state, which have at least three copies
/// of each resource.
pub const DEPLOYMENT_WRITTEN_BYTES_MAX: usize = 16 << 20;

const _: () = assert!(DEPLOYMENT_WRITTEN_BYTES_MAX < skep_state::EVALUATION_BYTES_MAX);

/// Largest total size of a message's variables when it is correlated to several processes at once.
/// Each process gets a copy, which is in two or three records each, and all of them have to fit
/// into one evaluation.
pub const CORRELATION_BYTES_MAX: usize = 4 << 20;

/// Compensation handlers that a throw event starts at once, if they fit into
/// [`FOLLOW_UP_BYTES_MAX`]. When one ends, the next one starts.
pub const COMPENSATIONS_BEGUN_MAX: u32 = 32;

/// Compensation subscriptions that are listed or deleted at once; further commands delete the rest.
pub const COMPENSATIONS_AT_ONCE: usize = 128;

/// Subscriptions that a signal triggers at once; further commands trigger the others.
pub const SIGNALLED_MAX: usize = 32;

/// Conditions that are evaluated at once after changes of variables; further commands evaluate the
/// others.
pub const CONDITIONS_AT_ONCE: usize = 100;

/// Total length of the changed values that conditions read at once, if it is more than one
/// condition: reading 1 MiB of JSON takes some milliseconds.
pub const CONDITION_BYTES_AT_ONCE: usize = 4 << 20;

/// Steps of expressions after which the remaining conditions, and the follow-up commands of a
/// continuation, are evaluated later: about a tenth of a second.
pub const EXPRESSION_STEPS_AT_ONCE: u64 = 3_000_000;

/// Steps of expressions after which a client's request evaluates no further conditional start event,
/// unless the step limit of an expression is higher.
pub const CONDITIONAL_STARTS_STEPS_MAX: u64 = 16_000_000;

/// Conditional start events that a client can have evaluated with one request: some 100 ms of work.
pub const CONDITIONAL_STARTS_MAX: usize = 10_000;

/// Messages of one correlation key in flight, from which new ones are queued. Each new message is
/// compared with all of them.
pub const DELIVERIES_PER_KEY_MAX: usize = 64;

/// Queued messages of one correlation key, from which new ones are refused unless their time to live
/// exceeds the queue's delay. It covers an election at a thousand messages per second.
pub const QUEUED_MESSAGES_MAX: u64 = 10_000;

/// The same in bytes: eight of the largest messages.
pub const QUEUED_MESSAGE_BYTES_MAX: u64 = 32 << 20;

/// Delay of a queue from which publishers do not wait for their turn, so that a partition without a
/// leader does not slow them down.
pub const MESSAGE_QUEUE_STALL_MS: i64 = 2_000;

/// Messages that expire with one command: Zeebe's batch limit.
pub const EXPIRE_MESSAGES_MAX: usize = 100;

/// Uploads of documents whose removal is queued at once, so that timers do not wait behind them.
pub const EXPIRE_DOCUMENTS_MAX: usize = 16;

/// Pieces of a document that one command removes (4 MiB): about as many writes as a process step.
pub const DOCUMENT_PIECES_REMOVED_MAX: u64 = 128;

/// Milliseconds without progress after which an upload counts as abandoned. The first file of a
/// request has to wait for the last one, since its metadata may follow.
pub const DOCUMENT_UPLOAD_IDLE_MS: i64 = 60 * 60 * 1000;

/// Latest time at which a test can stop the clock, in epoch milliseconds: the last one of which FEEL
/// knows the date in every time zone.
pub const CLOCK_MAX_MS: i64 = 253_402_207_200_000;

/// Number of failed backups to remember, so that a permanently unreachable store does not fill the
/// state.
pub const FAILED_BACKUPS_MAX: usize = 100;

/// Repetitions of a multi-instance activity that start at once; further commands start the others.
pub const REPETITIONS_BEGUN_MAX: usize = 16;

/// Largest total size of the items of a multi-instance activity, which are stored until it ends.
/// Short ones take up to twice their length, and the evaluation may have written something before.
pub const ITEMS_BYTES_MAX: usize = 8 << 20;

/// How often the list of a parallel multi-instance activity is evaluated to start its repetitions,
/// if an earlier build has activated it without storing its items. Each evaluation takes time
/// proportional to the length of the list.
pub const LIST_READINGS_MAX: usize = 128;

/// Events that show the progress of a long output collection. Each has the whole collection.
pub const OUTPUT_EVENTS_MAX: u32 = 10;

/// Tags of a process instance, as in Zeebe. Its elements, records and jobs have copies.
pub const TAGS_MAX: usize = 10;

/// Largest length of a tag, as in Zeebe.
pub const TAG_BYTES_MAX: usize = 100;

/// Largest length of a business id in characters, as in Zeebe.
pub const BUSINESS_ID_CHARS_MAX: usize = 256;

/// Start elements that are activated together with a new instance; further commands activate the
/// others.
pub const START_INSTRUCTIONS_AT_ONCE: usize = 100;

/// Maximum depth of nested calls: a process that calls itself without end stops here with an
/// incident, as in Zeebe.
pub const CALL_DEPTH_MAX: u32 = 1000;

/// Most keys in the path of a record. A longer path is omitted, since the log of a recursion would
/// grow with the square of its depth.
pub const PATH_KEYS_MAX: usize = 128;

/// Keys in the paths of one evaluation after which further paths are omitted: about 1 MiB, so that
/// they take little from the size that a migration or modification may have.
pub const PATH_KEYS_AT_ONCE_MAX: usize = 65_536;

/// Items that a cancelled batch operation drops at once; further commands drop the others.
pub const BATCH_ITEMS_DROPPED_MAX: usize = 500;

/// Interval in which a partition reports its progress with a batch operation: often enough for
/// somebody who watches it, and seldom compared with the items' own commands.
pub const BATCH_REPORT_INTERVAL_MS: i64 = 1_000;

/// Elements of an ad-hoc sub-process that are activated together: far more than anybody chooses at
/// once. Each writes some records before others have their turn.
pub const AD_HOC_ACTIVATIONS_MAX: usize = 1_000;

/// Listeners of all user tasks. Each may be a job for every change of every task, and all are kept
/// in memory.
pub const GLOBAL_LISTENERS_MAX: usize = 100;

/// Children of a scope that are terminated at once; further commands terminate the others.
pub const TERMINATING_CHILDREN_MAX: usize = 32;

/// Element instances whose jobs and subscriptions are withdrawn at once when their process instance
/// is suspended; further commands withdraw the others.
pub const SUSPENDED_AT_ONCE: usize = 128;

/// Commands, or jobs and subscriptions, that have their turn at once when a process instance is
/// resumed: fewer than [`FOLLOW_UPS_MAX`], so that those of a small instance go on together.
pub const RESUMED_AT_ONCE: usize = 32;

/// Bytes of each list in the preview of a command: some hundred entries, more than anybody reads.
/// The leader keeps previews until the batch is applied that they have seen.
pub const PREVIEW_LIST_BYTES_MAX: usize = 64 << 10;

/// Entries and bytes of the state that an [inventory](crate::Inventory) reads at once: it runs
/// beside the partition's work, and nobody waits for a piece.
pub const INVENTORY_RECORDS: usize = 256;
/// See [`INVENTORY_RECORDS`].
pub const INVENTORY_BYTES: usize = 1 << 20;

/// Largest size of a process instance that is brought back from a backup, with everything that
/// belongs to it: as Base64 it has to fit into a client's message of 4 MiB. What it writes is a small
/// multiple.
pub const PAST_INSTANCE_BYTES_MAX: usize = (3 << 20) - (16 << 10);

/// What is noted about an instance while it waits for its rewind. Each of its evaluations writes all
/// of it again.
pub const WATCHED_BYTES_MAX: usize = 256 << 10;

/// The past state in the record of a rewind's command. The batch also has its events and writes.
pub const RECORDED_PAST_BYTES_MAX: usize = 256 << 10;

/// Points that an instance remembers of its rewinds, so that it does not repeat them.
pub const REWIND_POINTS_KEPT_MAX: usize = 16;

/// How long a partition remembers that it has brought an instance back: longer than anybody takes to
/// repair a mistake, and longer than most keep backups.
pub const RETURNED_KEPT_MS: i64 = 90 * 24 * 60 * 60 * 1_000;

/// Entries about instances that were brought back that are looked at each time, to delete old ones:
/// more than one, so that they become fewer.
pub const RETURNED_FORGOTTEN_AT_ONCE: usize = 8;

/// Pending history items of an agent's job. The end of the job commits or discards all at once.
pub const AGENT_PENDING_ITEMS_MAX: usize = 5_000;

/// Element instances of one agent instance. Each of its records lists them all.
pub const AGENT_ELEMENTS_MAX: usize = 10_000;

/// Element instances that are searched for waiting joins: the partition does nothing else meanwhile.
pub const JOIN_SCOPES_MAX: usize = 1_000;
/// Bytes after which no further waiting join is listed, for the same reason.
pub const JOIN_BYTES_MAX: usize = 256 << 10;

/// Number of records, and of follow-up commands, for which the engine keeps room between
/// evaluations: about 64 KiB each.
pub(crate) const RECORDS_KEPT_MAX: usize = 128;

/// Subscriptions that are checked before the broadcast of a caller without a wildcard grant is
/// accepted: a few milliseconds. Later ones are checked when the signal reaches them.
pub const SIGNAL_CHECKS_MAX: usize = 10_000;

/// Forbidden jobs that one activation moves to the queues of their processes. This bounds its time;
/// the next activation continues.
pub const JOBS_SKIPPED_AT_ONCE_MAX: usize = 1_000;

/// Forbidden processes that the answer to an activation names. Each costs two reads.
pub const SKIPPED_PROCESSES_MAX: usize = 8;

/// Keys that a partition skips at least after a channel has detected a loss. Twice as many for each
/// of 63 channels stay below the distance between two key floors.
pub const KEYS_SKIPPED_AFTER_LOSS: u64 = 1 << 28;

/// Retry back-off policies of a tenant: the list of job types reads all of them.
pub const RETRY_BACKOFFS_MAX: usize = 1_000;

/// Paused job types of a tenant, and of all tenants. Every leader has them in memory.
pub const JOB_PAUSES_MAX: usize = 1_000;

/// The greatest multiplier of such a policy. A greater one is probably meant as a delay.
pub const RETRY_MULTIPLIER_MAX: f64 = 100.0;

/// The latest due date of a rescheduled timer: the end of 9998, after which a cycle could not
/// continue in every time zone.
pub const DUE_DATE_MAX: i64 = 253_370_764_799_999;

/// Processes of a deployment that get their own warning about the order of flows.
pub const ORDER_WARNINGS_MAX: usize = 100;

/// Elements that such a warning names, so that it stays readable.
pub const ORDER_WARNING_ELEMENTS_MAX: usize = 50;

/// Facts in one command. Each may cancel an instance, and other commands wait meanwhile.
pub const FACTS_MAX: usize = 250;

/// Their size, unless there is only one. It leaves room for the events within an evaluation.
pub const FACTS_BYTES_MAX: usize = 256 << 10;
