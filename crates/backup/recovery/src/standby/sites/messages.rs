//! The messages of a switchover: `docs/internals/formats/switchover.md`.
//!
//! Each kind has one object, which the next switchover overwrites. A message counts only if it
//! names a random id that its reader has chosen, so an old one has no effect, whatever clocks say.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use skep_backup::document::{self, Format};
use skep_backup::history::Timeline;
use skep_backup::{BackupError, RetryPolicy, StoreOwner};
use skep_blob::BlobStore;
use tokio::time::{sleep, timeout};

use crate::standby::sites::limits::{FAST_POLL, POLL, POLL_TIMEOUT};
use crate::standby::sites::revisions::bounded;

const FORMAT: Format = Format {
    name: "skep-switchover",
    version: 1,
};

pub(super) trait Message: Serialize + DeserializeOwned + Send + Sync {
    const PATH: &str;
}

/// The standby asks for a switchover. It is addressed to the key of the primary's log.
#[derive(Serialize, Deserialize)]
pub(super) struct Request {
    pub(super) id: String,
    pub(super) timeout_ms: u64,
}

/// The primary is able to hand over.
#[derive(Serialize, Deserialize)]
pub(super) struct Offer {
    pub(super) attempt: String,
}

/// The standby is still waiting, and has caught up.
#[derive(Serialize, Deserialize)]
pub(super) struct Confirmation {}

/// The primary is fenced, and has archived all its work before this cut.
#[derive(Serialize, Deserialize)]
pub(super) struct Drained {
    pub(super) attempt: String,
    pub(super) cut: i64,
}

/// A quorum of the standby is at the origin of this timeline.
#[derive(Serialize, Deserialize)]
pub(super) struct Ready {
    pub(super) timeline: Timeline,
    pub(super) owner: StoreOwner,
}

/// The standby will not get ready.
#[derive(Serialize, Deserialize)]
pub(super) struct Withdrawal {}

/// The primary will not commit this attempt.
#[derive(Serialize, Deserialize)]
pub(super) struct Refusal {
    pub(super) attempt: String,
    pub(super) reason: String,
}

/// A standby needs heartbeats. It is addressed to the key of the primary's log.
#[derive(Serialize, Deserialize)]
pub(super) struct Subscription {}

macro_rules! objects {
    ($($message:ty = $name:literal,)*) => {
        $(impl Message for $message {
            const PATH: &str = concat!("standby/", $name, ".json");
        })*
    };
}

objects! {
    Request = "request",
    Offer = "offer",
    Confirmation = "confirmation",
    Drained = "drained",
    Ready = "ready",
    Withdrawal = "withdrawal",
    Refusal = "refusal",
    Subscription = "subscription",
}

#[derive(Serialize, Deserialize)]
struct Addressed<M> {
    to: String,
    message: M,
}

/// Writes a message, with one retry: some stores allow only one write to an object per second.
pub(super) async fn send<M: Message>(
    store: &dyn BlobStore,
    to: &str,
    message: M,
) -> Result<(), String> {
    let to = to.to_owned();
    let bytes = document::encode(FORMAT, &Addressed { to, message });
    if bounded(store.put(M::PATH, bytes.clone())).await.is_ok() {
        return Ok(());
    }
    sleep(POLL).await;
    bounded(store.put(M::PATH, bytes)).await
}

/// The message to this reader, if the store has one now. An unreadable one counts as missing.
pub(super) async fn peek<M: Message>(store: &dyn BlobStore, to: &str) -> Option<M> {
    let retry = RetryPolicy::never();
    let reading = document::read(store, M::PATH, FORMAT, &retry);
    let read: Result<Option<(Addressed<M>, _)>, BackupError> =
        timeout(POLL_TIMEOUT, reading).await.ok()?;
    let (addressed, _) = read.ok()??;
    (addressed.to == to).then_some(addressed.message)
}

/// Waits for such a message. The caller limits the time.
pub(super) async fn receive<M: Message>(
    store: &dyn BlobStore,
    to: &str,
    is_wanted: impl Fn(&M) -> bool,
) -> M {
    loop {
        if let Some(message) = peek(store, to).await.filter(&is_wanted) {
            return message;
        }
        sleep(FAST_POLL).await;
    }
}
