//! A broker's configuration.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use skep_protocol::Key;
use skep_protocol::trace::Sampler;
use skep_system::memory::Budget;

use crate::authentication::has_sign_in;
use crate::http::{self, ManagementConfig, RestConfig};
use crate::limits::FORMER_KEY_COUNTER_MAX;
use crate::tls::{TlsConfig, TlsKeys};
use crate::{
    AuthenticationConfig, BackupConfig, ChecksConfig, ClusterConfig, ConfigError, ExporterConfig,
    ExportingConfig, FlowControlConfig, GlobalListenerConfig, IndexConfig, SecretStoreConfig,
    SecurityConfig, Source, StandbyConfig, listen, units,
};

/// All settings of a broker. A restore uses the same.
#[derive(Debug, Clone)]
pub struct BrokerConfig {
    /// Id of this broker.
    pub node_id: u32,
    /// The cluster that it belongs to.
    pub cluster: ClusterConfig,
    /// Name of the cluster.
    pub cluster_name: String,
    /// Host that the topology shows to clients.
    pub advertised_host: String,
    /// Data directory and log.
    pub data: DataConfig,
    /// The settings that the cluster records, as far as this configuration names them.
    pub settings: skep_protocol::values::Settings,
    /// Whether clients may set the partitions' clock.
    pub controls_clock: bool,
    /// Whether the record JOB COMPLETED has the variables of the worker.
    pub variables_in_job_completed: bool,
    /// Steps after which an expression fails, unless the cluster has recorded a limit.
    pub expression_steps_max: u64,
    /// Limits for the load on each partition.
    pub flow_control: FlowControlConfig,
    /// The memory of the node.
    pub memory: Budget,
    /// Whether leaderships are balanced without a request.
    pub auto_rebalance: bool,
    /// Elements that an instance may activate without waiting.
    pub steps_without_wait_max: u64,
    /// Backups.
    pub backup: BackupConfig,
    /// The standby cluster.
    pub standby: StandbyConfig,
    /// Exporters, in order of their ids.
    pub exporters: Vec<ExporterConfig>,
    /// What happens when one of them falls behind.
    pub exporting: ExportingConfig,
    /// Listeners of all user tasks.
    pub global_listeners: Vec<GlobalListenerConfig>,
    /// The index of what runs and has run; `None` if disabled.
    pub index: Option<IndexConfig>,
    /// The embedded gateway; `None` if disabled.
    pub gateway: Option<GatewayListenConfig>,
    /// Its access checks, which it also requires of standalone gateways.
    pub checks: ChecksConfig,
    /// The management API.
    pub management: ManagementConfig,
    /// Whether it is the result of [`BrokerConfig::into_drill`].
    pub is_drill: bool,
    /// Whether a drill's data may become ordinary data.
    pub accepts_drill_data: bool,
}

/// Data directory and log.
#[derive(Debug, Clone)]
pub struct DataConfig {
    /// Directory of the log and the state.
    pub directory: PathBuf,
    /// Size of a log segment.
    pub log_segment_bytes: u64,
    /// Free disk space below which commands are refused.
    pub free_space_bytes: u64,
    /// The counter of a former cluster's key, above which all partitions count; 0 without one.
    pub keys_above: u64,
}

/// Settings of a gateway for its clients.
#[derive(Debug, Clone)]
pub struct GatewayListenConfig {
    /// Address to listen on.
    pub address: SocketAddr,
    /// Size of the largest message.
    pub max_message_bytes: usize,
    /// Timeout of a request.
    pub request_timeout: Duration,
    /// Long polling for jobs.
    pub long_polling: LongPolling,
    /// Unfinished jobs that a new job stream may hold; 0 derives the number from the job timeout.
    pub initial_stream_window: usize,
    /// Its certificate; `None` without TLS.
    pub tls: Option<TlsConfig>,
    /// How clients authenticate, for gRPC and REST; `None` if they need not.
    pub authentication: Option<AuthenticationConfig>,
    /// Authorizations and tenants.
    pub security: SecurityConfig,
    /// Document directory of an earlier release; `None` if there is none.
    pub documents: Option<PathBuf>,
    /// Size of the largest document.
    pub max_document_bytes: u64,
    /// Whether tenants need the content hash of a document that has no tenant.
    pub unowned_documents_need_hash: bool,
    /// Where the secrets of jobs are.
    pub secrets: SecretStoreConfig,
    /// The REST API; `None` if disabled.
    pub rest: Option<RestConfig>,
}

