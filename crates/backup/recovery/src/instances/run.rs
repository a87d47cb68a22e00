//! Collects the instances of one run: applies the filter, and extracts their content from a state.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use skep_admin::instances::{
    Current, Element, Filter, Instance, InstanceKey, Mode, Outcome, RestorePoint,
};
use skep_engine::past::{self, PastInstance, Underway};
use skep_protocol::access::{Permission, ResourceType};
use skep_protocol::{Key, Tenant, values};
use skep_query::json::JsonTest;
use skep_query::{Pattern, Test};
use skep_state::{Read, StateError};

use super::Restorer;
use super::cluster::current_of;
use super::limits::{ELEMENTS_MAX, WARNINGS_MAX};
use crate::past::{PastError, Point, Reader};

/// An instance that was read from a past state.
pub(super) struct Candidate {
    pub report: Instance,
    /// The instance at the top of its call hierarchy.
    pub root: Key,
    pub tenant: Tenant,
    /// `None` if it is only listed, or too large.
    pub content: Option<PastInstance>,
    /// Why restoring it would start its work twice.
    pub duplicate_reason: Option<String>,
}

impl Candidate {
    pub fn warn(&mut self, text: String) {
        let warnings = &mut self.report.warnings;
        if warnings.len() < WARNINGS_MAX && !warnings.contains(&text) {
            warnings.push(text);
        }
    }

    pub fn refuse(&mut self, reason: String) {
        self.report.outcome = Outcome::Refused;
        self.report.reason = Some(reason);
    }
}

/// The progress of a selection.
pub(super) struct Run<'a> {
    pub restorer: &'a Restorer,
    pub reader: &'a Reader,
    pub mode: Mode,
    pub filter: Filter,
    /// The rows of the search index.
    pub current: BTreeMap<Key, Current>,
    pub has_index: bool,
    /// The time of the last record that was read beyond an open-ended point.
    pub end_ms: u64,
    pub found: BTreeMap<Key, Candidate>,
    /// Selected keys that no state has had so far.
    pub missing: BTreeSet<Key>,
    /// The definitions of `found` with their resources, in case they were deleted.
    pub definitions: BTreeMap<i64, values::Process>,
    /// Approximate memory of `found` and `definitions`.
    pub bytes: usize,
    /// The points from which instances were read, by the time of their base.
    pub points: BTreeMap<u64, Point>,
}

