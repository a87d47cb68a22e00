//! Limits of a replica, each with its reason.

use std::time::Duration;

/// Client commands that may wait without a fixed limit. Delay and memory usually limit them first.
pub const INBOX_COMMANDS: u32 = 65_536;

/// The queueing delay of new work under overload: enough to bridge bursts, and little for a client.
pub const QUEUE_DELAY_TARGET: Duration = Duration::from_millis(125);

/// Under overload, new work that has waited this long is refused after all.
pub const QUEUE_DELAY_MAX: Duration = Duration::from_millis(300);

/// Commands with new work that may wait at a node before their delay counts as overload, so that a
/// bulk start is slowed and not refused.
pub const BULK_COMMANDS_MAX: usize = 512;

/// The delay that counts as overload however few commands wait: half of the clients' usual timeout.
pub const BULK_DELAY_MAX: Duration = Duration::from_secs(5);

/// Work that has waited less than this keeps its order of arrival, which clients that do not wait
/// for their answers rely on in practice. After it, tenants and processes take turns.
pub const TURNS_AFTER: Duration = Duration::from_millis(50);

/// The evaluation time that a quiet tenant or process may take at once, before the busy ones.
pub const TURN_CREDIT: Duration = Duration::from_millis(100);

/// How far commands for existing instances may exceed the write limit. New work is refused at less
/// excess, so the limit goes to them first.
pub const FINISH_OVERDRAFT: Duration = Duration::from_secs(5);

/// The same for the new work of the quietest tenant. It falls to zero for whoever asks most.
pub const QUIET_OVERDRAFT: Duration = Duration::from_secs(4);

/// The quietness from which a lane may take the last places of a limit: in a single tenant, it
/// asks for at most a third of the mean.
pub const QUIET_FROM: f64 = 1.0 / 3.0;

/// Due timers in memory, some 15 MB. Later ones wait in the state, in the order of their dates.
pub const DUE_TIMERS_MAX: usize = 131_072;

/// Rows that one look for due timers reads: about the time of two batches.
pub const DUE_TIMER_READS_MAX: usize = 8_192;

/// A longer commit is a stall, which says nothing about the next ones.
pub const COMMIT_TIME_MAX: Duration = Duration::from_secs(1);

/// What a waiting command counts for besides its value.
pub const COMMAND_OVERHEAD_BYTES: usize = 512;

/// Milliseconds between two evaluations of own work while the disk's reserve is nearly used up.
pub const OWN_WORK_PAUSE_MS: i64 = 100;

/// Unacknowledged commands on their way to another partition: several batches at either end.
pub const WINDOW_COMMANDS_MAX: usize = 2_048;

/// The same after a retransmission, until the receiver answers.
pub const WINDOW_COMMANDS_MIN: usize = 64;

/// The limits of a replica that follow from the configuration.
#[derive(Clone, Copy, Debug)]
pub struct ReplicaLimits {
    /// Its share of the memory for writes that are not in the store.
    pub write_buffer_bytes: usize,
    /// Its share of the memory for compiled models.
    pub model_bytes: usize,
    /// Elements that an instance may activate without waiting.
    pub steps_without_wait: u64,
}

impl ReplicaLimits {
    /// Only the constants of this module apply.
    pub const NONE: ReplicaLimits = ReplicaLimits {
        write_buffer_bytes: usize::MAX,
        model_bytes: usize::MAX,
        steps_without_wait: u64::MAX,
    };

    pub(crate) fn unflushed_bytes(self) -> usize {
        self.write_buffer_bytes.min(UNFLUSHED_BYTES_MAX)
    }

    pub(crate) fn layer_bytes(self) -> usize {
        (self.write_buffer_bytes / 3).min(LAYER_BYTES_MAX)
    }
}

/// Batches proposed but not applied. Two: one is being flushed, the other is ready to follow at
/// once.
pub const BATCHES_IN_FLIGHT_MAX: usize = 2;

/// How long a busy follower collects committed entries before it applies them. Waking its thread
/// costs more than applying a small entry, and no client waits for it.
pub const APPLY_DEFERRED_MAX: Duration = Duration::from_millis(25);

/// Larger entries are applied at once, so that the collected ones need little memory.
pub const DEFERRED_ENTRY_BYTES_MAX: usize = 16 << 10;

/// Commands of one batch: bounds how much work one panic throws away, and the latency of the
/// batch's first command.
pub const BATCH_COMMANDS_MAX: usize = 512;

/// Dry runs whose answers wait for the same batch: each has some hundred KiB at most.
pub const DRY_RUNS_HELD_MAX: usize = 64;

/// Requests whose answers wait for the same batch. Beyond its own, these have changed nothing, and
/// nothing else would limit them while the disk stalls.
pub const REQUESTS_HELD_MAX: usize = 2 * BATCH_COMMANDS_MAX;