/// Long polling for jobs.
#[derive(Debug, Clone, Copy)]
pub struct LongPolling {
    /// Whether requests wait for jobs.
    pub enabled: bool,
    /// How long a request waits if it does not say so itself.
    pub timeout: Duration,
    /// How often a waiting request looks for jobs although none were announced.
    pub probe_timeout: Duration,
    /// How often a request looks for jobs in vain before it waits for an announcement.
    pub min_empty_responses: u32,
}

impl GatewayListenConfig {
    /// Whether the port of the MCP servers uses TLS; `None` if they are off.
    pub fn mcp_has_tls(&self) -> Option<bool> {
        let rest = self.rest.as_ref().filter(|rest| rest.mcp)?;
        Some(rest.tls.is_some())
    }
}

impl BrokerConfig {
    /// Reads and checks all settings.
    pub fn from_source(source: &Source) -> Result<BrokerConfig, ConfigError> {
        let source = &source.of_program("broker")?;
        source.check_protection()?;
        source.check_near_misses()?;
        let (cluster, node_id) = ClusterConfig::from_source(source)?;
        let directory: PathBuf = source.text("zeebe.broker.data.directory")?.into();
        let index = IndexConfig::from_source(source, &directory)?;
        let mut gateway = gateway(source)?;
        if let Some(gateway) = &mut gateway {
            let documents = source.optional_text("zeebe.broker.documents.directory")?;
            // A document has to be readable at every gateway. A broker that is added to a single
            // one may have its configuration, but never its id.
            let is_single = cluster.configured.size() == 1 && node_id == 0;
            let own = is_single.then(|| directory.join("documents"));
            gateway.documents = documents.map(PathBuf::from).or(own);
        }
        let backup = BackupConfig::from_source(source)?;
        let exporters = ExporterConfig::from_source(source)?;
        if index.is_none() {
            crate::index::check_not_needed(&exporters)?;
        }
        let below = "zeebe.broker.gateway";
        let management = http::management(source, gateway.as_mut(), has_sign_in(source, below))?;
        let membership = cluster.internal.as_ref().map(|it| &it.membership);
        let checks =
            ChecksConfig::from_source(source, below, gateway.as_ref(), &management, membership)?;
        let config = BrokerConfig {
            node_id,
            cluster,
            cluster_name: source.text("zeebe.broker.cluster.clusterName")?,
            advertised_host: source.text("zeebe.broker.network.advertisedHost")?,
            data: DataConfig {
                directory,
                log_segment_bytes: segment_bytes(source)?,
                free_space_bytes: source.bytes("zeebe.broker.data.disk.freeSpace.processing")?,
                keys_above: keys_above(source)?,
            },
            settings: crate::settings::given(source)?,
            controls_clock: source.boolean("zeebe.clock.controlled")?,
            variables_in_job_completed: source
                .boolean("camunda.processing.engine.job.includeVariablesInJobCompletedEvent")?,
            expression_steps_max: crate::expressions::steps_max(source)?
                .unwrap_or(crate::expressions::STEPS_DEFAULT),
            flow_control: FlowControlConfig::from_source(source)?,
            memory: crate::flow_control::memory_budget(source)?,
            auto_rebalance: source.boolean("zeebe.broker.cluster.autoRebalance")?,
            steps_without_wait_max: source.number(
                "zeebe.broker.processing.maxStepsWithoutWait",
                100,
                u64::MAX >> 1,
            )?,
            standby: StandbyConfig::from_source(source, &backup)?,
            backup,
            exporters,
            exporting: ExportingConfig::from_source(source)?,
            global_listeners: GlobalListenerConfig::from_source(source)?,
            index,
            checks,
            management,
            gateway,
            is_drill: false,
            accepts_drill_data: source.boolean("zeebe.broker.acceptDrillData")?,
        };
        Ok(match source.boolean("zeebe.broker.drill")? {
            true => config.into_drill(),
            false => config,
        })
    }

    /// Chooses the process instances to trace; `None` if tracing is off.
    pub fn sampler(&self) -> Option<Sampler> {
        self.exporters.iter().find_map(|one| match &one.kind {
            crate::ExporterKind::Traces(traces) => Some(traces.sampler),
            _ => None,
        })
    }

    /// The present number of partitions.
    pub fn partitions_count(&self) -> u32 {
        self.cluster.layout().partition_count()
    }

    /// The number of partitions with a replica on this broker, but at least one.
    pub fn local_partitions(&self) -> usize {
        self.cluster
            .layout()
            .partitions_of(self.node_id)
            .len()
            .max(1)
    }

