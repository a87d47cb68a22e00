//! Counts the steps that wait for long expressions against the new work that causes more of them.

use std::fmt;
use std::sync::Arc;

use skep_protocol::{Command, RecordValue};

use super::Admission;
use super::class::process_lane;
use crate::turns::Lane;

/// One waiting step, until this is dropped.
pub(crate) struct Backlog {
    admission: Arc<Admission>,
    /// Distinct. The first is that of its process.
    lanes: Vec<Lane>,
}

impl Backlog {
    /// `origin` is the lane of the command that has led to the step, such as a start message.
    pub fn new(admission: Arc<Admission>, step: &Command, origin: Option<Lane>) -> Backlog {
        let mut lanes = match &step.value {
            RecordValue::ProcessInstance(it) => vec![
                process_lane(&step.tenant, &it.bpmn_process_id, 0),
                process_lane(&step.tenant, "", it.process_definition_key),
            ],
            _ => vec![Lane::of(&step.tenant, ())],
        };
        if let Some(origin) = origin.filter(|origin| !lanes.contains(origin)) {
            lanes.push(origin);
        }
        Backlog::of_lanes(admission, lanes)
    }

    /// The same for a client's command.
    pub fn of_lanes(admission: Arc<Admission>, lanes: Vec<Lane>) -> Backlog {
        let mut state = admission.state();
        for lane in &lanes {
            *state.backlogs.entry(*lane).or_default() += 1;
        }
        drop(state);
        Backlog { admission, lanes }
    }

    /// The lane of the step's process.
    pub fn process(&self) -> Lane {
        self.lanes[0]
    }
}

impl Drop for Backlog {
    fn drop(&mut self) {
        let backlogs = &mut self.admission.state().backlogs;
        for lane in &self.lanes {
            if let Some(count @ 2..) = backlogs.remove(lane) {
                backlogs.insert(*lane, count - 1);
            }
        }
    }
}

impl fmt::Debug for Backlog {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.lanes.fmt(formatter)
    }
}
