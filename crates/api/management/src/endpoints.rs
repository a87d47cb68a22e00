//! The endpoints of the management API, and one table of the routes that brokers answer. What is
//! served, and what a standalone gateway has a broker answer, follow from it.

use std::sync::Arc;

use axum::routing::{MethodRouter, any, delete, get, patch, post};
use serde::{Deserialize, Serialize};
use skep_admin::Admin;

use crate::permissions::Rule;
use crate::responses::nothing;
use crate::{
    backups, changes, clock, cluster, exporters, exporting, health, in_place, members, partitions,
    purge, scaling, standby,
};

/// An endpoint, which operators expose or not.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Endpoint {
    /// Backups.
    Backups,
    /// Health probes.
    Health,
    /// Metrics.
    Prometheus,
    /// Status of partitions.
    Partitions,
    /// Pausing and resuming exporting.
    Exporting,
    /// Status and changes of single exporters.
    Exporters,
    /// Returning leaderships to the preferred brokers.
    Rebalance,
    /// The layout of the cluster, and its changes.
    Cluster,
    /// Log levels.
    Loggers,
    /// The partitions' clock.
    Clock,
    /// Open job streams.
    JobStreams,
}

impl Endpoint {
    /// Whether the REST API offers it to clients even if the management port does not include it.
    pub const fn is_for_clients(self) -> bool {
        matches!(self, Endpoint::Backups | Endpoint::Clock)
    }

    /// All of them.
    pub const ALL: [Endpoint; 11] = [
        Endpoint::Backups,
        Endpoint::Health,
        Endpoint::Prometheus,
        Endpoint::Partitions,
        Endpoint::Exporting,
        Endpoint::Exporters,
        Endpoint::Rebalance,
        Endpoint::Cluster,
        Endpoint::Loggers,
        Endpoint::Clock,
        Endpoint::JobStreams,
    ];

    /// The name by which `management.endpoints.web.exposure` knows it.
    pub const fn name(self) -> &'static str {
        match self {
            Endpoint::Backups => "backups",
            Endpoint::Health => "health",
            Endpoint::Prometheus => "prometheus",
            Endpoint::Partitions => "partitions",
            Endpoint::Exporting => "exporting",
            Endpoint::Exporters => "exporters",
            Endpoint::Rebalance => "rebalance",
            Endpoint::Cluster => "cluster",
            Endpoint::Loggers => "loggers",
            Endpoint::Clock => "clock",
            Endpoint::JobStreams => "jobstreams",
        }
    }
}

/// The endpoints that are exposed.
#[derive(Debug, Clone)]
pub struct Exposure(Vec<Endpoint>);

impl Exposure {
    /// Those that `is_exposed` says.
    pub fn of(is_exposed: impl Fn(Endpoint) -> bool) -> Exposure {
        let exposed = Endpoint::ALL.into_iter().filter(|one| is_exposed(*one));
        Exposure(exposed.collect())
    }

    /// Whether an endpoint is exposed.
    pub fn has(&self, endpoint: Endpoint) -> bool {
        self.0.contains(&endpoint)
    }
}

/// A route that brokers answer.
pub(crate) struct Route {
    pub path: &'static str,
    pub rule: Rule,
    pub endpoint: Endpoint,
    /// Whether a standalone gateway has a broker answer it. Otherwise it is about the broker asked.
    pub is_forwarded: bool,
    pub methods: fn() -> MethodRouter<Arc<dyn Admin>>,
}

impl Route {
    /// Whether it is served.
    pub fn is_exposed(&self, exposure: &Exposure) -> bool {
        exposure.has(self.endpoint)
    }

    /// Its handlers, bound to an admin service.
    pub fn handlers(&self, admin: Arc<dyn Admin>) -> MethodRouter {
        (self.methods)().with_state(admin)
    }

    /// The endpoint that a broker must expose to serve this route for a gateway. Below `/v2`, only
    /// the gateway's exposure counts, as for the REST API.
    pub fn required_of_broker(&self) -> Option<Endpoint> {
        (!self.path.starts_with("/v2/")).then_some(self.endpoint)
    }

    /// Whether a path and query belong to it.
    pub fn matches(&self, target: &str) -> bool {
        let path = target.split('?').next().unwrap_or_default();
        match self.path.split_once("/{") {
            Some((parent, _)) => path
                .strip_prefix(parent)
                .is_some_and(|rest| rest.starts_with('/')),
            None => path == self.path,
        }
    }
}

