//! Checks the argument of `collect` by exploring every interleaving of a small model.
//!
//! The model has one chunk (with any number of generations), two uploads that need it, two
//! collector runs, concurrent verifications that find the chunk damaged and mark it, and time in
//! steps. An upload takes at most `UPLOAD` steps from its start to its manifest; the grace period
//! is longer. Every step of a run (list marks, read manifests, mark, delete, remove a mark) is
//! separate, and the runs do not overlap, as the lease ensures. The invariant: no manifest refers
//! to a generation that does not exist.
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use std::collections::{HashSet, VecDeque};

const GENERATIONS: usize = 2;
const UPLOAD: u8 = 1;
const TIME_MAX: u8 = 4;

/// When a name was condemned, and whether because of damage.
type Mark = Option<(u8, bool)>;

/// Rules that can be disabled to show that the model detects the error.
#[derive(Clone, Copy)]
struct Rules {
    grace: u8,
    uploads_look_at_marks: bool,
    sweeps_read_manifests: bool,
}

const SOUND: Rules = Rules {
    grace: UPLOAD + 1,
    uploads_look_at_marks: true,
    sweeps_read_manifests: true,
};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Upload {
    Idle,
    /// Has listed the marks at this time and seen these.
    Begun {
        at: u8,
        seen: [bool; GENERATIONS],
    },
    /// Has stored or found this generation.
    Stored {
        at: u8,
        generation: u8,
    },
    Done,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Collector {
    Idle,
    /// Has listed the marks, with their times, at this time.
    Marks {
        at: u8,
        marks: [Mark; GENERATIONS],
    },
    /// Also knows which generations are referred to.
    Manifests {
        at: u8,
        marks: [Mark; GENERATIONS],
        referenced: [bool; GENERATIONS],
        next: u8,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct World {
    time: u8,
    there: [bool; GENERATIONS],
    marked: [Mark; GENERATIONS],
    /// The generation that each manifest refers to, one manifest per upload.
    manifests: [Option<u8>; 2],
    uploads: [Upload; 2],
    collector: Collector,
}

impl World {
    /// The chunk exists, left over from a deleted backup.
    fn start() -> Self {
        Self {
            time: 0,
            there: [true, false],
            marked: [None; GENERATIONS],
            manifests: [None; 2],
            uploads: [Upload::Idle; 2],
            collector: Collector::Idle,
        }
    }

    fn is_sound(&self) -> bool {
        self.manifests
            .iter()
            .flatten()
            .all(|generation| self.there[usize::from(*generation)])
    }

    fn steps(&self, rules: Rules) -> Vec<Self> {
        let mut next = Vec::new();
        if self.time < TIME_MAX {
            next.push(Self {
                time: self.time + 1,
                ..*self
            });
        }
        for number in 0..self.uploads.len() {
            next.extend(self.upload_step(number, rules));
            // A backup is deleted.
            if self.manifests[number].is_some() {
                let mut world = *self;
                world.manifests[number] = None;
                next.push(world);
            }
        }
        next.extend(self.verification_steps());
        next.push(self.collector_step(rules));
        next.into_iter().map(Self::normal).collect()
    }

    /// The two uploads are interchangeable: states that differ only in their order count as one.
    fn normal(mut self) -> Self {
        if (self.uploads[0], self.manifests[0]) > (self.uploads[1], self.manifests[1]) {
            self.uploads.swap(0, 1);
            self.manifests.swap(0, 1);
        }
        self
    }

    fn upload_step(&self, number: usize, rules: Rules) -> Option<Self> {
        let mut world = *self;
        world.uploads[number] = match self.uploads[number] {
            Upload::Idle => {
                let seen = self
                    .marked
                    .map(|mark| mark.is_some() && rules.uploads_look_at_marks);
                Upload::Begun {
                    at: self.time,
                    seen,
                }
            }
            Upload::Begun { at, .. } | Upload::Stored { at, .. } if self.time > at + UPLOAD => {
                Upload::Done
            }
            Upload::Begun { at, seen } => {
                let generation = seen.iter().position(|seen| !seen)?;
                world.there[generation] = true;
                Upload::Stored {
                    at,
                    generation: generation as u8,
                }
            }
            Upload::Stored { generation, .. } => {
                world.manifests[number] = Some(generation);
                Upload::Done
            }
            Upload::Done => return None,
        };
        Some(world)
    }

    /// Any referenced generation may be found damaged, and is marked without the lease.
    fn verification_steps(&self) -> impl Iterator<Item = Self> {
        let referenced = self.manifests.iter().flatten().copied().map(usize::from);
        referenced.map(|generation| {
            let mut world = *self;
            world.marked[generation] = Some((self.time, true));
            world
        })
    }

    fn collector_step(&self, rules: Rules) -> Self {
        let mut world = *self;
        world.collector = match self.collector {
            Collector::Idle => Collector::Marks {
                at: self.time,
                marks: self.marked,
            },
            Collector::Marks { at, marks } => {
                let mut referenced = [false; GENERATIONS];
                for generation in self
                    .manifests
                    .iter()
                    .flatten()
                    .filter(|_| rules.sweeps_read_manifests)
                {
                    referenced[usize::from(*generation)] = true;
                }
                Collector::Manifests {
                    at,
                    marks,
                    referenced,
                    next: 0,
                }
            }
            Collector::Manifests { next, .. } if usize::from(next) == GENERATIONS => {
                Collector::Idle
            }
            Collector::Manifests {
                at,
                marks,
                referenced,
                next,
            } => {
                let generation = usize::from(next);
                match marks[generation] {
                    None if self.there[generation] && !referenced[generation] => {
                        world.marked[generation] = Some((self.time, false));
                    }
                    Some((mark, damaged)) if at >= mark + rules.grace => {
                        if referenced[generation] {
                            if !damaged || !self.there[generation] {
                                world.marked[generation] = None;
                            }
                        } else if self.there[generation] {
                            world.marked[generation] = Some((self.time, false));
                            world.there[generation] = false;
                        } else {
                            world.marked[generation] = None;
                        }
                    }
                    _ => {}
                }
                Collector::Manifests {
                    at,
                    marks,
                    referenced,
                    next: next + 1,
                }
            }
        };
        world
    }
}

/// A reachable state in which a manifest refers to a missing generation, if there is one; also
/// returns the number of states.
fn search(rules: Rules) -> (Option<World>, usize) {
    let mut seen = HashSet::from([World::start()]);
    let mut pending = VecDeque::from([World::start()]);
    while let Some(world) = pending.pop_front() {
        if !world.is_sound() {
            return (Some(world), seen.len());
        }
        let steps = world
            .steps(rules)
            .into_iter()
            .filter(|next| seen.insert(*next));
        pending.extend(steps.collect::<Vec<_>>());
    }
    (None, seen.len())
}

#[test]
fn no_interleaving_deletes_a_chunk_that_a_manifest_refers_to() {
    let (unsound, states) = search(SOUND);
    assert_eq!(unsound, None);
    assert!(
        states > 50_000,
        "the model is too small to mean anything: {states} states"
    );
}

#[test]
fn without_any_one_of_the_rules_the_model_finds_the_fault() {
    let rules = [
        Rules { grace: 0, ..SOUND },
        Rules {
            grace: UPLOAD - 1,
            ..SOUND
        },
        Rules {
            uploads_look_at_marks: false,
            ..SOUND
        },
        Rules {
            sweeps_read_manifests: false,
            ..SOUND
        },
    ];
    for (number, rules) in rules.into_iter().enumerate() {
        assert!(search(rules).0.is_some(), "rule {number} is not needed?");
    }
}
