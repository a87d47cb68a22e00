//! Carries the messages about the layout and its changes.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use skep_protocol::NodeId;
use skep_transport::{Shape, Transport};

use super::{NodeHandler, Peers};

/// Answers the broker that plans or executes a change.
pub trait Surveyed: Send + Sync {
    /// `None` if the request is malformed.
    fn answer_survey(
        self: Arc<Self>,
        request: &[u8],
    ) -> Option<BoxFuture<'static, Result<Bytes, String>>>;
}

impl Peers {
    pub(crate) fn set_shape(&self, shape: Shape) {
        self.transport.get().inspect(|it| it.set_shape(shape));
    }

    /// The nodes that were found at contact points.
    pub(crate) fn contacted(&self) -> BTreeSet<NodeId> {
        self.transport
            .get()
            .map(Transport::contacted)
            .unwrap_or_default()
    }

    /// Whether each contact point has been dialled once.
    pub(crate) fn has_tried_contacts(&self) -> bool {
        self.transport
            .get()
            .is_some_and(Transport::has_tried_contacts)
    }
}

impl NodeHandler {
    pub(super) fn is_member(&self, broker: NodeId) -> bool {
        self.nodes
            .upgrade()
            .is_some_and(|it| it.layouts.is_member(broker))
    }
}
