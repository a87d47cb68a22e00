//! Records the settings that this broker's configuration names
//! (docs/internals/decisions/recorded-settings.md).
//!
//! **Invariant**: a broker does so once per start, so that a failover changes no setting, and
//! brokers that disagree do not alternate.

use std::sync::Arc;
use std::time::Duration;

use skep_cluster::router::Router;
use skep_dispatch::Brokers;
use skep_engine::tables::settings::of_used_cluster;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::Settings;
use skep_protocol::{Command, Feature, Key, RecordValue, SettingsIntent};
use tokio::time::timeout;
use tracing::{info, warn};

/// How long the partition may take to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
/// Pause between attempts, unless the topology changes.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Ends when the record has had the given values.
pub async fn record(router: Arc<Router>, given: Settings) {
    loop {
        let changed = router.view.changed.notified();
        if let Some(settings) = attempt(&router, &given).await {
            let time_zone = settings.time_zone.as_deref();
            info!(
                time_zone,
                ?settings,
                "processes run with the settings that the cluster has recorded"
            );
            if time_zone.is_none() {
                warn!(
                    "the machine's time zone has no name, so the cluster cannot record it; set zeebe.broker.timeZone"
                );
            }
            return;
        }
        let _ = timeout(RETRY_INTERVAL, changed).await;
    }
}

async fn attempt(router: &Router, given: &Settings) -> Option<Settings> {
    let view = &router.view;
    if !view.feature_level().supports(Feature::RecordedSettings)
        || !view.topology().has_leader(DEPLOYMENT_PARTITION)
    {
        return None;
    }
    let recorded = read(router).await?;
    // Only a broker or a deployment records a time zone, and then every other setting too.
    if recorded.time_zone.is_some() && recorded.clone().overridden_by(given) == recorded {
        return Some(recorded);
    }
    let command = Command::new(Key::NONE, SettingsIntent::Update, given.clone());
    let sending = Brokers::execute(router, DEPLOYMENT_PARTITION, &command);
    match timeout(ANSWER_TIMEOUT, sending)
        .await
        .ok()?
        .ok()?
        .ok()?
        .value
    {
        RecordValue::Settings(settings) => Some(settings),
        _ => None,
    }
}

/// The record of a replica on this broker. Every partition has a copy.
async fn read(router: &Router) -> Option<Settings> {
    let running = router.local.partitions.iter();
    let running =
        Vec::from_iter(running.filter(|it| it.raft.get().is_some() && it.failure().is_none()));
    for partition in running {
        let reading = partition.inspect(|replica| of_used_cluster(&replica.state));
        if let Ok(Some(Ok(Some(recorded)))) = timeout(ANSWER_TIMEOUT, reading).await {
            return Some(recorded);
        }
    }
    None
}
