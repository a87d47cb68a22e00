use std::time::Duration;

use skep_protocol::{Epoch, PartitionId};

use super::*;
use crate::{Election, Epochs, Owner};

const OWN: u64 = 7;
const OTHER: u64 = 8;

/// An exporter that was added at position 2, whose sink is at 6 and whose log continues after 9.
#[derive(Clone)]
struct Case {
    checkpoint: Checkpoint,
    sink: SinkState,
    history: History,
}

impl Case {
    fn new(kind: SinkKind) -> Case {
        let (position, end) = (Position(6), Position(9));
        let claim = Claim {
            timeline: Some(OWN),
            position,
            complete: position,
            ..Claim::default()
        };
        Case {
            checkpoint: Checkpoint {
                start: Some(Position(2)),
                exported: position,
                tenure: Tenure::Current,
                ..Checkpoint::default()
            },
            sink: SinkState {
                claim: kind.keeps_position().then_some(claim),
                owner: None,
            },
            history: History {
                kind,
                partition: PartitionId(1),
                may_be_added: false,
                beginning: Position(0),
                timeline: OWN,
                epochs: None,
                available: Available {
                    after: end,
                    end,
                    has_archive: true,
                },
                timelines: Timelines::default(),
                observed: Observed::default(),
            },
        }
    }

    fn with(&self, change: impl FnOnce(&mut Case)) -> Case {
        let mut case = self.clone();
        change(&mut case);
        case
    }

    fn claim(&mut self) -> &mut Claim {
        self.sink.claim.as_mut().unwrap()
    }

    fn on_other(&self, relation: Relation, descent: Descent) -> Case {
        self.with(|it| {
            it.claim().timeline = Some(OTHER);
            (it.history.timelines.claim, it.history.timelines.descent) = (relation, descent);
        })
    }

    fn decide(&self) -> String {
        match decide(&self.checkpoint, &self.sink, &self.history) {
            Decision::Continue(resume) => format!("continue {}", resume.after),
            Decision::Rewind(resume) => format!("rewind {}", resume.after),
            Decision::Gap(gap, _) => format!("gap {}-{}", gap.first, gap.last),
            Decision::Refuse(refusal) => format!("{refusal:?}"),
        }
    }

    /// The decisions at once, after heartbeats for so long, and after silence.
    fn watch(&self, beating_s: u64) -> [String; 3] {
        let beating = self.with(|it| it.history.observed.beating = Duration::from_secs(beating_s));
        let silent = self.with(|it| it.history.observed.silent = OWNER_SILENCE);
        [self, &beating, &silent].map(Case::decide)
    }
}

const TAKES: [&str; 3] = ["rewind 6"; 3];
const WAITS: [&str; 3] = ["AwaitsSilence", "Contested", "rewind 6"];

#[test]
fn a_sink_that_is_behind_is_rewound_or_has_a_gap() {
    for kind in [
        SinkKind::Files,
        SinkKind::Stream,
        SinkKind::Records,
        SinkKind::Rows,
    ] {
        let case = Case::new(kind);
        assert_eq!(case.decide(), "rewind 6");
        assert_eq!(
            case.with(|it| it.history.available.has_archive = false)
                .decide(),
            "gap 7-9"
        );
        assert_eq!(
            case.with(|it| it.history.available.after = Position(5))
                .decide(),
            "continue 6"
        );
    }
}

#[test]
fn a_sink_that_has_lost_contents_is_due_everything_since_the_start() {
    for case in [SinkKind::Records, SinkKind::Rows].map(Case::new) {
        let empty = case.with(|it| it.sink.claim = None);
        assert_eq!(empty.decide(), "rewind 2");
        assert_eq!(
            empty
                .with(|it| it.checkpoint.start = Some(Position(9)))
                .decide(),
            "continue 9"
        );
        assert_eq!(
            empty.with(|it| it.history.beginning = Position(4)).decide(),
            "rewind 4"
        );
        assert_eq!(
            case.with(|it| it.claim().complete = Position(3)).decide(),
            "rewind 3"
        );
    }
}

