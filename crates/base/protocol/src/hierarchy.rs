//! The place of a record's entity in the hierarchy of calls and scopes, for exporters.
//!
//! It is encoded after the tenant, as a field that no value has, which earlier releases skip. What
//! follows from the value is not stored, so most records have no such field.

use std::borrow::Cow;

use prost::Message;

use crate::trace::RecordSpan;
use crate::values::BpmnElementType;
use crate::wire::{Reader, put_varint};
use crate::{DecodeError, Intent, Key, ProcessInstanceIntent, Record, RecordValue, actor, tenant};

/// The first bytes of the field: its number is 2045.
const FIELD: [u8; 2] = [0xea, 0x7f];

/// What the engine knew about a record's process instance beyond the value. Defaults mean unknown.
#[derive(Clone, PartialEq, Message)]
pub struct Hierarchy {
    /// Whether the value's process instance was not called, which is shorter than its key.
    #[prost(bool, tag = "1")]
    pub is_root: bool,
    /// Otherwise, the root process instance.
    #[prost(int64, tag = "2")]
    pub root_key: i64,
    /// Type of a job's element, or of the element that a timer or subscription triggers.
    #[prost(enumeration = "BpmnElementType", tag = "3")]
    pub element_type: i32,
    /// What few records need.
    #[prost(message, optional, boxed, tag = "4")]
    pub details: Option<Box<HierarchyDetails>>,
    /// In a traced process instance: the span that ends with the record.
    #[prost(message, optional, boxed, tag = "5")]
    pub span: Option<Box<RecordSpan>>,
}

/// The path of an element instance, or the process of a value that does not name it.
#[derive(Clone, PartialEq, Message)]
pub struct HierarchyDetails {
    /// The process instances from the root to the record's own.
    #[prost(message, repeated, tag = "1")]
    pub path: Vec<PathEntry>,
    /// Process instance.
    #[prost(int64, tag = "2")]
    pub process_instance_key: i64,
    /// Process definition.
    #[prost(int64, tag = "3")]
    pub process_definition_key: i64,
    /// Process id.
    #[prost(string, tag = "4")]
    pub bpmn_process_id: String,
}

/// The part of a path that lies in one process instance.
#[derive(Clone, PartialEq, Message)]
pub struct PathEntry {
    /// The process instance, its scopes, and last the call activity or the element itself.
    #[prost(int64, repeated, tag = "1")]
    pub element_instance_keys: Vec<i64>,
    /// Process definition.
    #[prost(int64, tag = "2")]
    pub process_definition_key: i64,
    /// Index of the call activity among those of its resource, sorted by id; not in the last entry.
    #[prost(uint32, optional, tag = "3")]
    pub calling_element: Option<u32>,
}

impl Hierarchy {
    /// Size in an encoded record.
    #[inline]
    pub fn field_bytes(&self) -> usize {
        match self.encoded_len() {
            0 => 0,
            bytes => FIELD.len() + prost::length_delimiter_len(bytes) + bytes,
        }
    }

    pub(crate) fn put_field(&self, out: &mut Vec<u8>) {
        let bytes = self.encoded_len();
        if bytes > 0 {
            out.extend(FIELD);
            put_varint(out, bytes as u64);
            self.encode_raw(out);
        }
    }

    /// Reads the hierarchy of an encoded value.
    pub(crate) fn of_value(mut value: &[u8]) -> Result<Hierarchy, DecodeError> {
        for field in [actor::FIELD, tenant::FIELD] {
            if let Some(rest) = value.strip_prefix(&field) {
                let mut reader = Reader::new(rest);
                reader.bytes("actor or tenant")?;
                value = reader.rest();
            }
        }
        match value.strip_prefix(&FIELD) {
            Some(rest) => Hierarchy::decode_length_delimited(rest)
                .map_err(|error| DecodeError::invalid("hierarchy", error)),
            None => Ok(Hierarchy::default()),
        }
    }
}

