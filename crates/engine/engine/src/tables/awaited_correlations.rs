//! Requests that wait until a message is correlated, by the message's key.
//!
//! **Invariant**: a request is here while its message is queued, or in flight to at least one
//! process instance. The first instance that accepts it ends the wait.

use prost::Message;
use skep_protocol::{Key, RequestId, values};
use skep_state::{Read, StateError, TableKey, Txn};

use super::{delete as delete_value, insert, prefix, put, read};

/// A waiting request.
#[derive(Clone, PartialEq, Message)]
pub struct AwaitedCorrelation {
    /// The gateway's random number.
    #[prost(fixed64, tag = "1")]
    pub gateway: u64,
    /// Number of the request; 0 if nobody waits.
    #[prost(uint64, tag = "2")]
    pub request: u64,
    /// The message, for another instance if one refuses it.
    #[prost(message, required, tag = "3")]
    pub message: values::Message,
    /// Number of process instances to which the message is in flight.
    #[prost(uint32, tag = "4")]
    pub in_flight: u32,
}

impl AwaitedCorrelation {
    /// The id of the request, if somebody waits.
    pub fn request_id(&self) -> Option<RequestId> {
        (self.request != 0).then_some(RequestId {
            gateway: self.gateway,
            request: self.request,
        })
    }
}

fn key(message: Key) -> TableKey {
    TableKey::new(prefix::AWAITED_CORRELATIONS).i64(message.0)
}

/// The request that waits for a message.
pub fn get(state: &dyn Read, message: Key) -> Result<Option<AwaitedCorrelation>, StateError> {
    read(state, &key(message))
}

/// Stores the request that waits for a new message.
pub(crate) fn create(txn: &mut dyn Txn, message: Key, awaited: &AwaitedCorrelation) {
    insert(txn, &key(message), awaited);
}

/// Stores a changed request.
pub(crate) fn set(txn: &mut dyn Txn, message: Key, awaited: &AwaitedCorrelation) {
    put(txn, &key(message), awaited);
}

/// Removes the request.
pub(crate) fn delete(txn: &mut dyn Txn, message: Key) {
    delete_value(txn, &key(message));
}