#[test]
fn a_refused_cluster_leaves_an_emptied_sink_to_its_owner() {
    let emptied = Case::new(SinkKind::Records)
        .with(|it| (it.sink.claim, it.history.observed.was_foreign) = (None, true));
    assert_eq!(
        emptied.watch(0),
        ["AwaitsSilence", "AwaitsSilence", "rewind 2"]
    );
}

#[test]
fn a_sink_from_before_a_replay_gets_the_replayed_records_again() {
    let (from, until) = (Position(1), Position(8));
    let replay = crate::ReplayProgress {
        id: 1,
        from,
        at: until,
        until,
    };
    let case = Case::new(SinkKind::Records).with(|it| it.checkpoint.set_replay(replay));
    for (replayed, expected) in [
        (None, 6),
        (Some((1, 8)), 6),
        (Some((1, 3)), 3),
        (Some((0, 0)), 1),
    ] {
        let case =
            case.with(|it| it.claim().replayed = replayed.map(|(id, at)| (id, Position(at))));
        assert_eq!(case.decide(), format!("rewind {expected}"));
    }
    assert_eq!(case.with(|it| it.sink.claim = None).decide(), "rewind 1");
}

#[test]
fn an_unknown_history_proves_nothing() {
    let unknown = |kind| Case::new(kind).with(|it| it.history.observed.is_refuted = true);
    assert_eq!(unknown(SinkKind::Records).decide(), "rewind 2");
    assert_eq!(unknown(SinkKind::Rows).decide(), "gap 1-9");
}

#[test]
fn after_an_undo_the_sink_must_show_that_it_has_the_former_branch() {
    let undone =
        Case::new(SinkKind::Records).on_other(Relation::Branched(Position(4)), Descent::Undo);
    assert_eq!(undone.decide(), "rewind 4");
    let kept =
        undone.with(|it| it.history.timelines.earlier = vec![(Relation::Ancestor, Position(9))]);
    assert_eq!(kept.decide(), "continue 9");
    assert_eq!(
        kept.with(|it| it.claim().complete = Position(5)).decide(),
        "rewind 4"
    );
}

#[test]
fn only_a_known_successor_takes_a_sink_at_once() {
    let case = Case::new(SinkKind::Records);
    let copy = case.with(|it| it.checkpoint.tenure = Tenure::Former);
    assert_eq!(case.watch(10), TAKES);
    assert_eq!(copy.watch(10), WAITS);
    for (descent, of_original, of_copy) in [
        (Descent::InPlace, TAKES, WAITS),
        (Descent::Undo, TAKES, WAITS),
        (Descent::Switchover, TAKES, TAKES),
        (Descent::Copy, WAITS, WAITS),
        (Descent::Promotion, WAITS, WAITS),
    ] {
        let decide = |case: &Case| case.on_other(Relation::Ancestor, descent).watch(40);
        assert_eq!(
            [decide(&case), decide(&copy)],
            [of_original, of_copy],
            "{descent:?}"
        );
    }
    let promoted = case.on_other(Relation::Ancestor, Descent::Promotion);
    assert_eq!(promoted.watch(10)[1], "AwaitsSilence");
}

#[test]
fn a_contested_sink_stays_with_its_owner_until_the_operator_decides() {
    let contested = Case::new(SinkKind::Rows).with(|it| {
        (it.checkpoint.tenure, it.checkpoint.contested_until) = (Tenure::Former, 1);
    });
    assert_eq!(contested.watch(0), ["Contested"; 3]);
    assert_eq!(
        contested
            .with(|it| it.history.observed.change = 1)
            .watch(10),
        WAITS
    );
}

