//! Sends the audit entries of this node to partition 1: operations of operators, and failed sign-ins.
//!
//! **Invariants**
//! - An entry is written at least once. While no leader takes it, as before a promotion, a broker
//!   keeps it in its data directory.
//! - Callers without credentials cause a bounded number of entries.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use antidote::Mutex;
use futures::future::{BoxFuture, join};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use skep_admin::audit::{Action, Auditor};
use skep_auth::FailedSignIn;
use skep_backup::document::Format;
use skep_cluster::router::Router;
use skep_data_dir::IdentityFile;
use skep_engine::tables::facts::pieces;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::{AuditEntry, Facts};
use skep_system::clock::now_ms;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use crate::in_place::facts::merge;

/// Entries that wait for a leader. Further ones are only logged; failed sign-ins get half of them.
const QUEUED_MAX: usize = 2_000;
/// Users and addresses whose failed sign-ins are counted separately in an interval.
const SIGN_IN_GROUPS_MAX: usize = 16;
/// That interval, and the pause before entries are sent again.
const INTERVAL: Duration = Duration::from_secs(2);
/// How long an operator's request waits for its entry.
const REQUEST_WAIT: Duration = Duration::from_secs(1);

/// The entries that partition 1 has not confirmed, as JSON.
#[derive(Default, Clone, PartialEq, Serialize, Deserialize)]
struct Unsent {
    entries: Vec<String>,
}

impl IdentityFile for Unsent {
    const NAME: &str = "unsent-audit.json";
    const FORMAT: Format = Format {
        name: "skep-unsent-audit",
        version: 1,
    };
}

/// The audit entries of a node on their way to the log.
pub struct AuditQueue {
    router: Arc<Router>,
    directory: Option<PathBuf>,
    unsent: Mutex<Unsent>,
    /// The content of the file, which is locked while that is written.
    saved: tokio::sync::Mutex<Unsent>,
    /// Counts by user and address; `None` stands for all further ones.
    failures: Mutex<BTreeMap<Option<FailedSignIn>, u64>>,
    failed: Notify,
    queued: Notify,
    sent: Notify,
}

impl AuditQueue {
    /// The queue of a node, with the entries that an earlier process has left in a data directory.
    pub fn open(router: &Arc<Router>, directory: Option<&Path>) -> Arc<AuditQueue> {
        let left = directory.and_then(|directory| {
            let read = Unsent::read(directory);
            read.inspect_err(
                |error| warn!(%error, "unsent audit entries are lost; the broker's log has them"),
            )
            .ok()?
        });
        let left = left.unwrap_or_default();
        Arc::new(AuditQueue {
            router: Arc::clone(router),
            directory: directory.map(Path::to_owned),
            unsent: Mutex::new(left.clone()),
            saved: left.into(),
            failures: Mutex::default(),
            failed: Notify::new(),
            queued: Notify::new(),
            sent: Notify::new(),
        })
    }

    /// Counts a failed sign-in.
    pub fn failed_sign_in(&self, failure: FailedSignIn) {
        let (mut failures, group) = (self.failures.lock(), Some(failure));
        let has_room = failures.len() < SIGN_IN_GROUPS_MAX || failures.contains_key(&group);
        *failures.entry(group.filter(|_| has_room)).or_default() += 1;
        self.failed.notify_one();
    }

    /// Sends entries as they are queued. Never ends.
    pub async fn run(self: Arc<Self>) {
        join(self.queue_failures(), self.send()).await;
    }

    async fn queue_failures(&self) {
        loop {
            self.failed.notified().await;
            let failures = std::mem::take(&mut *self.failures.lock());
            for (group, count) in failures {
                self.queue(sign_in_entry(group, count), QUEUED_MAX / 2);
            }
            sleep(INTERVAL).await;
        }
    }

    fn queue(&self, mut fields: Value, limit: usize) {
        info!(entry = %fields, "audit");
        fields["category"] = "ADMIN".into();
        fields["entityKey"] = (-1).into();
        fields["timestamp"] = now_ms().into();
        let entries = &mut self.unsent.lock().entries;
        if entries.len() < limit {
            entries.push(fields.to_string());
            self.queued.notify_one();
        }
    }

    async fn send(&self) {
        loop {
            let entries = self.unsent.lock().entries.clone();
            let entries = entries
                .into_iter()
                .map(|fields| AuditEntry { key: 0, fields });
            let Some(audit_entries) = pieces(entries).into_iter().next() else {
                self.queued.notified().await;
                continue;
            };
            let count = audit_entries.len();
            let facts = Facts {
                audit_entries,
                ..Facts::default()
            };
            let is_sent = merge(&self.router, DEPLOYMENT_PARTITION, facts)
                .await
                .is_ok();
            if is_sent {
                self.unsent.lock().entries.drain(..count);
            }
            self.save().await;
            self.sent.notify_waiters();
            if !is_sent {
                sleep(INTERVAL).await;
            }
        }
    }

    /// Makes the file agree with the queue.
    async fn save(&self) {
        let mut saved = self.saved.lock().await;
        let unsent = self.unsent.lock().clone();
        let Some(directory) = self.directory.clone().filter(|_| *saved != unsent) else {
            return;
        };
        *saved = unsent.clone();
        let write = move || match unsent.entries.is_empty() {
            true => Unsent::remove(&directory),
            false => unsent.write(&directory),
        };
        if let Ok(Err(error)) = tokio::task::spawn_blocking(write).await {
            warn!(%error, "unsent audit entries are kept only in memory");
        }
    }
}

impl Auditor for AuditQueue {
    fn record(&self, action: Action) {
        let actor = action.actor.as_deref();
        let fields = json!({
            "action": action.name,
            "entityType": "RESOURCE",
            "operationType": action.operation,
            "entityDescription": action.description,
            "actorId": actor.map(|it| &it.id),
            "actorType": actor.map_or("UNKNOWN", |it| it.kind.name()),
            "result": if action.is_accepted { "SUCCESS" } else { "FAIL" },
        });
        self.queue(fields, QUEUED_MAX);
    }

    fn flush(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            let sent = self.sent.notified();
            if !self.unsent.lock().entries.is_empty() {
                let _ = timeout(REQUEST_WAIT, sent).await;
                let _ = timeout(REQUEST_WAIT, self.save()).await;
            }
        })
    }
}

fn sign_in_entry(group: Option<FailedSignIn>, count: u64) -> Value {
    let source = (group.as_ref()).map_or("other addresses".to_owned(), |it| it.address.to_string());
    let description = match count {
        1 => format!("1 attempt from {source}"),
        _ => format!("{count} attempts from {source}"),
    };
    let user = group.and_then(|it| it.user);
    json!({
        "action": "SIGN_IN",
        "entityType": "USER",
        "operationType": "UNKNOWN",
        "entityDescription": description,
        "actorType": if user.is_some() { "USER" } else { "ANONYMOUS" },
        "actorId": user,
        "result": "FAIL",
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    #[test]
    fn unsent_entries_of_version_1_are_read() {
        let golden = include_str!("../../../../testdata/golden/unsent-audit-v1.json");
        let unsent = Unsent {
            entries: vec![r#"{"action":"PROMOTE"}"#.to_owned()],
        };
        let encoded = skep_backup::document::encode(Unsent::FORMAT, &unsent);
        assert_eq!(String::from_utf8_lossy(&encoded), golden);
        let read: Unsent =
            skep_backup::document::decode(Unsent::FORMAT, golden.as_bytes()).unwrap();
        assert_eq!(read.entries, unsent.entries);
    }
}
