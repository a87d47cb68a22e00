//! A dry run answers what a command would do, and changes nothing.

#![allow(clippy::unwrap_used, reason = "these are tests, helpers included")]

#[allow(dead_code, reason = "the engine's tests use the rest")]
#[path = "../../../../engine/engine/tests/conformance/random/blocks.rs"]
mod blocks;

use std::sync::{Arc, Mutex};

use crate::support::Place;
use proptest::prelude::*;
use proptest::sample::Index;
use prost::Message as _;
use skep_engine::tables::element_instances::StoredElementInstance;
use skep_engine::tables::prefix;
use skep_partition::{ConsensusEvent, DryRun, DryRunAnswer, Event, Refusal};
use skep_protocol::values::{
    ActivateInstruction, Incident, Job, Message, ProcessInstance, ProcessInstanceCreation,
    ProcessInstanceMigration, ProcessInstanceModification, Signal, TerminateInstruction,
    VariableDocument,
};
use skep_protocol::{
    Command, IncidentIntent, JobIntent, Key, MessageIntent, ProcessInstanceCreationIntent,
    ProcessInstanceIntent, ProcessInstanceMigrationIntent, ProcessInstanceModificationIntent,
    SignalIntent, VariableDocumentIntent,
};
use skep_state::{KeyRange, KeyReader, Read, Visit};

type Answer = Arc<Mutex<Option<DryRunAnswer>>>;

/// Asks what a command would do, without running the replica.
fn try_out(place: &mut Place, command: Command) -> Answer {
    let answer = Answer::default();
    let told = Arc::clone(&answer);
    place.handle(Event::DryRun(DryRun {
        command,
        answer: Box::new(move |answer| *told.lock().unwrap() = Some(answer)),
    }));
    answer
}

fn cancellation(instance: Key) -> Command {
    let value = ProcessInstance::default();
    Command::new(instance, ProcessInstanceIntent::Cancel, value)
}

fn leader() -> Place {
    let mut place = Place::new(&[]);
    place.lead();
    place.deploy_task();
    place
}

#[test]
fn dry_run_is_answered_and_nothing_is_proposed() {
    let mut place = leader();
    let instance = place.create();
    let answer = try_out(&mut place, cancellation(instance));
    assert!(place.run().is_empty());
    let preview = answer.lock().unwrap().take().unwrap().unwrap().unwrap();
    assert_eq!(preview.changes.len(), 2);
    assert_eq!(place.activate().len(), 1, "the job is still there");
}

#[test]
fn dry_run_has_the_rejection_of_the_command() {
    let mut place = leader();
    let answer = try_out(&mut place, cancellation(Key(77)));
    place.settle();
    let tried = answer.lock().unwrap().take().unwrap().unwrap();
    let rejection = place.ask(cancellation(Key(77))).unwrap_err();
    assert_eq!(tried.unwrap_err(), rejection);
}

#[test]
fn answer_waits_until_what_the_dry_run_has_seen_is_applied() {
    let mut place = leader();
    let instance = place.create();
    let cancelled = place.submit(cancellation(instance));
    // One is evaluated within the batch of the cancellation, the other one after it.
    let within = try_out(&mut place, cancellation(instance));
    let proposed = place.run();
    let after = try_out(&mut place, cancellation(instance));
    assert!(place.run().is_empty());
    for answer in [&within, &after] {
        assert!(answer.lock().unwrap().is_none());
    }
    place.commit_all(proposed);
    assert!(place.answer(cancelled).unwrap().is_ok());
    for answer in [within, after] {
        let tried = answer.lock().unwrap().take().unwrap().unwrap();
        assert!(tried.is_err(), "the instance is gone");
    }
}

#[test]
fn dry_run_can_be_repeated_when_its_leader_is_lost() {
    let mut place = leader();
    let instance = place.create();
    place.submit(cancellation(instance));
    let seen = try_out(&mut place, cancellation(instance));
    assert_eq!(place.run().len(), 1);
    let waiting = try_out(&mut place, cancellation(instance));
    let lost = ConsensusEvent::LostLeadership { term: 1 };
    place.handle(Event::Consensus(lost));
    for answer in [seen, waiting] {
        let answer = answer.lock().unwrap().take();
        assert_eq!(answer, Some(Err(Refusal::NotLeader)));
    }
}

