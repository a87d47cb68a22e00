//! Limits of the gateway, each with its reason.

use std::time::Duration;

/// How often a node asks for changes of users and authorizations.
pub const DIRECTORY_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// How long it trusts its copy without a confirmation. With [`CALLER_CHECK_INTERVAL`], this bounds
/// the time that a revocation takes.
pub const DIRECTORY_AGE_MAX: Duration = Duration::from_secs(4);

/// How long it waits for partition 1 before it also asks the others, whose copies may be behind.
pub const DIRECTORY_FALLBACK_DELAY: Duration = Duration::from_millis(250);

/// Least time between two such reads. Each refused request asks for one.
pub const DIRECTORY_READ_PAUSE: Duration = Duration::from_millis(10);

/// Maximum nesting of a JSON document. The check is recursive, so this also limits its stack; it is
/// the JSON library's own limit.
pub const DOCUMENT_DEPTH_MAX: u32 = 127;

/// Longest timeout that a client may ask for. Longer ones are cut: they are typing errors, and
/// would overflow the clock.
pub const CLIENT_TIMEOUT_MAX: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// Pause before a command is sent to the same partition again, as in Zeebe.
pub const SAME_PARTITION_PAUSE: Duration = Duration::from_millis(10);

/// Pause before a change that a growth holds back is sent again. It may be a large deployment.
pub const HELD_BACK_PAUSE: Duration = Duration::from_millis(100);
/// How long partition 1 may take to tell the progress of a growth: longer than an election.
pub const SCALE_UP_TIMEOUT: Duration = Duration::from_secs(10);

/// Longest wait for the other partitions to apply a change, so that a stalled one does not fail it.
pub const DISTRIBUTION_WAIT_MAX: Duration = Duration::from_secs(5);
/// Pause between two checks of that wait. It doubles up to the maximum.
pub const DISTRIBUTION_PAUSE_MIN: Duration = Duration::from_millis(1);
/// See [`DISTRIBUTION_PAUSE_MIN`].
pub const DISTRIBUTION_PAUSE_MAX: Duration = Duration::from_millis(32);

/// How long the answer to a publication waits for the message's turn: hundreds of deliveries.
pub const QUEUED_MESSAGE_WAIT_MAX: Duration = Duration::from_secs(2);

/// How often a partition is asked again if it does not know a deployed resource yet, and how long
/// after the time before. Resources reach all partitions within milliseconds.
pub const UNKNOWN_RESOURCE_RETRIES: u32 = 20;
/// See [`UNKNOWN_RESOURCE_RETRIES`].
pub const UNKNOWN_RESOURCE_PAUSE: Duration = Duration::from_millis(50);

/// Longest description of a status, in encoded bytes. By default clients accept 8 KiB of trailers,
/// and fail the call with an error of their own beyond that.
pub const STATUS_TEXT_BYTES_MAX: usize = 6 << 10;

/// Number of causes in the details of a status, and length of each: together they fit into the
/// trailers.
pub const STATUS_CAUSES_MAX: usize = 16;
/// See [`STATUS_CAUSES_MAX`].
pub const STATUS_CAUSE_BYTES_MAX: usize = 256;

/// Concurrent calls on one connection. With the HTTP/2 library's default (200), clients with many
/// waiting polls or calls would block themselves; without a limit, one client could exhaust the
/// memory.
pub const STREAMS_PER_CONNECTION_MAX: u32 = 10_000;

/// Calls that a client may cancel before the gateway has seen them; beyond that the connection is
/// closed as abusive.
pub const PENDING_RESETS_MAX: usize = 1_024;

/// Metadata of a call: names, values and 32 bytes for each pair, as HTTP/2 counts them. Tokens take
/// two or three KiB.
pub const METADATA_BYTES_MAX: usize = 16 << 10;

/// Largest metadata that is read at all. A call with more than four times as much ends its
/// connection, and with it the calls of other clients behind the same proxy; between the two
/// limits, only the call itself fails. The value is below the limits for messages.
pub const METADATA_BYTES_READ_MAX: u32 = 1 << 20;

/// Variables of one document. A partition refuses more as well, since they do not fit into one
/// evaluation, but other commands would have to wait while it finds out.
pub const VARIABLES_MAX: usize = 150_000;

