//! What every node reports about its own process.

/// The broker or standalone gateway behind the API.
pub trait Node: Send + Sync + 'static {
    /// The node's health.
    fn health(&self) -> Health;

    /// Whether a load balancer should send clients here: the site accepts commands, and the backup
    /// store is not known to be another cluster's.
    fn is_active(&self) -> bool;

    /// What is wrong at present.
    fn conditions(&self) -> Vec<skep_admin::conditions::Condition>;

    /// Why stopping this node would leave a partition without a quorum.
    fn stop_obstacles(&self) -> Vec<String> {
        Vec::new()
    }

    /// The job streams that are open at its gateway.
    fn job_streams(&self) -> Vec<serde_json::Value> {
        Vec::new()
    }

    /// Metrics in Prometheus' text format.
    fn metrics(&self) -> String;
}

/// Health of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Health {
    /// Whether everything has started.
    pub started: bool,
    /// Whether it has listened for longer than elections take, so that a restart would not help.
    pub is_past_elections: bool,
    /// Whether it accepts requests.
    pub ready: bool,
    /// Whether no part of it has failed permanently.
    pub alive: bool,
}
