//! The rest of a broker's cluster, as store ownership needs it.

use std::fmt::{self, Debug, Display};

use futures::future::BoxFuture;
use skep_admin::{Ownership, WriterStatus};

/// How `GetStoreKey` marks the token of a restored broker.
const RESTORED: &str = "+restored";

/// The key of a broker's log, or its token while it has no key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreKey {
    /// The key or the token.
    pub name: String,
    /// Whether it is the token of a restored broker.
    pub is_restored: bool,
}

impl StoreKey {
    /// Reads the answer to `GetStoreKey`.
    pub fn parse(answer: &str) -> StoreKey {
        let token = answer.strip_suffix(RESTORED);
        StoreKey {
            name: token.unwrap_or(answer).to_owned(),
            is_restored: token.is_some(),
        }
    }
}

/// The answer to `GetStoreKey`.
impl Display for StoreKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let suffix = if self.is_restored { RESTORED } else { "" };
        write!(f, "{}{suffix}", self.name)
    }
}

/// The other brokers of the cluster.
pub trait Peers: Debug + Send + Sync {
    /// For each one that answers, the key of its log, or its token if it has no key yet.
    fn store_keys(&self) -> BoxFuture<'_, Vec<StoreKey>>;

    /// For each one that answers, its status; `None` if its release has no writer sessions.
    fn writers(&self) -> BoxFuture<'_, Vec<Option<WriterStatus>>>;

    /// What is known without a request.
    fn view(&self) -> ClusterView;
}

/// A broker's view of its cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterView {
    /// The ids of the other brokers that are connected.
    pub connected: Vec<u32>,
    /// Whether the layout is certain, and has this broker.
    pub is_member: bool,
    /// Whether the data directory is new, and it is still open whether that is an empty start.
    pub is_unchecked: bool,
    /// Whether the broker leads a partition.
    pub leads: bool,
    /// Whether every partition has a leader.
    pub has_leaders: bool,
    /// The id of the timeline in the cluster record.
    pub timeline: Option<String>,
    /// The ownership state in the cluster record.
    pub ownership: Option<Ownership>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn store_key_has_the_text_of_the_previous_release() {
        for (answer, is_restored) in [("a1", false), ("a1+restored", true)] {
            let name = "a1".to_owned();
            let key = StoreKey { name, is_restored };
            assert_eq!(key.to_string(), answer);
            assert_eq!(StoreKey::parse(answer), key);
        }
    }
}
