//! The cluster: its size, the distribution of partitions, and the network between the brokers.

use skep_admin::layout::BROKERS_MAX;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use skep_protocol::FeatureLevel;

use crate::authentication::has_sign_in;
use crate::layout::{CurrentLayout, Layout};
use crate::membership::{Role, SECRET};
use crate::names::with_variable;
use crate::partitioning::distribution;
use crate::tls::{TlsConfig, TlsKeys};
use crate::{ConfigError, MembershipConfig, Source, listen, units};

/// The cluster that a broker belongs to.
#[derive(Debug, Clone)]
pub struct ClusterConfig {
    /// The layout with which a new or restored cluster starts.
    pub configured: Layout,
    layout: CurrentLayout,
    /// The failure domain of this broker, over which plans spread the replicas.
    pub zone: Option<String>,
    /// The network between nodes; `None` for a single broker whose settings for it are unusable.
    pub internal: Option<InternalConfig>,
    /// Log entries to keep for a replica that is behind, unless they take too much space.
    pub kept_entries_max: u64,
    /// Timing of leader elections.
    pub elections: ElectionConfig,
    /// The feature level above which the cluster must not rise; `None` for no limit.
    pub max_feature_level: Option<u32>,
}

/// Timing of leader elections.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ElectionConfig {
    /// Interval of a leader's heartbeats.
    pub heartbeat: Duration,
    /// Time without heartbeats after which the preferred next leader starts an election. The other
    /// brokers wait longer, at most twice as long.
    pub timeout: Duration,
}

/// Where a broker listens for other nodes, and where it finds them.
#[derive(Debug, Clone)]
pub struct InternalConfig {
    /// Address to listen on.
    pub address: SocketAddr,
    /// Host at which other nodes reach it.
    pub advertised_host: String,
    /// Port at which other nodes reach it; by default the port that it listens on.
    pub advertised_port: Option<u16>,
    /// Addresses of other nodes, `host:port`.
    pub contacts: Vec<String>,
    /// Whether the configuration expects other nodes. Otherwise the port stays closed until the
    /// cluster grows.
    pub expects_others: bool,
    /// The protection of its connections.
    pub membership: MembershipConfig,
    /// Why the port must not be opened with these settings, if it must not.
    pub refusal: Option<String>,
}

impl InternalConfig {
    /// Whether a contact point may be another broker.
    pub fn has_other_contacts(&self) -> bool {
        let port = self.advertised_port.unwrap_or(self.address.port());
        let own = [&*self.advertised_host, "localhost"].map(|host| format!("{host}:{port}"));
        self.contacts.iter().any(|contact| !own.contains(contact))
    }
}

const CLUSTER_SIZE_MAX: u64 = BROKERS_MAX as u64;
/// The greatest number of partitions.
pub const PARTITIONS_MAX: u64 = skep_admin::layout::PARTITIONS_MAX as u64;
const HEARTBEAT_MIN: Duration = Duration::from_millis(10);
const HEARTBEAT_MAX: Duration = Duration::from_secs(10);
/// A leader's lease lasts for half of the timeout after the followers have answered.
const TIMEOUT_IN_HEARTBEATS: u32 = 5;
const TIMEOUT_MAX: Duration = Duration::from_secs(300);
/// Default port for other nodes.
const INTERNAL_PORT: u16 = 26_502;

const SIZE: &str = "zeebe.broker.cluster.clusterSize";
const FACTOR: &str = "zeebe.broker.cluster.replicationFactor";
const CONTACTS: &str = "zeebe.broker.cluster.initialContactPoints";
const HOSTS: [&str; 2] = [
    "zeebe.broker.network.internalApi.host",
    "zeebe.broker.network.host",
];

impl ClusterConfig {
    /// The layout in effect, which changes while the broker runs.
    pub fn layout(&self) -> Arc<Layout> {
        self.layout.get()
    }

    /// Puts a layout into effect, in all clones of this configuration.
    pub fn set_layout(&self, layout: Layout) {
        self.layout.set(layout);
    }

    /// Gives this configuration a layout of its own, which its earlier clones do not share.
    pub fn detach_layout(&mut self, layout: Layout) {
        self.layout = CurrentLayout::new(layout);
    }

    /// The present number of brokers.
    pub fn size(&self) -> u32 {
        self.layout().size()
    }

    /// The present voters of a partition, the preferred leader first.
    pub fn replicas(&self, partition: u32) -> Vec<u32> {
        self.layout().replicas(partition).to_vec()
    }

