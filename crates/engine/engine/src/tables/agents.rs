//! Agent instances, and what is needed to commit and deduplicate their history. The content of the
//! history is in the records only.
//!
//! **Invariants**
//! - Every key begins with the process instance, whose end removes the entry.
//! - All pending items of an element instance were reported under the lease of its [`Reporter`].

use prost::Message;
use skep_protocol::Key;
use skep_protocol::values::{AgentHistory, AgentInstance};
use skep_state::{Read, StateError, TableKey, Txn, Visit};

use super::{decode, delete, entries_with_prefix, prefix, put, read, scan};

/// An element instance that has reported for an agent.
#[derive(Clone, PartialEq, Message)]
pub struct Reporter {
    /// Key of the agent instance.
    #[prost(int64, tag = "1")]
    pub agent: i64,
    /// The lease of the last report.
    #[prost(string, tag = "2")]
    pub lease_token: String,
    /// Number of pending items.
    #[prost(uint32, tag = "3")]
    pub pending: u32,
}

/// The kinds of entries in [`prefix::AGENT_REPORTS`].
enum Kind {
    Reporter = 0,
    Pending = 1,
    ItemId = 2,
    FormerKey = 3,
}

/// The agents of the process instance with this key.
#[derive(Clone, Copy)]
pub struct Agents(pub Key);

impl Agents {
    fn table(self, table: u8) -> TableKey {
        TableKey::new(table).i64(self.0.0)
    }

    fn entry(self, kind: Kind, owner: i64) -> TableKey {
        self.table(prefix::AGENT_REPORTS)
            .u32(kind as u32)
            .i64(owner)
    }

    fn id_key(self, agent: i64, id: &str) -> TableKey {
        self.entry(Kind::ItemId, agent).text(id)
    }

    fn pending_key(self, item: &AgentHistory) -> TableKey {
        self.entry(Kind::Pending, item.element_instance_key)
            .i64(item.history_item_key)
    }

    /// The agent with this current or former key.
    pub fn get(self, state: &dyn Read, key: i64) -> Result<Option<AgentInstance>, StateError> {
        let key = read(state, &self.entry(Kind::FormerKey, key))?.unwrap_or(key);
        read(state, &self.table(prefix::AGENTS).i64(key))
    }

    /// All agents.
    pub fn all(self, state: &dyn Read) -> Result<Vec<AgentInstance>, StateError> {
        values(state, &self.table(prefix::AGENTS))
    }

    /// Stores a new or changed agent.
    pub fn set(self, txn: &mut dyn Txn, agent: &AgentInstance) {
        let key = agent.agent_instance_key;
        put(txn, &self.table(prefix::AGENTS).i64(key), agent);
        for former in &agent.former_keys {
            put(txn, &self.entry(Kind::FormerKey, *former), &key);
        }
    }

    /// What an element instance has reported, if anything.
    pub fn reporter(self, state: &dyn Read, element: i64) -> Result<Option<Reporter>, StateError> {
        read(state, &self.entry(Kind::Reporter, element))
    }

    /// Stores what an element instance has reported.
    pub fn set_reporter(self, txn: &mut dyn Txn, element: i64, reporter: &Reporter) {
        put(txn, &self.entry(Kind::Reporter, element), reporter);
    }

    /// The key of the pending or committed item with this id.
    pub fn item(self, state: &dyn Read, agent: i64, id: &str) -> Result<Option<i64>, StateError> {
        read(state, &self.id_key(agent, id))
    }

    /// Stores the key of the item with this id.
    pub fn set_item(self, txn: &mut dyn Txn, agent: i64, id: &str, key: i64) {
        put(txn, &self.id_key(agent, id), &key);
    }

    /// Stores the keys of a pending item.
    pub fn add_pending(self, txn: &mut dyn Txn, item: &AgentHistory) {
        put(txn, &self.pending_key(item), &item.reference());
    }

    /// Removes the pending items of an element instance. Ids of discarded items can be used again.
    pub fn take_pending(
        self,
        txn: &mut dyn Txn,
        element: i64,
        commit: bool,
    ) -> Result<Vec<AgentHistory>, StateError> {
        let items: Vec<AgentHistory> = values(txn, &self.entry(Kind::Pending, element))?;
        for item in &items {
            delete(txn, &self.pending_key(item));
            if !commit {
                delete(
                    txn,
                    &self.id_key(item.agent_instance_key, &item.history_item_id),
                );
            }
        }
        Ok(items)
    }

    /// Removes one pending item, and keeps its id.
    pub fn commit_one(
        self,
        txn: &mut dyn Txn,
        element: i64,
        item: i64,
    ) -> Result<Option<AgentHistory>, StateError> {
        let key = self.entry(Kind::Pending, element).i64(item);
        Ok(read(txn, &key)?.inspect(|_| delete(txn, &key)))
    }

    /// Removes the first agent.
    pub fn take_first(self, txn: &mut dyn Txn) -> Result<Option<AgentInstance>, StateError> {
        let table = self.table(prefix::AGENTS);
        let mut first: Option<AgentInstance> = None;
        scan(txn, &table, |key, value| {
            first = Some(decode(key, value)?);
            Ok(Visit::Stop)
        })?;
        Ok(first.inspect(|agent| delete(txn, &table.i64(agent.agent_instance_key))))
    }

    /// Removes up to `limit` other entries, and returns whether more may be left.
    pub fn clear_reports(self, txn: &mut dyn Txn, limit: usize) -> Result<bool, StateError> {
        let mut keys = Vec::new();
        scan(txn, &self.table(prefix::AGENT_REPORTS), |key, _| {
            keys.push(key.to_vec());
            Ok(if keys.len() < limit {
                Visit::Next
            } else {
                Visit::Stop
            })
        })?;
        keys.iter().for_each(|key| txn.delete(key));
        Ok(keys.len() == limit)
    }
}

fn values<V: Message + Default>(state: &dyn Read, prefix: &TableKey) -> Result<Vec<V>, StateError> {
    let found = entries_with_prefix(state, prefix, |_| ())?;
    Ok(found.into_iter().map(|((), value)| value).collect())
}
