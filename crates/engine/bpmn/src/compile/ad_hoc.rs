//! Ad-hoc sub-processes.
//!
//! In the XML, their elements stand directly in them. In the model, most are in the element of the
//! inner instances, which has no counterpart in the XML.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use skep_feel::{MappingSource, Mappings, Tagged, Value};
use skep_xml::Problems;

use super::{Compiler, element_index, expressions};
use crate::document::{
    Draft, FlowNode, Index, Node, child, content, extension, filled_child, flag, non_empty,
    zeebe_children,
};
use crate::model::{
    AdHocSubProcess, CollectedOutput, Element, ElementIndex, ElementKind, Flow, INNER_INSTANCE,
    Scope, ThrowEvent, Trigger,
};

impl<'a> Compiler<'_, 'a> {
    /// [`arrange`] completes it.
    pub(super) fn ad_hoc_sub_process(
        &mut self,
        index: Index,
        node: &FlowNode<'a>,
    ) -> Option<AdHocSubProcess> {
        let settings = extension(node.node, "adHoc");
        let with = |attribute| settings.filter(|all| non_empty(*all, attribute).is_some());
        // All parts are compiled before the function returns, so that all problems are found.
        let active_elements = with("activeElementsCollection")
            .map(|settings| self.expression(settings, "activeElementsCollection"));
        let output = with("outputElement").map(|settings| self.collected_output(settings));
        let job = extension(node.node, "taskDefinition").map(|_| self.job(node));
        let completion_condition = filled_child(node.node, "completionCondition")
            .map(|condition| self.expression_of_content(condition, "completionCondition"));
        Some(AdHocSubProcess {
            scope: self.scope(index),
            inner: element_index(index),
            activatable: Vec::new(),
            description: "[]".into(),
            active_elements: all(active_elements)?,
            job: all(job)?,
            output: all(output)?,
            completion_condition: all(completion_condition)?,
            cancels_remaining: flag(node.node, "cancelRemainingInstances", true),
        })
    }

    fn collected_output(&mut self, settings: Node<'a>) -> Option<CollectedOutput> {
        let element = self.expression(settings, "outputElement")?;
        Some(CollectedOutput {
            collection: non_empty(settings, "outputCollection")?.into(),
            element_variable: expressions::variable_of(element.source()),
            element,
        })
    }
}

/// An optional part. The outer option is `None` after a problem.
#[expect(
    clippy::option_option,
    reason = "a problem is not the same as a missing part"
)]
fn all<T>(part: Option<Option<T>>) -> Option<Option<T>> {
    match part {
        Some(compiled) => compiled.map(Some),
        None => Some(None),
    }
}

/// Adds the elements of the inner instances, and moves into them what runs there. Returns `None`
/// after a problem.
pub(super) fn arrange(
    draft: &Draft<'_>,
    elements: &mut Vec<Element>,
    flows: &[Flow],
    problems: &mut Problems,
) -> Option<()> {
    let mut is_sound = true;
    for index in 0..elements.len() {
        let ElementKind::AdHocSubProcess(model) = &elements[index].kind else {
            continue;
        };
        let children = model.scope.children.clone();
        let activatable: Vec<ElementIndex> = children
            .iter()
            .copied()
            .filter(|&child| is_activatable(of(elements, child)))
            .collect();
        let description = describe(draft, elements, &activatable, problems);
        is_sound &= description.is_some();
        let shared = shared_joins(elements, flows, &activatable);
        let is_inside = |child: &ElementIndex| {
            let is_event_sub_process =
                matches!(of(elements, *child).kind, ElementKind::EventSubProcess(_));
            !is_event_sub_process && !shared.contains(child)
        };
        let (inside, mut direct): (Vec<_>, Vec<_>) = children.into_iter().partition(is_inside);
        let inner = element_index(elements.len());
        for &child in &inside {
            elements[child.0 as usize].flow_scope = Some(inner);
        }
        let inner_scope = scope_of(elements, inside);
        let added = inner_instance(&elements[index], inner, inner_scope);
        elements.push(added);
        direct.push(inner);
        let joins = scope_of(elements, direct);
        let ElementKind::AdHocSubProcess(model) = &mut elements[index].kind else {
            unreachable!("it was one before");
        };
        model.scope.children = joins.children;
        model.scope.inclusive_joins = joins.inclusive_joins;
        model.inner = inner;
        model.activatable = activatable;
        model.description = description.unwrap_or_default().into();
    }
    is_sound.then_some(())
}

fn of(elements: &[Element], index: ElementIndex) -> &Element {
    &elements[index.0 as usize]
}

fn scope_of(elements: &[Element], children: Vec<ElementIndex>) -> Scope {
    let is_join = |child: &&ElementIndex| {
        let element = of(elements, **child);
        matches!(element.kind, ElementKind::InclusiveGateway(_)) && element.incoming.len() > 1
    };
    Scope {
        inclusive_joins: children.iter().filter(is_join).copied().collect(),
        children,
        ..Scope::default()
    }
}

fn inner_instance(sub_process: &Element, index: ElementIndex, scope: Scope) -> Element {
    Element {
        index,
        id: format!("{}{INNER_INSTANCE}", sub_process.id).into(),
        name: sub_process.name.clone(),
        flow_scope: Some(sub_process.index),
        incoming: Vec::new(),
        outgoing: Vec::new(),
        boundary_events: Vec::new(),
        inputs: Mappings::default(),
        outside: Vec::new(),
        outputs: Mappings::default(),
        listeners: Vec::new(),
        multi_instance: None,
        is_for_compensation: false,
        kind: ElementKind::AdHocInnerInstance(scope),
    }
}