    /// Reads and checks the settings. Also returns the broker's id.
    pub(crate) fn from_source(source: &Source) -> Result<(ClusterConfig, u32), ConfigError> {
        let size = source.number(SIZE, 1, CLUSTER_SIZE_MAX)? as u32;
        let replication_factor = source.number(FACTOR, 1, CLUSTER_SIZE_MAX)? as u32;
        if replication_factor > size {
            let expected = format!(
                "at most the number of brokers, {SIZE}, which is {size}: each replica needs a broker of its own"
            );
            return Err(source.wrong(FACTOR, &source.text(FACTOR)?, &expected));
        }
        let node_id = node_id(source, size)?;
        let partitions_key = "zeebe.broker.cluster.partitionsCount";
        let partitions = source.number(partitions_key, 1, PARTITIONS_MAX)? as u32;
        let configured = distribution(source, partitions, size, replication_factor)?;
        let cluster = ClusterConfig {
            layout: CurrentLayout::new(configured.clone()),
            configured,
            zone: source.optional_text("zeebe.broker.cluster.zone")?,
            internal: Some(internal(source, size)?),
            kept_entries_max: kept_entries_max(source)?,
            elections: elections(source)?,
            max_feature_level: max_feature_level(source)?,
        };
        Ok((cluster, node_id))
    }
}

/// Reads a number, or a name that ends with a dash and a number, like the pods of a StatefulSet.
fn node_id(source: &Source, size: u32) -> Result<u32, ConfigError> {
    let key = "zeebe.broker.cluster.nodeId";
    let text = source.text(key)?;
    if size > 1 && source.is_left_empty(key) {
        let expected = "this broker's number. Kubernetes has the label apps.kubernetes.io/pod-index from 1.28 on; before that, give the pod's name, such as skep-0, of which the number counts";
        return Err(source.wrong(key, "", expected));
    }
    let number = match text.trim().rsplit_once('-') {
        Some((name, number)) if !name.is_empty() => number,
        _ => text.trim(),
    };
    // A broker beyond the configured ones waits until the cluster adds it.
    let is_spare = |node_id| {
        node_id < BROKERS_MAX && contacts(source, CONTACTS).is_ok_and(|all| !all.is_empty())
    };
    let node_id = units::integer(number).filter(|node_id| *node_id < size || is_spare(*node_id));
    node_id.ok_or_else(|| {
        let expected = format!(
            "less than the number of brokers, {SIZE}, which is {size}: brokers are numbered from 0, and of a name such as skep-0 the number at its end counts. A broker that is to be added to a running cluster needs a number below {BROKERS_MAX}, and a member in {CONTACTS}"
        );
        source.wrong(key, &text, &expected)
    })
}

fn elections(source: &Source) -> Result<ElectionConfig, ConfigError> {
    let (heartbeat_key, timeout_key) = (
        "zeebe.broker.cluster.heartbeatInterval",
        "zeebe.broker.cluster.electionTimeout",
    );
    let heartbeat = source.duration(heartbeat_key)?;
    if !(HEARTBEAT_MIN..=HEARTBEAT_MAX).contains(&heartbeat) {
        let expected = format!("a duration from {HEARTBEAT_MIN:?} to {HEARTBEAT_MAX:?}");
        return Err(source.wrong(heartbeat_key, &source.text(heartbeat_key)?, &expected));
    }
    let timeout = source.duration(timeout_key)?;
    if !(heartbeat * TIMEOUT_IN_HEARTBEATS..=TIMEOUT_MAX).contains(&timeout) {
        let expected = format!(
            "a duration of at least {TIMEOUT_IN_HEARTBEATS} times {heartbeat_key}, which is {heartbeat:?}, so that a late heartbeat \
             is not taken for a lost leader, and of at most {TIMEOUT_MAX:?}"
        );
        return Err(source.wrong(timeout_key, &source.text(timeout_key)?, &expected));
    }
    Ok(ElectionConfig { heartbeat, timeout })
}

pub(crate) fn max_feature_level(source: &Source) -> Result<Option<u32>, ConfigError> {
    let (key, minimum) = (
        "zeebe.broker.cluster.maxFeatureLevel",
        FeatureLevel::MINIMUM,
    );
    let Some(given) = source.given(key)? else {
        return Ok(None);
    };
    let level = source.number(key, 0, u32::MAX.into())? as u32;
    if level < minimum.0 {
        let expected = format!(
            "at least {minimum}, the lowest level that this version writes. To leave a lower level, take a backup, stop all brokers, and start them with {minimum} or without the setting; only that backup can then be used with the older version"
        );
        return Err(source.wrong(key, &given, &expected));
    }
    Ok(Some(level))
}

