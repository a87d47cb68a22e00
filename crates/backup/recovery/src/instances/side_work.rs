//! The starts, messages and documents of a side timeline, and which of them the current timeline
//! has too. Pure.
//!
//! **Invariants**
//! - One start or message of the current timeline stands for at most one of the side timeline.
//! - Memory depends only on the side timeline.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use prost::Message as _;
use skep_protocol::values::{Message, StoredDocument};
use skep_protocol::{
    DocumentIntent, Intent, Key, MessageIntent, MessageSubscriptionIntent, ProcessInstanceIntent,
    ProcessIntent, Record, RecordValue, Tenant, TimerIntent,
};

use super::causes::{Cause, Start, Trigger, fingerprint, fingerprint_of_json};
use super::messages::is_end;

/// Approximate memory of an entry in one of the maps.
const ENTRY_BYTES: usize = 256;

/// An instance that was created on the side timeline.
#[derive(Default)]
struct Created {
    /// The first of its callers that has no known caller itself.
    root: Option<Key>,
    starts: Vec<Start>,
    has_ended: bool,
    duplicate_reason: Option<String>,
}

/// A message that was published on the side timeline.
pub(super) struct Published {
    pub tenant: Tenant,
    pub message: Message,
    pub has_expired: bool,
    /// The instances that it has started.
    pub started: Vec<Key>,
    /// The waiting instances that have received it.
    pub receivers: Vec<Key>,
    /// Whether the current timeline has had it too.
    pub is_repeated: bool,
    identity: u64,
}

/// Takes the side timeline's records, then [`SideWork::index`], then the current timeline's.
#[derive(Default)]
pub(super) struct SideWork {
    instances: BTreeMap<Key, Created>,
    pub messages: BTreeMap<Key, Published>,
    /// Documents that neither timeline has deleted, by id.
    pub documents: BTreeMap<String, Vec<StoredDocument>>,
    /// Definitions and start timers that the current timeline has not inherited.
    new_keys: BTreeSet<Key>,
    pub bytes: usize,
    /// Whether records of either timeline are missing.
    pub is_incomplete: bool,
    unmatched_starts: BTreeMap<Cause, VecDeque<Key>>,
    unmatched_messages: BTreeMap<u64, VecDeque<Key>>,
    /// Instances of the current timeline that stand for one of the side timeline.
    matched: BTreeSet<Key>,
    /// The ids of the current timeline's messages that do so.
    current_ids: BTreeMap<Key, String>,
}

/// The id that a message without one gets when it is restored, so that this can be repeated.
pub(super) fn restored_id(key: Key) -> String {
    format!("restored-{key}")
}

fn identity(tenant: &Tenant, message: &Message, id: &str) -> u64 {
    let variables = id
        .is_empty()
        .then(|| fingerprint_of_json(&message.variables));
    fingerprint((
        tenant,
        &message.name,
        &message.correlation_key,
        &message.business_id,
        id,
        variables,
    ))
}

impl SideWork {
    /// Adds a record of the side timeline.
    pub fn add_side(&mut self, record: &Record, start: Option<Start>) {
        if let Some(start) = start {
            self.bytes += ENTRY_BYTES;
            self.instances
                .entry(start.instance)
                .or_default()
                .starts
                .push(start);
        }
        match (record.intent, &record.value) {
            (intent, RecordValue::ProcessInstance(value))
                if record.key.0 == value.process_instance_key =>
            {
                if intent == ProcessInstanceIntent::ElementActivating.into() {
                    let parent = Key(value.parent_process_instance_key);
                    let root = if parent.0 > 0 {
                        self.root_of(parent).unwrap_or(parent)
                    } else {
                        record.key
                    };
                    self.instances.entry(record.key).or_default().root = Some(root);
                    self.bytes += ENTRY_BYTES;
                } else if is_end(record)
                    && let Some(created) = self.instances.get_mut(&record.key)
                {
                    created.has_ended = true;
                }
            }
            (_, RecordValue::Timer(timer)) if timer.element_instance_key > 0 => {}
            (Intent::Process(ProcessIntent::Created) | Intent::Timer(TimerIntent::Created), _) => {
                self.bytes += ENTRY_BYTES;
                self.new_keys.insert(record.key);
            }
            (Intent::Document(DocumentIntent::Created), RecordValue::Document(document)) => {
                self.bytes += ENTRY_BYTES + document.encoded_len();
                self.documents
                    .entry(document.document_id.clone())
                    .or_default()
                    .push(document.clone());
            }
            (
                Intent::Document(DocumentIntent::Deleted | DocumentIntent::Expired),
                RecordValue::Document(document),
            ) => self.remove_document(document),
            _ => self.follow_message(record),
        }
    }

    fn follow_message(&mut self, record: &Record) {
        match (record.intent, &record.value) {
            (Intent::Message(MessageIntent::Published), RecordValue::Message(message)) => {
                self.bytes += ENTRY_BYTES + message.encoded_len();
                let published = Published {
                    identity: identity(&record.tenant, message, &message.message_id),
                    tenant: record.tenant.clone(),
                    message: message.clone(),
                    has_expired: false,
                    started: Vec::new(),
                    receivers: Vec::new(),
                    is_repeated: false,
                };
                self.messages.insert(record.key, published);
            }
            (Intent::Message(MessageIntent::Expired), _) => {
                if let Some(published) = self.messages.get_mut(&record.key) {
                    published.has_expired = true;
                    self.bytes -= std::mem::take(&mut published.message.variables).len();
                }
            }
            (Intent::MessageSubscription(intent), RecordValue::MessageSubscription(value)) => {
                let receiver = Key(value.process_instance_key);
                match (intent, self.messages.get_mut(&Key(value.message_key))) {
                    (MessageSubscriptionIntent::Correlating, Some(it)) => {
                        it.receivers.push(receiver)
                    }
                    (MessageSubscriptionIntent::Rejected, Some(it)) => {
                        it.receivers.retain(|one| *one != receiver)
                    }
                    _ => {}
                }
            }
            _ => {}
        }
    }

