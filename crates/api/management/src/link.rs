//! The connection to another node's admin service.

use std::time::Duration;

use futures::future::BoxFuture;
use serde::de::DeserializeOwned;
use skep_admin::{Access, Reply, RequestError};

/// Largest answer that is sent to another node.
pub const ANSWER_BYTES_MAX: usize = 8 << 20;

/// The message for a larger one.
pub const TOO_LONG: &str = "The answer is too long for a gateway to forward; ask a broker";

/// The envelope of a request between nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Asked {
    /// HTTP method.
    pub method: String,
    /// Path and query.
    pub target: String,
    /// The body.
    pub body: Vec<u8>,
}

/// The envelope of a response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answered {
    /// HTTP status.
    pub status: u16,
    /// JSON, or empty.
    pub body: Vec<u8>,
}

impl Answered {
    pub(crate) fn decode<T: DeserializeOwned>(&self) -> Reply<T> {
        serde_json::from_slice(&self.body).map_err(|error| {
            RequestError::Failed(format!("The broker's response cannot be read: {error}"))
        })
    }
}

/// Reaches a certain broker, or any.
pub trait Link: Send + Sync + 'static {
    /// Sends a request. `access` tells whether it may be repeated after a lost connection.
    /// The answer is awaited for at least `least_timeout`.
    fn send(
        &self,
        asked: Asked,
        access: Access,
        least_timeout: Duration,
    ) -> BoxFuture<'_, Reply<Answered>>;
}
