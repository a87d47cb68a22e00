//! Limits of an exporter, each with its reason.

use std::time::Duration;

/// Bytes of log to read at once. It bounds memory, the duration of a stop, and how long an index that
/// is behind keeps a processor from commands: about half a millisecond.
pub const READ_BYTES: usize = 128 << 10;

/// Bytes to collect before writing them: large enough that the cost of system calls does not
/// matter.
pub const WRITE_BYTES: usize = 256 << 10;

/// Bytes that may wait for a disk sync. The log's syncs have to wait for other writes in flight, so
/// this must be small.
pub const UNSYNCED_BYTES: u64 = 1 << 20;

/// Pause of an exporter that has caught up, so that commits accumulate: waking a thread costs more
/// than indexing an instance. Whoever waits for the records ends the pause.
pub const GATHER_MAX: Duration = Duration::from_millis(200);
/// The pause if a flush is due sooner.
pub const GATHER_MIN: Duration = Duration::from_millis(20);
/// Bytes of log that end the pause: a quarter of the log's cache, so that they are still in memory
/// when a thread of low priority gets to read them.
pub const GATHER_BYTES: usize = 256 << 10;

/// First pause after a failure; it doubles with each further one.
pub const RETRY_MIN: Duration = Duration::from_millis(500);
/// Longest pause between two attempts.
pub const RETRY_MAX: Duration = Duration::from_secs(10);

/// How often the exporter of a follower checks how far the leader's has come.
pub const FOLLOW: Duration = Duration::from_secs(1);

/// How long a stop waits for records that are not exported yet. The others are exported after the
/// next start.
pub const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a stop waits for an exporter's thread, which may hang in a call to its sink.
pub const JOIN_TIMEOUT: Duration = Duration::from_secs(2);

/// Gaps that the status lists, stores and sends to other replicas every second. All are logged
/// and counted.
pub const GAPS_SHOWN: usize = 16;

/// Samples from which the lag in time is estimated; older ones are thinned out.
pub const LAG_SAMPLES: usize = 1024;

/// How long one question to the backup store may take before it is asked again.
pub const ARCHIVE_TIMEOUT: Duration = Duration::from_secs(60);

/// An exporter that is further behind protects the log archive from trimming.
pub const HOLD_LAG: Duration = Duration::from_secs(30);
/// How often it renews that protection, which lasts a day.
pub const HOLD_RENEWAL: Duration = Duration::from_secs(600);

/// Entries in which the monitor looks for a batch; only elections write others.
pub const LOOK_BACK: usize = 64;

/// How often an idle exporter checks that its sink still has the position. It costs two requests.
pub const SINK_CHECK: Duration = Duration::from_secs(10);

/// How long a sink's owner must be silent before another one takes over: three heartbeats.
pub const OWNER_SILENCE: Duration = Duration::from_secs(30);

/// How long a sink's heartbeat may go on before it shows another cluster: a former leader's last
/// write may still be on its way.
pub const TAKEOVER_GRACE: Duration = Duration::from_secs(5);

/// Leader epochs that an index remembers, 40 bytes each: more than any outage of a sink should see.
pub const EPOCHS_MAX: usize = 1024;

/// The same for a sink, which writes them with every flush.
pub const SINK_EPOCHS_MAX: usize = 64;

/// Segments of the log archive that are checked each second for an exporter of rows that is behind:
/// several times as many as are written.
pub const SEGMENTS_CHECKED: usize = 16;

/// How often the position is written to the backup store if the sink keeps none. After the loss of
/// all brokers, the records of this time are exported again.
pub const PUBLISH_INTERVAL: Duration = Duration::from_secs(10);
/// How soon it is written once it has passed a backup, so that a restore reports no false gap.
pub const PUBLISH_CHECK: Duration = Duration::from_millis(250);
