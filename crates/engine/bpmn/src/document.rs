//! The parts of BPMN in an XML tree: names, references, flow nodes and how they are connected.
//!
//! Owns the vocabulary (namespaces, element names) and the [`Draft`] of a process, which the rules
//! validate and the compiler turns into a model.
//!
//! Invariants of a draft:
//! - `nodes[0]` is the process; the scope of every other node has a lower index.
//! - Flows have both ends in `nodes`; those that do not are reported and left out.
//!
//! Names are matched by namespace and local name, never by prefix. Elements in other namespaces are
//! ignored.

use std::collections::BTreeMap;

use crate::limits::{ELEMENTS_MAX, NAME_BYTES_MAX};
use crate::model::{ElementType, EventType};
use skep_xml::{Problems, quote};

pub(crate) const BPMN: &str = "http://www.omg.org/spec/BPMN/20100524/MODEL";
pub(crate) const ZEEBE: &str = "http://camunda.org/schema/zeebe/1.0";
const CAMUNDA_7: &str = "http://camunda.org/schema/1.0/bpmn";
const MODELER: &str = "http://camunda.org/schema/modeler/1.0";

/// Attributes that contain a name or an id and are never expressions.
const NAMING: [&str; 6] = [
    "id",
    "target",
    "resultVariable",
    "outputCollection",
    "inputElement",
    "versionTag",
];

/// A node of the XML tree.
pub(crate) type Node<'a> = roxmltree::Node<'a, 'a>;

/// Index of a node in its draft.
pub(crate) type Index = usize;

/// A whole resource.
pub(crate) struct Document<'a> {
    pub(crate) definitions: Node<'a>,
    /// The first BPMN element with each id.
    by_id: BTreeMap<&'a str, Node<'a>>,
    /// All later BPMN elements with an id that an earlier one has.
    pub(crate) duplicates: Vec<Node<'a>>,
}

impl<'a> Document<'a> {
    /// `None` if the root element is not BPMN's `definitions`.
    pub(crate) fn new(tree: &'a roxmltree::Document<'a>) -> Option<Self> {
        let definitions = tree.root_element();
        if !is_bpmn(definitions, "definitions") {
            return None;
        }
        let mut document = Document {
            definitions,
            by_id: BTreeMap::new(),
            duplicates: Vec::new(),
        };
        for node in definitions.descendants().filter(|node| in_bpmn(*node)) {
            let Some(id) = non_empty(node, "id") else {
                continue;
            };
            if document.by_id.contains_key(id) {
                document.duplicates.push(node);
            } else {
                document.by_id.insert(id, node);
            }
        }
        Some(document)
    }

    /// Reports names that are too long.
    pub(crate) fn check_names(&self, problems: &mut Problems) {
        let elements = self.definitions.descendants().filter(Node::is_element);
        for node in elements {
            for name in NAMING {
                let bytes = node.attribute(name).map_or(0, str::len);
                if bytes > NAME_BYTES_MAX {
                    problems.add(
                        node,
                        format!("the attribute '{name}' has {bytes} bytes, at most {NAME_BYTES_MAX} are possible"),
                    );
                }
            }
        }
    }

    /// The processes marked as executable.
    pub(crate) fn executable_processes(&self) -> impl Iterator<Item = Node<'a>> {
        children(self.definitions, "process")
            .filter(|process| flag(*process, "isExecutable", false))
    }

    /// The element with the id in a reference, which may be qualified by a prefix.
    pub(crate) fn find(&self, reference: &str) -> Option<Node<'a>> {
        let local = || {
            reference
                .rsplit_once(':')
                .and_then(|(_, local)| self.by_id.get(local))
        };
        self.by_id.get(reference).or_else(local).copied()
    }

    /// The element that an attribute of a node refers to, if it has the expected BPMN name.
    pub(crate) fn referred(&self, node: Node<'a>, attribute: &str, name: &str) -> Option<Node<'a>> {
        self.find(non_empty(node, attribute)?)
            .filter(|found| is_bpmn(*found, name))
    }
}

/// A process before validation.
pub(crate) struct Draft<'a> {
    pub(crate) nodes: Vec<FlowNode<'a>>,
    pub(crate) flows: Vec<DraftFlow<'a>>,
    by_id: BTreeMap<&'a str, Index>,
}

