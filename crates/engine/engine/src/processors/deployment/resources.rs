//! Validates the resources of a deployment: their type, content and size.

use std::collections::{BTreeMap, BTreeSet};

use skep_bpmn::{Problem, Supported, model, quote};
use skep_dmn::{Dialect, Model};
use skep_feel::Environment;
use skep_protocol::{Rejection, RejectionType, names, routing::DEPLOYMENT_PARTITION, values};

use crate::behaviours::bindings::{self, Bound};
use crate::behaviours::forms::FormHead;
use crate::behaviours::linked_resources::ResourceHead;
use crate::behaviours::{message_starts, signals, timer_starts, timers};
use crate::limits;
use crate::processing::Processing;

/// The parsed content of a resource.
pub(super) enum Content {
    /// Executable processes.
    Processes(Vec<model::Process>),
    /// A decision requirements graph.
    Decisions(Box<Model>),
    /// A form.
    Form(FormHead),
    /// A file for workers.
    Plain(ResourceHead),
}

/// The parsed contents of all resources.
pub(super) type Parsed = Vec<Content>;

/// Parses all resources, or returns the problems found in any of them.
pub(super) fn check(
    p: &Processing,
    deployment: &values::Deployment,
) -> std::result::Result<Parsed, Rejection> {
    if p.config.partition != DEPLOYMENT_PARTITION {
        return Err(Rejection::invalid_state(format!(
            "Expected to deploy resources on partition {DEPLOYMENT_PARTITION}, but this is partition {}",
            p.config.partition
        )));
    }
    if deployment.resources.is_empty() {
        return Err(Rejection::invalid_argument(
            "Expected to deploy at least one resource, but none given",
        ));
    }
    let content: usize = deployment
        .resources
        .iter()
        .map(|resource| resource.resource.len())
        .sum();
    check_size(content, limits::DEPLOYMENT_BYTES_MAX)?;
    let environment = p.config.environment(&p.context);
    let mut problems = Vec::new();
    let mut parsed = Parsed::new();
    for resource in &deployment.resources {
        match read(resource, p, &environment) {
            Ok(content) => parsed.push(content),
            Err(problem) => problems.push(problem),
        }
    }
    problems.extend(duplicates(
        &deployment.resources,
        &parsed,
        problems.is_empty(),
    ));
    if problems.is_empty() {
        problems = missing_bindings(&deployment.resources, &parsed);
    }
    if !problems.is_empty() {
        return Err(Rejection::invalid_argument(describe(&problems)));
    }
    let written = written_bytes(&deployment.resources, &parsed);
    check_size(written, limits::DEPLOYMENT_WRITTEN_BYTES_MAX)?;
    Ok(parsed)
}

/// Size of the resources in the log and the state: each is in the command, in the state, and in an
/// event for each of its definitions.
fn written_bytes(resources: &[values::DeploymentResource], parsed: &Parsed) -> usize {
    let of = |(resource, content): (&values::DeploymentResource, &Content)| {
        let events = match content {
            Content::Processes(processes) => processes.len(),
            Content::Decisions(_) | Content::Form(_) | Content::Plain(_) => 1,
        };
        resource.resource.len() * (2 + events)
    };
    resources.iter().zip(parsed).map(of).sum()
}

fn check_size(bytes: usize, max: usize) -> std::result::Result<(), Rejection> {
    if bytes <= max {
        return Ok(());
    }
    Err(Rejection::new(
        RejectionType::ExceededBatchRecordSize,
        format!(
            "Expected to deploy resources whose records take at most {max} bytes, but they take {bytes}. Deploy fewer or smaller \
             resources at once"
        ),
    ))
}

/// How a file is called, without what is before the last point. Some systems write it in capitals.
fn extension(resource_name: &str) -> String {
    let (_, extension) = resource_name.rsplit_once('.').unwrap_or_default();
    extension.to_ascii_lowercase()
}

/// Whether the engine reads such a file itself.
pub(super) fn is_read(resource: &values::DeploymentResource) -> bool {
    match &*extension(&resource.resource_name) {
        "xml" => !skep_bpmn::is_other_xml(&resource.resource),
        other => matches!(other, "bpmn" | "dmn" | "form"),
    }
}

/// Parses a resource, or returns the problem.
fn read(
    resource: &values::DeploymentResource,
    p: &Processing,
    environment: &Environment,
) -> std::result::Result<Content, String> {
    let name = quote(&resource.resource_name);
    if is_read(resource) {
        // Only a resource that could not be converted is not plain UTF-8 by now.
        skep_bpmn::in_plain_utf8(&resource.resource)
            .map_err(|error| format!("'{name}': {error}"))?;
    }
    match &*extension(&resource.resource_name) {
        "dmn" => read_decisions(resource),
        "form" => FormHead::parse(&resource.resource)
            .map(Content::Form)
            .map_err(|problem| format!("'{name}': {problem}")),
        "bpmn" | "xml" if is_read(resource) => read_processes(resource, p, environment),
        _ => ResourceHead::read(resource)
            .map(Content::Plain)
            .map_err(|problem| format!("'{name}': {problem}")),
    }
}

fn read_decisions(resource: &values::DeploymentResource) -> std::result::Result<Content, String> {
    let name = &resource.resource_name;
    let model = Model::parse(name, &resource.resource, Dialect::Zeebe)
        .map_err(|rejection| rejection.to_string())?;
    let wrong = |error| format!("'{name}': {error}");
    let ids = model.decisions().map(|decision| decision.id());
    for id in ids.chain([model.id()]) {
        names::check("id of a decision or of its requirements", id).map_err(wrong)?;
    }
    for tag in model
        .decisions()
        .filter_map(|decision| decision.version_tag())
    {
        names::check("version tag", tag).map_err(wrong)?;
    }
    Ok(Content::Decisions(Box::new(model)))
}