/// Elements that one modification may activate. As with variables, more do not fit into one
/// evaluation.
pub const ACTIVATED_ELEMENTS_MAX: usize = 50_000;

/// Parts of a REST request: as many as Zeebe takes. They are read before anything is done with them.
pub const PARTS_MAX: usize = 50;
/// Headers of one part, which stay in memory. They may contain the metadata of a document.
pub const PART_HEADERS_BYTES_MAX: usize = 64 << 10;
/// Boundary between parts; the parser holds back as much of its input. RFC 2046 allows 70 bytes.
pub const BOUNDARY_BYTES_MAX: usize = 1 << 10;
/// Bytes of a streamed body that must arrive within each request timeout, so that a stalled client
/// does not hold its connection.
pub const UPLOAD_PROGRESS_BYTES: u64 = 64 << 10;
/// A document id in a form field: percent-encoded, it has to fit into the path of a request.
pub const DOCUMENT_ID_FIELD_BYTES_MAX: usize = 16 << 10;

/// Document commands in flight from one server to one partition: together they fill one batch.
pub const DOCUMENT_COMMANDS_MAX: usize = 4;
/// Time after which an unanswered document command is sent again: there may be a new leader by then.
pub const DOCUMENT_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause before a document command is sent again, in which a full inbox can drain.
pub const DOCUMENT_RETRY_PAUSE: Duration = Duration::from_millis(100);
/// Shortest pause between two passes over a document directory.
pub const IMPORT_PAUSE: Duration = Duration::from_secs(5);
/// Additional pause for each file, so that repeated passes cost the partitions next to nothing.
pub const IMPORT_PAUSE_PER_FILE: Duration = Duration::from_millis(50);
/// Longest such pause, and the interval at which expired files are removed.
pub const IMPORT_PAUSE_MAX: Duration = Duration::from_secs(60 * 60);

/// Flow control window of a call: bytes in flight towards the gateway. It is large, so that
/// deployments are not slowed down.
pub const STREAM_WINDOW_BYTES: u32 = 1 << 20;
/// Flow control window of a connection, for the same reason.
pub const CONNECTION_WINDOW_BYTES: u32 = 8 << 20;

/// Output of a connection that is collected for one write: more saves little, and every connection
/// has such a buffer.
pub const WRITE_BUFFER_BYTES: usize = 32 << 10;
/// Bytes from which no further message of a stream is taken before flow control is asked again.
pub const STREAM_CHUNK_BYTES: usize = 32 << 10;
/// How long the response headers of a poll wait for its first jobs. A busy worker gets both in one
/// packet; a client that waits for the headers hardly notices.
pub const POLL_HEADER_DELAY: Duration = Duration::from_millis(50);
/// Largest request to the health service, which needs no password. It has only a service's name.
pub const HEALTH_REQUEST_BYTES_MAX: usize = 16 << 10;

/// Interval of keep-alive pings on a connection. Without them, the waiting poll of a client
/// that has disappeared would swallow jobs.
pub const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(60);
/// How long a client may take to answer such a ping.
pub const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(60);

/// Jobs that are returned to the brokers concurrently for one request.
pub const HAND_BACK_PARALLEL_MAX: usize = 64;

/// How long a job that does not fit into any message stays unavailable; without this pause the poll
/// would spin on that job.
pub const OVERSIZE_JOB_PAUSE: Duration = Duration::from_secs(10);

/// Jobs buffered in the gateway for one client of a job stream: enough to keep it busy between two
/// batches. They are part of its window.
pub const STREAM_JOBS_BUFFERED_MAX: usize = 32;

/// The part of the job timeout for which a new stream gets one job: a worker with one thread and
/// jobs of a few seconds finishes them in time.
pub const STREAM_TIMEOUT_PER_JOB: Duration = Duration::from_secs(5);
/// Smallest initial window: half of what Zeebe's clients poll for beside their stream.
pub const STREAM_INITIAL_WINDOW_MIN: usize = 16;
/// Largest initial window, so that a long timeout does not lock a backlog.
pub const STREAM_INITIAL_WINDOW_MAX: usize = 100;
/// Unfinished jobs of one stream, unless more are configured: all that a hanging worker can delay.
pub const STREAM_WINDOW_MAX: usize = 1_024;
/// Difference in the duration of jobs that status checks and commits can cause.
pub const STREAM_LATENCY_NOISE: Duration = Duration::from_millis(100);

