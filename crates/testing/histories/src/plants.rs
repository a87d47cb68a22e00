//! The planted bugs that histories must find.

use skep_backup::testkit::Bug;
use skep_raft::testkit::Faults;

#[derive(Clone, Copy)]
pub struct Plant {
    pub name: &'static str,
    pub bug: Option<Bug>,
    pub faults: Faults,
    /// Brokers keep their first routing, and an added partition serves before it is complete.
    pub stale_routing: bool,
}

const fn plant(name: &'static str, bug: Bug) -> Plant {
    Plant {
        name,
        bug: Some(bug),
        stale_routing: false,
        faults: Faults::NONE,
    }
}

pub static PLANTS: [Plant; 29] = [
    Plant {
        name: "early-vote",
        bug: None,
        stale_routing: false,
        faults: Faults {
            early_vote: true,
            ..Faults::NONE
        },
    },
    Plant {
        name: "stale-routing",
        bug: None,
        stale_routing: true,
        faults: Faults::NONE,
    },
    Plant {
        name: "leader-stays",
        bug: None,
        stale_routing: false,
        faults: Faults {
            leader_stays: true,
            ..Faults::NONE
        },
    },
    Plant {
        name: "restored-votes",
        bug: None,
        stale_routing: false,
        faults: Faults {
            restored_votes: true,
            ..Faults::NONE
        },
    },
    plant("archive-not-compared", Bug::ArchiveNotCompared),
    plant("owner-not-probed", Bug::OwnerNotProbed),
    plant("timeline-reused", Bug::TimelineReused),
    plant("clock-decides", Bug::ClockDecides),
    plant("latest-by-id", Bug::LatestById),
    plant("ancestry-ignored", Bug::AncestryIgnored),
    plant("uploaded-counts", Bug::UploadedCounts),
    plant("base-not-taken", Bug::BaseNotTaken),
    plant("notes-omitted", Bug::NotesOmitted),
    plant("hidden-ignored", Bug::HiddenIgnored),
    plant("final-cut-lost", Bug::FinalCutLost),
    plant("keys-reused", Bug::KeysReused),
    plant("index-damage-blocks", Bug::IndexDamageBlocks),
    plant("archive-listed", Bug::ArchiveListed),
    plant("delay-overshot", Bug::DelayOvershot),
    plant("empty-start-followed", Bug::EmptyStartFollowed),
    plant("overshoot-kept", Bug::OvershootKept),
    plant("drained-before-fence", Bug::DrainedBeforeFence),
    plant("unanswered-commit-lifts", Bug::UnansweredCommitLifts),
    plant("lost-promotion-repeated", Bug::LostPromotionRepeated),
    plant("outage-costs-history", Bug::OutageCostsHistory),
    plant("damage-costs-history", Bug::DamageCostsHistory),
    plant("absent-not-awaited", Bug::AbsentNotAwaited),
    plant("deferred-forgotten", Bug::DeferredForgotten),
    plant("abandoned-forgotten", Bug::AbandonedForgotten),
];
