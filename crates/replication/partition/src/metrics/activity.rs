//! Counts what happened in a batch, so that metrics need not look at its records again.
//!
//! **Invariant**: counting allocates nothing except for a new job type, and each batch is counted
//! once, when its leader applies it.

use std::time::Duration;

use skep_protocol::values::{BpmnElementType, DecisionEvaluation, ProcessInstance};
use skep_protocol::{
    BatchOperationCreationIntent, CheckpointIntent, DecisionEvaluationIntent, IncidentIntent,
    Intent, JobBatchIntent, JobIntent, Key, Position, ProcessInstanceCreationIntent,
    ProcessInstanceIntent, Record, RecordType, RecordValue,
};
use skep_system::histogram::{Bounds, Counts};

use crate::job_types::{JOB_TYPES, JobTypes};
use crate::metrics::ages::Ages;
use crate::open_incidents::OpenIncidents;

/// Bounds of the age histograms of process instances and jobs: those of Zeebe's metrics.
pub const AGES: Bounds = Bounds::of_micros(&[
    25_000, 50_000, 75_000, 100_000, 250_000, 500_000, 750_000, 1_000_000, 2_500_000, 5_000_000,
    10_000_000, 15_000_000, 30_000_000, 45_000_000, 60_000_000,
]);

macro_rules! counted {
    ($(#[$meta:meta])* $name:ident { $($(#[$doc:meta])* $variant:ident),+ $(,)? }) => {
        $(#[$meta])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum $name { $($(#[$doc])* $variant),+ }

        impl $name {
            /// All variants, in order of their numbers.
            pub const ALL: &'static [$name] = &[$($name::$variant),+];
        }
    };
}

counted! {
    /// What happened to an element.
    ElementAction {
        /// It was activated.
        Activated,
        /// It was completed.
        Completed,
        /// It was terminated.
        Terminated,
        /// A sequence flow was taken.
        Taken,
    }
}

counted! {
    /// What happened to a job.
    JobAction {
        /// It was created.
        Created,
        /// It was completed.
        Completed,
        /// Its worker reported a failure.
        Failed,
        /// Its worker did not answer in time.
        TimedOut,
        /// It was canceled.
        Canceled,
        /// Its worker threw a BPMN error.
        ErrorThrown,
    }
}

counted! {
    /// Other things that happen, each with its counter.
    Happened {
        /// A process instance was created, not by a call activity.
        RootActivated,
        /// Such an instance was completed.
        RootCompleted,
        /// Such an instance was terminated.
        RootTerminated,
        /// A process instance was created at its start event.
        CreatedAtStart,
        /// A process instance was created with start instructions.
        CreatedAtElement,
        /// An incident was created.
        IncidentCreated,
        /// An incident was resolved.
        IncidentResolved,
        /// A decision was evaluated.
        DecisionEvaluated,
        /// The evaluation of a decision failed.
        DecisionFailed,
        /// A checkpoint was created.
        CheckpointCreated,
        /// A checkpoint command was ignored, because this checkpoint or a newer one existed.
        CheckpointIgnored,
        /// A batch operation was created, and needs its items.
        BatchOperationCreated,
    }
}

counted! {
    /// Events at which an age is measured.
    Aged {
        /// A process instance was completed.
        InstanceCompleted,
        /// A job was activated for a worker.
        JobActivated,
        /// A job was completed.
        JobCompleted,
    }
}

/// Counting state that is kept from batch to batch.
#[derive(Debug, Default)]
pub(crate) struct Remembered {
    pub job_types: JobTypes,
    /// Ages of process instances and jobs.
    pub ages: Ages,
    pub open_incidents: OpenIncidents,
}

/// Number of element types, including the unspecified one.
pub const ELEMENT_TYPES: usize = BpmnElementType::AdHocSubProcessInnerInstance as usize + 1;
const ACTIONS: usize = ElementAction::ALL.len();
const JOB_ACTIONS: usize = JobAction::ALL.len();

/// The counts of one batch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Activity {
    /// Number of records.
    pub records: u32,
    /// Number of evaluated commands.
    pub commands: u32,
    /// Position of its last record.
    pub last_position: Position,
    /// By element type and action.
    pub elements: [[u32; ACTIONS]; ELEMENT_TYPES],
    /// By number of the job type, and action.
    pub jobs: [[u32; JOB_ACTIONS]; JOB_TYPES],
    /// By [`Happened`].
    pub happened: [u32; Happened::ALL.len()],
    /// Ages by [`Aged`], with [`AGES`] as bounds. Things too old for an estimate are left out.
    pub aged: [Counts; Aged::ALL.len()],
}

impl Default for Activity {
    fn default() -> Activity {
        Activity {
            records: 0,
            commands: 0,
            last_position: Position::NONE,
            elements: [[0; ACTIONS]; ELEMENT_TYPES],
            jobs: [[0; JOB_ACTIONS]; JOB_TYPES],
            happened: [0; Happened::ALL.len()],
            aged: Default::default(),
        }
    }
}

impl Activity {
    /// Counts a command with its records, evaluated at `time` on the partition's clock.
    pub(crate) fn add(&mut self, records: &[Record], time: i64, remembered: &mut Remembered) {
        self.records += records.len() as u32;
        self.commands += 1;
        let events = records
            .iter()
            .filter(|record| record.record_type == RecordType::Event);
        for event in events {
            self.count(event, &mut remembered.job_types);
            self.measure(event, time, &mut remembered.ages);
            match event.intent {
                Intent::Purge(_) => remembered.open_incidents = OpenIncidents::default(),
                Intent::Incident(IncidentIntent::Created) => remembered.open_incidents.created(),
                Intent::Incident(IncidentIntent::Resolved) => {
                    remembered.open_incidents.resolved(event.key);
                }
                _ => {}
            }
        }
    }

    fn count(&mut self, event: &Record, types: &mut JobTypes) {
        match (event.intent, &event.value) {
            (Intent::ProcessInstance(intent), RecordValue::ProcessInstance(element)) => {
                self.count_element(intent, element);
            }
            (Intent::Job(intent), RecordValue::Job(job)) => {
                if let Some(action) = job_action(intent) {
                    let number = types.number(&job.job_type);
                    self.jobs[number][action as usize] += 1;
                }
            }
            (
                Intent::ProcessInstanceCreation(ProcessInstanceCreationIntent::Created),
                RecordValue::ProcessInstanceCreation(creation),
            ) if !creation.is_by_event(event.key) => {
                self.happened(match creation.start_instructions.is_empty() {
                    true => Happened::CreatedAtStart,
                    false => Happened::CreatedAtElement,
                })
            }
            (Intent::DecisionEvaluation(intent), RecordValue::DecisionEvaluation(evaluation)) => {
                self.count_decisions(intent, evaluation)
            }
            (intent, _) => {
                if let Some(happened) = happened(intent) {
                    self.happened(happened);
                }
            }
        }
    }

    /// Measures the age of a process instance or job at an event.
    fn measure(&mut self, event: &Record, time: i64, ages: &mut Ages) {
        match (event.intent, &event.value) {
            (Intent::ProcessInstance(intent), RecordValue::ProcessInstance(element))
                if element.process_instance_key == event.key.0 =>
            {
                match intent {
                    ProcessInstanceIntent::ElementActivating => ages.note(event.key, time),
                    ProcessInstanceIntent::ElementCompleted => {
                        self.aged(Aged::InstanceCompleted, ages.of(event.key, time));
                    }
                    _ => {}
                }
            }
            (Intent::Job(JobIntent::Created), _) => ages.note(event.key, time),
            (Intent::Job(JobIntent::Completed), _) => {
                self.aged(Aged::JobCompleted, ages.of(event.key, time));
            }
            (Intent::JobBatch(JobBatchIntent::Activated), RecordValue::JobBatch(batch)) => {
                for job in &batch.jobs {
                    self.aged(Aged::JobActivated, ages.of(Key(job.key), time));
                }
            }
            _ => {}
        }
    }

    fn aged(&mut self, what: Aged, age: Option<Duration>) {
        if let Some(age) = age {
            self.aged[what as usize].observe(AGES, age);
        }
    }

    fn happened(&mut self, happened: Happened) {
        self.happened[happened as usize] += 1;
    }

    fn count_element(&mut self, intent: ProcessInstanceIntent, element: &ProcessInstance) {
        let (action, root) = match intent {
            ProcessInstanceIntent::ElementActivated => {
                (ElementAction::Activated, Some(Happened::RootActivated))
            }
            ProcessInstanceIntent::ElementCompleted => {
                (ElementAction::Completed, Some(Happened::RootCompleted))
            }
            ProcessInstanceIntent::ElementTerminated => {
                (ElementAction::Terminated, Some(Happened::RootTerminated))
            }
            ProcessInstanceIntent::SequenceFlowTaken => (ElementAction::Taken, None),
            _ => return,
        };
        let element_type = element.element_type();
        self.elements[element_type as usize][action as usize] += 1;
        let is_root =
            element_type == BpmnElementType::Process && element.parent_process_instance_key < 0;
        if let Some(root) = root.filter(|_| is_root) {
            self.happened(root);
        }
    }

    /// Counts an evaluated decision with the decisions that it requires.
    fn count_decisions(
        &mut self,
        intent: DecisionEvaluationIntent,
        evaluation: &DecisionEvaluation,
    ) {
        let decisions = evaluation.evaluated_decisions.len() as u32;
        let (evaluated, failed) = match intent {
            DecisionEvaluationIntent::Evaluated => (decisions, 0),
            // The last decision has failed, unless the evaluation failed before any decision.
            DecisionEvaluationIntent::Failed => (decisions.saturating_sub(1), 1),
            DecisionEvaluationIntent::Evaluate => return,
        };
        self.happened[Happened::DecisionEvaluated as usize] += evaluated;
        self.happened[Happened::DecisionFailed as usize] += failed;
    }
}

const fn job_action(intent: JobIntent) -> Option<JobAction> {
    Some(match intent {
        JobIntent::Created => JobAction::Created,
        JobIntent::Completed => JobAction::Completed,
        JobIntent::Failed => JobAction::Failed,
        JobIntent::TimedOut => JobAction::TimedOut,
        JobIntent::Canceled => JobAction::Canceled,
        JobIntent::ErrorThrown => JobAction::ErrorThrown,
        _ => return None,
    })
}

const fn happened(intent: Intent) -> Option<Happened> {
    Some(match intent {
        Intent::Incident(IncidentIntent::Created) => Happened::IncidentCreated,
        Intent::Incident(IncidentIntent::Resolved) => Happened::IncidentResolved,
        Intent::Checkpoint(CheckpointIntent::Created) => Happened::CheckpointCreated,
        Intent::Checkpoint(CheckpointIntent::Ignored) => Happened::CheckpointIgnored,
        Intent::BatchOperationCreation(BatchOperationCreationIntent::Created) => {
            Happened::BatchOperationCreated
        }
        _ => return None,
    })
}
