//! Runs the plan of [`Mappings`].

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use super::plan::{Entries, Nested, Step};
use super::{MappingError, MappingKind, MappingSource, Mappings};
use crate::expression::{Environment, Scope};
use crate::value::{Value, ValueLimit};

type Result<T> = std::result::Result<T, MappingError>;

pub(super) struct Evaluation<'a> {
    compiled: &'a Mappings,
    scope: &'a dyn Scope,
    /// All sources share its limits.
    environment: RefCell<Environment>,
    slots: Vec<Option<Value>>,
    /// All mappings before this one have a value.
    first_pending: usize,
}

/// Values that hide the variables of a scope.
pub(super) struct Locals<'a> {
    pub values: BTreeMap<Arc<str>, Value>,
    pub outer: &'a dyn Scope,
}

impl Scope for Locals<'_> {
    fn variable(&self, name: &str) -> Option<Value> {
        let local = self.values.get(name).cloned();
        local.or_else(|| self.outer.variable(name))
    }

    fn of_host(&self, path: &[Arc<str>]) -> Option<(Value, usize)> {
        self.outer.of_host(path)
    }

    fn count_steps(&self, steps: u64) {
        self.outer.count_steps(steps);
    }
}

impl<'a> Evaluation<'a> {
    pub fn new(compiled: &'a Mappings, scope: &'a dyn Scope, environment: &'a Environment) -> Self {
        Evaluation {
            compiled,
            scope,
            environment: RefCell::new(environment.clone()),
            slots: vec![None; compiled.plan.slot_count],
            first_pending: 0,
        }
    }

    pub fn run(mut self, kind: MappingKind) -> Result<Vec<(Arc<str>, Value)>> {
        let plan = &self.compiled.plan;
        for step in &plan.steps {
            let (slot, value) = match step {
                Step::Source { index, visible } => (index, self.in_context(*index, visible)?),
                Step::Context { slot, context } => (slot, self.finish(context, kind)?),
            };
            self.slots[*slot] = Some(value);
        }
        Ok(self.values(&plan.result).collect())
    }

    fn value(&self, slot: usize) -> Value {
        let value = self.slots[slot].clone();
        value.expect("a slot is filled before it is read")
    }

    fn values(&self, entries: &Entries) -> impl Iterator<Item = (Arc<str>, Value)> {
        (entries.iter()).map(|(name, slot)| (Arc::clone(name), self.value(*slot)))
    }