/// Whether an element of an ad-hoc sub-process can be activated: nothing else leads to it.
fn is_activatable(element: &Element) -> bool {
    let is_reached_otherwise = match &element.kind {
        ElementKind::EventSubProcess(_) | ElementKind::BoundaryEvent(_) => true,
        ElementKind::IntermediateCatchEvent(catch) => matches!(catch.trigger, Trigger::Link(_)),
        _ => element.is_for_compensation,
    };
    element.incoming.is_empty() && !is_reached_otherwise
}

/// Which activatable elements lead to an element.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    One(ElementIndex),
    Several,
}

/// The joining gateways that several activatable elements lead to, so that the tokens for them come
/// from different inner instances. Each element is visited twice at most.
fn shared_joins(
    elements: &[Element],
    flows: &[Flow],
    activatable: &[ElementIndex],
) -> BTreeSet<ElementIndex> {
    let mut found = BTreeSet::new();
    let mut reached: BTreeMap<ElementIndex, Origin> = BTreeMap::new();
    let begin = activatable.iter().map(|&first| (first, Origin::One(first)));
    let mut to_visit: Vec<(ElementIndex, Origin)> = begin.collect();
    while let Some((index, from)) = to_visit.pop() {
        let from = match reached.get(&index) {
            None => from,
            Some(known) if *known == from || *known == Origin::Several => continue,
            Some(_) => Origin::Several,
        };
        reached.insert(index, from);
        let element = of(elements, index);
        let is_join = matches!(
            element.kind,
            ElementKind::ParallelGateway | ElementKind::InclusiveGateway(_)
        ) && element.incoming.len() > 1;
        if is_join && from == Origin::Several {
            found.insert(index);
        }
        let targets = element.outgoing.iter();
        let targets = targets.map(|&flow| flows[flow.0 as usize].target);
        let events = element.boundary_events.iter().copied();
        let link = match element.kind {
            ElementKind::IntermediateThrowEvent(ThrowEvent::Link(catch)) => Some(catch),
            _ => None,
        };
        to_visit.extend(targets.chain(events).chain(link).map(|next| (next, from)));
    }
    found
}

/// The value of the variable that describes the activatable elements, or `None` after a problem.
fn describe(
    draft: &Draft<'_>,
    elements: &[Element],
    activatable: &[ElementIndex],
    problems: &mut Problems,
) -> Option<String> {
    let mut described = Some(Vec::new());
    for &index in activatable {
        let (element, node) = (of(elements, index), draft.nodes[index.0 as usize].node);
        match parameters(element) {
            Ok(parameters) => {
                if let Some(described) = &mut described {
                    described.push(describe_one(element, node, parameters));
                }
            }
            Err(reason) => {
                problems.add(node, reason);
                described = None;
            }
        }
    }
    described.map(|described| format!("[{}]", described.join(",")))
}

/// What is missing is left out.
fn describe_one(element: &Element, node: Node<'_>, parameters: Vec<String>) -> String {
    let text = |text: &str| Value::string(text).to_json();
    let documentation = child(node, "documentation").map(content);
    let parameters = (!parameters.is_empty()).then(|| format!("[{}]", parameters.join(",")));
    object([
        ("elementId", Some(text(&element.id))),
        ("elementName", element.name.as_deref().map(text)),
        (
            "documentation",
            documentation
                .filter(|it| !it.is_empty())
                .map(|it| text(&it)),
        ),
        ("properties", properties(node)),
        ("parameters", parameters),
    ])
}

fn object<'k>(entries: impl IntoIterator<Item = (&'k str, Option<String>)>) -> String {
    let entries = entries.into_iter().filter_map(|(name, value)| {
        let name = Value::string(name).to_json();
        Some(format!("{name}:{}", value?))
    });
    format!("{{{}}}", entries.collect::<Vec<_>>().join(","))
}

/// The element's `zeebe:properties` as an object; those without a value are null.
fn properties(node: Node<'_>) -> Option<String> {
    let properties = zeebe_children(extension(node, "properties")?, "property");
    let properties: BTreeMap<&str, Option<&str>> = properties
        .filter_map(|property| Some((non_empty(property, "name")?, non_empty(property, "value"))))
        .collect();
    let json = |value: Option<&str>| value.map_or(Value::Null, Value::string).to_json();
    let entries = properties.iter();
    (!properties.is_empty())
        .then(|| object(entries.map(|(name, value)| (*name, Some(json(*value))))))
}

/// What the input mappings of an element expect from an AI agent.
fn parameters(element: &Element) -> Result<Vec<String>, String> {
    let mut found = Vec::new();
    for input in element.inputs.as_slice() {
        if let MappingSource::Expression(source) = &input.source {
            let tagged = source
                .tagged()
                .map_err(|error| format!("'{}': {error}", input.target.join(".")))?;
            found.extend(tagged.into_iter().map(parameter));
        }
    }
    Ok(found)
}

fn parameter(tagged: Tagged) -> String {
    let text = |text: Option<Arc<str>>| text.map(|text| Value::String(text).to_json());
    let context = |value: Option<Value>| {
        let value = value.filter(|value| value.as_context().is_some_and(|it| !it.is_empty()));
        value.map(|value| value.to_json())
    };
    object([
        ("name", Some(Value::string(tagged.name).to_json())),
        ("description", text(tagged.description)),
        ("type", text(tagged.kind)),
        ("schema", context(tagged.schema)),
        ("options", context(tagged.options)),
    ])
}