impl RecordValue {
    /// The process instance and the element instance of the values that get a [`Hierarchy`]; not
    /// positive where the value has none.
    pub fn instance_keys(&self) -> Option<(Key, Key)> {
        use RecordValue as V;
        let (instance, element) = match self {
            V::Job(it) => (it.process_instance_key, it.element_instance_key),
            V::UserTask(it) => (it.process_instance_key, it.element_instance_key),
            V::Incident(it) => (it.process_instance_key, it.element_instance_key),
            V::Timer(it) => (it.process_instance_key, it.element_instance_key),
            V::DecisionEvaluation(it) => (it.process_instance_key, it.element_instance_key),
            V::ConditionalSubscription(it) => (it.process_instance_key, it.element_instance_key),
            V::ProcessMessageSubscription(it) => (it.process_instance_key, it.element_instance_key),
            V::Variable(it) => (it.process_instance_key, it.scope_key),
            V::SignalSubscription(it) => (0, it.catch_event_instance_key),
            V::ProcessInstance(it) => (it.process_instance_key, 0),
            V::ProcessInstanceCreation(it) => (it.process_instance_key, 0),
            V::ProcessInstanceBusinessId(it) => (it.process_instance_key, 0),
            V::ProcessInstanceModification(it) => (it.process_instance_key, 0),
            V::ProcessInstanceMigration(it) => (it.process_instance_key, 0),
            V::ProcessInstanceRewind(it) => (it.process_instance_key, 0),
            V::ProcessInstanceBatch(it) => (it.process_instance_key, 0),
            V::RuntimeInstruction(it) => (it.process_instance_key, 0),
            V::BufferedCommand(it) => (it.process_instance_key, 0),
            V::AgentInstance(it) => (it.process_instance_key, 0),
            V::AgentHistory(it) => (it.process_instance_key, 0),
            _ => return None,
        };
        Some((Key(instance), Key(element)))
    }
}

impl Record {
    /// The root process instance, if the record has one and it is known.
    pub fn root_process_instance_key(&self) -> Option<Key> {
        let is_root = match &self.value {
            // Commands that only name their instance say nothing about its parent.
            RecordValue::ProcessInstance(value) if value.process_definition_key > 0 => {
                value.parent_process_instance_key < 0
            }
            RecordValue::ProcessInstanceCreation(_) => self.intent.is_event(),
            _ => self.hierarchy.is_root,
        };
        let key = match is_root {
            true => self.value.instance_keys()?.0,
            false => Key(self.hierarchy.root_key),
        };
        (key.0 > 0).then_some(key)
    }

    /// Whether records of this kind have a path, as in Zeebe.
    pub fn needs_path(&self) -> bool {
        use ProcessInstanceIntent::{ElementActivating, ElementMigrated};
        match self.intent {
            Intent::ProcessInstance(ElementActivating | ElementMigrated) => true,
            Intent::Incident(_) => self.intent.is_event(),
            _ => false,
        }
    }

    /// Whether the path follows from the value: the element is an uncalled process instance or
    /// directly in one.
    pub fn is_top_level(&self) -> bool {
        matches!(&self.value, RecordValue::ProcessInstance(value)
            if value.parent_process_instance_key < 0
                && [self.key.0, value.flow_scope_key].contains(&value.process_instance_key))
    }

    /// The path from the root process instance to the element instance; empty if it is unknown.
    pub fn path(&self) -> Cow<'_, [PathEntry]> {
        match (&self.hierarchy.details, &self.value) {
            (Some(details), _) => Cow::Borrowed(&details.path),
            (None, RecordValue::ProcessInstance(value))
                if self.needs_path() && self.is_top_level() =>
            {
                let mut keys = vec![value.process_instance_key, self.key.0];
                keys.dedup();
                Cow::Owned(vec![PathEntry {
                    element_instance_keys: keys,
                    process_definition_key: value.process_definition_key,
                    calling_element: None,
                }])
            }
            (None, _) => Cow::Borrowed(&[]),
        }
    }
}
