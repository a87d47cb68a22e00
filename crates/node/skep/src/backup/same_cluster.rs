//! Decides whether a store that a command has found, such as the folder of `skep dev`, holds the
//! backups of the cluster that it addresses. It must not act on it for another cluster.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::net::IpAddr;
use std::time::Duration;

use http::Uri;
use jiff::Timestamp;
use skep_config::{BackupStoreConfig, BrokerConfig};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::backup::api::Api;
use crate::backup::arguments::BackupSource;
use crate::backup::report::Report;
use crate::backup::store::{Proof, Store};
use crate::dev;
use crate::failure::{Code, Failure};

/// A closed port of this machine refuses at once.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// Refuses the store of `skep dev` unless `--management` addresses its broker.
pub async fn refuse_foreign_dev_store(
    source: &BackupSource,
    store: &BackupStoreConfig,
    config: &BrokerConfig,
) -> Result<(), Failure> {
    if is_stopped_at(&source.management, config).await {
        return Ok(());
    }
    let theirs = Api::new(&source.management, &source.tls)?.list().await;
    let ours = async { Store::at(store, config.clone())?.list().await }.await;
    let is_same = theirs
        .as_deref()
        .ok()
        .zip(ours.as_deref().ok())
        .and_then(|(theirs, ours)| compare(theirs, ours));
    let runs_there =
        || own_address(&source.management, config).is_some() && dev::is_running(config);
    if is_same.unwrap_or_else(runs_there) {
        return Ok(());
    }
    let reason = match theirs {
        Ok(_) => "has none of its backups".to_owned(),
        Err(failure) => format!("cannot confirm that it is its own ({failure})"),
    };
    let text = format!(
        "the only backup store here is that of 'skep dev' in {}, and the cluster at --management {reason}. Name the store with --config FILE, --store=FILE, or ZEEBE_BROKER_DATA_BACKUP_STORE and the related variables",
        dev::FOLDER
    );
    Err(Failure::new(Code::Usage, text))
}

/// Refuses a configured store that may not be that of the selected cluster.
pub async fn refuse_foreign(
    source: &BackupSource,
    store: &BackupStoreConfig,
    config: &BrokerConfig,
    proof: Proof,
) -> Result<(), Failure> {
    if proof == Proof::None {
        return Ok(());
    }
    let store = Store::at(store, config.clone())?;
    let theirs = async { Api::new(&source.management, &source.tls)?.list().await }.await;
    let reason = match theirs {
        // The command itself reports a store that cannot be read.
        Ok(theirs) => match store.list().await.map(|ours| compare(&theirs, &ours)) {
            Ok(Some(false)) => "has other backups".to_owned(),
            _ => return Ok(()),
        },
        Err(_) if proof == Proof::IfReachable => return Ok(()),
        Err(failure) => format!("cannot confirm that it is its own ({failure})"),
    };
    let text = format!(
        "the configured backup store is {}, but the selected cluster {reason}. Name the store with --store=FILE, or select no cluster",
        store.location()
    );
    Err(Failure::new(Code::Usage, crate::text::line(&text)))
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

/// Whether `skep dev` would serve this URL, and nothing does.
pub async fn is_stopped_at(url: &str, config: &BrokerConfig) -> bool {
    let Some(address) = own_address(url, config) else {
        return false;
    };
    let connected = timeout(PROBE_TIMEOUT, TcpStream::connect(address)).await;
    matches!(connected, Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused)
}

/// The host and port of a URL, if `skep dev` would listen there with this configuration.
fn own_address(url: &str, config: &BrokerConfig) -> Option<String> {
    let url: Uri = url.parse().ok()?;
    let (host, port) = (url.host()?, url.port_u16()?);
    let ip = host.trim_matches(['[', ']']).parse::<IpAddr>();
    let is_local = host == "localhost" || ip.is_ok_and(|ip| ip.is_loopback());
    let rest = config
        .gateway
        .as_ref()
        .and_then(|gateway| gateway.rest.as_ref());
    let is_own = port == config.management.address.port()
        || rest.is_some_and(|rest| rest.address.port() == port);
    (is_local && is_own && config.cluster.size() == 1).then(|| format!("{host}:{port}"))
}