    fn target(&self, index: usize) -> &'a [Arc<str>] {
        &self.compiled.mappings[index].target
    }

    fn finish(&self, context: &Nested, kind: MappingKind) -> Result<Value> {
        let path = &self.target(context.index)[..context.depth];
        let variable = match kind {
            MappingKind::Input => None,
            MappingKind::Output => self.scope.variable(&path[0]),
        };
        let existing = follow(variable.as_ref(), &path[1..]);
        let mut entries = entries_of(existing.map(|(value, _)| value));
        entries.extend(self.values(&context.entries));
        Ok(Value::context(entries)?)
    }

    /// Evaluates a source at its position in the nested context.
    fn in_context(&mut self, index: usize, visible: &Entries) -> Result<Value> {
        let mut locals = Locals {
            values: self.values(visible).collect(),
            outer: self.scope,
        };
        for path in &self.compiled.plan.target_reads[index] {
            if follow(locals.variable(&path[0]).as_ref(), &path[1..]).is_some() {
                continue;
            }
            let earlier = self.earlier_targets(index, path);
            if let Some(last) = earlier.iter().rfind(|it| self.slots[**it].is_none()) {
                self.evaluate_through(*last)?;
            }
            self.provide(path, &earlier, &mut locals)?;
        }
        self.evaluate(index, &locals)
    }

    /// Evaluates, in model order, mappings that the nested context has later or not at all.
    fn evaluate_through(&mut self, last: usize) -> Result<()> {
        for index in self.first_pending..=last {
            if self.slots[index].is_some() {
                continue;
            }
            let mut locals = Locals {
                values: BTreeMap::new(),
                outer: self.scope,
            };
            for path in &self.compiled.plan.target_reads[index] {
                self.provide(path, &self.earlier_targets(index, path), &mut locals)?;
            }
            self.slots[index] = Some(self.evaluate(index, &locals)?);
        }
        self.first_pending = last + 1;
        Ok(())
    }

    /// The mappings before `reader` that determine the value at a path, in model order.
    fn earlier_targets(&self, reader: usize, path: &[Arc<str>]) -> Vec<usize> {
        let sorted = &self.compiled.plan.by_target;
        let last_with = |target: &[Arc<str>]| {
            let end = sorted.partition_point(|it| (self.target(*it), *it) < (target, reader));
            let last = sorted[..end].last().copied();
            last.filter(|it| self.target(*it) == target)
        };
        let enclosing = (1..=path.len()).filter_map(|depth| last_with(&path[..depth]));
        let enclosing = enclosing.max();
        let mut found = Vec::from_iter(enclosing);
        let own = self.target(reader);
        let is_unfinished = own[..own.len() - 1].starts_with(path);
        if !is_unfinished {
            let first = sorted.partition_point(|it| self.target(*it) <= path);
            let below =
                (sorted[first..].iter()).take_while(|it| self.target(**it).starts_with(path));
            found.extend(below.filter(|it| Some(**it) > enclosing && **it < reader));
        }
        found.sort_unstable();
        found
    }

    /// Makes the value that these mappings assign to a path visible to a source.
    fn provide(&self, path: &[Arc<str>], earlier: &[usize], locals: &mut Locals<'_>) -> Result<()> {
        let mut assigned = None;
        for &index in earlier {
            let names = &self.target(index)[1..];
            assigned = Some(put(assigned.as_ref(), names, self.value(index))?);
        }
        if let Some((value, depth)) = follow(assigned.as_ref(), &path[1..]) {
            let variable = locals.variable(&path[0]);
            let variable = put(variable.as_ref(), &path[1..][..depth], value.clone())?;
            locals.values.insert(Arc::clone(&path[0]), variable);
        }
        Ok(())
    }

    fn evaluate(&self, index: usize, locals: &Locals<'_>) -> Result<Value> {
        Ok(match &self.compiled.mappings[index].source {
            MappingSource::Constant(value) => value.clone(),
            MappingSource::Expression(expression) => {
                let environment = self.environment.borrow().fork(index as u64);
                let evaluation = expression.evaluate(locals, &environment)?;
                self.environment.borrow_mut().spend(&evaluation);
                evaluation.value
            }
        })
    }
}

/// The value at a path, and how many names lead to it: lists, dates and the like resolve the
/// remaining names themselves.
pub(super) fn follow<'v>(
    root: Option<&'v Value>,
    names: &[Arc<str>],
) -> Option<(&'v Value, usize)> {
    let mut value = root?;
    for (depth, name) in names.iter().enumerate() {
        value = match value {
            Value::Context(context) => context.get(name)?,
            Value::Null | Value::Boolean(_) | Value::Number(_) | Value::String(_) => return None,
            _ => return Some((value, depth)),
        };
    }
    Some((value, names.len()))
}

pub(super) fn entries_of(value: Option<&Value>) -> Vec<(Arc<str>, Value)> {
    let context = value.and_then(Value::as_context);
    context.map_or_else(Vec::new, |context| context.entries().to_vec())
}

/// Sets a value inside nested contexts, and keeps their other entries.
pub(super) fn put(
    root: Option<&Value>,
    names: &[Arc<str>],
    mut value: Value,
) -> std::result::Result<Value, ValueLimit> {
    for (depth, name) in names.iter().enumerate().rev() {
        let mut entries = entries_of(follow(root, &names[..depth]).map(|(value, _)| value));
        entries.push((Arc::clone(name), value));
        value = Value::context(entries)?;
    }
    Ok(value)
}