/// 0 means that only the size of the log is limited.
fn kept_entries_max(source: &Source) -> Result<u64, ConfigError> {
    let key = "zeebe.broker.experimental.raft.preferSnapshotReplicationThreshold";
    Ok(match source.number(key, 0, u64::MAX)? {
        0 => u64::MAX,
        entries => entries,
    })
}

fn internal(source: &Source, size: u32) -> Result<InternalConfig, ConfigError> {
    let port_key = "zeebe.broker.network.internalApi.advertisedPort";
    let advertised_port = match source.given(port_key)? {
        Some(_) => Some(source.number(port_key, 1, 65_535)? as u16),
        None => None,
    };
    let contacts = contacts(source, CONTACTS)?;
    let expects_others = size > 1 || !source.boolean("zeebe.broker.gateway.enable")?;
    if size > 1 && contacts.is_empty() {
        return Err(ConfigError::Incomplete(format!(
            "{SIZE} is {size}, but this broker does not know where the others are: set {CONTACTS} (ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS) to the \
             internal addresses of some brokers, separated by commas, such as broker-0:{INTERNAL_PORT},broker-1:{INTERNAL_PORT}; the list may be the same on all brokers."
        )));
    }
    let host_key = "zeebe.broker.network.internalApi.advertisedHost";
    let advertised_host = match source.optional_text(host_key)? {
        Some(host) => host,
        None => source.text("zeebe.broker.network.advertisedHost")?,
    };
    let tls = TlsConfig::from_source(source, &TlsKeys::of_zeebe("zeebe.broker.network"))?;
    let membership = MembershipConfig::from_source(source, Role::Broker, tls)?;
    let port_key = "zeebe.broker.network.internalApi.port";
    let mut config = InternalConfig {
        address: listen::address(source, &HOSTS, port_key, membership.is_decided())?,
        advertised_host,
        advertised_port,
        contacts,
        expects_others,
        membership,
        refusal: None,
    };
    if has_sign_in(source, "zeebe.broker.gateway") {
        config.refusal = config.membership.refusal(Role::Broker);
    } else if !config.membership.is_decided() && listen::configured(source, &HOSTS)?.is_none() {
        config.refusal = unreachable(&config);
    }
    Ok(config)
}

/// Why other nodes cannot be expected to reach a port that is on loopback only by default.
fn unreachable(config: &InternalConfig) -> Option<String> {
    let is_local = |host: &str| ["127.0.0.1", "localhost"].contains(&host);
    let contacts = config.contacts.iter();
    let hosts = contacts.filter_map(|contact| Some(contact.rsplit_once(':')?.0));
    let reason = match hosts
        .chain([&*config.advertised_host])
        .find(|host| !is_local(host))
    {
        Some(host) => format!("the cluster uses the host {host}"),
        None if config.expects_others && config.contacts.is_empty() => {
            "this broker depends on standalone gateways".to_owned()
        }
        None => return None,
    };
    Some(format!(
        "The internal port requires no credentials, so it listens on 127.0.0.1 by default, but {reason}. Set {} to the address to listen on, such as 0.0.0.0, or protect the port with {}.",
        with_variable(HOSTS[1]),
        with_variable(SECRET[0])
    ))
}

/// Addresses of nodes, separated by commas; the default port may be left out.
pub(crate) fn contacts(source: &Source, key: &str) -> Result<Vec<String>, ConfigError> {
    let text = source.text(key)?;
    let mut contacts = Vec::new();
    for one in text.split(',').map(str::trim).filter(|one| !one.is_empty()) {
        let valid = match one.rsplit_once(':') {
            // An IPv6 address has its colons in brackets.
            _ if one.ends_with(']') => Some(format!("{one}:{INTERNAL_PORT}")),
            Some((host, port)) if !host.is_empty() && port.parse::<u16>().is_ok() => {
                Some(one.to_owned())
            }
            Some(_) => None,
            None => Some(format!("{one}:{INTERNAL_PORT}")),
        };
        contacts.push(valid.ok_or_else(|| {
            source.wrong(
                key,
                one,
                "addresses host:port, separated by commas, such as broker-0:26502,broker-1:26502",
            )
        })?);
    }
    Ok(contacts)
}
