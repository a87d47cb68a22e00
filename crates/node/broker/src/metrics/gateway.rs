//! Metrics of an embedded or standalone gateway, under Zeebe's names.

use std::sync::Arc;

use antidote::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeLabelSet, NoLabelSet};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use skep_cluster::metrics::request_stats::RequestStats;
use skep_dispatch::{Role, Topology};
use skep_gateway::CallStats;

use crate::certificates::Certificates;
use crate::metrics::labels::register;
use crate::metrics::requests::RequestMetrics;
use crate::metrics::{certificates, exposition};

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Replica {
    partition: u32,
    broker: u32,
}

/// Zeebe's numbers for the roles of a replica.
const FOLLOWER: i64 = 0;
const LEADER: i64 = 3;

/// The gateway's view of the cluster.
#[derive(Clone)]
pub struct TopologyMetrics {
    roles: Family<Replica, Gauge>,
    site: Gauge,
}

impl TopologyMetrics {
    /// Registers the metrics, without any values yet.
    pub fn register(registry: &mut Registry) -> TopologyMetrics {
        let roles = Family::<Replica, Gauge>::default();
        registry.register(
            "zeebe_gateway_topology_partition_roles",
            "Roles of the replicas, as this gateway knows them: 0 follower, 3 leader",
            roles.clone(),
        );
        let help = "Role of the site: 0 primary, 1 fenced, 2 standby";
        let site = register(registry, "skep_standby_role", help);
        TopologyMetrics { roles, site }
    }

    /// Updates the metrics. Replicas that are no longer known, or have stopped, are removed.
    pub fn set(&self, topology: &Topology) {
        self.site.set(topology.site() as i64);
        self.roles.clear();
        for broker in topology.brokers() {
            for replica in &broker.partitions {
                let role = match replica.role {
                    Role::Leader => LEADER,
                    Role::Follower => FOLLOWER,
                    Role::Inactive => continue,
                };
                let label = Replica {
                    partition: replica.partition.0,
                    broker: broker.node.0,
                };
                self.roles.get_or_create(&label).set(role);
            }
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
#[allow(non_snake_case, reason = "as Zeebe spells it")]
struct Call {
    service: &'static str,
    method: &'static str,
    statusCode: &'static str,
}

/// Exposes the calls as a histogram; nothing is copied, and counting takes no lock.
#[derive(Debug)]
struct CallCollector(Arc<CallStats>);

impl Collector for CallCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let mut family = encoder.encode_descriptor(
            "grpc_server_processing_duration_seconds",
            "Seconds until a call was answered, or its first answer was sent",
            None,
            MetricType::Histogram,
        )?;
        for seen in self.0.seen() {
            let labels = Call {
                service: "gateway_protocol.Gateway",
                method: seen.method,
                statusCode: seen.status,
            };
            let mut metric = family.encode_family(&labels)?;
            let took = &seen.took;
            metric.encode_histogram::<NoLabelSet>(took.seconds, took.count, &took.buckets, None)?;
        }
        Ok(())
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct RestRequest {
    method: &'static str,
    uri: String,
    status: u16,
}

/// The same for requests of the REST API.
#[derive(Debug)]
struct RestCollector(Arc<CallStats>);

impl Collector for RestCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let mut family = encoder.encode_descriptor(
            "http_server_requests_seconds",
            "Seconds until a request of the REST API was answered",
            None,
            MetricType::Histogram,
        )?;
        for seen in self.0.requests_seen() {
            let labels = RestRequest {
                method: seen.method,
                uri: seen.path,
                status: seen.status,
            };
            let mut metric = family.encode_family(&labels)?;
            let took = &seen.took;
            metric.encode_histogram::<NoLabelSet>(took.seconds, took.count, &took.buckets, None)?;
        }
        Ok(())
    }
}

/// Exposes the refusals of the tenants' rate limits.
#[derive(Debug)]
struct RateLimitCollector(Arc<CallStats>);

impl Collector for RateLimitCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let mut family = encoder.encode_descriptor(
            "skep_gateway_tenant_rate_limited",
            "Requests that were refused by the rate limit of their tenant",
            None,
            MetricType::Counter,
        )?;
        for (tenant, count) in self.0.rate_limited() {
            let labels = [("tenant", tenant.id())];
            let mut metric = family.encode_family(&labels)?;
            metric.encode_counter::<NoLabelSet, _, u64>(&count, None)?;
        }
        Ok(())
    }
}

/// Exposes the activations that have skipped jobs.
#[derive(Debug)]
struct SkipCollector(Arc<CallStats>);

impl Collector for SkipCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let mut metric = encoder.encode_descriptor(
            "skep_gateway_job_skips",
            "Activations on a partition that skipped jobs for lack of a permission",
            None,
            MetricType::Counter,
        )?;
        metric.encode_counter::<NoLabelSet, _, u64>(&self.0.skipping_activations(), None)
    }
}

/// Registers the calls of a gateway, which counts them in the returned value.
pub fn register_calls(registry: &mut Registry) -> Arc<CallStats> {
    let calls = Arc::new(CallStats::default());
    registry.register_collector(Box::new(CallCollector(Arc::clone(&calls))));
    registry.register_collector(Box::new(RateLimitCollector(Arc::clone(&calls))));
    registry.register_collector(Box::new(RestCollector(Arc::clone(&calls))));
    registry.register_collector(Box::new(SkipCollector(Arc::clone(&calls))));
    calls
}

/// All metrics of a standalone gateway.
pub struct GatewayMetrics {
    registry: Mutex<Registry>,
    topology: TopologyMetrics,
    requests: RequestMetrics,
    /// The calls of clients.
    pub calls: Arc<CallStats>,
}

impl GatewayMetrics {
    /// Registers all metrics, without any values yet. A standby broker adds its own.
    pub fn new(
        certificates: &Arc<Certificates>,
        more: Option<Box<dyn Collector>>,
    ) -> GatewayMetrics {
        let mut registry = Registry::default();
        if let Some(more) = more {
            registry.register_collector(more);
        }
        let topology = TopologyMetrics::register(&mut registry);
        let requests = RequestMetrics::register(&mut registry);
        certificates::register(&mut registry, certificates);
        GatewayMetrics {
            topology,
            requests,
            calls: register_calls(&mut registry),
            registry: Mutex::new(registry),
        }
    }

    /// The text that Prometheus scrapes.
    pub fn render(&self, topology: &Topology, requests: &RequestStats) -> String {
        // The lock is held meanwhile, because some values are cleared and set again.
        let registry = self.registry.lock();
        self.topology.set(topology);
        self.requests.set(requests);
        exposition::text(&registry)
    }
}