/// Bytes of writes and records after which a batch is closed.
pub const BATCH_BYTES_MAX: usize = 1 << 20;

/// Time that the evaluations of one batch may take. Later commands wait for the next batch.
pub const BATCH_TIME_MAX: Duration = Duration::from_millis(10);

/// Largest lead in processing time that external commands keep over the partition's own work when
/// the two take turns.
pub const ASKED_AHEAD_MAX: Duration = Duration::from_millis(5);

/// The same in the other direction. After its own work, a partition gives external commands more
/// time, since clients are waiting.
pub const OWN_AHEAD_MAX: Duration = Duration::from_millis(50);

/// Bytes of applied writes after which the active layer is written to the store.
pub const LAYER_BYTES_MAX: usize = 24 << 20;

/// Bytes of log after which the active layer is written to the store, so that a replay takes less
/// than a second.
pub const REPLAY_BYTES_MAX: usize = 48 << 20;

/// Milliseconds after which the active layer is written to the store even if it is small, so that
/// the log can be compacted.
pub const LAYER_AGE_MS_MAX: i64 = 15_000;

/// Bytes of applied writes missing in the store at which command processing pauses until the store
/// has caught up.
pub const UNFLUSHED_BYTES_MAX: usize = 128 << 20;

/// Frozen views kept for backups. The oldest is dropped for a newer one, so that an unreachable
/// blob store cannot fill the disk.
pub const FROZEN_VIEWS_MAX: usize = 2;

/// Milliseconds between two looks for due commands while other commands arrive. Zeebe's resolution
/// is 100 ms.
pub const DUE_POLL_MS: i64 = 20;

/// The same while no write has named an earlier due time: a safeguard, rare enough to cost nothing.
pub const DUE_RECHECK_MS: i64 = 1_000;

/// An evaluation of this length is made up for: the partition answers what it has evaluated before
/// it goes on, and other kinds of work get their time first.
pub const LONG_EVALUATION: Duration = Duration::from_millis(100);

/// Milliseconds between two readings of the clock while a partition pauses after a step.
pub const CLOCK_PAUSE_POLL_MS: i64 = 100;

/// Milliseconds between two looks at the switch while an operator has paused processing.
pub const PROCESSING_PAUSE_POLL_MS: i64 = 100;

/// Commands whose process is looked up before a batch, which takes a fraction of its time.
pub const SORTED_AT_ONCE: usize = 1_024;

/// Milliseconds without acknowledgement after which commands for another partition are sent again.
pub const RESEND_MS: i64 = 1_000;

/// Milliseconds after which a partition tells the others its latest cut again, if none has followed.
/// The pause doubles each time.
pub const CUT_REPEAT_MS: i64 = 2_000;

/// Longest of these pauses: an idle cluster sends a few bytes a minute.
pub const CUT_REPEAT_MS_MAX: i64 = 60_000;

/// Waiting commands and envelopes above which envelopes are dropped. Senders keep repeating theirs
/// while this replica cannot continue.
pub const ENVELOPES_WAITING_MAX: usize = 16_384;

/// Milliseconds before a leader retries to propose its epoch: rare enough to cost nothing, frequent
/// enough that nobody notices the delay once the disk has space or the other members answer again.
pub const EPOCH_RETRY_MS: i64 = 50;

/// Job types that a new leader announces. Gateways find the others with their own probes.
pub const ANNOUNCED_TYPES_MAX: usize = 1000;

/// Activations that wait on one node. Further polls wait in their gateway for announcements.
pub const JOB_WAITERS_MAX: usize = 16_384;

/// Job types in the table of waiters at which those without a waiter are forgotten. That frees at
/// least half of the table, so it is rare.
pub const WAITED_TYPES_MAX: usize = 2 * JOB_WAITERS_MAX;

/// Longest job type in that table, whose names thus take at most 16 MiB.
pub const WAITED_TYPE_BYTES_MAX: usize = 512;

/// Drained marks in the table of waiters, one for each type, partition and scope, at which all are
/// forgotten. They take a few megabytes.
pub const DRAINED_MARKS_MAX: usize = 8 * JOB_WAITERS_MAX;

/// How long health reports a loss between partitions: long enough to be seen after a holiday.
pub const LOSS_REPORTED_MS: i64 = 7 * 24 * 60 * 60 * 1_000;

/// Keys that a deployment skips at most while a loss is not ruled out. Definitions are few, so this
/// makes a collision unlikely, and it is far below the distance between two key floors.
pub const DEPLOYMENT_KEYS_SKIPPED_MAX: u64 = 1 << 20;

/// How often in a row a waiter of the leader's own node is served before the oldest one, which
/// is therefore first in at least every fourth batch with new jobs.
pub const OVERTAKINGS_MAX: u8 = 3;

/// Waiters among which such a local one is sought, under the lock that all partitions share.
pub const LOCAL_WAITER_DISTANCE_MAX: usize = 64;
