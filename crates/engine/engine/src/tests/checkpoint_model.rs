//! Tries all possible orders of checkpoints, messages and acknowledgements in small clusters, and
//! the same with cuts.
//!
//! Partitions create checkpoints at any moment. A partition also creates a checkpoint when an
//! envelope arrives whose sender has it, before it processes the envelope. A sent envelope can
//! arrive at any later time, any number of times, or never; so the network is a set that only
//! grows. Whenever all partitions have the checkpoint, the cut is examined. No partition may have
//! processed a command that is not sent in the cut (*orphan*). After restoring the cut and sending
//! again, every command must be processed exactly once (otherwise it is *lost* or *doubled*).
//!
//! A partition makes a cut as it creates a checkpoint, with two differences: it may jump over ids,
//! and the place of each id is the first cut that is not lower.
//!
//! The harness is trusted because it finds two planted bugs.

use std::collections::{BTreeSet, HashSet};

use skep_protocol::{
    CheckpointId, CheckpointIntent, Command, CutId, Envelope, EnvelopeBody, Key, MessageIntent,
    PartitionId, Position, values,
};
use skep_state::{Read, TableKey, Txn};

use super::content::Content;
use super::evaluate::Evaluator;
use crate::behaviours::channel;
use crate::engine::Input;
use crate::tables::{channels, checkpoint};

const THE_CHECKPOINT: CheckpointId = CheckpointId::new(1);

/// Highest id of a cut.
const CUT_MAX: i64 = 2;

/// What the partitions agree on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Checkpoint,
    Cuts,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Bug {
    None,
    AcknowledgementsCarryNoCheckpoint,
    CommandsCarryNoCheckpoint,
}