/// Shortest time for which a job that has timed out is not sent to the same stream again. Its
/// worker may still have it, but may also be the only one.
pub const STREAM_RESEND_DELAY_MIN: Duration = Duration::from_secs(30);

/// Shortest pause between status checks of a stream's jobs: a few commits.
pub const STREAM_CHECK_PAUSE_MIN: Duration = Duration::from_millis(5);
/// Longest such pause while a window is half full, and so the longest that a worker idles.
pub const STREAM_CHECK_PAUSE_MAX: Duration = Duration::from_millis(100);
/// The pause while all windows have room.
pub const STREAM_CHECK_PAUSE_IDLE: Duration = Duration::from_secs(1);
/// Further pause for each checked job, which bounds the share of a partition's time.
pub const STREAM_CHECK_PAUSE_PER_JOB: Duration = Duration::from_micros(50);
/// Held jobs in one request, of about 25 bytes each. The others follow when these have finished.
pub const STREAM_CHECK_JOBS_MAX: usize = 20_000;

/// Ended registrations whose backlog is remembered for a client that reconnects; 8 bytes each.
pub const STREAM_BACKLOGS_MAX: usize = 1_024;

/// Timeout up to which a job that was activated twice is not returned, in milliseconds. It is
/// available soon anyway, and a late return would unlock another worker's activation.
pub const DUPLICATE_RETURN_TIMEOUT_MS: i64 = 1_000;

/// How long a broker may be without a waiting poll before one moves there from another broker. Most
/// workers poll again sooner, which saves the messages of a move.
pub const UNCOVERED_GRACE: Duration = Duration::from_millis(25);

/// How long a poll that has jobs waits for the answers to its withdrawn waits. A commit takes less,
/// so jobs are rarely returned, and a broker that hangs delays the client no longer.
pub const WITHDRAWAL_GRACE: Duration = Duration::from_millis(100);

/// A poll's open waits are kept for the next one for one to two of these periods. A job that they
/// get meanwhile is delayed by that much if its worker does not come.
pub const KEPT_PERIOD: Duration = Duration::from_millis(20);

/// How often in a row a worker must have polled again within that time, so that jobs are rarely
/// returned.
pub const KEPT_STREAK_MIN: u32 = 16;

/// The least timeout of jobs for which that delay does not matter, in milliseconds.
pub const KEPT_JOB_TIMEOUT_MS_MIN: i64 = 5_000;

/// Activations of a job stream that wait at each broker: one for each batch that a partition may
/// have in flight.
pub const STREAM_WAITS_PER_BROKER: usize = 2;

/// Jobs requested at once for one registration.
pub const STREAM_BATCH_JOBS_MAX: usize = 256;

/// Pause before a partition that announced jobs but did not answer is asked again.
pub const STREAM_RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Calls that may watch the gateway's health, over all clients: they cost memory and need no
/// password. Only a few load balancers watch; other clients can use single checks.
pub const HEALTH_WATCHERS_MAX: usize = 1_000;

/// Bytes of the rows of one page, over all partitions; the page ends there, and clients read on with
/// its cursor.
pub const PAGE_BYTES_MAX: usize = 32 << 20;

/// Process instances that call each other, and elements within each other, that a search follows:
/// more than the engine allows.
pub const CALL_DEPTH_MAX: usize = 1_000;
/// Scopes above a user task whose variables are searched for.
pub const SCOPES_MAX: usize = 1_000;

/// Instances below another one whose incidents are searched for together: their keys are sent with
/// the question.
pub const RELATED_KEYS_MAX: usize = 100_000;

/// Characters of a cause's text and of its example: as much as people read. Together with the most
/// items of a page, they take as much memory as a page of rows.
pub const CAUSE_CHARACTERS_MAX: usize = 2_000;
/// Examples of causes that are read at once, as their messages may be long.
pub const EXAMPLES_AT_ONCE: usize = 100;
/// Causes that one request compares for merging. Each costs the read of a message, and nine bytes in
/// the console's URL.
pub const COMPARED_CAUSES_MAX: usize = 2_000;
/// Most frequent messages that are listed for a cause.
pub const CAUSE_VARIANTS_MAX: usize = 5;
/// Incidents of several causes whose variants are counted at once: an index returns no more groups.
pub const VARIANT_INCIDENTS_AT_ONCE: u64 = 10_000;
/// Searches for a message that contradicts a cause's text, before all its numbers are blanked.
pub const CAUSE_REFINEMENTS_MAX: usize = 3;
/// Batch operations whose items are counted at once: each takes a few groups of a summary.
pub const OPERATIONS_AT_ONCE: usize = 500;

