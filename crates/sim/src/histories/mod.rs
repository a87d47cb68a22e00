//! A model-based test of operator histories: `docs/internals/simulator.md`.
//!
//! Random `operations` act on a `world`. After each one, the `checks` compare what the production
//! code claims and restores with the `ledger` of acknowledged work.
//!
//! **Invariant**: a seed repeats its history. Tokens, key floors and data keys are random, so no
//! choice may depend on them, or on the order of object names that derive from them.
//!
//! **Absent on purpose**: the engine and Raft. `partition` writes their log format.

mod checks;
mod cluster;
mod damage;
mod ledger;
mod node;
mod operations;
mod partition;
mod promises;
mod restores;
mod sites;
mod stores;
mod sweep;
mod world;

use std::panic::{AssertUnwindSafe, catch_unwind};

pub use sites::{Counted, Fate, Fault, Request};
pub use skep_backup::testkit::Bug;
pub use sweep::Sweep;

use crate::panics;
use crate::violation::{Check, Violation};
use world::World;

/// The planted bugs: each with its name, and the invariant that must find it.
pub const BUGS: [(Bug, &str, &str); 12] = [
    (Bug::TimelineReused, "timeline-reused", "timeline"),
    (Bug::ClockDecides, "clock-decides", "newest"),
    (Bug::LatestById, "latest-by-id", "latest"),
    (Bug::AncestryIgnored, "ancestry-ignored", "retention"),
    (Bug::UploadedCounts, "uploaded-counts", "status"),
    (Bug::BaseNotTaken, "base-not-taken", "base backup"),
    (Bug::NotesOmitted, "notes-omitted", "newer work"),
    (Bug::HiddenIgnored, "hidden-ignored", "newer work"),
    (Bug::FinalCutLost, "final-cut-lost", "clean stop"),
    (Bug::KeysReused, "keys-reused", "keys"),
    (Bug::IndexDamageBlocks, "index-damage-blocks", "dry run"),
    (Bug::ArchiveListed, "archive-listed", "requests"),
];

/// The same for histories with standbys.
pub const STANDBY_BUGS: [(Bug, &str, &str); 6] = [
    (Bug::DelayOvershot, "delay-overshot", "delay"),
    (Bug::EmptyStartFollowed, "empty-start-followed", "kept data"),
    (Bug::OvershootKept, "overshoot-kept", "follows"),
    (
        Bug::DrainedBeforeFence,
        "drained-before-fence",
        "switchover",
    ),
    (
        Bug::UnansweredCommitLifts,
        "unanswered-commit-lifts",
        "one active",
    ),
    (
        Bug::LostPromotionRepeated,
        "lost-promotion-repeated",
        "one winner",
    ),
];

/// What determines a history.
#[derive(Clone, Copy, Debug)]
pub struct History {
    /// The seed.
    pub seed: u64,
    /// Number of operations.
    pub steps: u32,
    /// Whether the cluster has standby sites.
    pub standby: bool,
    /// A planted bug.
    pub bug: Option<Bug>,
}

/// The result of a history.
#[derive(Debug)]
pub struct Outcome {
    /// The operations and their results.
    pub trace: Vec<String>,
    /// The violation that ended it.
    pub violation: Option<Violation>,
}

fn simulate(seed: u64, bug: Option<Bug>, play: impl AsyncFnOnce(&mut World) -> Check) -> Outcome {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_time().start_paused(true).build();
    let runtime = runtime.expect("a runtime without I/O can be built");
    let mut world = runtime.block_on(async { World::new(seed) });
    let panics_before = panics::count();
    let result = skep_backup::testkit::simulate(bug, || {
        let _kept = panics::Kept::begin();
        catch_unwind(AssertUnwindSafe(|| {
            tokio::task::LocalSet::new().block_on(&runtime, Box::pin(play(&mut world)))
        }))
    });
    Outcome {
        trace: world.trace,
        violation: match result {
            // The runtime catches the panics of background tasks.
            Ok(result) if panics::count() == panics_before => result.err(),
            _ => Some(Violation::new("panic", panics::last())),
        },
    }
}

impl History {
    /// Runs it.
    pub fn run(self) -> Outcome {
        simulate(self.seed, self.bug, async |world| self.play(world).await)
    }

    async fn play(self, world: &mut World) -> Check {
        if self.standby {
            let sizes = *world.random.pick(&[&[1][..], &[3], &[1, 1], &[1, 3]]);
            let lease = world.random.chance(500).then_some(sites::LEASE);
            world.add_standbys(sizes, lease);
        }
        world.start().await?;
        world.start_standbys().await;
        world.maintain().await?;
        for step in 1..=self.steps {
            let operation = match self.standby {
                true => world.choose_with_standbys(),
                false => world.choose(),
            };
            world.step(step, operation).await?;
        }
        if self.standby {
            let last = operations::Operation::Site(sites::SiteOperation::CatchUp);
            world.step(self.steps + 1, last).await?;
        }
        world.check_promises().await
    }

    /// The trace, the violation, and the command that repeats them.
    pub fn describe(self, outcome: &Outcome) -> String {
        let History {
            seed,
            steps,
            standby,
            bug,
        } = self;
        let bug = BUGS
            .iter()
            .chain(&STANDBY_BUGS)
            .find(|one| Some(one.0) == bug);
        format!(
            "{}\nseed {seed}: {}\nreplay: cargo run --release -p skep-sim -- histories --seed {seed} --steps {steps}{}{}\n",
            outcome.trace.join("\n"),
            outcome
                .violation
                .as_ref()
                .map_or("no violation".to_owned(), ToString::to_string),
            if standby { " --standby" } else { "" },
            bug.map_or(String::new(), |(_, name, _)| format!(" --plant {name}"))
        )
    }
}

/// Ends the history with a violation of the named invariant, unless the condition holds.
macro_rules! ensure {
    ($holds:expr, $invariant:expr, $($detail:tt)+) => {
        let holds: bool = $holds;
        if !holds {
            return Err($crate::violation::Violation::new($invariant, format!($($detail)+)));
        }
    };
}
use ensure;

/// For an operation that had no reason to fail.
fn failed(error: impl std::fmt::Display) -> Violation {
    Violation::new("operation", error.to_string())
}