#[derive(Debug, PartialEq, Eq)]
enum Violation {
    Orphan,
    Lost,
    Doubled,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Carried {
    Command(u64),
    Acknowledgement(u64),
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct InFlight {
    source: u32,
    target: u32,
    checkpoint: i64,
    carried: Carried,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Node {
    content: Content,
    /// The content at the checkpoint, or at each cut from 1 on.
    cuts: Vec<Content>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Moment {
    nodes: Vec<Node>,
    network: BTreeSet<InFlight>,
    /// Which of the messages have been sent.
    sent: Vec<bool>,
}

struct Model {
    evaluators: Vec<Evaluator>,
    /// Sources and targets of the messages; each is sent once, at any time.
    messages: Vec<(u32, u32)>,
    kind: Kind,
    bug: Bug,
}

fn command(number: u64) -> Command {
    Command::new(
        Key(number as i64),
        MessageIntent::Expire,
        values::Message::default(),
    )
}

/// Counts in the state how often a command was processed, so that the number is part of the cut.
fn counter(source: u32, number: u64) -> TableKey {
    TableKey::new(250).u32(source).u64(number)
}

fn times_taken(content: &Content, source: u32, number: u64) -> u8 {
    content
        .get(counter(source, number).as_bytes())
        .unwrap()
        .map_or(0, |value| value[0])
}

fn checkpoint_of(content: &Content) -> CheckpointId {
    checkpoint::latest(content).unwrap().id
}

impl Model {
    fn new(kind: Kind, partition_count: u32, messages: &[(u32, u32)], bug: Bug) -> Model {
        Model {
            evaluators: (1..=partition_count)
                .map(|id| Evaluator::new(id, partition_count))
                .collect(),
            messages: messages.to_vec(),
            kind,
            bug,
        }
    }

    /// Explores all possible orders. Returns the number of different states, or the first
    /// violation.
    fn explore(&mut self) -> Result<usize, Violation> {
        let node = Node {
            content: Content::default(),
            cuts: Vec::new(),
        };
        let first = Moment {
            nodes: vec![node; self.evaluators.len()],
            network: BTreeSet::new(),
            sent: vec![false; self.messages.len()],
        };
        let mut seen = HashSet::from([first.clone()]);
        let mut open = vec![first];
        let mut examined = HashSet::new();
        while let Some(moment) = open.pop() {
            for next in self.successors(&moment) {
                let common = next.nodes.iter().map(|node| node.cuts.len()).min();
                for number in 0..common.unwrap_or(0) {
                    let cuts = next.nodes.iter().map(|node| node.cuts[number].clone());
                    let cuts: Vec<Content> = cuts.collect();
                    if !examined.contains(&cuts) {
                        self.examine(&cuts)?;
                        examined.insert(cuts);
                    }
                }
                if seen.insert(next.clone()) {
                    open.push(next);
                }
            }
        }
        assert!(examined.len() > 1, "the model takes cuts");
        Ok(seen.len())
    }

    fn successors(&mut self, moment: &Moment) -> Vec<Moment> {
        let mut next = Vec::new();
        for index in 0..self.messages.len() {
            if !moment.sent[index] {
                let mut then = moment.clone();
                then.sent[index] = true;
                let (source, target) = self.messages[index];
                self.send(&mut then, source, target);
                next.push(then);
            }
        }
        for id in 1..=self.evaluators.len() as u32 {
            let highest = match self.kind {
                Kind::Checkpoint => THE_CHECKPOINT.number,
                Kind::Cuts => CUT_MAX,
            };
            for taken in 1..=highest {
                let mut then = moment.clone();
                self.take(&mut then, id, CheckpointId::new(taken));
                next.push(then);
            }
            let mut then = moment.clone();
            self.resend(&mut then, id);
            next.push(then);
        }
        for envelope in &moment.network {
            let mut then = moment.clone();
            self.deliver(&mut then, envelope);
            next.push(then);
        }
        next.retain(|then| then != moment);
        next
    }

    fn post(&self, moment: &mut Moment, source: u32, target: u32, carried: Carried) {
        let checkpoint = match (self.bug, &carried) {
            (Bug::AcknowledgementsCarryNoCheckpoint, Carried::Acknowledgement(_))
            | (Bug::CommandsCarryNoCheckpoint, Carried::Command(_)) => CheckpointId::NONE,
            _ => self.latest(&moment.nodes[source as usize - 1]),
        };
        moment.network.insert(InFlight {
            source,
            target,
            checkpoint: checkpoint.number,
            carried,
        });
    }

    fn send(&mut self, moment: &mut Moment, source: u32, target: u32) {
        let content = &mut moment.nodes[source as usize - 1].content;
        let number = channels::get(content, PartitionId(target)).unwrap().sent + 1;
        let mut p = self.evaluators[source as usize - 1].begin(content, 0, Position(1));
        channel::send(&mut p, PartitionId(target), command(number)).unwrap();
        assert_eq!(p.outcome.sends[0].number, number);
        self.post(moment, source, target, Carried::Command(number));
    }

    fn resend(&mut self, moment: &mut Moment, source: u32) {
        let content = moment.nodes[source as usize - 1].content.clone();
        for target in channel::targets_with_undelivered(&content).unwrap() {
            for send in channel::undelivered(&content, target, 10).unwrap() {
                self.post(moment, source, target.0, Carried::Command(send.number));
            }
        }
    }

    /// Id of the latest checkpoint or cut.
    fn latest(&self, node: &Node) -> CheckpointId {
        match self.kind {
            Kind::Checkpoint => checkpoint_of(&node.content),
            Kind::Cuts => CheckpointId::new(node.cuts.len() as i64),
        }
    }

    /// Takes a checkpoint or makes a cut, unless the partition has a higher one.
    fn take(&mut self, moment: &mut Moment, id: u32, checkpoint: CheckpointId) {
        let node = &mut moment.nodes[id as usize - 1];
        if checkpoint <= self.latest(node) {
            return;
        }
        if self.kind == Kind::Cuts {
            let content = node.content.clone();
            return node.cuts.resize(checkpoint.number as usize, content);
        }
        let value = values::Checkpoint {
            checkpoint_id: checkpoint.number,
            ..Default::default()
        };
        let create = Command::new(Key::NONE, CheckpointIntent::Create, value);
        let outcome = self.evaluators[id as usize - 1].evaluate(
            &mut node.content,
            0,
            Position(1),
            Input::Internal(create),
        );
        assert_eq!(outcome.checkpoint, Some(checkpoint));
        node.cuts.push(node.content.clone());
    }

    fn deliver(&mut self, moment: &mut Moment, in_flight: &InFlight) {
        let InFlight {
            source,
            target,
            checkpoint,
            ref carried,
        } = *in_flight;
        self.take(moment, target, CheckpointId::new(checkpoint));
        let body = match *carried {
            Carried::Command(number) => EnvelopeBody::Command {
                number,
                command: command(number),
            },
            Carried::Acknowledgement(number) => EnvelopeBody::Acknowledgement { number },
        };
        let envelope = Envelope {
            source: PartitionId(source),
            checkpoint_id: CheckpointId::new(checkpoint),
            generation: 0,
            body,
            cut: CutId::NONE,
            channel: None,
        };
        let content = &mut moment.nodes[target as usize - 1].content;
        let outcome = self.evaluators[target as usize - 1].evaluate(
            content,
            0,
            Position(1),
            Input::Envelope(envelope),
        );
        if let (Carried::Command(number), false) = (carried, outcome.records.is_empty()) {
            let times = times_taken(content, source, *number) + 1;
            content.put(counter(source, *number).as_bytes(), vec![times]);
        }
        for (to, number) in outcome.acknowledgements {
            self.post(moment, target, to.0, Carried::Acknowledgement(number));
        }
    }

    fn examine(&mut self, cuts: &[Content]) -> Result<(), Violation> {
        let pairs: BTreeSet<(u32, u32)> = self.messages.iter().copied().collect();
        for &(source, target) in &pairs {
            let sent = channels::get(&cuts[source as usize - 1], PartitionId(target))
                .unwrap()
                .sent;
            let taken = channels::get(&cuts[target as usize - 1], PartitionId(source))
                .unwrap()
                .taken;
            if taken > sent {
                return Err(Violation::Orphan);
            }
        }
        let restored = self.restore(cuts);
        for &(source, target) in &pairs {
            let sent = channels::get(&cuts[source as usize - 1], PartitionId(target))
                .unwrap()
                .sent;
            for number in 1..=sent {
                match times_taken(&restored.nodes[target as usize - 1].content, source, number) {
                    0 => return Err(Violation::Lost),
                    1 => {}
                    _ => return Err(Violation::Doubled),
                }
            }
        }
        Ok(())
    }

    /// Restores a cluster from the cut with an empty network, and runs it until everything is
    /// acknowledged or nothing changes any more.
    fn restore(&mut self, cuts: &[Content]) -> Moment {
        let nodes = cuts
            .iter()
            .map(|cut| Node {
                content: cut.clone(),
                cuts: Vec::new(),
            })
            .collect();
        let mut moment = Moment {
            nodes,
            network: BTreeSet::new(),
            sent: Vec::new(),
        };
        loop {
            let before = moment.clone();
            for id in 1..=self.evaluators.len() as u32 {
                self.resend(&mut moment, id);
            }
            for envelope in moment.network.clone() {
                self.deliver(&mut moment, &envelope);
            }
            if moment == before {
                return moment;
            }
        }
    }
}

/// A small cluster: the number of partitions, and the messages between them.
type World = (u32, &'static [(u32, u32)]);

const WORLDS: [World; 4] = [
    (2, &[(1, 2)]),
    (2, &[(1, 2), (1, 2)]),
    (2, &[(1, 2), (2, 1)]),
    (3, &[(1, 2), (2, 3)]),
];

/// Cuts have many more orders, so they do without the largest cluster.
fn every_kind() -> impl Iterator<Item = (Kind, World)> {
    let checkpoints = WORLDS.map(|world| (Kind::Checkpoint, world));
    let cuts = WORLDS.map(|world| (Kind::Cuts, world));
    checkpoints.into_iter().chain(cuts.into_iter().take(3))
}

#[test]
fn every_cut_is_consistent_and_loses_nothing() {
    for (kind, (partition_count, messages)) in every_kind() {
        let moments = Model::new(kind, partition_count, messages, Bug::None).explore();
        let moments =
            moments.unwrap_or_else(|violation| panic!("{kind:?}: {violation:?} with {messages:?}"));
        assert!(moments > 20, "only {moments} moments with {messages:?}");
    }
}

#[test]
fn acknowledgements_without_a_checkpoint_id_lose_messages() {
    for (kind, (partition_count, messages)) in every_kind() {
        let bug = Bug::AcknowledgementsCarryNoCheckpoint;
        let found = Model::new(kind, partition_count, messages, bug).explore();
        assert_eq!(found, Err(Violation::Lost), "{kind:?} with {messages:?}");
    }
}

#[test]
fn commands_without_a_checkpoint_id_become_orphans() {
    for (kind, (partition_count, messages)) in every_kind() {
        let bug = Bug::CommandsCarryNoCheckpoint;
        let found = Model::new(kind, partition_count, messages, bug).explore();
        assert_eq!(found, Err(Violation::Orphan), "{kind:?} with {messages:?}");
    }
}
