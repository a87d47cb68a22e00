//! Sets, merges and collects variables.

use std::collections::BTreeSet;

use prost::Message;
use skep_feel::json_eq;
use skep_protocol::values::{self, VariableChange};
use skep_protocol::{Key, VariableIntent};
use skep_state::{ENTRY_OVERHEAD, EVALUATION_BYTES_MAX, LimitExceeded};
use smallvec::SmallVec;

use crate::behaviours::{ad_hoc, conditions};
use crate::instances::ElementInstance;
use crate::json::{Document, ObjectBuilder};
use crate::processing::{Processing, RECORD_OVERHEAD, Result};
use crate::tables::variables::{self, StoredVariable};

/// The scopes with variables among this one and those around it, innermost first.
pub(crate) fn scopes(p: &mut Processing, scope: Key) -> Result<SmallVec<Key, 4>> {
    let mut found = SmallVec::new();
    let mut next = scope;
    while next.is_some() {
        let instance = p.existing_instance(next)?;
        if instance.has_variables {
            found.push(next);
        }
        next = instance.flow_scope_key;
    }
    Ok(found)
}

/// The JSON text of the variable that is visible in a scope under this name.
pub(crate) fn visible(p: &mut Processing, scope: Key, name: &str) -> Result<Option<String>> {
    for scope in scopes(p, scope)? {
        if let Some(variable) = variables::get(p.txn, scope, name)? {
            return Ok(Some(variable.value));
        }
    }
    Ok(None)
}

/// Sets each entry in exactly this scope.
pub(crate) fn merge_local(p: &mut Processing, scope: Key, document: Document) -> Result<()> {
    if document.is_empty() {
        return Ok(());
    }
    let instance = p.existing_instance(scope)?;
    let mut changes = Vec::new();
    set_all(p, &instance, document.entries, &mut changes)?;
    conditions::changed(p, &instance, changes)
}

/// Sets each entry in the nearest scope that defines its name, from this one outwards, or in the
/// root scope if there is none.
///
/// A variable that already has the value does not end the search, so outer scopes may be changed as
/// well: a quirk of Zeebe that clients can observe. It does end it in ad-hoc sub-processes, so that
/// what one activation is given does not reach the others.
pub(crate) fn propagate(p: &mut Processing, from: Key, document: Document) -> Result<()> {
    if document.is_empty() {
        return Ok(());
    }
    let mut entries = document.entries;
    let mut changes = Vec::new();
    let mut scope = p.existing_instance(from)?;
    while scope.flow_scope_key.is_some() {
        if scope.has_variables {
            let mut rest = Vec::with_capacity(entries.len());
            for (name, value) in entries {
                match variables::get(p.txn, scope.key, &name)? {
                    Some(_) if is_compensated_copy(&scope, &name) => {
                        set(p, &scope, name.clone(), value.clone(), &mut changes)?;
                        rest.push((name, value));
                    }
                    Some(variable) if !json_eq(&variable.value, &value) => {
                        set(p, &scope, name, value, &mut changes)?;
                    }
                    Some(_)
                        if ad_hoc::keeps_variables(&scope)
                            && (scope.key != from || ad_hoc::is_inner(&scope)) => {}
                    _ => rest.push((name, value)),
                }
            }
            entries = rest;
        }
        scope = p.existing_instance(scope.flow_scope_key)?;
    }
    set_all(p, &scope, entries, &mut changes)?;
    conditions::changed(p, &scope, changes)
}

/// A compensation handler has copies of the variables of completed scopes. Unlike its own inputs,
/// they do not keep its results from the process.
fn is_compensated_copy(scope: &ElementInstance, name: &str) -> bool {
    scope.compensation_key.is_some()
        && !ad_hoc::keeps_variables(scope)
        && scope
            .element()
            .inputs
            .as_slice()
            .iter()
            .all(|it| *it.target[0] != *name)
}

fn set_all(
    p: &mut Processing,
    scope: &ElementInstance,
    entries: Entries,
    changes: &mut Vec<VariableChange>,
) -> Result<()> {
    end_if_too_many(p, scope, &entries)?;
    for (name, value) in entries {
        set(p, scope, name, value, changes)?;
    }
    Ok(())
}

/// Names and values.
type Entries = Vec<(String, String)>;

/// Ends an evaluation that would reach its limit by these variables before the first one is set:
/// others wait meanwhile.
fn end_if_too_many(p: &Processing, scope: &ElementInstance, entries: &Entries) -> Result<()> {
    let room = EVALUATION_BYTES_MAX.saturating_sub(p.bytes());
    let event = event_of(scope, String::new(), String::new());
    let keys = 2 * (size_of::<Key>() + 2);
    let of_each = RECORD_OVERHEAD + event.encoded_len() + ENTRY_OVERHEAD + keys;
    // The name and the value stand in the event, and in the state.
    let least = |(name, value): &(String, String)| of_each + 2 * (name.len() + value.len());
    if entries.iter().map(least).sum::<usize>() <= room {
        return Ok(());
    }
    let mut bytes = 0;
    for entry in entries {
        let (name, value) = entry;
        let before = match scope.has_variables {
            true => variables::get(p.txn, scope.key, name)?,
            false => None,
        };
        // One that stays as it is costs nothing.
        if before.is_none_or(|before| before.value != *value) {
            bytes += least(entry);
        }
    }
    if bytes > room {
        LimitExceeded::Evaluation.end_evaluation();
    }
    Ok(())
}

