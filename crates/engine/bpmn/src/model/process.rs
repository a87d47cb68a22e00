//! A process: its elements and sequence flows, and lookups by id.

use std::collections::BTreeMap;
use std::sync::Arc;

use skep_feel::Expression;

use super::{Element, ElementIndex, ElementKind, Number, Scope};

/// An executable process definition.
#[derive(Debug)]
pub struct Process {
    /// The BPMN process id.
    pub id: Arc<str>,
    /// The name given by the modeller.
    pub name: Option<Arc<str>>,
    /// The version tag, which bindings of other processes can refer to.
    pub version_tag: Option<Arc<str>>,
    /// Priority of the jobs whose elements have none.
    pub job_priority: Option<Number>,
    /// All elements; the first one is the process itself.
    pub elements: Vec<Element>,
    /// All sequence flows.
    pub flows: Vec<Flow>,
    /// Forms embedded in the process; user tasks refer to them by `camunda-forms:bpmn:ID`.
    pub user_task_forms: Vec<UserTaskForm>,
    pub(crate) has_zeebe_order: bool,
    pub(crate) elements_by_id: BTreeMap<Arc<str>, ElementIndex>,
    pub(crate) flows_by_id: BTreeMap<Arc<str>, FlowIndex>,
}

/// Index of a sequence flow in its process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FlowIndex(pub u32);

/// A sequence flow.
#[derive(Debug)]
pub struct Flow {
    /// Its index in [`Process::flows`].
    pub index: FlowIndex,
    /// The id in the XML.
    pub id: Arc<str>,
    /// The element that the flow leaves.
    pub source: ElementIndex,
    /// The element that the flow leads to; in the same flow scope as `source`, unless one of them is
    /// a gateway at which paths of an ad-hoc sub-process meet.
    pub target: ElementIndex,
    /// Only set on flows out of exclusive and inclusive gateways.
    pub condition: Option<Expression>,
}

/// A form embedded in the process.
#[derive(Debug, Clone)]
pub struct UserTaskForm {
    /// The name that user tasks refer to.
    pub id: Arc<str>,
    /// The form, as JSON text.
    pub text: Arc<str>,
}

impl Process {
    /// The index of the process among its own elements.
    pub const ROOT: ElementIndex = ElementIndex(0);

    /// The process as an element.
    #[must_use]
    pub fn root(&self) -> &Element {
        &self.elements[0]
    }

    /// # Panics
    /// If the index comes from another process.
    #[must_use]
    pub fn element(&self, index: ElementIndex) -> &Element {
        &self.elements[index.0 as usize]
    }

    /// # Panics
    /// If the index comes from another process.
    #[must_use]
    pub fn flow(&self, index: FlowIndex) -> &Flow {
        &self.flows[index.0 as usize]
    }

    /// The element with this id. For sequence flows, see [`Process::flow_by_id`].
    #[must_use]
    pub fn element_by_id(&self, id: &str) -> Option<&Element> {
        self.elements_by_id
            .get(id)
            .map(|&index| self.element(index))
    }

    /// The sequence flow with this id.
    #[must_use]
    pub fn flow_by_id(&self, id: &str) -> Option<&Flow> {
        self.flows_by_id.get(id).map(|&index| self.flow(index))
    }

    /// The scope of the process itself.
    #[must_use]
    pub fn scope(&self) -> &Scope {
        match &self.root().kind {
            ElementKind::Process(scope) => scope,
            _ => unreachable!("the first element of a process is the process"),
        }
    }

    /// The start event of instances that are created by command.
    #[must_use]
    pub fn none_start(&self) -> Option<&Element> {
        self.scope().none_start.map(|index| self.element(index))
    }

    /// Whether it has something that the first release has ignored: listeners of user tasks,
    /// priorities of jobs, or linked resources.
    #[must_use]
    pub fn has_additions(&self) -> bool {
        self.job_priority.is_some()
            || self.elements.iter().any(|element| {
                let of_task = match &element.kind {
                    ElementKind::UserTask(task) => {
                        !task.listeners.is_empty() || task.job_priority.is_some()
                    }
                    _ => false,
                };
                let job = element.job();
                of_task
                    || job.is_some_and(|job| {
                        job.priority.is_some() || !job.linked_resources.is_empty()
                    })
            })
    }

    /// Leaves out what the first release has ignored.
    pub fn leave_out_additions(&mut self) {
        self.job_priority = None;
        for element in &mut self.elements {
            if let ElementKind::UserTask(task) = &mut element.kind {
                task.listeners.clear();
                task.job_priority = None;
            }
            if let Some(job) = element.job_mut() {
                job.priority = None;
                job.linked_resources.clear();
            }
        }
    }

    /// The flow scopes around an element, from the innermost one to the process.
    pub fn flow_scopes(&self, index: ElementIndex) -> impl Iterator<Item = &Element> {
        let mut next = self.element(index).flow_scope;
        std::iter::from_fn(move || {
            let scope = self.element(next?);
            next = scope.flow_scope;
            Some(scope)
        })
    }
}
