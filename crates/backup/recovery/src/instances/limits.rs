//! Limits for finding and restoring process instances.

use std::time::Duration;

/// The size of one run.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Instances that it restores. It considers ten times as many.
    pub instances: usize,
    /// Their content, which stays in memory between preview and execution.
    pub content_bytes: usize,
    /// Changes since the backup, of all partitions that are open at the same time.
    pub change_bytes: usize,
    /// Active elements that are reported for each instance.
    pub elements: usize,
    /// Commands in flight.
    pub in_flight: usize,
}

impl Limits {
    /// For a process that does nothing else.
    pub const STANDALONE: Limits = Limits {
        instances: 100_000,
        content_bytes: 1 << 30,
        change_bytes: 2 << 30,
        elements: ELEMENTS_MAX,
        in_flight: 16,
    };
    /// For a broker: it serves clients meanwhile, and the report must fit into a node message.
    pub const BROKER: Limits = Limits {
        instances: 10_000,
        content_bytes: 64 << 20,
        change_bytes: 256 << 20,
        elements: 10,
        in_flight: 4,
    };
}

/// Active elements of an instance that are compared with a filter.
pub(super) const ELEMENTS_MAX: usize = 10_000;
/// Keys or rows in one request to the index or the state.
pub(super) const PAGE: usize = 1_000;
/// Distinct warnings for one instance.
pub(super) const WARNINGS_MAX: usize = 5;
/// Time for the upload of a segment, in addition to two archiving intervals.
pub(super) const UPLOAD_TIME: Duration = Duration::from_secs(10);
/// The longest wait for the archive, whatever its interval.
pub(super) const ARCHIVE_WAIT_MAX: Duration = Duration::from_secs(120);
/// Pause between polls of the archive's end.
pub(super) const ARCHIVE_POLL: Duration = Duration::from_millis(200);
/// Jobs that a broker keeps, each with the content of its preview.
pub(super) const JOBS_KEPT_MAX: usize = 4;
/// How long a finished job is kept: enough to read a preview and confirm it.
pub(super) const JOB_KEPT: Duration = Duration::from_secs(15 * 60);
/// How long a request waits for a job: well below the request timeout.
pub(super) const JOB_WAIT: Duration = Duration::from_secs(2);
/// How long a document is kept that had expired before it was restored.
pub(super) const DOCUMENT_EXTENSION_DAYS: i64 = 30;
/// Bytes of an input's name in a report, which must fit into a node message.
pub(super) const INPUT_NAME_BYTES_MAX: usize = 200;
/// How much later than the first partition the others may take a cut or a checkpoint.
pub(super) const CUT_SPREAD_MS: i64 = 1_000;