/// All routes that brokers answer.
pub(crate) const ROUTES: &[Route] = &[
    Route {
        path: "/actuator/backupStore/takeOver",
        rule: Rule::Restore,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || post(backups::take_store_over),
    },
    Route {
        path: "/actuator/backups",
        rule: Rule::Backups,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || get(backups::list).post(backups::take_by_body),
    },
    Route {
        path: "/actuator/backups/{id}",
        rule: Rule::Backups,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || {
            get(backups::show)
                .post(backups::take_by_path)
                .delete(backups::delete)
        },
    },
    Route {
        path: "/actuator/backupRuntime",
        rule: Rule::Backups,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || get(backups::list).post(backups::take_by_body),
    },
    Route {
        path: "/actuator/backupRuntime/state",
        rule: Rule::Backups,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || delete(backups::reset_state),
    },
    Route {
        path: "/actuator/backupRuntime/{id}",
        rule: Rule::Backups,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || get(backups::show_newer).delete(backups::delete),
    },
    Route {
        path: "/actuator/backupSchedule",
        rule: Rule::Backups,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || get(backups::schedule),
    },
    Route {
        path: "/actuator/backupRecovery",
        rule: Rule::Backups,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || get(backups::recovery),
    },
    Route {
        path: "/actuator/backupTimelines",
        rule: Rule::Backups,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || get(backups::timelines),
    },
    Route {
        path: "/v2/restore/preview",
        rule: Rule::Restore,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || post(in_place::preview),
    },
    Route {
        path: "/v2/mode",
        rule: Rule::Restore,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || patch(in_place::mode),
    },
    Route {
        path: "/v2/restore",
        rule: Rule::Restore,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || {
            get(in_place::progress)
                .post(in_place::start)
                .delete(in_place::cancel)
                .fallback(nothing)
        },
    },
    Route {
        path: "/v2/restore/kept",
        rule: Rule::Restore,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || get(in_place::previous).fallback(nothing),
    },
    Route {
        path: "/v2/restore/kept/{id}",
        rule: Rule::Restore,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || delete(in_place::discard).fallback(nothing),
    },
    Route {
        path: "/actuator/standby",
        rule: Rule::Backups,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || get(standby::status),
    },
    Route {
        path: "/actuator/standby/promote",
        rule: Rule::Standby,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || post(standby::change::<standby::PromoteBody>),
    },
    Route {
        path: "/actuator/standby/switchover",
        rule: Rule::Standby,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || post(standby::change::<standby::SwitchoverBody>),
    },
    Route {
        path: "/actuator/standby/rejoin",
        rule: Rule::Standby,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || post(standby::change::<standby::RejoinBody>),
    },
    Route {
        path: "/actuator/standby/diverged",
        rule: Rule::Standby,
        endpoint: Endpoint::Backups,
        is_forwarded: true,
        methods: || get(standby::diverged),
    },
    Route {
        path: "/actuator/partitions",
        rule: Rule::System,
        endpoint: Endpoint::Partitions,
        is_forwarded: false,
        methods: || get(health::partitions),
    },
    Route {
        path: "/actuator/partitions/{operation}",
        rule: Rule::System,
        endpoint: Endpoint::Partitions,
        is_forwarded: true,
        methods: || post(partitions::change),
    },
    Route {
        path: "/actuator/banning/{key}",
        rule: Rule::System,
        endpoint: Endpoint::Partitions,
        is_forwarded: true,
        methods: || any(partitions::refuse_banning),
    },
    Route {
        path: "/actuator/flowControl",
        rule: Rule::System,
        endpoint: Endpoint::Partitions,
        is_forwarded: true,
        methods: || any(partitions::refuse_flow_control),
    },
    Route {
        path: "/actuator/cluster",
        rule: Rule::Scaling,
        endpoint: Endpoint::Cluster,
        is_forwarded: true,
        methods: || get(cluster::cluster).patch(scaling::resize),
    },
    Route {
        path: "/actuator/cluster/brokers",
        rule: Rule::Scaling,
        endpoint: Endpoint::Cluster,
        is_forwarded: true,
        methods: || post(scaling::set_brokers),
    },
    Route {
        path: "/actuator/cluster/brokers/{id}",
        rule: Rule::Scaling,
        endpoint: Endpoint::Cluster,
        is_forwarded: true,
        methods: || post(scaling::change_broker).delete(scaling::change_broker),
    },
    Route {
        path: "/actuator/cluster/brokers/{id}/partitions/{partition}",
        rule: Rule::Scaling,
        endpoint: Endpoint::Cluster,
        is_forwarded: true,
        methods: || post(scaling::change_replica).delete(scaling::change_replica),
    },
    Route {
        path: "/actuator/cluster/routing-state",
        rule: Rule::Scaling,
        endpoint: Endpoint::Cluster,
        is_forwarded: true,
        methods: || any(scaling::refuse_routing),
    },
    Route {
        path: "/actuator/cluster/partitioning",
        rule: Rule::Scaling,
        endpoint: Endpoint::Cluster,
        is_forwarded: true,
        methods: || any(scaling::refuse_zones),
    },
    Route {
        path: "/actuator/cluster/zones/{id}",
        rule: Rule::Scaling,
        endpoint: Endpoint::Cluster,
        is_forwarded: true,
        methods: || any(scaling::refuse_zones),
    },
    Route {
        path: "/actuator/cluster/record",
        rule: Rule::System,
        endpoint: Endpoint::Cluster,
        is_forwarded: true,
        methods: || get(cluster::record),
    },
    Route {
        path: "/actuator/cluster/status",
        rule: Rule::System,
        endpoint: Endpoint::Cluster,
        is_forwarded: true,
        methods: || get(members::status),
    },
    Route {
        path: "/actuator/cluster/verdict",
        rule: Rule::System,
        endpoint: Endpoint::Cluster,
        is_forwarded: true,
        methods: || get(members::verdict),
    },
    Route {
        path: "/actuator/cluster/recover",
        rule: Rule::Standby,
        endpoint: Endpoint::Cluster,
        is_forwarded: true,
        methods: || post(members::recover),
    },
    Route {
        path: "/actuator/cluster/acceptEmptyStart",
        rule: Rule::Standby,
        endpoint: Endpoint::Cluster,
        is_forwarded: true,
        methods: || post(members::accept_empty_start),
    },
    Route {
        path: "/actuator/cluster/purge",
        rule: Rule::System,
        endpoint: Endpoint::Cluster,
        is_forwarded: true,
        methods: || post(purge::purge),
    },
    Route {
        path: "/actuator/cluster/changes",
        rule: Rule::System,
        endpoint: Endpoint::Cluster,
        is_forwarded: true,
        methods: || get(changes::list),
    },
    Route {
        path: "/actuator/cluster/changes/{id}",
        rule: Rule::Scaling,
        endpoint: Endpoint::Cluster,
        is_forwarded: true,
        methods: || get(changes::show).delete(scaling::cancel),
    },
    Route {
        path: "/actuator/rebalance",
        rule: Rule::System,
        endpoint: Endpoint::Rebalance,
        is_forwarded: true,
        methods: || post(cluster::rebalance),
    },
    Route {
        path: "/actuator/exporting/{operation}",
        rule: Rule::Exporting,
        endpoint: Endpoint::Exporting,
        is_forwarded: true,
        methods: || post(exporting::change),
    },
    Route {
        path: "/actuator/exporters",
        rule: Rule::System,
        endpoint: Endpoint::Exporters,
        is_forwarded: true,
        methods: || get(exporters::list),
    },
    Route {
        path: "/actuator/exporters/{*change}",
        // Not EXPORTER PAUSE: a pause loses no records, but disabling can.
        rule: Rule::System,
        endpoint: Endpoint::Exporters,
        is_forwarded: true,
        methods: || post(exporters::change).delete(exporters::change),
    },
    Route {
        path: "/actuator/clock",
        rule: Rule::System,
        endpoint: Endpoint::Clock,
        is_forwarded: true,
        methods: || get(clock::show).delete(clock::reset),
    },
    Route {
        path: "/actuator/clock/{change}",
        rule: Rule::System,
        endpoint: Endpoint::Clock,
        is_forwarded: true,
        methods: || post(clock::change),
    },
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn targets_belong_to_the_route_of_their_path() {
        let of = |target: &str| {
            let route = ROUTES.iter().find(|route| route.matches(target));
            route.map(|route| route.path)
        };
        assert_eq!(of("/actuator/backups?x=1"), Some("/actuator/backups"));
        assert_eq!(of("/actuator/backups/7*"), Some("/actuator/backups/{id}"));
        assert_eq!(of("/actuator/backupsOfOthers"), None);
        assert_eq!(of("/actuator/env"), None);
    }

    #[test]
    fn the_manual_has_every_route_and_endpoint() {
        let page = skep_reference::read("management-api.md");
        for route in ROUTES {
            let path = route.path.split('{').next().unwrap_or_default();
            assert!(
                page.contains(path),
                "docs/reference/management-api.md lacks {path}"
            );
        }
        for name in Endpoint::ALL.map(Endpoint::name) {
            let quoted = format!("`{name}`");
            assert!(
                page.contains(&quoted),
                "docs/reference/management-api.md lacks {quoted}"
            );
        }
    }
}
