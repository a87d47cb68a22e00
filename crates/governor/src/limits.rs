//! The governor's numbers, with their reasons.

use std::time::Duration;

/// How long background work runs before it asks. A command whose thread wakes up meanwhile waits for
/// half of it on average; much less would cost more in sleeping and waking up than it brings.
pub const SLICE: Duration = Duration::from_micros(150);

/// The least that background work may use while commands run, in processors. On two busy ones, a
/// tenth already makes commands slower by as much as they should bear.
pub const SHARE_MIN: f64 = 0.05;

/// The least for work that must not fall behind: what others wait for, and all work after
/// [`BEHIND_AFTER`]. It is also the share where waits cannot be measured.
pub const SHARE_BEHIND: f64 = 0.25;

/// How many times as much processor time a share gives to threads of the idle class. On two busy
/// processors, a fifth of one delays half of the commands by 2 % in that class, and by 11 % outside.
pub const IDLE_CLASS_TIMES: u32 = 8;

/// Work in the idle class that gets so many processors does not fall behind.
pub const IDLE_CLASS_ENOUGH: f64 = SHARE_BEHIND / 2.0;

/// How long background work goes on without a break before it counts as behind. A backup has to end
/// within its time limit, an hour by default, also on a node that is never idle.
pub const BEHIND_AFTER: Duration = Duration::from_secs(600);

/// That time counts up to here, so that the last threads in the idle class, which end some
/// milliseconds of work later, do not undo it.
pub const BEHIND_MAX: Duration = BEHIND_AFTER.saturating_add(Duration::from_secs(1));

/// How many times as much a break takes off that time as work adds to it: about ten seconds clear it.
pub const BREAK_COUNTS: u32 = 60;

/// The part of its share that background work has to use before it gets more. A share that was not
/// used has not been tried, and the next work would begin with all of it.
pub const USED_MIN: f64 = 0.5;

/// What the share gains in each cycle in which commands felt nothing, and the part of it that
/// remains when they did, or after a second without work: it is given up quickly and taken back
/// slowly.
pub const GAIN: f64 = 0.005;
/// See [`GAIN`].
pub const REMAINS: f64 = 0.7;

/// How much longer than without background work a thread may wait for a processor: a part of the
/// usual wait, and a fixed time. A command wakes some dozens of threads, one after the other. On two
/// busy processors both are 8 % together, and p99 of commands grows by at most as much as this wait.
pub const PART_MORE: f64 = 0.03;
/// See [`PART_MORE`].
pub const MORE: Duration = Duration::from_micros(3);

/// The part of the processors from which on commands count as using them up. The rest of a busy one
/// goes to interrupts and to the system's threads.
pub const USED_UP: f64 = 0.7;

/// How long a backup has to get little before commits are delayed: short work and single
/// bursts of commands are no reason.
pub const DELAY_AFTER: Duration = Duration::from_millis(1_400);

/// The factor by which the commit delay may change in a cycle.
pub const DELAY_STEP: f64 = 1.1;

/// The longest commit delay. With so few batches, their fixed costs hardly count any more.
pub const DELAY_MAX: Duration = Duration::from_millis(5);

/// The part by which a commit delay may lengthen the mean time of commands. The slowest ones feel
/// much less: they find more time idle. A delay that saves nothing adds a half.
pub const DELAY_PART_MORE: f64 = 0.3;

/// A command that takes longer has waited for something else than a commit delay, such as a listener.
pub const COMMAND_TIME_MAX: Duration = Duration::from_millis(100);

/// The longest that a useless or felt commit delay goes on: a single cycle says little.
pub const DELAY_CREDIT: Duration = Duration::from_secs(6);

/// How long it takes until a commit delay is tried again that commands have felt.
pub const DELAY_PAUSE: Duration = Duration::from_secs(30);

/// How often the governor measures while there is background work.
pub const TICK: Duration = Duration::from_millis(20);
/// The same while there is none.
pub const TICK_AT_REST: Duration = Duration::from_secs(1);

/// Ticks of a cycle in which background work runs, and then those in which it rests, so that both
/// can be compared.
pub const TICKS_AT_WORK: u32 = 21;
/// See [`TICKS_AT_WORK`].
pub const TICKS_AT_REST: u32 = 3;

/// Cycles over which a measurement is averaged: a single one has too few samples.
pub const CYCLES: f64 = 6.0;

/// Commands count as absent below this rate. At night a node writes to its log now and then; a
/// person who clicks does not feel the difference.
pub const BUSY_PER_SECOND: f64 = 10.0;

/// Over which time that rate is taken.
pub const BUSY_WITHIN: Duration = Duration::from_millis(200);

/// Threads whose waits are measured, at most. A node has some dozens.
pub const THREADS_MAX: usize = 256;

/// How often new threads are looked for.
pub const THREADS_EVERY: Duration = Duration::from_secs(1);

/// How long somebody waits for background work before it no longer pauses. State that a partition
/// has in memory has to be written before there is too much of it: at 20 MB/s, the limit of 128 MB
/// is reached after 6 seconds.
pub const PATIENCE: Duration = Duration::from_secs(3);

/// How much of the time that background work has missed, because its thread got a processor late, is
/// made up for. With more, commands that arrive after a busy moment would wait for all of it.
pub const LATE_MAX: Duration = Duration::from_millis(5);

/// The longest time that a thread sleeps before it looks again whether commands have ended.
pub const SLEEP_MAX: Duration = Duration::from_millis(100);

const _: () = assert!(SHARE_MIN > 0.0 && SHARE_MIN <= SHARE_BEHIND);
const _: () = assert!(TICKS_AT_REST > 1 && TICKS_AT_REST < TICKS_AT_WORK);
