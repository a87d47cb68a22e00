//! Carries the messages of the cluster record.

use bytes::Bytes;
use futures::future::BoxFuture;
use skep_protocol::NodeId;
use skep_record::limits::REQUEST_TIMEOUT;
use skep_transport::GATEWAY_MIN;

use super::{NEWS, NodeHandler, Peers};
use crate::record::wire;

impl Peers {
    pub(crate) async fn ask_record(&self, node: NodeId, request: Bytes) -> Option<Bytes> {
        let transport = self.transport.get()?;
        transport
            .request(node, NEWS, request, REQUEST_TIMEOUT)
            .await
            .ok()
    }

    pub(crate) fn disconnect(&self, node: NodeId) {
        if let Some(transport) = self.transport.get() {
            transport.disconnect(node);
        }
    }

    /// Never returns on a broker that has met its twin. If both restarted for a change of role, the
    /// copy could take the place of its original.
    pub async fn may_restart(&self) {
        if self.transport.get().is_some_and(|it| it.has_withdrawn()) {
            std::future::pending().await
        }
    }
}

impl NodeHandler {
    pub(super) fn answer_record(
        &self,
        from: NodeId,
        payload: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, String>> {
        let register = self
            .local
            .role
            .record()
            .cloned()
            .filter(|_| from < GATEWAY_MIN);
        Box::pin(async move {
            let register = register.ok_or("only brokers of a primary replicate the record")?;
            wire::answer(&register, &payload)
                .await
                .map_err(|error| error.to_string())
        })
    }
}