/// A flow node, or the process itself.
pub(crate) struct FlowNode<'a> {
    pub(crate) node: Node<'a>,
    pub(crate) id: &'a str,
    /// `None` for elements that BPMN defines and Zeebe does not support.
    pub(crate) kind: Option<ElementType>,
    pub(crate) scope: Option<Index>,
    pub(crate) children: Vec<Index>,
    pub(crate) boundary_events: Vec<Index>,
    pub(crate) attached_to: Option<Index>,
    /// Indices in [`Draft::flows`].
    pub(crate) incoming: Vec<usize>,
    /// Indices in [`Draft::flows`].
    pub(crate) outgoing: Vec<usize>,
    /// Nodes that associations from this node lead to.
    pub(crate) associated: Vec<Index>,
}

/// A sequence flow.
pub(crate) struct DraftFlow<'a> {
    pub(crate) node: Node<'a>,
    pub(crate) id: &'a str,
    pub(crate) source: Index,
    pub(crate) target: Index,
}

impl<'a> Draft<'a> {
    /// Collects the flow nodes and flows of a process, and reports missing ids and references.
    pub(crate) fn new(process: Node<'a>, problems: &mut Problems) -> Self {
        let mut draft = Draft {
            nodes: Vec::new(),
            flows: Vec::new(),
            by_id: BTreeMap::new(),
        };
        let mut index_by_node = BTreeMap::new();
        let mut flows = Vec::new();
        let mut associations = Vec::new();
        for node in process.descendants().filter(|node| in_bpmn(*node)) {
            let scope = node
                .parent()
                .and_then(|parent| index_by_node.get(&parent.id().get()))
                .copied();
            if node != process && scope.is_none_or(|scope| !draft.is_scope(scope)) {
                continue;
            }
            match part(node) {
                Part::SequenceFlow => flows.push(node),
                Part::Association => associations.push(node),
                Part::FlowNode(kind) => {
                    index_by_node.insert(node.id().get(), draft.nodes.len());
                    draft.add_node(node, kind, scope, problems);
                }
                Part::Other => {}
                Part::Unknown => problems.add(node, "is no element that BPMN knows at this place"),
            }
            if draft.nodes.len() > ELEMENTS_MAX {
                problems.add(process, format!("has more than {ELEMENTS_MAX} elements"));
                break;
            }
        }
        draft.attach_boundary_events(problems);
        draft.connect(&flows, problems);
        draft.associate(&associations);
        draft
    }

    fn add_node(
        &mut self,
        node: Node<'a>,
        kind: Option<ElementType>,
        scope: Option<Index>,
        problems: &mut Problems,
    ) {
        let id = non_empty(node, "id").unwrap_or_default();
        if id.is_empty() {
            problems.add(node, "the attribute 'id' is required and must not be empty");
        }
        let index = self.nodes.len();
        self.by_id.entry(id).or_insert(index);
        if let Some(scope) = scope {
            self.nodes[scope].children.push(index);
        }
        self.nodes.push(FlowNode {
            node,
            id,
            kind,
            scope,
            children: Vec::new(),
            boundary_events: Vec::new(),
            attached_to: None,
            incoming: Vec::new(),
            outgoing: Vec::new(),
            associated: Vec::new(),
        });
    }

    fn attach_boundary_events(&mut self, problems: &mut Problems) {
        for index in 0..self.nodes.len() {
            if self.nodes[index].kind != Some(ElementType::BoundaryEvent) {
                continue;
            }
            let (node, scope) = (self.nodes[index].node, self.nodes[index].scope);
            let Some(reference) = non_empty(node, "attachedToRef") else {
                problems.add(
                    node,
                    "Must be attached to an activity: 'attachedToRef' is required",
                );
                continue;
            };
            match self.resolve(reference) {
                Some(activity) if self.nodes[activity].scope == scope && activity != index => {
                    self.nodes[index].attached_to = Some(activity);
                    self.nodes[activity].boundary_events.push(index);
                }
                _ => problems.add(
                    node,
                    format!(
                        "Must be attached to an activity in the same scope, and there is no '{}'",
                        quote(reference)
                    ),
                ),
            }
        }
    }

