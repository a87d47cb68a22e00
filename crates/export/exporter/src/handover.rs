//! Decides whether a replica may join or leave, as far as one exporter of the log is concerned.
//!
//! **Invariant**: a replica leaves only when the others have the exporter's position and the entries
//! after it, or when it has nothing that they lack.

use std::ops::Range;

use skep_protocol::{Index, Position};

use crate::{OtherReplicas, Progress, Retained};

/// What the other replicas have for an exporter.
#[derive(Debug, Default)]
pub struct Survey {
    answers: Vec<Retained>,
    /// Why one of them has not answered.
    failure: Option<String>,
}

/// What a replica that is to leave has for an exporter.
#[derive(Debug, Clone, Copy)]
pub struct Leaving {
    /// The entry after those whose output is durable.
    pub next: Index,
    /// The first entry that it keeps for the exporter.
    pub kept_from: Index,
}

/// Why a replica is still needed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Need {
    /// Another one has not answered, for this reason.
    Answer(String),
    /// No other one has a position of the exporter.
    Position,
    /// The others need these entries, and lack them.
    Entries(Range<Index>),
}

impl Survey {
    /// Asks all of them, and blocks meanwhile.
    pub fn of(exporter: &str, others: &dyn OtherReplicas) -> Survey {
        let mut survey = Survey::default();
        for other in others.all() {
            match other.read(exporter, Index(0)) {
                Ok(retained) => survey.answers.push(retained),
                Err(reason) => survey.failure = Some(reason),
            }
        }
        survey
    }

    fn positions(&self) -> impl Iterator<Item = Progress> {
        self.answers.iter().filter_map(|one| one.durable)
    }

    /// The position that a new replica has to take over, unless it is the beginning of the log. It
    /// is the earliest, because a follower's may be a mere starting point. Fails without any answer.
    pub fn position(&self) -> Result<Option<Progress>, String> {
        if let (Some(reason), []) = (&self.failure, &self.answers[..]) {
            return Err(reason.clone());
        }
        let earliest = self.positions().min_by_key(|one| one.next);
        Ok(earliest.filter(|one| one.position > Position(0)))
    }

    /// Why a replica has to stay, if it has to. A leader continues at the position of any replica
    /// that is further, and reads from the log of any, so the best of each counts.
    pub fn need_of(&self, leaving: Leaving) -> Option<Need> {
        let needed = self.positions().map(|one| one.next).max();
        let available = self.answers.iter().filter_map(|one| one.first).min();
        let Some((needed, available)) = needed.zip(available) else {
            return Some(self.failure.clone().map_or(Need::Position, Need::Answer));
        };
        let helps = leaving.kept_from < available || leaving.next > needed;
        (needed < available && helps).then_some(Need::Entries(needed..available))
    }
}

#[cfg(test)]
mod tests {
    use skep_protocol::{Epoch, Sequence};

    use super::*;

    /// Replicas, each with the next entry of its exporter and the first of its log.
    fn survey(others: &[(u64, u64)]) -> Survey {
        let answers = others.iter().map(|&(next, first)| Retained {
            entries: Vec::new(),
            durable: Some(Progress {
                next: Index(next),
                epoch: Epoch(1),
                sequence: Sequence(next),
                position: Position(next.cast_signed()),
            }),
            first: Some(Index(first)),
        });
        Survey {
            answers: answers.collect(),
            failure: None,
        }
    }

    fn leaving(next: u64, kept_from: u64) -> Leaving {
        Leaving {
            next: Index(next),
            kept_from: Index(kept_from),
        }
    }

    #[test]
    fn replica_stays_while_it_has_what_the_others_lack() {
        let lacks = Some(Need::Entries(Index(5)..Index(9)));
        for (others, own, expected) in [
            (&[(5, 9)][..], leaving(5, 5), &lacks),
            // Only this replica knows that the entries are exported.
            (&[(5, 9)], leaving(12, 12), &lacks),
            (&[(9, 9)], leaving(5, 5), &None),
            (&[(0, 0)], leaving(5, 5), &None),
            (&[(5, 9), (2, 4)], leaving(5, 5), &None),
            // It has released them.
            (&[(5, 9)], leaving(5, 9), &None),
            (&[], leaving(5, 5), &Some(Need::Position)),
        ] {
            assert_eq!(&survey(others).need_of(own), expected, "{others:?}");
        }
    }

    #[test]
    fn silent_replica_counts_only_if_no_other_answers() {
        let with_silent = |others| Survey {
            failure: Some("down".to_owned()),
            ..survey(others)
        };
        let (alone, beside) = (with_silent(&[]), with_silent(&[(7, 1), (5, 1)]));
        let need = Some(Need::Answer("down".to_owned()));
        assert_eq!(alone.need_of(leaving(5, 5)), need);
        assert_eq!(alone.position(), Err("down".to_owned()));
        assert_eq!(beside.need_of(leaving(5, 5)), None);
        assert_eq!(beside.position().unwrap().unwrap().next, Index(5));
        assert_eq!(survey(&[(0, 0), (5, 1)]).position(), Ok(None));
    }
}
