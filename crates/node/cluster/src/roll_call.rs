//! Before this broker starts a partition without any data, it asks the other brokers what they know
//! about it: `docs/internals/formats/roll-call.md`.
//!
//! A broker with a missing volume looks like one of a new cluster, and would start partitions empty
//! although they have had content. The others know better: each records which partitions had a
//! leader ([`Ownership::note_led`]), and a broker whose data does not match the configuration
//! reports it. So such a partition starts when most brokers have answered and none knows anything
//! about it, or when another replica has its content.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use skep_data_dir::ownership::Ownership;

use crate::partition::{Partition, Partitions};
use crate::request_kind::RequestKind;

/// Timeout for an answer.
pub const ASK_TIMEOUT: Duration = Duration::from_secs(2);

/// The state of this broker's data directory.
pub enum Standing {
    /// It belongs to this broker.
    Owner(Arc<Ownership>),
    /// It belongs to another broker or to a cluster of another shape; the text says what differs.
    Misfit(String),
}

impl Standing {
    /// The owner, if the directory belongs to this broker.
    pub const fn ownership(&self) -> Option<&Arc<Ownership>> {
        match self {
            Standing::Owner(ownership) => Some(ownership),
            Standing::Misfit(_) => None,
        }
    }
}

/// What a broker knows about the cluster's partitions.
#[derive(Clone, PartialEq, Message)]
pub struct Answer {
    /// Why its data does not match the configuration of the cluster; empty if it does.
    #[prost(string, tag = "1")]
    misfit: String,
    /// Partitions of which it has a complete replica.
    #[prost(uint32, repeated, tag = "2")]
    whole: Vec<u32>,
    /// Partitions that have had a leader.
    #[prost(uint32, repeated, tag = "3")]
    led: Vec<u32>,
    /// The name of its data directory, which release 0.3.0 notes until it has a cluster record.
    #[prost(string, tag = "4")]
    directory: String,
}

/// The question to another broker.
pub fn question() -> Bytes {
    RequestKind::RollCall.encode(&[])
}

/// Answers the question of another broker.
pub fn answer(standing: &Standing, partitions: &Partitions) -> Bytes {
    let answer = match standing {
        Standing::Misfit(reason) => Answer {
            misfit: reason.clone(),
            ..Answer::default()
        },
        Standing::Owner(ownership) => {
            let is_whole = |one: &Arc<Partition>| {
                let raft = one.raft.get();
                one.failure().is_none() && raft.is_some_and(|raft| !raft.is_non_voting())
            };
            let whole = partitions.iter().filter(is_whole);
            Answer {
                misfit: String::new(),
                whole: whole.map(|one| one.id.0).collect(),
                led: ownership.led().into_iter().collect(),
                directory: ownership.directories().0,
            }
        }
    };
    answer.encode_to_vec().into()
}

/// The answers of other brokers.
pub type Heard = BTreeMap<u32, Answer>;

/// What to do with a partition without any data on this broker.
#[derive(Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Start it: no broker knows anything about it, or others provide its content.
    Begin,
    /// It had content, and no other broker can have it.
    Gone(String),
    /// Too few answers so far; the text says what is missing.
    Wait(String),
}

/// A partition without any data on this broker.
pub struct Missing {
    /// The partition.
    pub partition: u32,
    /// The brokers with replicas of the partition.
    pub replicas: Vec<u32>,
    /// This broker.
    pub own: u32,
    /// Number of brokers.
    pub cluster_size: u32,
    /// Whether this broker's data directory records that the partition has had a leader.
    pub led: bool,
}

