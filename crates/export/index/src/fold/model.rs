//! What the index shows of a process model: names, and the form of its start event. Read from the
//! XML without checking it, since it was deployed.

use roxmltree::Node;
use rustc_hash::FxHashMap;
use serde_json::{Map, Value};

/// Namespace of Zeebe's extensions.
const ZEEBE: &str = "http://camunda.org/schema/zeebe/1.0";

/// Prefix of the extension properties that describe an element as a tool.
const TOOL_PREFIX: &str = "io.camunda.tool:";

/// The extension properties of an element that its message subscriptions show. Others may hold
/// credentials.
#[derive(Debug, Default, Clone)]
pub(super) struct Properties {
    pub tool: Map<String, Value>,
    pub inbound_type: String,
}

/// What is shown of a process model.
#[derive(Debug, Default)]
pub(super) struct Model {
    /// Name of the process.
    pub name: Option<String>,
    /// Id of the form with which people start the process.
    pub start_form: Option<String>,
    /// Names of elements by id.
    pub elements: FxHashMap<Box<str>, Box<str>>,
    /// By element id: the expression of a correlation key, or the variable that gets the result of a
    /// decision.
    pub variables: FxHashMap<Box<str>, Box<str>>,
    /// Extension properties by element id.
    pub properties: FxHashMap<Box<str>, Properties>,
    /// Ids of the elements that are AI agents, with their type in the API.
    pub agents: Vec<(Box<str>, &'static str)>,
}

impl Model {
    /// Reads the process with this id. Of what cannot be read, no names are shown.
    pub fn read(resource: &str, process_id: &str) -> Model {
        let mut model = Model::default();
        let Ok(tree) = skep_xml::tree(resource) else {
            return model;
        };
        let is_process = |node: &Node<'_, '_>| {
            node.tag_name().name() == "process" && node.attribute("id") == Some(process_id)
        };
        let Some(process) = tree.root_element().children().find(is_process) else {
            return model;
        };
        model.name = name(process).map(str::to_owned);
        model.start_form = process.children().find_map(start_form).map(str::to_owned);
        for node in process.descendants().skip(1) {
            if let (Some(id), Some(name)) = (node.attribute("id"), name(node)) {
                model.elements.insert(id.into(), name.into());
            }
            model.agents.extend(agent_of(node));
            if let Some((id, name, value)) = property_of(node) {
                let properties = model.properties.entry(id.into()).or_default();
                if name.starts_with(TOOL_PREFIX) {
                    properties.tool.insert(name.to_owned(), value.into());
                } else if name == "inbound.type" {
                    value.clone_into(&mut properties.inbound_type);
                }
            }
            if let Some((id, variable)) = variable_of(node) {
                model.variables.insert(id.into(), variable.into());
            }
        }
        model
    }
}

/// The element id, name and value of an extension property.
fn property_of<'a>(node: Node<'a, '_>) -> Option<(&'a str, &'a str, &'a str)> {
    if !node.has_tag_name((ZEEBE, "property")) {
        return None;
    }
    let element = node.parent()?.parent()?.parent()?;
    Some((
        element.attribute("id")?,
        name(node)?,
        node.attribute("value")?,
    ))
}

fn agent_of(node: Node<'_, '_>) -> Option<(Box<str>, &'static str)> {
    if !node.has_tag_name((ZEEBE, "agentDefinition")) {
        return None;
    }
    let kind = match node.attribute("agentType")? {
        "aiAgentTask" => "AI_AGENT_TASK",
        "aiAgentSubProcess" => "AI_AGENT_SUB_PROCESS",
        _ => "EXTERNAL_AGENT",
    };
    Some((node.parent()?.parent()?.attribute("id")?.into(), kind))
}

/// What `Model::variables` has of an element.
fn variable_of<'a>(node: Node<'a, '_>) -> Option<(&'a str, &'a str)> {
    if node.has_tag_name((ZEEBE, "calledDecision")) {
        let task = node.parent()?.parent()?;
        return Some((task.attribute("id")?, node.attribute("resultVariable")?));
    }
    // The message belongs to a receive task itself, and to the definition of an event.
    let reference = node.attribute("messageRef")?;
    let owner = match node.tag_name().name() {
        "messageEventDefinition" => node.parent()?,
        _ => node,
    };
    let mut messages = node.document().root_element().children();
    let message = messages.find(|message| message.attribute("id") == Some(reference))?;
    let is_subscription = |node: &Node<'_, '_>| node.has_tag_name((ZEEBE, "subscription"));
    let subscription = message.descendants().find(is_subscription)?;
    let key = subscription.attribute("correlationKey")?;
    Some((owner.attribute("id")?, key))
}

