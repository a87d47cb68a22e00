//! Limits of the export of traces, each with its reason.

use std::time::Duration;

/// Encoded spans that may wait on a broker: about four seconds of 1,000 small instances a second.
pub const QUEUE_BYTES_MAX: usize = 8 << 20;

/// Encoded spans that an exporter collects before it hands them over.
pub const CHUNK_BYTES: usize = 128 << 10;

/// Encoded spans in a request: well below the 4 MiB that gRPC servers accept by default.
pub const REQUEST_BYTES_MAX: usize = 1 << 20;

/// Size of a response, which has at most a short message.
pub const RESPONSE_BYTES_MAX: usize = 64 << 10;

/// Characters of a collector's message in the log and the status.
pub const MESSAGE_CHARS_MAX: usize = 200;

/// How often an exporter hands over its spans and stores its position.
pub const FLUSH_INTERVAL: Duration = Duration::from_secs(1);

/// How long a flush waits for a working collector, so that a crash loses no queued spans.
pub const DELIVERY_WAIT_MAX: Duration = Duration::from_millis(500);

/// First pause after a failed request; it doubles with each further one.
pub const RETRY_MIN: Duration = Duration::from_millis(500);
/// Longest pause, unless the collector asks for more.
pub const RETRY_MAX: Duration = Duration::from_secs(5);
/// Longest pause that a collector can ask for.
pub const RETRY_AFTER_MAX: Duration = Duration::from_secs(60);

/// Attempts to send a request, so that one that always fails cannot block the others.
pub const ATTEMPTS_MAX: u32 = 12;

const _: () = assert!(2 * CHUNK_BYTES <= REQUEST_BYTES_MAX);
const _: () = assert!(2 * REQUEST_BYTES_MAX <= QUEUE_BYTES_MAX);
// An exporter keeps most of its time for the log, however slow the collector is.
const _: () = assert!(2 * DELIVERY_WAIT_MAX.as_millis() <= FLUSH_INTERVAL.as_millis());
