//! The output collection of an ad-hoc sub-process: results in the order in which they come.
//!
//! **Invariant**: the cost of a result does not depend on how many there are. So a long collection is
//! stored in pages, and its event is written once, when the sub-process completes.

use std::sync::Arc;

use skep_bpmn::model::CollectedOutput;
use skep_feel::{Expression, Value};

use crate::behaviours::incidents::{Failure, Step};
use crate::behaviours::{conditions, expressions, repetitions, variables};
use crate::instances::ElementInstance;
use crate::json::Document;
use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables;
use crate::tables::lists::{List, PAGE_ITEMS};
use crate::tables::variables::StoredVariable;

/// A result that can be added to the collection.
pub(super) struct Output<'m> {
    collection: &'m Arc<str>,
    result: String,
    before: StoredVariable,
}

/// Evaluates the result of an inner instance.
pub(super) fn evaluate<'m>(
    p: &mut Processing,
    sub_process: &ElementInstance,
    inner: &ElementInstance,
    model: &'m CollectedOutput,
) -> Step<Output<'m>> {
    let collection = &model.collection;
    let result = expressions::evaluate(p, inner.key, &model.element)?;
    let result = result.value.to_json();
    let before = tables::variables::get_unassembled(p.txn, sub_process.key, collection)?;
    let is_list = |before: &StoredVariable| before.pages.is_some() || before.value.starts_with('[');
    let Some(before) = before.filter(is_list) else {
        return Err(Failure::extract_value(format!(
            "Unable to add to the output collection '{collection}': the type of the variable is not a list. \
             This happens when the variable of that name is set while the ad-hoc sub-process is active."
        )));
    };
    let length = before.pages.map(|length| length.bytes as usize);
    let bytes = length.unwrap_or(before.value.len()) + 1 + result.len();
    if bytes > limits::DOCUMENT_BYTES_MAX {
        return Err(Failure::extract_value(format!(
            "The output collection '{collection}' would take {bytes} bytes, but a variable must not take more than {}",
            limits::DOCUMENT_BYTES_MAX
        )));
    }
    Ok(Output {
        collection,
        result,
        before,
    })
}

impl Output<'_> {
    /// The collection with the result, for a condition that reads it.
    pub fn as_locals(
        &self,
        p: &mut Processing,
        sub_process: &ElementInstance,
        condition: &Expression,
    ) -> Step<Vec<(Arc<str>, Value)>> {
        let mut read = condition.variables().iter();
        if !read.any(|name| **name == **self.collection) {
            return Ok(Vec::new());
        }
        let whole = match self.before.pages {
            None => None,
            Some(_) => tables::variables::get(p.txn, sub_process.key, self.collection)?,
        };
        let before = whole.as_ref().unwrap_or(&self.before);
        let value = Value::from_json(&self.added_to(&before.value));
        let value = value.map_err(|error| {
            let name = self.collection;
            Failure::extract_value(format!(
                "Variable '{name}' cannot be read by expressions: {error}"
            ))
        })?;
        Ok(vec![(Arc::clone(self.collection), value)])
    }

    fn added_to(&self, list: &str) -> String {
        let items = list.strip_suffix(']').expect("it is a list");
        let comma = if items == "[" { "" } else { "," };
        format!("{items}{comma}{}]", self.result)
    }

    /// Adds the result.
    pub fn add(self, p: &mut Processing, sub_process: &ElementInstance) -> Result<()> {
        let (scope, name) = (sub_process.key, &**self.collection);
        let pages = match self.before.pages {
            Some(_) => self.before,
            None => {
                let items = repetitions::items_in(&self.before.value).expect("it is a list");
                if items.len() < PAGE_ITEMS {
                    let entries = vec![(name.to_owned(), self.added_to(&self.before.value))];
                    return variables::merge_local(p, scope, Document { entries });
                }
                tables::variables::cut(p.txn, scope, name, &self.before, &items)
            }
        };
        let length = pages.pages.map_or(0, |length| length.bytes as usize);
        let (bytes, mut changes) = (length + self.result.len(), Vec::new());
        conditions::note(sub_process, name, false, bytes, &mut changes);
        tables::variables::add_item(p.txn, List { scope, name }, pages, self.result)?;
        conditions::changed(p, sub_process, changes)
    }
}
