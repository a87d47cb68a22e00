//! What brokers of the release before cannot read in a model.
//!
//! While one of them runs, it may lead a partition at any time, and then reads what is deployed. So
//! a gateway refuses such models until all brokers are upgraded. In doubt this says that a model is
//! newer: it is asked for some minutes only.

use std::collections::{BTreeMap, BTreeSet};

use skep_feel::{Expression, Zone};

use crate::document::{Node, ZEEBE, child, content, in_bpmn, is_bpmn, non_empty};
use crate::timer::Date;

/// Elements of BPMN and Zeebe's extension elements that it does not know.
const ELEMENTS: &[&str] = &[
    "adHocSubProcess",
    "agentDefinition",
    "conditionalEventDefinition",
    "jobPriorityDefinition",
    "linkedResource",
    "taskListener",
];

/// Events of execution listeners that it does not know.
const LISTENER_EVENTS: &[&str] = &["beforeAll", "cancel"];

/// Names in expressions that it would take for missing variables.
const IN_EXPRESSIONS: &[&str] = &["fromAi", "from base64", "camunda."];

/// What the release before deploys; files for workers alone are unknown to it.
const ENDINGS: &[&str] = &[".bpmn", ".xml", ".dmn", ".form"];

/// What a resource has that brokers of the release before cannot read; `None` if they can. What is
/// no XML is for the engine to refuse.
#[must_use]
pub fn newer_than_release(name: &str, resource: &[u8]) -> Option<String> {
    let name = name.to_ascii_lowercase();
    if !ENDINGS.iter().any(|ending| name.ends_with(ending)) {
        return Some("no model or form".to_owned());
    }
    let text = skep_xml::text(resource).ok()?;
    let tree = skep_xml::tree(&text).ok()?;
    let nodes = || tree.descendants().filter(Node::is_element);
    let sources: BTreeSet<&str> = nodes()
        .filter(|node| is_bpmn(*node, "sequenceFlow"))
        .filter_map(|flow| flow.attribute("sourceRef"))
        .collect();
    nodes().find_map(|node| {
        by_name(node)
            .or_else(|| without_flow(node, &sources))
            .or_else(|| in_expression(node))
    })
}

/// What a model has that both releases reject, so that their brokers could not execute it.
#[must_use]
pub fn newer_than_second_release(resource: &[u8]) -> Option<String> {
    let text = skep_xml::text(resource).ok()?;
    let tree = skep_xml::tree(&text).ok()?;
    let mut nodes = tree.descendants().filter(Node::is_element);
    nodes.find_map(|node| empty_attribute(node).or_else(|| newer_date(node)))
}

/// What a model has that brokers below feature level 4 reject. The expressions of decisions need
/// their model's names, so the engine checks them.
#[must_use]
pub fn newer_than_third_release(resource: &[u8]) -> Option<String> {
    const XML_ELEMENTS_MAX: usize = 200_000;
    let text = skep_xml::text(resource).ok()?;
    let tree = skep_xml::tree(&text).ok()?;
    let nodes = || tree.descendants().filter(Node::is_element);
    if nodes().count() > XML_ELEMENTS_MAX {
        return Some(format!("more than {XML_ELEMENTS_MAX} XML elements"));
    }
    nodes().find_map(extended_syntax).map(str::to_owned)
}

/// What a model has that brokers below feature level 5 reject.
#[must_use]
pub fn newer_than_fourth_release(resource: &[u8]) -> Option<&'static str> {
    let text = skep_xml::text(resource).ok()?;
    let tree = skep_xml::tree(&text).ok()?;
    let scopes: BTreeMap<_, _> = tree
        .descendants()
        .filter_map(|it| Some((it.attribute("id")?, it.parent())))
        .collect();
    tree.descendants()
        .find_map(|node| match node.tag_name().name() {
            "completionCondition" if is_bpmn(node.parent()?, "adHocSubProcess") => content(node)
                .trim()
                .is_empty()
                .then_some("an empty 'completionCondition'"),
            "formDefinition" => non_empty(node, "formKey")
                .and(non_empty(node, "formId").or(non_empty(node, "externalReference")))
                .map(|_| "a 'formKey' beside another form"),
            "timeDate" | "timeCycle" | "timeDuration" => {
                let event = node.parent()?.parent()?;
                (is_bpmn(event, "startEvent")
                    && is_bpmn(event.parent()?, "process")
                    && Expression::parse(content(node).trim().strip_prefix('=')?)
                        .ok()?
                        .needs_variables())
                .then_some("a cluster variable in a start timer")
            }
            "compensateEventDefinition" => {
                let id = non_empty(node, "activityRef")?.rsplit(':').next()?;
                (*scopes.get(id.trim())? != node.parent()?.parent())
                    .then_some("an 'activityRef' to the enclosing scope")
            }
            _ => None,
        })
}