    fn connect(&mut self, flows: &[Node<'a>], problems: &mut Problems) {
        for &node in flows {
            let id = non_empty(node, "id").unwrap_or_default();
            if id.is_empty() {
                problems.add(node, "the attribute 'id' is required and must not be empty");
            }
            let source = self.flow_end(node, "sourceRef", problems);
            let target = self.flow_end(node, "targetRef", problems);
            let (Some(source), Some(target)) = (source, target) else {
                continue;
            };
            if self.nodes[source].scope != self.nodes[target].scope {
                problems.add(node, "must not cross the border of a sub-process");
                continue;
            }
            let flow = self.flows.len();
            self.nodes[source].outgoing.push(flow);
            self.nodes[target].incoming.push(flow);
            self.flows.push(DraftFlow {
                node,
                id,
                source,
                target,
            });
        }
    }

    fn associate(&mut self, associations: &[Node<'a>]) {
        for node in associations {
            let end = |attribute| self.resolve(non_empty(*node, attribute)?);
            // Most associations lead to a text annotation, which is not a flow node.
            if let (Some(source), Some(target)) = (end("sourceRef"), end("targetRef")) {
                self.nodes[source].associated.push(target);
            }
        }
    }

    fn flow_end(&self, node: Node<'a>, attribute: &str, problems: &mut Problems) -> Option<Index> {
        let Some(reference) = non_empty(node, attribute) else {
            problems.add(node, format!("the attribute '{attribute}' is required"));
            return None;
        };
        let end = self.resolve(reference).filter(|&index| index != 0);
        if end.is_none() {
            let reference = quote(reference);
            problems.add(
                node,
                format!(
                    "'{attribute}' refers to '{reference}', which is no flow node of this process"
                ),
            );
        }
        end
    }

    /// The node with the id in a reference, which may be qualified by a prefix.
    pub(crate) fn resolve(&self, reference: &str) -> Option<Index> {
        let local = || {
            reference
                .rsplit_once(':')
                .and_then(|(_, local)| self.by_id.get(local))
        };
        self.by_id.get(reference).or_else(local).copied()
    }

    pub(crate) fn is_scope(&self, index: Index) -> bool {
        matches!(
            self.nodes[index].kind,
            Some(
                ElementType::Process
                    | ElementType::SubProcess
                    | ElementType::EventSubProcess
                    | ElementType::AdHocSubProcess
            )
        )
    }

    /// All nodes of one kind, with their indices.
    pub(crate) fn of_kind(
        &self,
        kind: ElementType,
    ) -> impl Iterator<Item = (Index, &FlowNode<'a>)> {
        self.nodes
            .iter()
            .enumerate()
            .filter(move |(_, node)| node.kind == Some(kind))
    }

    /// The children of a scope that have this kind.
    pub(crate) fn children_of_kind(
        &self,
        scope: &FlowNode<'a>,
        kind: ElementType,
    ) -> impl Iterator<Item = Index> {
        scope
            .children
            .iter()
            .copied()
            .filter(move |&child| self.nodes[child].kind == Some(kind))
    }
}

/// How an element inside a process is treated.
enum Part {
    SequenceFlow,
    Association,
    FlowNode(Option<ElementType>),
    Other,
    Unknown,
}

fn part(node: Node<'_>) -> Part {
    use ElementType as Type;
    let kind = match node.tag_name().name() {
        "process" => Type::Process,
        "subProcess" if flag(node, "triggeredByEvent", false) => Type::EventSubProcess,
        "subProcess" => Type::SubProcess,
        "adHocSubProcess" => Type::AdHocSubProcess,
        "startEvent" => Type::StartEvent,
        "intermediateCatchEvent" => Type::IntermediateCatchEvent,
        "intermediateThrowEvent" => Type::IntermediateThrowEvent,
        "boundaryEvent" => Type::BoundaryEvent,
        "endEvent" => Type::EndEvent,
        "serviceTask" => Type::ServiceTask,
        "sendTask" => Type::SendTask,
        "scriptTask" => Type::ScriptTask,
        "businessRuleTask" => Type::BusinessRuleTask,
        "userTask" => Type::UserTask,
        "receiveTask" => Type::ReceiveTask,
        "manualTask" => Type::ManualTask,
        "task" => Type::Task,
        "callActivity" => Type::CallActivity,
        "exclusiveGateway" => Type::ExclusiveGateway,
        "inclusiveGateway" => Type::InclusiveGateway,
        "parallelGateway" => Type::ParallelGateway,
        "eventBasedGateway" => Type::EventBasedGateway,
        "transaction" | "complexGateway" | "implicitThrowEvent" | "event" | "callChoreography"
        | "choreographyTask" | "subChoreography" => {
            return Part::FlowNode(None);
        }
        "sequenceFlow" => return Part::SequenceFlow,
        "association" => return Part::Association,
        "group"
        | "textAnnotation"
        | "documentation"
        | "extensionElements"
        | "laneSet"
        | "dataObject"
        | "dataObjectReference"
        | "property"
        | "dataStoreReference"
        | "auditing"
        | "monitoring"
        | "ioSpecification"
        | "ioBinding"
        | "dataInputAssociation"
        | "dataOutputAssociation"
        | "incoming"
        | "outgoing"
        | "completionCondition"
        | "multiInstanceLoopCharacteristics"
        | "standardLoopCharacteristics"
        | "supportedInterfaceRef"
        | "resourceRole"
        | "performer"
        | "humanPerformer"
        | "potentialOwner"
        | "correlationSubscription"
        | "supports" => return Part::Other,
        _ => return Part::Unknown,
    };
    Part::FlowNode(Some(kind))
}

pub(crate) fn in_bpmn(node: Node<'_>) -> bool {
    node.is_element() && node.tag_name().namespace() == Some(BPMN)
}

pub(crate) fn is_bpmn(node: Node<'_>, name: &str) -> bool {
    in_bpmn(node) && node.tag_name().name() == name
}

/// BPMN children with this name.
pub(crate) fn children<'a>(node: Node<'a>, name: &str) -> impl Iterator<Item = Node<'a>> {
    node.children().filter(move |child| is_bpmn(*child, name))
}

