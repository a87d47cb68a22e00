//! Reads and changes the protection record in the partitions' state.

use std::time::Duration;

use futures::future::join_all;
use skep_cluster::router::Router;
use skep_dispatch::Brokers;
use skep_engine::tables::{growth, identity};
use skep_partition::Event;
use skep_protocol::node_message::SiteRole;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::{Identity, IdentityKind, Protection};
use skep_protocol::{Command, IdentityIntent, Key, PartitionId};
use tokio::time::timeout;

/// How long a partition may take to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Asks for the head and one page of markers, whatever the size of the directory.
fn query() -> Identity {
    Identity {
        after: Some((IdentityKind::Marker as i32).to_string()),
        ..Identity::default()
    }
}

fn record_in(answer: &Identity) -> Protection {
    Protection::of(&answer.head, answer.entries.iter())
}

/// The committed record, from the first partition that answers.
pub(super) async fn read(router: &Router) -> Option<Protection> {
    let topology = router.view.topology();
    let partitions = match topology.site() {
        SiteRole::Standby => (1..=topology.partition_count()).collect(),
        _ => router.view.led(),
    };
    let query = query().into_query();
    for id in partitions {
        let asking = Brokers::dry_run(router, PartitionId(id), &query);
        if let Ok(Ok(Ok(preview))) = timeout(ANSWER_TIMEOUT, asking).await {
            return preview.identity.as_deref().map(record_in);
        }
    }
    None
}

/// The newest record among this node's replicas, which needs no quorum.
pub(super) async fn read_local(router: &Router) -> Option<Protection> {
    let started = router
        .local
        .partitions
        .iter()
        .filter(|it| it.raft.get().is_some() && it.failure().is_none());
    let answers = join_all(started.map(|partition| async move {
        let reading = partition.inspect(|replica| match growth::is_awaiting(&replica.state) {
            Ok(false) => identity::fetch(&replica.state, &query()).ok(),
            _ => None,
        });
        timeout(ANSWER_TIMEOUT, reading).await.ok()??
    }))
    .await;
    answers
        .iter()
        .flatten()
        .max_by_key(|it| it.head.version)
        .map(record_in)
}

/// Flushes this node's replicas if their record differs from `flushed`, and updates that.
pub(super) async fn flush(router: &Router, flushed: &mut Protection) {
    if let Some(local) = read_local(router).await
        && local.brokers != flushed.brokers
    {
        *flushed = local;
        for partition in router.local.partitions.iter() {
            partition.inbox.push(Event::Flush);
        }
    }
}

/// Adds and removes checks. Returns whether that is committed.
pub(super) async fn write(router: &Router, enabled: Protection, disabled: Protection) -> bool {
    if router.view.topology().require_primary().is_err() {
        return false;
    }
    let mut value = Identity::default();
    (value.head.protection, value.disabled) = (Some(enabled), Some(disabled));
    let command = Command::new(Key::NONE, IdentityIntent::Protect, value);
    let sending = Brokers::execute(router, DEPLOYMENT_PARTITION, &command);
    matches!(timeout(ANSWER_TIMEOUT, sending).await, Ok(Ok(Ok(_))))
}
