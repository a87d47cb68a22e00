//! What the connections need of the module that compares the brokers' data.

use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use skep_protocol::NodeId;
use skep_transport::Identity;

/// Exchanges reports with other brokers.
pub trait Reporter: Send + Sync {
    /// This broker's encoded report.
    fn introduction(&self) -> Bytes;

    /// Executes a request of a connected broker; `None` if it is malformed.
    fn serve(self: Arc<Self>, request: &[u8]) -> Option<BoxFuture<'static, Result<Bytes, String>>>;

    /// Forgets the report of a broker whose connection has ended: it may return with other data.
    fn forget(&self, broker: NodeId);

    /// Notes a refused broker of this cluster's name and shape.
    fn meet(&self, peer: &Identity, reason: &str, introduction: &[u8]);
}