/// The name of each message of a resource that has a correlation key, with the key's expression.
pub(super) fn correlation_keys(resource: &str) -> Vec<(String, String)> {
    let Ok(tree) = skep_xml::tree(resource) else {
        return Vec::new();
    };
    let subscriptions = tree
        .descendants()
        .filter(|node| node.has_tag_name((ZEEBE, "subscription")));
    let pair = |node: Node<'_, '_>| {
        let message = name(node.parent()?.parent()?)?;
        Some((
            message.to_owned(),
            node.attribute("correlationKey")?.to_owned(),
        ))
    };
    subscriptions.filter_map(pair).collect()
}

/// Whether an XML resource has a text or name for which this holds.
pub(super) fn mentions(resource: &str, is_meant: impl Fn(&str) -> bool) -> bool {
    let Ok(tree) = skep_xml::tree(resource) else {
        return false;
    };
    tree.descendants().any(|node| {
        let texts = [node.text(), node.attribute("name"), node.attribute("label")];
        texts.into_iter().flatten().any(&is_meant)
    })
}

fn name<'a>(node: Node<'a, '_>) -> Option<&'a str> {
    node.attribute("name").filter(|name| !name.is_empty())
}

/// The form of a start event that has no trigger.
fn start_form<'a>(node: Node<'a, '_>) -> Option<&'a str> {
    let is_start = node.tag_name().name() == "startEvent";
    let mut children = node.children();
    let is_triggered = children.any(|child| child.tag_name().name().ends_with("EventDefinition"));
    if !is_start || is_triggered {
        return None;
    }
    let is_form = |node: &Node<'_, '_>| node.has_tag_name((ZEEBE, "formDefinition"));
    let form = node.descendants().find(is_form)?;
    form.attribute("formId").filter(|id| !id.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    const XML: &str = r#"<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:z="http://camunda.org/schema/zeebe/1.0">
        <process id="other" name="Other"/>
        <process id="order" name="Order">
          <startEvent id="timed"><timerEventDefinition id="t"/></startEvent>
          <startEvent id="start" name="Ordered"><extensionElements><z:formDefinition formId="order-form"/></extensionElements></startEvent>
          <receiveTask id="wait" messageRef="m"/>
          <boundaryEvent id="late"><messageEventDefinition messageRef="m"/></boundaryEvent>
          <businessRuleTask id="rate"><extensionElements><z:calledDecision decisionId="d" resultVariable="risk"/></extensionElements></businessRuleTask>
          <subProcess id="scope"><task id="pack" name="Pack &amp; send"/><task id="silent" name=""/></subProcess>
        </process>
        <message id="m" name="paid"><extensionElements><z:subscription correlationKey="=order.id"/></extensionElements></message></definitions>"#;

    #[test]
    fn names_and_the_start_form_are_found() {
        let model = Model::read(XML, "order");
        assert_eq!(model.name.as_deref(), Some("Order"));
        assert_eq!(model.start_form.as_deref(), Some("order-form"));
        assert_eq!(&*model.elements["pack"], "Pack & send");
        assert_eq!(model.elements.len(), 2);
        assert_eq!(Model::read(XML, "other").start_form, None);
    }

    #[test]
    fn variables_behind_shown_values_are_found() {
        let model = Model::read(XML, "order");
        assert_eq!(&*model.variables["wait"], "=order.id");
        assert_eq!(&*model.variables["late"], "=order.id");
        assert_eq!(&*model.variables["rate"], "risk");
        assert!(mentions(XML, |text| text == "Order"));
        assert!(!mentions(XML, |text| text == "order.id"));
    }

    #[test]
    fn what_cannot_be_read_has_no_names() {
        assert!(Model::read("<a", "a").elements.is_empty());
        assert!(Model::read("<a/>", "a").name.is_none());
    }
}