impl Missing {
    /// Decides by the answers; `most_are_enough` if not all of them are awaited any more.
    pub fn judge(&self, heard: &Heard, most_are_enough: bool) -> Verdict {
        let answers = || heard.iter().map(|(node, answer)| (*node, answer));
        if let Some((node, misfit)) = answers().find(|(_, answer)| !answer.misfit.is_empty()) {
            return Verdict::Wait(format!("node {node} says that {}", misfit.misfit));
        }
        let id = &self.partition;
        let knows = |answer: &Answer| answer.led.contains(id) || answer.whole.contains(id);
        let witness = answers().find(|(_, answer)| knows(answer));
        let alone = self.replicas.len() == 1;
        if self.led || witness.is_some() {
            let witness = witness.map_or(self.own, |(node, _)| node);
            let known = format!("node {witness} knows that partition {id} has had content");
            if alone {
                return Verdict::Gone(known);
            }
            let has = |node: &u32| heard.get(node).is_some_and(|it| it.whole.contains(id));
            let others = self.replicas.iter().filter(|node| **node != self.own);
            return match others.clone().any(has) {
                true => Verdict::Begin,
                false => {
                    let others: Vec<String> = others.map(u32::to_string).collect();
                    let others = others.join(", ");
                    Verdict::Wait(format!(
                        "{known}, and none of the other brokers with a replica (nodeId {others}) is connected and has its content"
                    ))
                }
            };
        }
        let others = self.cluster_size - 1;
        // For a partition without other replicas, so many brokers must answer that any two groups
        // of this size overlap: whatever such a group knew, one of the answering brokers knows.
        let enough = match alone {
            true => self.cluster_size - self.cluster_size / 2,
            false => self.cluster_size / 2,
        };
        let count = heard.len() as u32;
        match count >= others || (most_are_enough && count >= enough) {
            true => Verdict::Begin,
            false => Verdict::Wait(format!(
                "this broker has no data of partition {id}. It asks the other brokers what they know about the partition before starting it; {count} of {others} have answered"
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn missing(replicas: &[u32]) -> Missing {
        Missing {
            partition: 2,
            replicas: replicas.to_vec(),
            own: 1,
            cluster_size: 3,
            led: false,
        }
    }

    fn knows(whole: &[u32], led: &[u32]) -> Answer {
        Answer {
            misfit: String::new(),
            whole: whole.to_vec(),
            led: led.to_vec(),
            directory: String::new(),
        }
    }

    fn waits(verdict: &Verdict, what: &str) -> bool {
        matches!(verdict, Verdict::Wait(reason) if reason.contains(what))
    }

    #[test]
    fn partition_starts_empty_when_no_broker_has_seen_it() {
        let none = || knows(&[], &[]);
        for replicas in [&[1][..], &[1, 2, 0]] {
            let one = missing(replicas);
            let alone = replicas.len() == 1;
            assert!(waits(&one.judge(&Heard::new(), true), "0 of 2"));
            let heard = Heard::from([(0, none())]);
            assert!(waits(&one.judge(&heard, false), "1 of 2"));
            assert_eq!(one.judge(&heard, true) == Verdict::Begin, !alone);
            let heard = Heard::from([(0, none()), (2, none())]);
            assert_eq!(one.judge(&heard, false), Verdict::Begin);
        }
    }

    #[test]
    fn partition_with_earlier_content_never_starts_empty() {
        let witness = Heard::from([(0, knows(&[1], &[1, 2]))]);
        assert!(matches!(
            missing(&[1]).judge(&witness, false),
            Verdict::Gone(_)
        ));
        let here = Missing {
            led: true,
            ..missing(&[1])
        };
        assert!(matches!(here.judge(&Heard::new(), false), Verdict::Gone(_)));
        let shared = missing(&[1, 2]);
        assert!(waits(&shared.judge(&witness, true), "nodeId 2"));
        let mut heard = witness;
        heard.insert(2, knows(&[], &[]));
        assert!(waits(&shared.judge(&heard, true), "nodeId 2"));
        heard.insert(2, knows(&[2], &[]));
        assert_eq!(shared.judge(&heard, false), Verdict::Begin);
    }

    #[test]
    fn nothing_begins_while_a_broker_has_data_of_other_numbers() {
        let misfit = Answer {
            misfit: "its data is of one partition".to_owned(),
            ..Answer::default()
        };
        let heard = Heard::from([(0, misfit), (2, knows(&[], &[]))]);
        for replicas in [&[1][..], &[1, 2, 0]] {
            let verdict = missing(replicas).judge(&heard, true);
            assert!(waits(&verdict, "node 0 says that its data"), "{verdict:?}");
        }
    }
}
