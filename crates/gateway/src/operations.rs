//! The gateway's access to the admin service of the brokers.

use std::fmt::Debug;
use std::sync::Arc;

use skep_admin::Admin;
use skep_protocol::NodeId;

/// The operators' side of the cluster's brokers.
pub trait Operations: Debug + Send + Sync + 'static {
    /// The admin service of one broker, or of any if it does not matter which.
    fn admin(&self, broker: Option<NodeId>) -> Arc<dyn Admin>;
}
