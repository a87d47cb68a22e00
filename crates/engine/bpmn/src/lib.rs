//! BPMN: parses XML into validated, executable process models.
//!
//! [`parse`] has three steps, and only the last one creates an executable model:
//! 1. `skep_xml` rejects documents that are too large, too deep or not XML, before a tree is built;
//! 2. `document` finds the BPMN elements in the tree, and `validate` checks the rules;
//! 3. `compile` parses expressions and times and builds the [`model`], in which all references are
//!    indices.
//!
//! Invariants:
//! - For any input, `parse` ends within bounded time and memory, does not recurse over structures
//!   that a user can nest, and does not panic.
//! - A process returned by `parse` satisfies all invariants of [`model`].
//! - The same bytes give the same model and the same messages, in the same order.
//! - A resource that [`parse`] has accepted is accepted by all later versions, because deployed
//!   processes are parsed again. Only [`parse_new`] checks newer rules.
//!
//! This crate parses FEEL expressions once and does not evaluate them. It does not depend on state
//! or records.

#[cfg(any(test, feature = "testkit"))]
pub mod builder;
mod compile;
mod document;
mod limits;
pub mod model;
#[cfg(any(test, feature = "testkit"))]
pub mod shapes;
mod supported;
pub mod timer;
mod validate;

pub use skep_xml::{Kind, Problem, Reason, Rejection, in_plain_utf8, one_line, quote, text};
pub use supported::{Feature, Supported, unsupported};

use skep_xml::Problems;

use document::{BPMN, Document, Draft, Node};
use model::Process;

const FOR_CAMUNDA_7: &str = "is a model for Camunda 7, which Skep does not run. Convert it to Camunda 8: replace its 'camunda:' properties, and write each '${...}' in FEEL";

/// Parses the executable processes of a resource, in document order. Other processes are skipped.
///
/// # Errors
/// If the resource is not BPMN, violates a rule, or contains no executable process. The rejection
/// lists all problems that could be detected.
pub fn parse(resource_name: &str, xml: &[u8]) -> Result<Vec<Process>, Rejection> {
    parse_as(resource_name, xml, Origin::Deployed)
}

/// Like [`parse`], for a resource that is not deployed yet: it must also satisfy the newer rules.
///
/// # Errors
/// As for [`parse`].
pub fn parse_new(resource_name: &str, xml: &[u8]) -> Result<Vec<Process>, Rejection> {
    parse_as(resource_name, xml, Origin::New)
}

/// Whether a resource is well-formed XML that is not meant as a model.
#[must_use]
pub fn is_other_xml(xml: &[u8]) -> bool {
    skep_xml::text(xml).is_ok_and(|text| {
        skep_xml::tree(&text)
            .is_ok_and(|tree| tree.root_element().tag_name().name() != "definitions")
    })
}

/// Whether a resource was accepted before.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    Deployed,
    New,
}

fn parse_as(resource_name: &str, xml: &[u8], origin: Origin) -> Result<Vec<Process>, Rejection> {
    let unreadable = |error| Rejection::unreadable(resource_name, error);
    let text = skep_xml::text(xml).map_err(unreadable)?;
    let tree = skep_xml::tree(&text).map_err(unreadable)?;
    let mut problems = Problems::default();
    let processes = read(&tree, origin, &mut problems);
    if problems.is_empty() {
        return Ok(processes);
    }
    let mut cause = Problems::default();
    if document::is_for_camunda_7(&tree) {
        cause.add(tree.root_element(), FOR_CAMUNDA_7);
    }
    let all = [cause, problems].into_iter().flat_map(Problems::into_list);
    Err(Rejection::invalid(resource_name, all.collect()))
}

/// The processes of a tree; incomplete if there are problems.
fn read(tree: &roxmltree::Document<'_>, origin: Origin, problems: &mut Problems) -> Vec<Process> {
    let Some(document) = Document::new(tree) else {
        problems.add(
            tree.root_element(),
            format!("is no BPMN: the root must be 'definitions' of {BPMN}"),
        );
        return Vec::new();
    };
    document.check_names(problems);
    for node in &document.duplicates {
        problems.add(*node, "the id is not unique: another element has it too");
    }
    let roots: Vec<Node<'_>> = document.executable_processes().collect();
    if roots.is_empty() {
        problems.add(
            document.definitions,
            "Must contain at least one executable process",
        );
    }
    let drafts: Vec<Draft<'_>> = roots
        .iter()
        .map(|root| Draft::new(*root, problems))
        .collect();
    // With a broken id or reference, the rules about the graph would only report its consequences.
    let is_connected = problems.is_empty();
    let contexts = drafts.iter().map(|draft| validate::Context {
        document: &document,
        draft,
    });
    for context in contexts.clone() {
        if is_connected {
            validate::check_graph(&context, problems);
        }
        validate::check_elements(&context, problems);
    }
    let is_valid = problems.is_empty();
    if origin == Origin::New {
        for context in contexts {
            validate::since_release::check(&context, problems);
        }
        validate::since_release::check_extensions(&document, &drafts, problems);
    }
    let processes: Vec<Process> = drafts
        .iter()
        .filter_map(|draft| compile::compile(&document, draft, is_valid, problems))
        .collect();
    if processes.len() == drafts.len() {
        validate::loops::check(&processes, &drafts, origin == Origin::New, problems);
    } else {
        assert!(!problems.is_empty(), "a process vanished without a problem");
    }
    processes
}