fn set(
    p: &mut Processing,
    scope: &ElementInstance,
    name: String,
    value: String,
    changes: &mut Vec<VariableChange>,
) -> Result<()> {
    // The copy may be older than the first variable of this document. That is harmless, since the
    // names in a document are unique.
    let before = if scope.has_variables {
        variables::get(p.txn, scope.key, &name)?
    } else {
        None
    };
    let (key, intent) = match &before {
        Some(before) if before.value == value => return Ok(()),
        // Another spelling is no change for conditions and the history. It is still stored, since
        // workers may rely on the order of keys or on the type of a number.
        Some(before) if json_eq(&before.value, &value) => {
            let respelled = StoredVariable::whole(Key(before.key), value);
            return variables::update(p.txn, scope.key, &name, before, &respelled);
        }
        Some(before) => (Key(before.key), VariableIntent::Updated),
        None => (p.next_key()?, VariableIntent::Created),
    };
    conditions::note(scope, &name, before.is_none(), value.len(), changes);
    let stored = StoredVariable::whole(key, value);
    match before {
        Some(before) => variables::update(p.txn, scope.key, &name, &before, &stored)?,
        None => variables::create(p.txn, scope.key, &name, &stored),
    }
    if !scope.has_variables {
        p.instances
            .change(scope.key, |scope| scope.has_variables = true);
    }
    write_down(p, scope, key, intent, name, stored.value);
    Ok(())
}

/// Writes the event of a variable.
pub(crate) fn write_down(
    p: &mut Processing,
    scope: &ElementInstance,
    key: Key,
    intent: VariableIntent,
    name: String,
    value: String,
) {
    p.event(key, intent, event_of(scope, name, value));
}

fn event_of(scope: &ElementInstance, name: String, value: String) -> values::Variable {
    values::Variable {
        name,
        value,
        scope_key: scope.key.0,
        process_instance_key: scope.process_instance_key.0,
        process_definition_key: scope.process.key.0,
        bpmn_process_id: (&scope.process.id).into(),
    }
}

/// A document with the variables of exactly this scope: all of them, or those with the given names.
pub(crate) fn local_document(
    p: &mut Processing,
    scope: &ElementInstance,
    names: &[String],
) -> Result<String> {
    let scopes = if scope.has_variables {
        vec![scope.key]
    } else {
        Vec::new()
    };
    Collector::new(names).document(p, &scopes)
}

/// A document with the variables visible in a scope: all of them, or the existing ones among the
/// given names.
pub(crate) fn visible_document(p: &mut Processing, scope: Key, names: &[String]) -> Result<String> {
    Collector::new(names).visible(p, scope)
}

/// Builds documents for several scopes while no variable changes. Outer scopes that consecutive
/// documents share, such as the body of a loop, are read once.
pub(crate) struct Collector<'n> {
    /// The wanted names without duplicates; empty for all variables.
    names: Vec<&'n str>,
    /// The wanted variables in the scopes of the last document, outermost first, sorted by name.
    scopes: Vec<(Key, Vec<(String, StoredVariable)>)>,
}

impl<'n> Collector<'n> {
    /// Collects the variables with these names, or all if there are none.
    pub fn new(names: &'n [String]) -> Self {
        let mut seen = BTreeSet::new();
        let names = names.iter().map(String::as_str);
        Collector {
            names: names.filter(|name| seen.insert(*name)).collect(),
            scopes: Vec::new(),
        }
    }

    /// The document of the variables that are visible in a scope.
    pub fn visible(&mut self, p: &mut Processing, scope: Key) -> Result<String> {
        let scopes = scopes(p, scope)?;
        self.document(p, &scopes)
    }

    fn document(&mut self, p: &Processing, scopes: &[Key]) -> Result<String> {
        let mut object = ObjectBuilder::new();
        if let ([scope], []) = (scopes, &self.names[..]) {
            // Nothing is hidden or left out, so each value is copied straight from the state.
            variables::visit_scope(p.txn, *scope, |name, value| object.entry(name, value))?;
            return Ok(object.finish());
        }
        let pairs = self.scopes.iter().zip(scopes.iter().rev());
        let shared = pairs
            .take_while(|((known, _), scope)| known == *scope)
            .count();
        self.scopes.truncate(shared);
        for &scope in scopes.iter().rev().skip(shared) {
            self.scopes.push((scope, self.read(p, scope)?));
        }
        let inside_out = || self.scopes.iter().rev().map(|(_, variables)| variables);
        let entries: Vec<_> = if self.names.is_empty() {
            let mut seen = BTreeSet::new();
            inside_out()
                .flatten()
                .filter(|(name, _)| seen.insert(name))
                .collect()
        } else {
            let find = |name: &&str| {
                inside_out()
                    .find_map(|all| all.get(all.binary_search_by_key(name, |(own, _)| own).ok()?))
            };
            self.names.iter().filter_map(find).collect()
        };
        let sizes = entries
            .iter()
            .map(|(name, it)| name.len() + it.value.len() + r#""":,"#.len());
        object.reserve(sizes.sum());
        for (name, variable) in entries {
            object.entry(name, &variable.value);
        }
        Ok(object.finish())
    }

    fn read(&self, p: &Processing, scope: Key) -> Result<Vec<(String, StoredVariable)>> {
        if self.names.is_empty() {
            return variables::of_scope(p.txn, scope);
        }
        let mut found = Vec::new();
        for &name in &self.names {
            found.extend(variables::get(p.txn, scope, name)?.map(|it| (name.to_owned(), it)));
        }
        found.sort_unstable_by(|left, right| left.0.cmp(&right.0));
        Ok(found)
    }
}