/// The child with this name, unless its text is blank.
pub(crate) fn filled_child<'a>(node: Node<'a>, name: &'static str) -> Option<Node<'a>> {
    child(node, name).filter(|it| !content(*it).trim().is_empty())
}

pub(crate) fn child<'a>(node: Node<'a>, name: &str) -> Option<Node<'a>> {
    children(node, name).next()
}

/// Zeebe's extension elements with this name.
pub(crate) fn extensions<'a>(node: Node<'a>, name: &str) -> impl Iterator<Item = Node<'a>> {
    children(node, "extensionElements").flat_map(move |elements| zeebe_children(elements, name))
}

pub(crate) fn extension<'a>(node: Node<'a>, name: &str) -> Option<Node<'a>> {
    extensions(node, name).next()
}

/// Children of an extension element with this name.
pub(crate) fn zeebe_children<'a>(node: Node<'a>, name: &str) -> impl Iterator<Item = Node<'a>> {
    node.children().filter(move |child| {
        child.is_element()
            && child.tag_name().namespace() == Some(ZEEBE)
            && child.tag_name().name() == name
    })
}

/// The type of an event definition; `None` for those that Zeebe does not support.
pub(crate) fn event_type(definition: Node<'_>) -> Option<EventType> {
    Some(match definition.tag_name().name() {
        "messageEventDefinition" => EventType::Message,
        "timerEventDefinition" => EventType::Timer,
        "signalEventDefinition" => EventType::Signal,
        "errorEventDefinition" => EventType::Error,
        "escalationEventDefinition" => EventType::Escalation,
        "linkEventDefinition" => EventType::Link,
        "compensateEventDefinition" => EventType::Compensation,
        "conditionalEventDefinition" => EventType::Conditional,
        "terminateEventDefinition" => EventType::Terminate,
        _ => return None,
    })
}

/// The event definitions of an event.
pub(crate) fn event_definitions(node: Node<'_>) -> impl Iterator<Item = Node<'_>> {
    node.children()
        .filter(|child| in_bpmn(*child) && child.tag_name().name().ends_with("EventDefinition"))
}

/// An attribute, unless it is missing or empty.
pub(crate) fn non_empty<'a>(node: Node<'a>, name: &str) -> Option<&'a str> {
    node.attribute(name).filter(|value| !value.is_empty())
}

/// An attribute of type `xsd:boolean`.
pub(crate) fn flag(node: Node<'_>, name: &str, default: bool) -> bool {
    match node.attribute(name).map(str::trim) {
        Some("true" | "1") => true,
        Some("false" | "0") => false,
        _ => default,
    }
}

/// The text of an element without surrounding white space.
pub(crate) fn content(node: Node<'_>) -> String {
    let text: String = node
        .children()
        .filter(|child| child.is_text())
        .filter_map(|child| child.text())
        .collect();
    text.trim().to_owned()
}

/// Whether a model names Camunda 7 as its platform, or has its properties and none of Zeebe's.
pub(crate) fn is_for_camunda_7(tree: &roxmltree::Document<'_>) -> bool {
    let uses = |namespace| {
        tree.descendants().any(|node| {
            node.tag_name().namespace() == Some(namespace)
                || node
                    .attributes()
                    .any(|it| it.namespace() == Some(namespace))
        })
    };
    match tree
        .root_element()
        .attribute((MODELER, "executionPlatform"))
    {
        Some(platform) => platform == "Camunda Platform",
        None => uses(CAMUNDA_7) && !uses(ZEEBE),
    }
}
