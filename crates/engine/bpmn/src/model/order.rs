//! The order of flows and boundary events: that of the document, or Zeebe's.
//!
//! Zeebe connects sibling elements from last to first. That reverses the outgoing flows and the
//! boundary events of each element. Event sub-processes keep their order, and precede the boundary
//! events of their scope.

use super::{Element, ElementKind, Process, Trigger};

impl Process {
    /// Changes the order of the document to Zeebe's.
    pub fn use_zeebe_order(&mut self) {
        if std::mem::replace(&mut self.has_zeebe_order, true) {
            return;
        }
        for element in &mut self.elements {
            element.outgoing.reverse();
            element.boundary_events.reverse();
            if let ElementKind::EventBasedGateway(gateway) = &mut element.kind {
                gateway.events.reverse();
            }
        }
    }

    /// Whether it has Zeebe's order.
    #[must_use]
    pub fn has_zeebe_order(&self) -> bool {
        self.has_zeebe_order
    }

    /// The elements at which the two orders can give different results.
    pub fn order_dependent(&self) -> impl Iterator<Item = &Element> {
        let elements = self.elements.iter();
        elements.filter(|it| self.has_competing_flows(it) || self.has_competing_events(it))
    }

    fn has_competing_flows(&self, element: &Element) -> bool {
        let flows = element.outgoing.iter().map(|&index| self.flow(index));
        match &element.kind {
            // Even if the conditions exclude each other, an earlier one may fail.
            ElementKind::ExclusiveGateway(gateway) => {
                let tested = flows.filter(|flow| Some(flow.index) != gateway.default_flow);
                tested.count() > 1
            }
            ElementKind::EventBasedGateway(_) => false,
            // Branches that all begin by waiting for a worker or a person cannot affect each other.
            _ => {
                let mut targets = flows.map(|flow| self.element(flow.target));
                element.outgoing.len() > 1 && !targets.all(waits_for_work)
            }
        }
    }

    /// Buffered messages and true conditions trigger at once, and timers can be due together.
    fn has_competing_events(&self, element: &Element) -> bool {
        let mut events = element.boundary_events.clone();
        if let ElementKind::EventBasedGateway(gateway) = &element.kind {
            events.extend(&gateway.events);
        } else if !events.is_empty() {
            let inner = element
                .scope()
                .into_iter()
                .flat_map(|it| &it.event_sub_processes);
            let scopes = inner.filter_map(|&index| self.element(index).scope());
            events.extend(scopes.flat_map(|scope| &scope.start_events));
        }
        let (mut immediate, mut timers) = (0, 0);
        for event in events {
            match self.element(event).trigger() {
                Some(Trigger::Message(_) | Trigger::Condition(_)) => immediate += 1,
                Some(Trigger::Timer(_)) => timers += 1,
                _ => {}
            }
        }
        immediate > 1 || timers > 1
    }
}

fn waits_for_work(element: &Element) -> bool {
    let is_task = element.job().is_some() || matches!(element.kind, ElementKind::UserTask(_));
    // An empty input collection completes the activity at once.
    is_task && element.multi_instance.is_none()
}