    /// Removes everything by which a broker writes outside of its data directory. The settings of
    /// the backup store remain for restores, which open it read-only.
    #[must_use]
    pub fn into_drill(mut self) -> BrokerConfig {
        self.is_drill = true;
        self.backup.enabled = false;
        self.backup.continuous = None;
        self.backup.keeper.schedule = None;
        self.standby = StandbyConfig::default();
        self.exporters.clear();
        let data = &self.data.directory;
        let is_outside = |path: &Path| {
            !path
                .strip_prefix(data)
                .is_ok_and(|rest| rest.iter().all(|part| part != ".."))
        };
        if let Some(index) = self.index.as_mut().filter(|it| is_outside(&it.directory)) {
            index.directory = data.join("index");
        }
        if let Some(gateway) = &mut self.gateway {
            gateway.documents.take_if(|path| is_outside(path));
        }
        self
    }
}

fn keys_above(source: &Source) -> Result<u64, ConfigError> {
    let key = "zeebe.broker.data.keysAbove";
    let Some(text) = source.optional_text(key)? else {
        return Ok(0);
    };
    let Some(former) = units::integer(&text).map(Key) else {
        let expected = "a key of the former cluster: a whole number that is not negative, such as 2251799813685249";
        return Err(source.wrong(key, &text, expected));
    };
    let counter = former.counter();
    if counter > FORMER_KEY_COUNTER_MAX {
        let expected = format!(
            "a key whose counter (the key modulo 2^51) is at most {FORMER_KEY_COUNTER_MAX}, so that enough keys are left. Its counter is {counter}: take a key that the former cluster has generated, and add only a margin"
        );
        return Err(source.wrong(key, &text, &expected));
    }
    Ok(counter)
}

fn segment_bytes(source: &Source) -> Result<u64, ConfigError> {
    let key = "zeebe.broker.data.logSegmentSize";
    let bytes = source.bytes(key)?;
    if !((8 << 20)..=(1 << 30)).contains(&bytes) {
        return Err(source.wrong(key, &source.text(key)?, "from 8MB to 1GB"));
    }
    Ok(bytes)
}

fn gateway(source: &Source) -> Result<Option<GatewayListenConfig>, ConfigError> {
    if !source.boolean("zeebe.broker.gateway.enable")? {
        return Ok(None);
    }
    let hosts = [
        "zeebe.broker.gateway.network.host",
        "zeebe.broker.network.host",
    ];
    gateway_at(
        source,
        "zeebe.broker.gateway",
        "zeebe.broker.documents",
        &hosts,
    )
    .map(Some)
}

/// Reads the settings of the gateway whose keys begin with `keys`, or with `documents`.
pub(crate) fn gateway_at(
    source: &Source,
    keys: &str,
    documents: &str,
    host_keys: &[&str],
) -> Result<GatewayListenConfig, ConfigError> {
    let key = |name: &str| format!("{keys}.{name}");
    let max_message_bytes = crate::message_size::read(source, &key("network.maxMessageSize"))?;
    let size_key = &format!("{documents}.maxSize");
    let max_document_bytes = source.bytes(size_key)?;
    if !((1 << 10)..=(16 << 30)).contains(&max_document_bytes) {
        return Err(source.wrong(size_key, &source.text(size_key)?, "from 1KB to 16GB"));
    }
    let authentication = AuthenticationConfig::from_source(source, keys)?;
    let has_sign_in = authentication.is_some();
    let tls = TlsConfig::from_source(source, &TlsKeys::of_zeebe(keys))?;
    let is_protected = has_sign_in || tls.as_ref().is_some_and(TlsConfig::is_mutual);
    Ok(GatewayListenConfig {
        address: listen::address(source, host_keys, &key("network.port"), is_protected)?,
        max_message_bytes,
        request_timeout: source.duration(&key("cluster.requestTimeout"))?,
        initial_stream_window: source.number(&key("jobStream.initialWindow"), 0, 10_000)? as usize,
        long_polling: LongPolling {
            enabled: source.boolean(&key("longPolling.enabled"))?,
            timeout: source.duration(&key("longPolling.timeout"))?,
            probe_timeout: source.duration(&key("longPolling.probeTimeout"))?,
            min_empty_responses: source.number(&key("longPolling.minEmptyResponses"), 1, 1000)?
                as u32,
        },
        tls,
        security: SecurityConfig::from_source(source, keys, authentication.as_ref())?,
        authentication,
        documents: None,
        max_document_bytes,
        unowned_documents_need_hash: source
            .boolean(&format!("{documents}.requireHashWithoutTenant"))?,
        secrets: SecretStoreConfig::from_source(source)?,
        rest: http::rest(source, has_sign_in)?,
    })
}
