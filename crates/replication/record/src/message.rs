//! The one exchange between brokers: `docs/internals/formats/cluster-record.md`.

use serde::{Deserialize, Serialize};

use crate::acceptor::{Step, Vote};
use crate::{ClusterRecord, Switches};

/// The sender's state, which every message carries.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Summary {
    pub directory: Option<String>,
    pub record: Option<ClusterRecord>,
    pub switches: Switches,
}

/// A request to another broker.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Request {
    pub(crate) sender: Summary,
    /// Asks for a vote on the version after the sender's.
    pub(crate) step: Option<Step>,
}

/// The response to a [`Request`].
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Response {
    pub(crate) sender: Summary,
    /// Whether the sender's state is durable.
    pub(crate) is_stored: bool,
    /// `None` if the sender does not vote on that version, or could not store its vote.
    pub(crate) vote: Option<Vote>,
}