/// Items of a batch operation that its dry run tries: a page shows so many, and each costs its
/// partition an evaluation.
pub const TRIED_ITEMS_MAX: usize = 20;
/// Of these, how many are tried at the same time: a partition evaluates one after the other anyway.
pub const TRIED_AT_ONCE_MAX: usize = 4;

/// Spans of time in one statistic: the index counts for each.
pub const TIME_BUCKETS_MAX: i64 = 1_000;

/// Clients that listen for changes at one server: half of the connections that it accepts, so that
/// others can still ask.
pub const CHANGES_LISTENERS_MAX: usize = 500;
/// Shortest time between two events for one of them. People read no faster.
pub const CHANGES_PAUSE: Duration = Duration::from_millis(500);
/// Time between two events if a broker cannot say whether anything is new.
pub const CHANGES_GUESS: Duration = Duration::from_secs(2);
/// Longest silence, so that proxies leave the connection open.
pub const CHANGES_SIGN_OF_LIFE: Duration = Duration::from_secs(15);
/// After this time clients have to connect anew, since their credentials may have ended.
pub const CHANGES_AGE_MAX: Duration = Duration::from_secs(600);
/// How long a broker may wait for changes: less than a question may take between nodes.
pub const CHANGES_WAIT: Duration = Duration::from_secs(10);

/// Warnings in the metadata of a response. As Base64, they stay below the 8 KiB that clients accept.
pub const WARNINGS_BYTES_MAX: usize = 4 << 10;

/// How long calls and polls may take to end after the gateway is told to stop.
pub const SHUTDOWN_GRACE: Duration = Duration::from_secs(5);

/// How long requests may still wait for their answers then. The rest of the grace period is for
/// sending their status: clients repeat a request whose connection is closed.
pub const SHUTDOWN_ANSWER_WAIT: Duration = SHUTDOWN_GRACE.saturating_sub(Duration::from_secs(1));

/// How much earlier than the client's deadline the gateway's own deadline is, so that the client
/// receives the gateway's status and not the transport's.
pub const CLIENT_DEADLINE_MARGIN: Duration = Duration::from_millis(2);

/// How much earlier than the client's deadline a poll without jobs ends, so that its regular end
/// reaches the client in time.
pub const POLL_MARGIN: Duration = Duration::from_millis(100);

const _: () = assert!(STATUS_CAUSES_MAX * STATUS_CAUSE_BYTES_MAX <= STATUS_TEXT_BYTES_MAX);

/// How long jobs for a REST client wait for those of further partitions.
pub const MORE_JOBS_WAIT: Duration = Duration::from_millis(500);

/// Bytes of a secret: what a Secret of Kubernetes can have.
pub const SECRET_BYTES_MAX: u64 = 1 << 20;
/// Characters of a secret's name, as in Zeebe.
pub const SECRET_NAME_CHARS_MAX: usize = 240;
/// How often a secret is read that is there but can't be read, before its job gets an incident.
pub const SECRET_READINGS_MAX: u32 = 3;
/// How long the second reading waits; the third one waits twice as long.
pub const SECRET_READING_PAUSE: Duration = Duration::from_millis(250);
/// References that a client can resolve with one request, as in Zeebe.
pub const SECRETS_RESOLVED_AT_ONCE_MAX: usize = 20;
/// Secrets that are listed: more than anybody has, but not every file of a wrong directory.
pub const SECRETS_LISTED_MAX: usize = 10_000;

/// Entries in the metadata of a cluster variable, as in Zeebe.
pub const METADATA_ENTRIES_MAX: usize = 100;
/// Characters of a name in metadata, as in Zeebe.
pub const METADATA_KEY_CHARS_MAX: usize = 256;
/// Characters of a text in metadata, as in Zeebe.
pub const METADATA_VALUE_CHARS_MAX: usize = 8192;