    /// An expiry names its upload; a deletion names the tenants of its caller.
    fn remove_document(&mut self, removed: &StoredDocument) {
        if let Some(all) = self.documents.get_mut(&removed.document_id) {
            all.retain(|one| match removed.upload_id.is_empty() {
                true => !shares_tenant(&one.tenant_ids, &removed.tenant_ids),
                false => one.upload_id != removed.upload_id,
            });
        }
    }

    /// Ends the side timeline. The current one has run its own schedule since `current_since`.
    pub fn index(&mut self, current_since: i64) {
        // An instance of both timelines may only have got its business id here.
        self.instances.retain(|_, one| one.root.is_some());
        let mut all = Vec::from_iter(&mut self.instances);
        // In doubt, the instance that could run twice is the one that was repeated.
        all.sort_by_key(|(_, one)| one.has_ended);
        for (key, created) in all {
            for Start { cause, trigger, .. } in &created.starts {
                let (mut cause, mut is_inherited) = (*cause, false);
                match trigger {
                    Trigger::Timer(timer_key, timer) => {
                        // Only an endless cycle skips what it has missed, apart from the first.
                        is_inherited = !self.new_keys.contains(&Key(timer.process_definition_key))
                            && (timer.repetitions > 0
                                || timer.due_date >= current_since
                                || !self.new_keys.contains(timer_key));
                    }
                    Trigger::Message(message, variables) => {
                        if let Some(published) = self.messages.get_mut(message) {
                            published.started.push(*key);
                            if !published.message.message_id.is_empty() {
                                cause = cause.with_message_id(&published.message.message_id);
                            } else if published.message.correlation_key.is_empty() {
                                cause = cause.with_variables(*variables);
                            }
                        } else {
                            is_inherited = true;
                        }
                    }
                    Trigger::Other => {}
                }
                if is_inherited {
                    created.duplicate_reason = Some(format!(
                        "the current timeline has inherited the {} that started it",
                        cause.name
                    ));
                }
                self.unmatched_starts
                    .entry(cause)
                    .or_default()
                    .push_back(*key);
            }
        }
        for (key, one) in &self.messages {
            for identity in [
                one.identity,
                identity(&one.tenant, &one.message, &restored_id(*key)),
            ] {
                self.unmatched_messages
                    .entry(identity)
                    .or_default()
                    .push_back(*key);
            }
        }
    }

    /// Compares a record of the current timeline.
    pub fn add_current(&mut self, record: &Record, start: Option<Start>) {
        if let Some(start) = start {
            self.match_start(&start);
        }
        match (record.intent, &record.value) {
            (Intent::Document(DocumentIntent::Deleted), RecordValue::Document(document)) => {
                self.remove_document(document)
            }
            (Intent::Message(MessageIntent::Published), RecordValue::Message(message)) => {
                let identity = identity(&record.tenant, message, &message.message_id);
                let same = self
                    .unmatched_messages
                    .get_mut(&identity)
                    .and_then(VecDeque::pop_front);
                if let Some(published) = same.and_then(|key| self.messages.get_mut(&key)) {
                    published.is_repeated = true;
                    self.current_ids
                        .insert(record.key, message.message_id.clone());
                }
            }
            _ => {}
        }
    }

    fn match_start(&mut self, start: &Start) {
        let mut causes = Vec::new();
        if let Trigger::Message(message, variables) = start.trigger {
            causes.extend(
                self.current_ids
                    .get(&message)
                    .map(|id| start.cause.with_message_id(id)),
            );
            causes.push(start.cause.with_variables(variables));
        }
        for cause in causes.into_iter().chain([start.cause]) {
            if !self.matched.contains(&start.instance)
                && let Some(key) = self
                    .unmatched_starts
                    .get_mut(&cause)
                    .and_then(VecDeque::pop_front)
                && let Some(created) = self.instances.get_mut(&key)
            {
                self.matched.insert(start.instance);
                created.duplicate_reason = Some(format!(
                    "it was started again with the same {}, as process instance '{}'",
                    cause.name, start.instance
                ));
            }
        }
    }

    /// The root of an instance that was created on the side timeline.
    pub fn root_of(&self, key: Key) -> Option<Key> {
        self.instances.get(&key)?.root
    }

    /// Whether an instance was created on the side timeline by something that can be recognised.
    pub fn has_cause(&self, key: Key) -> bool {
        self.instances
            .get(&key)
            .is_some_and(|one| !one.starts.is_empty())
    }

    /// Why restoring an instance that was created on the side timeline would start its work twice.
    pub fn duplicate_reason(&self, key: Key) -> Option<String> {
        let root = self.root_of(key)?;
        match self.instances.get(&root) {
            Some(created) => created.duplicate_reason.clone(),
            None => Some(format!(
                "the current timeline has its caller '{root}', which repeats the call"
            )),
        }
    }

    /// Whether the current timeline has an instance too, or one that stands for it.
    pub fn has_counterpart(&self, key: Key) -> bool {
        !self.instances.contains_key(&key) || self.duplicate_reason(key).is_some()
    }
}

/// Whether two lists of a document's tenants overlap. An empty one stands for all.
pub(super) fn shares_tenant(one: &[String], other: &[String]) -> bool {
    one.is_empty() || other.is_empty() || one.iter().any(|id| other.contains(id))
}