fn extended_syntax(node: Node<'_>) -> Option<&'static str> {
    let tag = node.tag_name();
    if tag.namespace()?.ends_with("/dmn11.xsd") {
        return Some("the early namespace of DMN 1.1");
    }
    // Workers evaluate these.
    if matches!(tag.name(), "header" | "property") {
        return None;
    }
    let has_dates = matches!(tag.name(), "taskSchedule" | "timeDate" | "timeCycle");
    let content = content(node);
    let attributes = node.attributes().map(|attribute| attribute.value());
    attributes
        .chain([&*content])
        .find_map(|text| match text.trim().strip_prefix('=') {
            Some(source) => Expression::parse(source).ok()?.extended_syntax(),
            None => (has_dates && has_offset_as_zone(text)).then_some("an offset as a time zone"),
        })
}

fn has_offset_as_zone(date: &str) -> bool {
    let mut zones = date.trim().split(['@', '[', ']', '/']).skip(1);
    zones.any(|id| {
        matches!(
            Zone::parse(id),
            Some(Zone::Offset(_) | Zone::NamedOffset { .. })
        )
    })
}

fn empty_attribute(node: Node<'_>) -> Option<String> {
    if node.has_tag_name((ZEEBE, "priorityDefinition")) && non_empty(node, "priority").is_none() {
        return Some("an empty 'priority'".to_owned());
    }
    let mut names = ["id", "default", "errorRef", "escalationRef"].into_iter();
    let name = names.find(|name| in_bpmn(node) && node.attribute(*name) == Some(""))?;
    Some(format!("an empty '{name}'"))
}

/// The releases parse static dates with `jiff` alone.
fn newer_date(node: Node<'_>) -> Option<String> {
    let newer = |date: &str| {
        let date = date.trim();
        let was_valid = match date.split_once('@') {
            Some((time, zone)) => format!("{time}[{zone}]")
                .parse::<jiff::ZonedDateTime>()
                .is_ok(),
            None if date.contains('[') => date.parse::<jiff::ZonedDateTime>().is_ok(),
            None => date.parse::<jiff::Timestamp>().is_ok(),
        };
        (!was_valid && Date::parse(date).is_ok()).then(|| format!("the date '{date}'"))
    };
    match node.tag_name().name() {
        "taskSchedule" => node.attributes().find_map(|date| newer(date.value())),
        "timeDate" => newer(&content(node)),
        "timeCycle" => newer(content(node).split_once('/')?.1.rsplit_once('/')?.0),
        _ => None,
    }
}

fn by_name(node: Node<'_>) -> Option<String> {
    let name = node.tag_name().name();
    if ELEMENTS.contains(&name) {
        return Some(format!("'{name}'"));
    }
    if node.tag_name().namespace() != Some(ZEEBE) {
        return None;
    }
    match name {
        "input" if non_empty(node, "source").is_none() => {
            Some("an input mapping without a source".to_owned())
        }
        "executionListener" => {
            let event = node.attribute("eventType")?;
            let is_new = LISTENER_EVENTS.contains(&event);
            is_new.then(|| format!("an execution listener for '{event}'"))
        }
        "calledElement" if non_empty(node, "businessId").is_some() => {
            Some("the business id of a called process".to_owned())
        }
        _ => None,
    }
}

fn without_flow(node: Node<'_>, sources: &BTreeSet<&str>) -> Option<String> {
    let is_boundary = is_bpmn(node, "boundaryEvent");
    let compensates = || child(node, "compensateEventDefinition").is_some();
    let goes_on = || node.attribute("id").is_some_and(|id| sources.contains(id));
    (is_boundary && !compensates() && !goes_on())
        .then(|| "a boundary event without an outgoing sequence flow".to_owned())
}

fn in_expression(node: Node<'_>) -> Option<String> {
    let found = |text: &str| IN_EXPRESSIONS.iter().find(|name| text.contains(**name));
    let attributes = node.attributes().map(|attribute| attribute.value());
    let mut texts = attributes.chain(node.text());
    let name = texts.find_map(found)?;
    Some(format!("'{}' in an expression", name.trim_end_matches('.')))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn newer(content: &str) -> Option<String> {
        let xml = format!(
            r#"<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:zeebe="{ZEEBE}"><process id="p">{content}</process></definitions>"#
        );
        newer_than_release("p.bpmn", xml.as_bytes())
    }

    #[test]
    fn what_the_release_before_cannot_read_is_named() {
        let timer =
            r#"<boundaryEvent id="late" attachedToRef="a"><timerEventDefinition/></boundaryEvent>"#;
        for (content, named) in [
            (r#"<adHocSubProcess id="a"/>"#, "'adHocSubProcess'"),
            (r#"<zeebe:input target="x"/>"#, "an input mapping without"),
            (r#"<zeebe:input source="" target="x"/>"#, "an input mapping"),
            (timer, "a boundary event without"),
            (
                r#"<zeebe:input source="=fromAi(a)" target="x"/>"#,
                "'fromAi'",
            ),
            (r#"<condition>=camunda.vars.env.x</condition>"#, "'camunda'"),
            (
                r#"<zeebe:executionListener eventType="cancel"/>"#,
                "'cancel'",
            ),
        ] {
            let found = newer(content).expect(content);
            assert!(found.contains(named), "{found}");
        }
    }

    #[test]
    fn what_the_release_before_executes_is_no_newer() {
        let flow = r#"<sequenceFlow id="f" sourceRef="late" targetRef="b"/>"#;
        for content in [
            r#"<serviceTask id="a"><zeebe:input source="=1" target="x"/></serviceTask>"#.to_owned(),
            format!(r#"<boundaryEvent id="late"><timerEventDefinition/></boundaryEvent>{flow}"#),
            r#"<boundaryEvent id="undo"><compensateEventDefinition/></boundaryEvent>"#.to_owned(),
            r#"<zeebe:executionListener eventType="start"/>"#.to_owned(),
        ] {
            assert_eq!(newer(&content), None, "{content}");
        }
        assert_eq!(newer_than_release("a.FORM", b"{}"), None);
        assert!(newer_than_release("a.rpa", b"{}").is_some());
    }
}