/// A command that repairs the process instance.
#[derive(Debug, Clone)]
enum Repair {
    Cancel,
    Set {
        scope: Index,
        value: i64,
        local: bool,
    },
    Resolve(Index),
    Modify {
        activate: Option<Index>,
        terminate: Option<Index>,
    },
    Migrate,
}

/// What happens to a partition.
#[derive(Debug, Clone)]
enum Step {
    Work,
    Fail,
    Wait,
    Signal,
    Message,
    Repair(Repair),
}

fn repair() -> impl Strategy<Value = Repair> {
    prop_oneof![
        1 => Just(Repair::Cancel),
        2 => any::<(Index, i64, bool)>()
            .prop_map(|(scope, value, local)| Repair::Set { scope, value, local }),
        2 => any::<Index>().prop_map(Repair::Resolve),
        3 => any::<(Option<Index>, Option<Index>)>()
            .prop_map(|(activate, terminate)| Repair::Modify { activate, terminate }),
        2 => Just(Repair::Migrate),
    ]
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        6 => Just(Step::Work),
        1 => Just(Step::Fail),
        2 => Just(Step::Wait),
        1 => Just(Step::Signal),
        1 => Just(Step::Message),
        3 => repair().prop_map(Step::Repair),
    ]
}

/// A partition with a random process, of which an instance runs.
struct Partition {
    place: Place,
    instance: Key,
    /// Ids in the model.
    ids: Vec<String>,
}

impl Partition {
    fn new(processes: &[String]) -> Partition {
        let mut place = Place::new(&[]);
        place.lead();
        processes.iter().for_each(|process| place.deploy(process));
        let process = processes.last().unwrap();
        let ids = process.split(" id=\"").skip(1);
        let ids = ids.filter_map(|rest| rest.split('"').next());
        let creation = ProcessInstanceCreation {
            bpmn_process_id: "p".to_owned(),
            version: -1,
            variables: r#"{"n":1,"key":"k"}"#.to_owned(),
            ..Default::default()
        };
        let intent = ProcessInstanceCreationIntent::Create;
        let created = place
            .ask(Command::new(Key::NONE, intent, creation))
            .unwrap();
        let skep_protocol::RecordValue::ProcessInstanceCreation(created) = created.value else {
            panic!("unexpected answer {created:?}");
        };
        Partition {
            place,
            instance: Key(created.process_instance_key),
            ids: ids.map(str::to_owned).collect(),
        }
    }

    /// Entries of a table of the state: keys and values.
    fn table(&self, table: u8) -> Vec<(Key, Vec<u8>)> {
        let mut found = Vec::new();
        let (from, to) = ([table], [table + 1]);
        let range = KeyRange {
            from: &from,
            to: Some(&to),
        };
        let mut visit = |key: &[u8], value: &[u8]| {
            found.push((Key(KeyReader::new(key).i64()), value.to_vec()));
            Visit::Next
        };
        self.place
            .replica
            .inspect()
            .state
            .scan(range, &mut visit)
            .unwrap();
        found
    }

    fn any_of(&self, table: u8, which: &Index) -> Key {
        match &self.table(table)[..] {
            [] => Key(1),
            found => which.get(found).0,
        }
    }

    /// The definition of the instance: a migration to it changes nothing, or is rejected.
    fn definition(&self) -> i64 {
        let instances = self.table(prefix::ELEMENT_INSTANCES);
        let first = instances.first();
        first.map_or(1, |(_, value)| {
            StoredElementInstance::decode(&value[..])
                .unwrap()
                .process_definition_key
        })
    }

