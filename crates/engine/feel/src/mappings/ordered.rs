//! Evaluates mappings one after the other. A source sees the earlier targets by their full paths.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::evaluation::{Locals, entries_of, follow, put};
use super::{MappingError, MappingKind, MappingSource, Mappings};
use crate::{Environment, Scope, Value};

/// Each mapping copies the contexts around its target, so the cost grows with the square.
pub(super) const ORDERED_MAPPINGS_MAX: usize = 2_000;

impl Mappings {
    /// Like [`Mappings::evaluate`], in the order of the model.
    pub fn evaluate_ordered(
        &self,
        kind: MappingKind,
        scope: &dyn Scope,
        environment: &Environment,
    ) -> Result<Vec<(Arc<str>, Value)>, MappingError> {
        if self.mappings.len() > ORDERED_MAPPINGS_MAX {
            return Err(MappingError::TooMany);
        }
        let mut environment = environment.clone();
        let mut result = Value::Null;
        // Unlike the result, it has the entries of a variable that nested inputs do not replace.
        let mut visible = Locals {
            values: BTreeMap::new(),
            outer: scope,
        };
        // The contexts around earlier targets, and those targets.
        let (mut opened, mut assigned) = (BTreeSet::new(), BTreeSet::new());
        for (index, mapping) in self.mappings.iter().enumerate() {
            let value = match &mapping.source {
                MappingSource::Constant(value) => value.clone(),
                MappingSource::Expression(expression) => {
                    let evaluation =
                        expression.evaluate(&visible, &environment.fork(index as u64))?;
                    environment.spend(&evaluation);
                    evaluation.value
                }
            };
            let target = &mapping.target[..];
            let mut variable = match target.len() {
                1 => None,
                _ => visible.variable(&target[0]),
            };
            for path in (1..target.len()).map(|depth| &target[..depth]) {
                if !opened.insert(path) {
                    continue;
                }
                let outer = match kind {
                    MappingKind::Input => None,
                    MappingKind::Output => scope.variable(&path[0]),
                };
                let start = Value::context(entries_of(
                    follow(outer.as_ref(), &path[1..]).map(|it| it.0),
                ))?;
                if assigned.remove(path) || kind == MappingKind::Output {
                    variable = Some(put(variable.as_ref(), &path[1..], start.clone())?);
                }
                result = put(Some(&result), path, start)?;
            }
            opened.retain(|path| !path.starts_with(target));
            assigned.insert(target);
            visible.values.insert(
                Arc::clone(&target[0]),
                put(variable.as_ref(), &target[1..], value.clone())?,
            );
            result = put(Some(&result), target, value)?;
        }
        Ok(entries_of(Some(&result)))
    }
}
