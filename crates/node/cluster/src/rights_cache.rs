//! Carries callers' rights between nodes. A request names them by their hash, and is repeated with
//! them if the receiver does not have them. So its cost does not depend on their size.
//!
//! **Invariant**: a request with rights is never executed without them. Evicting is always safe.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::{Arc, LazyLock, Weak};

use antidote::Mutex;
use bytes::Bytes;
use skep_protocol::DecodeError;
use skep_protocol::access::Rights;
use skep_protocol::node_message::{CheckedRequest, NodeAnswer, NodeRefusal, NodeRequest};

/// Encoded bytes of rights at which a cache is cleared. Decoded, they take several times as much.
const CACHED_BYTES_MAX: usize = 16 << 20;

/// What an entry counts for besides its encoded rights.
const ENTRY_BYTES: usize = 512;

/// Rights up to this size are always sent, which is cheaper than a second round trip.
const INLINE_BYTES_MAX: usize = 256;

/// The answer that asks for a request's rights.
pub(crate) static UNKNOWN_RIGHTS: LazyLock<Bytes> = LazyLock::new(|| {
    let answer = NodeAnswer::Refusal(NodeRefusal::UnknownRights, String::new());
    answer.encode().into()
});

/// The rights that this node has sent and received.
#[derive(Default)]
pub(crate) struct RightsCache {
    /// By address.
    sent: Cache<usize, Encoded>,
    /// By hash.
    received: Cache<[u8; 32], Rights>,
}

struct Encoded {
    /// Keeps the address from being reused.
    _rights: Weak<Rights>,
    digest: [u8; 32],
    bytes: Vec<u8>,
}

/// Entries with their total size.
struct Cache<K, V>(Mutex<(HashMap<K, Arc<V>>, usize)>);

impl<K, V> Default for Cache<K, V> {
    fn default() -> Self {
        Cache(Mutex::default())
    }
}

impl<K: Hash + Eq, V> Cache<K, V> {
    fn get(&self, key: &K) -> Option<Arc<V>> {
        let (entries, _) = &*self.0.lock();
        entries.get(key).cloned()
    }

    fn insert(&self, key: K, bytes: usize, value: V) -> Arc<V> {
        let (entries, total) = &mut *self.0.lock();
        if *total >= CACHED_BYTES_MAX {
            entries.clear();
            *total = 0;
        }
        *total += bytes + ENTRY_BYTES;
        Arc::clone(entries.entry(key).or_insert_with(|| Arc::new(value)))
    }
}

impl RightsCache {
    /// Adds rights to an encoded request. Large ones are only named, unless it `is_repeated`.
    pub fn attach(&self, request: &[u8], rights: &Arc<Rights>, is_repeated: bool) -> Vec<u8> {
        let address = Arc::as_ptr(rights).addr();
        let encoded = self.sent.get(&address).unwrap_or_else(|| {
            let bytes = rights.encode();
            let encoded = Encoded {
                _rights: Arc::downgrade(rights),
                digest: blake3::hash(&bytes).into(),
                bytes,
            };
            self.sent.insert(address, encoded.bytes.len(), encoded)
        });
        let is_inline = is_repeated || encoded.bytes.len() <= INLINE_BYTES_MAX;
        let checked = CheckedRequest {
            digest: encoded.digest,
            rights: if is_inline { &encoded.bytes } else { &[] },
            request,
        };
        checked.encode()
    }

    /// Decodes any request; `None` if it names rights that are not cached.
    pub fn decode(&self, bytes: &[u8]) -> Result<Option<NodeRequest>, DecodeError> {
        let Some(checked) = CheckedRequest::decode(bytes)? else {
            return NodeRequest::decode(bytes).map(Some);
        };
        let rights = match (self.received.get(&checked.digest), checked.rights) {
            (Some(rights), _) => rights,
            (None, []) => return Ok(None),
            (None, bytes) => self.received.insert(
                blake3::hash(bytes).into(),
                bytes.len(),
                Rights::decode(bytes)?,
            ),
        };
        checked.limited_to(rights).map(Some)
    }
}

#[cfg(test)]
mod tests {
    use skep_protocol::access::IdSet;
    use skep_protocol::node_message::encode_execute;
    use skep_protocol::{Command, JobIntent, Key, PartitionId, values};

    use super::*;

    #[test]
    fn large_rights_are_sent_once() {
        let ids = |count| IdSet::Only((0..count).map(|id| format!("id-{id}")).collect());
        let rights = Arc::new(Rights::for_jobs(ids(1_000), ids(10_000)));
        let command = Command::new(Key(1), JobIntent::Complete, values::Job::default());
        let request = encode_execute(PartitionId(1), &command);
        let (sender, receiver) = (RightsCache::default(), RightsCache::default());
        let named = sender.attach(&request, &rights, false);
        assert_eq!(named.len(), request.len() + 36);
        assert_eq!(receiver.decode(&named), Ok(None));
        for bytes in [sender.attach(&request, &rights, true), named] {
            assert_eq!(
                receiver.decode(&bytes).unwrap().unwrap().rights(),
                Some(&rights)
            );
        }
    }
}