fn read_processes(
    resource: &values::DeploymentResource,
    p: &Processing,
    environment: &Environment,
) -> std::result::Result<Content, String> {
    let name = &resource.resource_name;
    let processes = skep_bpmn::parse_new(name, &resource.resource)
        .map_err(|rejection| rejection.to_string())?;
    let supported = Supported::by_the_engine();
    let mut problems = Vec::new();
    for process in &processes {
        problems.extend(long_tag(process));
        problems.extend(skep_bpmn::unsupported(process, &supported));
        problems.extend(wrong_starts(process, p, environment));
    }
    if problems.is_empty() {
        return Ok(Content::Processes(processes));
    }
    Err(skep_bpmn::Rejection::invalid(name, problems).to_string())
}

/// A version tag that is too long for a key.
fn long_tag(process: &model::Process) -> Option<Problem> {
    let error = names::check("version tag", process.version_tag.as_deref()?).err()?;
    Some(Problem {
        element: process.id.to_string(),
        message: error.to_string(),
    })
}

/// Start events whose names or times cannot be evaluated without an instance.
fn wrong_starts(
    process: &model::Process,
    p: &Processing,
    environment: &Environment,
) -> Vec<Problem> {
    let mut names = message_starts::message_names(process, environment);
    names.extend(signals::start_names(process, environment));
    let names = names
        .into_iter()
        .filter_map(|(start, name)| Some((start, name.err()?)));
    let times = timer_starts::of(process).filter_map(|(start, timer)| {
        let time = timers::schedule_without_instance(p, timer)
            .unwrap_or_else(|error| Err(error.to_string()));
        Some((start, format!("Invalid timer expression ({})", time.err()?)))
    });
    let wrong = names.chain(times);
    wrong
        .map(|(start, message)| Problem {
            element: start.id.to_string(),
            message,
        })
        .collect()
}

/// Duplicate names and ids. Ids are known only if all resources could be parsed.
fn duplicates(
    resources: &[values::DeploymentResource],
    parsed: &Parsed,
    all_read: bool,
) -> Vec<String> {
    let mut problems = Vec::new();
    let mut names = BTreeSet::new();
    for resource in resources {
        if !names.insert(&resource.resource_name) {
            problems.push(format!(
                "'{}': two resources of one deployment have this name",
                quote(&resource.resource_name)
            ));
        }
    }
    if !all_read {
        return problems;
    }
    let mut first: BTreeMap<(&str, &str), &str> = BTreeMap::new();
    for (resource, content) in resources.iter().zip(parsed) {
        let name = &*resource.resource_name;
        for (kind, id) in ids(content) {
            if let Some(other) = first.insert((kind, id), name) {
                problems.push(format!(
                    "Duplicated {kind} id '{}' in resources '{}' and '{}'",
                    quote(id),
                    quote(other),
                    quote(name)
                ));
            }
        }
    }
    problems
}

/// Elements whose constant id names no resource of the deployment to which they bind it.
fn missing_bindings(resources: &[values::DeploymentResource], parsed: &Parsed) -> Vec<String> {
    let present: BTreeSet<_> = parsed.iter().flat_map(ids).collect();
    let missing = |element: &model::Element| {
        let lacks = |(what, id): (Bound, &model::Text)| {
            let model::Text::Static(id) = id else {
                return None;
            };
            let kind = match what {
                Bound::Process => "process",
                Bound::Decision => "decision",
                Bound::Form => "form",
                Bound::Resource => "resource",
            };
            (!present.contains(&(kind, &**id))).then(|| Problem {
                element: element.id.to_string(),
                message: format!(
                    "Expected to find {kind} with id '{}' in current deployment, but not found. Deploy both together, or change 'bindingType'",
                    quote(id)
                ),
            })
        };
        Vec::from_iter(bindings::by_deployment(element).filter_map(lacks))
    };
    let of_resource = |(resource, content): (&values::DeploymentResource, &Content)| {
        let Content::Processes(processes) = content else {
            return None;
        };
        let elements = processes.iter().flat_map(|process| &process.elements);
        let problems = Vec::from_iter(elements.flat_map(missing));
        (!problems.is_empty())
            .then(|| skep_bpmn::Rejection::invalid(&resource.resource_name, problems).to_string())
    };
    resources
        .iter()
        .zip(parsed)
        .filter_map(of_resource)
        .collect()
}

/// The ids defined in a resource, each with its type.
fn ids(content: &Content) -> Vec<(&'static str, &str)> {
    match content {
        Content::Processes(processes) => processes
            .iter()
            .map(|process| ("process", &*process.id))
            .collect(),
        Content::Decisions(model) => model
            .decisions()
            .map(|decision| ("decision", decision.id()))
            .chain([("DRG", model.id())])
            .collect(),
        Content::Form(form) => vec![("form", form.id())],
        Content::Plain(head) => vec![("resource", &head.id)],
    }
}

/// The error text, limited to a length that fits into an answer.
fn describe(problems: &[String]) -> String {
    let mut text =
        "Expected to deploy new resources, but encountered the following errors:".to_owned();
    for problem in problems {
        text.push('\n');
        text.push_str(problem);
    }
    if let Some((end, _)) = text.char_indices().nth(limits::ERROR_MESSAGE_CHARS_MAX) {
        text.truncate(end);
        text.push('…');
    }
    text
}
