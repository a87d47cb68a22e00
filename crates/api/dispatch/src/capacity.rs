//! The memory and the connections that the clients of a node may take.

use std::sync::Arc;

use skep_system::memory::{Budget, Pool};
use skep_system::process::open_files_max;
use tokio::sync::Semaphore;

use crate::limits::REST_CONNECTIONS_MAX;

/// What the servers of a node share.
#[derive(Debug)]
pub struct Capacity {
    /// Memory for requests, from their first byte until their answer.
    pub memory: Arc<Pool>,
    /// The connections of the REST port.
    pub rest_connections: usize,
    /// Those that long polls may hold. The rest serves the requests that would end their wait.
    pub rest_polls: Semaphore,
}

impl Capacity {
    /// What a budget and the process's limit of open files allow.
    pub fn new(budget: Budget) -> Arc<Capacity> {
        let files = usize::try_from(open_files_max() / 4 * 3).unwrap_or(usize::MAX);
        let rest_connections = REST_CONNECTIONS_MAX.min(files).min(budget.connections());
        Arc::new(Capacity {
            memory: budget.client_pool(),
            rest_connections,
            rest_polls: Semaphore::new(rest_connections / 8 * 7),
        })
    }
}
