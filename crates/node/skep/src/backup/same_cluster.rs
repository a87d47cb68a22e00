//! Decides whether a store that a command has found, such as the folder of `skep dev`, holds the
//! backups of the cluster that it addresses. It must not act on it for another cluster.

use std::collections::BTreeSet;

use jiff::Timestamp;
use skep_config::BrokerConfig;

use crate::addressing::Target;
use crate::backup::api::Api;
use crate::backup::report::Report;
use crate::dev_folder;
use crate::failure::{Code, Failure};

/// Whether the selected cluster has to confirm that a configured store is its own.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Proof {
    /// If it answers. The store of a lost cluster is needed most.
    IfReachable,
    /// Also if it does not answer, since the store will be changed. The broker that the
    /// configuration itself describes may be stopped.
    Required,
}

/// Refuses the store of `skep dev` unless the target is its broker. `ours` lists the store.
pub async fn refuse_foreign_dev_store(
    target: &Target,
    config: &BrokerConfig,
    ours: impl AsyncFn() -> Result<Vec<Report>, Failure>,
) -> Result<(), Failure> {
    target.require_one_cluster().await?;
    if is_stopped_dev(target, config).await {
        return Ok(());
    }
    let runs_there = || may_be_dev(target, config) && dev_folder::is_running(config);
    let reason = match is_same_store(target, ours).await {
        Ok(Some(true)) => return Ok(()),
        Ok(None) | Err(_) if runs_there() => return Ok(()),
        Ok(_) => "has none of its backups".to_owned(),
        Err(failure) => format!("cannot confirm that it is its own ({failure})"),
    };
    let text = format!(
        "the only backup store here is that of 'skep dev' in {}, and the selected cluster {reason}. Name the store with --config FILE, --store=FILE, or ZEEBE_BROKER_DATA_BACKUP_STORE and the related variables",
        dev_folder::FOLDER
    );
    Err(Failure::new(Code::Usage, text))
}

/// Refuses the configured store at `location` if it may not be that of a named cluster.
pub async fn refuse_foreign(
    target: &Target,
    config: &BrokerConfig,
    location: &str,
    ours: impl AsyncFn() -> Result<Vec<Report>, Failure>,
    proof: Proof,
) -> Result<(), Failure> {
    target.require_one_cluster().await?;
    let reason = match is_same_store(target, ours).await {
        Ok(Some(false)) => "has other backups".to_owned(),
        Err(failure) if proof == Proof::Required && !target.is_broker_of(config) => {
            format!("cannot confirm that it is its own ({failure})")
        }
        // A drill is cut off from the store that it was restored from.
        Err(failure) if failure.code() == Code::Refused && !config.is_drill => {
            if !Api::new(target).await?.lacks_store().await {
                return Ok(());
            }
            "has none".to_owned()
        }
        _ => return Ok(()),
    };
    let text = format!(
        "the configured backup store is {location}, but the selected cluster {reason}. Name the store with --store=FILE, or select no cluster"
    );
    Err(Failure::new(Code::Usage, crate::text::line(&text)))
}

/// `None` if the lists do not show it. Fails if the cluster does not list its backups.
async fn is_same_store(
    target: &Target,
    ours: impl AsyncFn() -> Result<Vec<Report>, Failure>,
) -> Result<Option<bool>, Failure> {
    let api = Api::new(target).await?;
    let attempt = async || {
        let theirs = api.list().await?;
        // The command itself reports a store that cannot be read.
        Ok(ours().await.ok().and_then(|ours| compare(&theirs, &ours)))
    };
    match attempt().await {
        // The first backup may have begun between the two lists.
        Ok(Some(false)) => attempt().await,
        other => other,
    }
}

/// Whether two lists come from the same store; `None` if they do not show it.
fn compare(theirs: &[Report], ours: &[Report]) -> Option<bool> {
    let ids = |reports: &[Report]| BTreeSet::from_iter(reports.iter().map(|one| one.backup_id));
    let (their_times, our_times) = (upload_times(theirs), upload_times(ours));
    if their_times.is_empty() || our_times.is_empty() {
        return (ids(theirs) != ids(ours)).then_some(false);
    }
    Some(!their_times.is_disjoint(&our_times))
}

/// Ids repeat between clusters, but the milliseconds at which their uploads began do not.
fn upload_times(reports: &[Report]) -> BTreeSet<Timestamp> {
    let details = reports.iter().flat_map(|report| &report.details);
    details
        .filter_map(|detail| detail.created_at.as_ref()?.parse().ok())
        .collect()
}

/// Whether the target has the ports of `skep dev` with this configuration, and nothing serves them.
pub async fn is_stopped_dev(target: &Target, config: &BrokerConfig) -> bool {
    may_be_dev(target, config) && target.is_stopped().await
}

fn may_be_dev(target: &Target, config: &BrokerConfig) -> bool {
    config.cluster.size() == 1 && target.is_broker_of(config)
}
