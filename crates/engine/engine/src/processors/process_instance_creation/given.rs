//! Checks tags, business id and runtime instructions of a new process instance.

use skep_protocol::{Rejection, values};

use crate::behaviours::business_ids;
use crate::definitions::Definition;
use crate::limits::{TAG_BYTES_MAX, TAGS_MAX};
use crate::tables::element_instances::Given;

/// What the client gives to the instance; a tag that occurs twice counts once.
pub(super) fn check(
    process: &Definition,
    value: &values::ProcessInstanceCreation,
) -> Result<Given, Rejection> {
    let refuse = |reason: String| Err(Rejection::invalid_argument(reason));
    let mut tags: Vec<String> = Vec::new();
    for tag in &value.tags {
        if !is_tag(tag) {
            return refuse(format!(
                "Expected each tag to begin with a letter, followed by at most {} letters, digits and '_-:.', but found '{tag}'",
                TAG_BYTES_MAX - 1
            ));
        }
        if !tags.contains(tag) {
            tags.push(tag.clone());
        }
        if tags.len() > TAGS_MAX {
            return refuse(format!("Expected at most {TAGS_MAX} tags, but found more"));
        }
    }
    if let Some(problem) = business_ids::wrong_length(&value.business_id) {
        return refuse(problem);
    }
    for id in &value.terminate_after {
        let lead = format!(
            "Expected to terminate the process instance after the element with id '{id}', but"
        );
        let Some(element) = process.element_by_id(id) else {
            return refuse(format!("{lead} there is no such element"));
        };
        if let Some(unsupported) = super::unsupported_type(&element.kind) {
            return refuse(format!(
                "{lead} it is of the unsupported element type '{unsupported}'"
            ));
        }
    }
    // Every element instance gets a copy.
    let mut terminate_after = value.terminate_after.clone();
    terminate_after.sort_unstable();
    terminate_after.dedup();
    Ok(Given {
        tags,
        business_id: value.business_id.clone(),
        terminate_after,
        ..Given::default()
    })
}

fn is_tag(tag: &str) -> bool {
    let mut bytes = tag.bytes();
    tag.len() <= TAG_BYTES_MAX
        && bytes
            .next()
            .is_some_and(|first| first.is_ascii_alphabetic())
        && bytes.all(|byte| byte.is_ascii_alphanumeric() || b"_-:.".contains(&byte))
}
