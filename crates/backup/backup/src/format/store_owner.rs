//! The owner of a backup store, as recorded in the store and beside a broker's data.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::format::document;
use crate::format::document::Format;

const FORMAT: Format = Format {
    name: "skep-backup-store-owner",
    version: 1,
};

/// The cluster that owns a store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreOwner {
    /// The name of the cluster.
    pub cluster: String,
    /// The key that identifies the cluster to its brokers.
    pub key: String,
    /// Host and data directory of the broker that took ownership.
    pub place: String,
    /// The revision of the history that made it the owner; missing in documents of earlier releases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<u32>,
}

impl StoreOwner {
    pub(crate) const FORMAT: Format = FORMAT;

    /// The path of the document in the store.
    pub const PATH: &str = "owner.json";

    /// The `revision` beside the data of a cluster that was promoted without the store, until the
    /// history has its timeline.
    pub const UNRECORDED: Option<u32> = Some(0);

    /// Encodes the document.
    pub fn encode(&self) -> Bytes {
        document::encode(FORMAT, self)
    }

    /// Decodes the document; `None` if it is damaged or of a newer version.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        document::decode(FORMAT, bytes).ok()
    }
}