impl Run<'_> {
    /// Reads the current state of instances. A cluster may have no index, or be down.
    pub fn look_up(&mut self, keys: &BTreeSet<Key>) {
        let unknown = keys.iter().filter(|key| !self.current.contains_key(key));
        let keys: Vec<String> = unknown.map(Key::to_string).collect();
        let rows = current_of(&*self.restorer.cluster, &keys);
        match self.has_index.then(|| self.reader.runtime.block_on(rows)) {
            Some(Ok(rows)) => self.current.extend(rows),
            _ => self.has_index = false,
        }
    }

    pub fn is_running(&self, key: Key) -> bool {
        self.current.get(&key).is_some_and(Current::is_running)
    }

    /// Whether the instances of a definition exist for this run. Others are reported as not found.
    pub fn sees(&self, definition: &values::Process) -> bool {
        let tenant = Tenant::from_stored(&definition.tenant);
        self.sees_tenant(&tenant)
            && self.restorer.rights.as_ref().is_none_or(|rights| {
                let readable = rights.ids(
                    ResourceType::ProcessDefinition,
                    Permission::ReadProcessInstance,
                );
                readable.contains(&definition.bpmn_process_id)
            })
    }

    pub fn sees_tenant(&self, tenant: &Tenant) -> bool {
        let (wanted, rights) = (
            self.filter.tenant_id.as_ref(),
            self.restorer.rights.as_ref(),
        );
        wanted.is_none_or(|id| id == tenant.id()) && rights.is_none_or(|it| it.has_tenant(tenant))
    }

    pub fn wants_process(&self, id: &str) -> bool {
        let wanted = self.filter.process_definition_id.as_ref();
        wanted.is_none_or(|wanted| Pattern::new(wanted).matches(id))
    }

    fn is_too_large(&self) -> bool {
        let limits = self.restorer.limits;
        self.bytes > limits.content_bytes
            || (self.mode != Mode::Find && self.found.len() > limits.instances)
    }

    /// Throttles the run, and enforces its limits.
    pub fn checkpoint(&self) -> Result<(), PastError> {
        if self.is_too_large() {
            let limits = self.restorer.limits;
            return Err(PastError::Invalid(format!(
                "the selection has more than {} instances or {} MiB. Restore it in several steps",
                limits.instances,
                limits.content_bytes >> 20
            )));
        }
        Ok(self.reader.pace()?)
    }

    /// Adds an instance if the state has it and it matches the filter.
    pub fn add(
        &mut self,
        state: &dyn Read,
        underway: &Underway,
        key: Key,
        point: RestorePoint,
    ) -> Result<Option<&mut Candidate>, StateError> {
        // The next checkpoint reports an exceeded limit.
        let Some(instance) = past::find(state, key)?.filter(|_| !self.is_too_large()) else {
            return Ok(None);
        };
        let definition = past::definition(state, instance.definition)?.unwrap_or_default();
        if !self.sees(&definition) {
            return Ok(None);
        }
        self.missing.remove(&key);
        let tenant = Tenant::from_stored(&definition.tenant);
        let Some(elements) = self.elements_if_wanted(state, key, &definition.bpmn_process_id)?
        else {
            return Ok(None);
        };
        let size = |one: &Element| size_of::<Element>() + one.element_id.len();
        self.bytes += size_of::<Candidate>() + elements.iter().map(size).sum::<usize>();
        let report = Instance {
            former_process_instance_key: InstanceKey(key.0),
            process_definition_id: definition.bpmn_process_id,
            process_definition_version: definition.version,
            tenant_id: tenant.id().to_owned(),
            elements,
            restore_point: point,
            current: None,
            outcome: Outcome::Found,
            process_instance_key: None,
            reason: None,
            warnings: Vec::new(),
        };
        let mut candidate = Candidate {
            report,
            root: key,
            tenant,
            content: None,
            duplicate_reason: None,
        };
        while let Some(found) = past::find(state, candidate.root)?
            && found.called_by.is_some()
            && found.called_by < candidate.root
        {
            candidate.root = found.called_by;
        }
        if self.mode != Mode::Find {
            match PastInstance::read(state, key, underway) {
                Ok(content) => candidate.content = content,
                Err(past::PastError::State(error)) => return Err(error),
                Err(error) => candidate.refuse(error.to_string()),
            }
        }
        if let Some(content) = &mut candidate.content {
            self.bytes += content.collect_definitions(state, &mut self.definitions)?;
            self.bytes += content.memory();
        }
        Ok(Some(self.found.entry(key).or_insert(candidate)))
    }

    fn elements_if_wanted(
        &self,
        state: &dyn Read,
        key: Key,
        process_id: &str,
    ) -> Result<Option<Vec<Element>>, StateError> {
        if !self.wants_process(process_id) {
            return Ok(None);
        }
        for wanted in &self.filter.variables {
            let value = past::variable(state, key, &wanted.name)?;
            if !value.is_some_and(|value| is_value(&wanted.value, &value)) {
                return Ok(None);
            }
        }
        let elements = past::standing(state, key, ELEMENTS_MAX)?;
        if let Some(wanted) = &self.filter.element_id
            && !elements.iter().any(|one| one.element_id == *wanted)
        {
            return Ok(None);
        }
        let shown = elements.iter().take(self.restorer.limits.elements);
        Ok(Some(
            shown
                .map(|one| Element {
                    element_id: one.element_id.clone(),
                    has_incident: one.has_incident,
                })
                .collect(),
        ))
    }
}

/// Whether a typed value matches JSON. `4711` is both a number and a text.
fn is_value(typed: &str, json: &str) -> bool {
    let text = Value::from(typed).to_string();
    let test = match typed {
        "*" => Test::Exists,
        // In a pattern, a backslash makes the next character an ordinary one.
        _ if typed.contains(['*', '?']) => Test::Like(Pattern::new(&text.replace('\\', "\\\\"))),
        _ => Test::OneOf(vec![typed.trim().into(), text.as_str().into()]),
    };
    JsonTest::of(&test).is_some_and(|test| test.passes(json))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_meant_as_people_type_them() {
        for (typed, json) in [
            ("4711", "4711"),
            ("4711", "\"4711\""),
            ("honey", "\"honey\""),
            ("hon*", "\"honey\""),
            ("*", "null"),
            ("true", "true"),
            ("Müller", r#""M\u00fcller""#),
            ("M?ll*", r#""M\u00fcller""#),
            ("R&D", r#""R\u0026D""#),
            ("100", "1e2"),
            (r#"{"a":2,"b":1}"#, r#"{"b":1.0,"a":2}"#),
            (r#"{"a": 1}"#, r#"{"a":1}"#),
        ] {
            assert!(is_value(typed, json), "{typed} is {json}");
        }
        for (typed, json) in [
            ("4711", "47110"),
            ("hon", "\"honey\""),
            ("true", "false"),
            ("0.10000000000000000001", "0.1"),
        ] {
            assert!(!is_value(typed, json), "{typed} is not {json}");
        }
    }
}