    fn command(&self, repair: &Repair) -> Command {
        match repair {
            Repair::Cancel => cancellation(self.instance),
            Repair::Set {
                scope,
                value,
                local,
            } => {
                let scope = self.any_of(prefix::ELEMENT_INSTANCES, scope);
                let value = VariableDocument {
                    scope_key: scope.0,
                    local: *local,
                    variables: format!(r#"{{"n":{value}}}"#),
                };
                Command::new(scope, VariableDocumentIntent::Update, value)
            }
            Repair::Resolve(which) => {
                let incident = self.any_of(prefix::INCIDENTS, which);
                Command::new(incident, IncidentIntent::Resolve, Incident::default())
            }
            Repair::Modify {
                activate,
                terminate,
            } => {
                let activate = activate.iter().map(|which| ActivateInstruction {
                    element_id: which.get(&self.ids).clone(),
                    ..Default::default()
                });
                let terminate = terminate.iter().map(|which| TerminateInstruction {
                    element_instance_key: self.any_of(prefix::ELEMENT_INSTANCES, which).0,
                });
                let value = ProcessInstanceModification {
                    process_instance_key: self.instance.0,
                    activate_instructions: activate.collect(),
                    terminate_instructions: terminate.collect(),
                    ..Default::default()
                };
                let intent = ProcessInstanceModificationIntent::Modify;
                Command::new(self.instance, intent, value)
            }
            Repair::Migrate => {
                let value = ProcessInstanceMigration {
                    process_instance_key: self.instance.0,
                    target_process_definition_key: self.definition(),
                    mapping_instructions: Vec::new(),
                    renews: false,
                };
                let intent = ProcessInstanceMigrationIntent::Migrate;
                Command::new(self.instance, intent, value)
            }
        }
    }

    fn step(&mut self, step: &Step) {
        match step {
            Step::Work | Step::Fail => {
                let intent = match step {
                    Step::Work => JobIntent::Complete,
                    _ => JobIntent::Fail,
                };
                for job in self.place.activate() {
                    // Completing one job may end the others.
                    let _ = self.place.ask(Command::new(job, intent, Job::default()));
                }
            }
            Step::Wait => {
                self.place.now += 1_000;
                self.place.settle();
            }
            Step::Signal => {
                let signal = Signal {
                    signal_name: "alarm".to_owned(),
                    ..Default::default()
                };
                let broadcast = Command::new(Key::NONE, SignalIntent::Broadcast, signal);
                self.place.ask(broadcast).unwrap();
            }
            Step::Message => {
                for name in ["go", "knock"] {
                    let message = Message {
                        name: name.to_owned(),
                        correlation_key: "k".to_owned(),
                        ..Default::default()
                    };
                    let publish = Command::new(Key::NONE, MessageIntent::Publish, message);
                    self.place.ask(publish).unwrap();
                }
            }
            Step::Repair(repair) => {
                let _ = self.place.try_ask(self.command(repair));
            }
        }
    }
}

/// Number of cases: low by default.
fn cases() -> u32 {
    match std::env::var_os("PROPTEST_CASES") {
        Some(_) => ProptestConfig::default().cases,
        None => 32,
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(), failure_persistence: None, ..ProptestConfig::default() })]

    /// The logs have all positions, keys, times, records and writes.
    #[test]
    fn partition_with_dry_runs_has_the_log_of_its_twin(
        block in blocks::block(),
        steps in prop::collection::vec((prop::collection::vec(repair(), 0..4), step()), 1..16),
    ) {
        let processes = blocks::processes(&block);
        let mut asked = Partition::new(&processes);
        let mut twin = Partition::new(&processes);
        for (repairs, step) in &steps {
            let answers: Vec<Answer> = repairs
                .iter()
                .map(|repair| {
                    let command = asked.command(repair);
                    try_out(&mut asked.place, command)
                })
                .collect();
            // The dry runs share a batch with the next command.
            asked.step(step);
            twin.step(step);
            asked.place.settle();
            for answer in answers {
                prop_assert!(matches!(*answer.lock().unwrap(), Some(Ok(_))));
            }
            prop_assert_eq!(&asked.place.log, &twin.place.log);
        }
    }
}