#[test]
fn a_sink_that_a_copy_has_taken_returns_only_by_command_and_after_silence() {
    let lost = Case::new(SinkKind::Rows).on_other(Relation::Foreign, Descent::Start);
    let lost = lost.with(|it| it.claim().earlier = vec![(OWN, Position(6))]);
    assert_eq!(lost.watch(10), ["Foreign"; 3]);
    let enabled = lost.with(|it| it.history.observed.is_enabled_again = true);
    assert_eq!(enabled.watch(10), WAITS);
    assert_eq!(
        enabled
            .with(|it| it.history.timelines.is_superseded = true)
            .decide(),
        "Foreign"
    );
}

#[test]
fn sinks_of_other_clusters_are_refused_without_an_index() {
    let case = Case::new(SinkKind::Records);
    for (relation, expected) in [
        (Relation::Foreign, "Foreign"),
        (Relation::Unrecorded, "Foreign"),
        (Relation::Superseded, "Superseded"),
    ] {
        assert_eq!(case.on_other(relation, Descent::Start).decide(), expected);
    }
    // The id that clusters without a store have shared.
    let shared = case.on_other(Relation::Unknown, Descent::Start);
    assert_eq!(
        shared
            .with(|it| it.checkpoint.tenure = Tenure::Never)
            .watch(0),
        ["Foreign"; 3]
    );
    assert_eq!(
        shared
            .with(|it| it.history.observed.held_as = Some(OTHER))
            .watch(10),
        TAKES
    );
}

#[test]
fn a_partition_without_a_position_follows_partition_1() {
    let added = |timeline, partition_count, may_be_added| {
        let case = Case::new(SinkKind::Rows).with(|it| {
            let owner = Some(Owner {
                timeline,
                partition_count,
                heartbeat: 0,
            });
            it.sink = SinkState { claim: None, owner };
            (it.history.partition, it.history.may_be_added) = (PartitionId(2), may_be_added);
        });
        case.decide()
    };
    assert_eq!(added(OWN, 2, false), "rewind 2");
    assert_eq!(added(OWN, 1, false), "Foreign");
    assert_eq!(added(OWN, 1, true), "AwaitsFirstPartition");
    assert_eq!(added(OTHER, 2, false), "AwaitsFirstPartition");
}

#[test]
fn a_log_without_a_common_epoch_is_foreign_only_under_a_shared_id() {
    let case = Case::new(SinkKind::Records).with(|it| {
        it.claim().epochs = Epochs::from_numbers(&[1, 1, 6, 0, 0]);
        it.history.epochs = Some((Epochs::from_numbers(&[1, 1, 9, 5, 5]), Position(9)));
    });
    assert_eq!(case.watch(10), ["AwaitsSilence", "Contested", "rewind 2"]);
    assert_eq!(
        case.with(|it| it.history.timelines.is_shared = true)
            .decide(),
        "Foreign"
    );
}

#[test]
fn epochs_tell_a_diverged_copy_from_a_former_leader() {
    let log = |spans: &[i64], leaders: &str| {
        let mut epochs = Epochs::from_numbers(spans);
        for (nonce, epoch) in leaders.bytes().map(u64::from).zip((1..).map(Epoch)) {
            epochs.note_election(Election { epoch, nonce });
        }
        epochs
    };
    let (whole, short, other) = (
        [1, 1, 6, 0, 0],
        [1, 1, 4, 0, 0],
        [1, 1, 4, 0, 0, 2, 5, 6, 1, 1],
    );
    let former = |last| ["AwaitsSilence", "AwaitsSilence", last];
    for (ours, end, expected) in [
        (log(&whole, "abc"), 6, TAKES),
        (log(&whole, ""), 6, TAKES),
        (log(&whole, "ax"), 6, WAITS),
        (log(&whole, "a"), 6, former("rewind 6")),
        (log(&short, ""), 4, former("rewind 4")),
        (
            log(&other, ""),
            6,
            ["AwaitsSilence", "Contested", "rewind 4"],
        ),
    ] {
        let case = Case::new(SinkKind::Records).with(|it| {
            it.claim().epochs = log(&whole, "ab").after(&Epochs::default());
            it.history.epochs = Some((ours.clone(), Position(end)));
        });
        assert_eq!(case.watch(10), expected, "{ours:?}");
    }
}