/// How long a broker may take to tell how it is. One that works answers within milliseconds, and the
/// others should be shown soon.
pub const BROKER_REPORT_TIMEOUT: Duration = Duration::from_secs(3);

/// Length of the id of an agent's history item, which is part of a key in the state.
pub const AGENT_ITEM_ID_CHARACTERS_MAX: usize = 256;

/// Callers whose rights are cached. Others cost one resolution for each request.
pub const CACHED_CALLERS_MAX: usize = 10_000;
/// Resource and tenant ids in all cached rights: about 70 MiB.
pub const CACHED_IDS_MAX: usize = 1_000_000;
/// How long an unknown or refused caller waits for a newer directory. Brokers that work answer
/// within milliseconds.
pub const ADMISSION_REFRESH_TIMEOUT: Duration = Duration::from_secs(1);
/// How often an open stream or poll checks for an expired token or a stale directory.
pub const CALLER_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Tenants with a token bucket or a count of refusals. Beyond it all start anew, which forgets
/// deleted tenants.
pub const RATE_LIMITED_TENANTS_MAX: usize = 10_000;

/// Tenant and process ids in the cached scopes of activations, at which the cache is cleared. They
/// take tens of megabytes.
pub const JOB_SCOPE_IDS_MAX: usize = 500_000;

/// How long a poll that lacks permissions waits before it asks each partition for skipped jobs. A
/// busy worker never waits that long.
pub const SKIPPED_PROBE_DELAY: Duration = Duration::from_secs(1);

/// Entries in the list of skipped workers. Clients choose the names, so the oldest one is evicted.
pub const SKIPPED_WORKERS_MAX: usize = 1_000;

/// Characters of a worker's name or job type in that list.
pub const SKIPPED_NAME_CHARS_MAX: usize = 256;

/// How long a skipped worker is listed: several times the usual pause between polls.
pub const SKIPPED_WORKER_RETENTION: Duration = Duration::from_secs(300);

/// How long `GET /v2/standby` reuses a broker's status. It needs no permission, so it must not use
/// up the rate limit of the admin service, which a promotion needs.
pub const STANDBY_STATUS_AGE_MAX: Duration = Duration::from_millis(500);

/// How long it waits for that status, which brokers have in memory. The role is known without it.
pub const STANDBY_STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// Conditions in the metadata of the topology, as JSON. Clients accept 8 KiB of headers.
pub const CONDITIONS_BYTES_MAX: usize = 4 << 10;

/// Pollers that a gateway remembers, so that their list fits into a message between nodes.
pub const POLLERS_MAX: usize = 4_096;

/// Characters of a poller's names that are kept, for the same reason.
pub const POLLER_NAME_CHARS_MAX: usize = 256;

/// How long a poller is listed after its last request.
pub const POLLER_RETENTION: Duration = Duration::from_hours(1);

/// After this time without a request, a poller counts as gone. Idle clients pause for about 5 s.
pub const POLLER_ABSENCE: Duration = Duration::from_secs(30);

/// How often a standalone gateway reports its pollers.
pub const POLLER_REPORT_INTERVAL: Duration = Duration::from_secs(2);

/// Process tools in one page of an MCP tool list: more than a model can choose from, since some
/// clients read only the first page.
pub const MCP_TOOLS_PER_PAGE: usize = 200;

/// Characters of a process tool's name: what the providers of models accept.
pub const MCP_TOOL_NAME_CHARS_MAX: usize = 64;

/// Characters of a process tool's description, so that one model cannot fill every caller's list.
pub const MCP_DESCRIPTION_CHARS_MAX: usize = 8_192;

/// Characters of an MCP client's input that an error message repeats.
pub const MCP_ECHO_CHARS_MAX: usize = 100;

/// Subscriptions that are shown for a message without a receiver.
pub const NEAR_MATCHES_MAX: usize = 10;

/// Characters of a name or correlation key that are compared for this: the cost is quadratic.
pub const NEAR_MATCH_CHARS_MAX: usize = 128;

/// How often a poll asks a partition again because all its jobs lacked a secret. Each raises
/// incidents, and the next poll continues.
pub(crate) const WITHHELD_ROUNDS_MAX: u32 = 16;

/// A partition that takes this long to refuse a command for overload has kept it in its queue.
pub const LATE_REFUSAL: Duration = Duration::from_millis(250);
