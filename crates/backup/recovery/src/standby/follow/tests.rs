//! The follower and the planner together. The cut of a second lies before that second's batch.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod world;

use std::time::{Duration, UNIX_EPOCH};

use skep_backup::history::{Cause, Target, Timeline, Wanted};
use skep_backup::{BackupId, BackupStatus, RestoreError};
use skep_blob::testkit::Op;
use world::{Primary, pass, run, simulate};

use crate::standby::follow::{Cursor, Follower, Phase, Verdict};
use crate::standby::sites::Heartbeat;

const HOUR: Duration = Duration::from_secs(3_600);

fn at(second: u64) -> Wanted {
    Wanted::Before(UNIX_EPOCH + Duration::from_secs(second))
}

#[track_caller]
fn reports(follower: &Follower, text: &str) {
    let problem = follower.status().problem.unwrap();
    assert!(problem.contains(text), "{problem}");
}

/// What a rule that keeps only the last backup deletes.
async fn expired(primary: &Primary) -> Vec<BackupId> {
    let rules = |all: &[&BackupStatus]| all.iter().rev().skip(1).map(|one| one.backup_id).collect();
    primary
        .planner()
        .await
        .expiry(&rules)
        .await
        .unwrap()
        .superfluous
}

#[test]
fn catches_up_in_bounded_steps_and_then_polls_cheaply() {
    simulate(async {
        let mut primary = Primary::start().await;
        let (follower, disk) = primary.followed(0).await;
        follower.hold(HOUR).await;
        for second in 2..=1_100 {
            primary.work([second]).await;
        }
        pass(1).await;
        assert_eq!(disk.batches(), [1]);
        follower.release();
        pass(1).await;
        assert_eq!(disk.batches(), Vec::from_iter(1..1_100));
        assert!(disk.state().longest_step <= 17);
        let is_read = |op| matches!(op, Op::Get | Op::Head | Op::List);
        assert!(disk.store.take_calls().iter().all(|call| is_read(call.op)));

        primary.work([1_101]).await;
        pass(10).await;
        let calls = disk.store.take_calls();
        assert!(calls.len() <= 55, "{calls:?}");
        assert_eq!(
            calls
                .iter()
                .filter(|call| call.path.ends_with(".log"))
                .count(),
            2
        );
    });
}

#[test]
fn waits_for_a_late_segment_of_one_partition() {
    simulate(async {
        let mut primary = Primary::start().await;
        primary.work(2..=3).await;
        let (follower, disk) = primary.followed(0).await;
        primary.work(4..=5).await;
        primary.work(6..=7).await;
        let mut late = primary.withhold("5000.log").await;
        primary.deliver(vec![late.remove(0)]).await;
        pass(60).await;
        assert_eq!(disk.batches(), [1, 2]);
        reports(&follower, "partition-00002 is not in the store");
        let point = follower.plan(Wanted::Newest).await.unwrap();
        assert_eq!((point.time_ms, point.newest_ms), (3_000, 7_000));
        assert!(point.notes[0].contains("cannot be reached"));

        primary.deliver(late).await;
        pass(2).await;
        assert_eq!(disk.batches(), [1, 2, 3, 4, 5, 6]);
        assert_eq!(
            (follower.status().rebases, follower.status().problem),
            (1, None)
        );
    });
}

#[test]
fn names_a_partition_whose_archive_has_stalled() {
    for partition in [1, 2] {
        simulate(async {
            let mut primary = Primary::start().await;
            primary.work(2..=3).await;
            let (follower, _disk) = primary.followed(0).await;
            primary.has_records = true;
            primary.work(4..=5).await;
            let mut late = primary.withhold("5000.log").await;
            primary.deliver(vec![late.remove(2 - partition)]).await;
            pass(20).await;
            reports(
                &follower,
                &format!("primary's partition {partition} has stalled"),
            );
            primary.deliver(late).await;
            pass(40).await;
            assert_eq!(follower.status().problem, None);
        });
    }
}

#[test]
fn crosses_damage_once_a_later_backup_is_readable() {
    simulate(async {
        let mut primary = Primary::start().await;
        let (follower, disk) = primary.followed(0).await;
        for second in 2..=6 {
            primary.work([second]).await;
        }
        let damaged = primary.withhold("4000.log").await.into_iter();
        primary
            .deliver(
                damaged
                    .map(|(path, bytes)| (path, bytes.slice(1..)))
                    .collect(),
            )
            .await;
        pass(60).await;
        reports(&follower, "4000.log cannot be read");
        assert_eq!(follower.plan(Wanted::Newest).await.unwrap().time_ms, 3_000);

        primary.back_up(2).await;
        let late = primary.withhold("chunks/").await;
        primary.work(7..=8).await;
        pass(60).await;
        assert_eq!(disk.batches(), [1, 2]);
        let point = follower.plan(Wanted::Newest).await.unwrap();
        assert!(point.needs_rebase && follower.check(&point.origin).await.is_err());
        primary.deliver(late).await;
        pass(70).await;
        assert_eq!(disk.batches(), Vec::from_iter(1..8));
    });
}

#[test]
fn follows_backups_if_nothing_is_archived() {
    simulate(async {
        let mut primary = Primary::start().await;
        let (follower, disk) = primary.followed(0).await;
        primary.work(2..=3).await;
        primary.withhold("journal/").await;
        primary.back_up(2).await;
        pass(90).await;
        assert_eq!(disk.batches(), [1, 2, 3]);
        reports(&follower, "continuous=true");
    });
}

#[test]
fn fifty_switchovers_need_no_backup_and_no_rebase() {
    simulate(async {
        let mut primary = Primary::start().await;
        let (follower, disk) = primary.followed(0).await;
        follower.hold(HOUR).await;
        let mut expected = vec![1];
        for second in (10..=500).step_by(10) {
            primary.work(second..=second + 2).await;
            expected.push(second);
            primary.close(second + 1).await;
            primary
                .begin(primary.child(Cause::Switchover, second + 1, second as u64 + 3))
                .await;
        }
        primary.work([600]).await;
        follower.release();
        let (_, fresh) = primary.followed(0).await;
        assert_eq!(
            (disk.batches(), fresh.batches()),
            (expected.clone(), expected)
        );
        assert_eq!(
            (follower.status().rebases, follower.status().timeline),
            (1, Some(51))
        );

        // The bookkeeping after a final cut is not abandoned work.
        primary.back_up(2).await;
        assert_eq!(expired(&primary).await, [BackupId::new(1)]);
    });
}

#[test]
fn reports_a_new_primary_that_has_not_begun() {
    simulate(async {
        let mut primary = Primary::start().await;
        primary.work(2..=3).await;
        let (follower, _) = primary.followed(0).await;
        primary.close(3).await;
        primary.now.set(4);
        primary.begin(primary.child(Cause::Switchover, 3, 4)).await;
        pass(2).await;
        assert_eq!(follower.status().problem, None);
        primary.now.set(30);
        pass(2).await;
        reports(&follower, "possibly no site is active");
        primary.work(31..=32).await;
        pass(2).await;
        assert_eq!(follower.status().problem, None);
    });
}

#[test]
fn a_former_primary_continues_from_the_branch_point() {
    simulate(async {
        let mut primary = Primary::start().await;
        primary.work(2..=3).await;
        let mut next = primary.child(Cause::Switchover, 3, 4);
        let origin = next.origin.as_mut().unwrap();
        origin.partition_count = 3;
        let (follower, disk) = primary.standby(0);
        disk.state().cursor = Some(Cursor::at_branch(origin, 2));
        primary.begin(next).await;
        primary.work(5..=6).await;
        primary.begin(primary.child(Cause::Switchover, 6, 7)).await;
        primary.work(8..=9).await;
        run(&follower).await;
        assert_eq!((disk.batches(), follower.status().rebases), (vec![5, 8], 0));
        // No backup has the added partition.
        assert_eq!(primary.followed(0).await.1.batches(), [1, 2, 5, 8]);
    });
}

#[test]
fn follows_a_restore_and_its_undo_with_the_kept_identity() {
    simulate(async {
        let mut primary = Primary::start().await;
        primary.work(2..=5).await;
        let (follower, disk) = primary.followed(0).await;
        let mut before = primary.clone();
        let kept_identity = Some("r".to_owned());
        primary
            .begin(Timeline {
                kept_identity,
                ..primary.child(Cause::Restore, 3, 10)
            })
            .await;
        pass(1).await;
        assert_eq!(disk.batches(), [1, 2]);
        assert!(follower.status().awaits_identity);
        primary.work(11..=12).await;
        pass(1).await;
        assert_eq!(disk.batches(), [1, 2, 11]);
        assert!(follower.status().awaits_identity);
        disk.state().identity = "r".to_owned();
        pass(1).await;
        assert!(!follower.status().awaits_identity);

        before.begin(Timeline::new(Cause::Undo, "a", 20_000)).await;
        before.work(21..=22).await;
        pass(1).await;
        assert_eq!(disk.batches(), [1, 2, 3, 4, 5, 21]);
        assert!(!follower.status().awaits_identity);
    });
}

#[test]
fn keeps_its_data_when_the_primary_starts_empty() {
    simulate(async {
        let mut primary = Primary::start().await;
        primary.work(2..=3).await;
        let (follower, disk) = primary.followed(0).await;
        let restore = primary.child(Cause::Restore, 3, 20);
        primary
            .begin(Timeline::new(Cause::EmptyStart, "e", 10_000))
            .await;
        primary.work([11]).await;
        primary.back_up(2).await;
        pass(90).await;
        reports(&follower, "timeline 2 began with other data");
        let point = follower.plan(Wanted::Newest).await.unwrap();
        assert_eq!(
            (point.timeline, point.time_ms, point.origin.backup_id),
            (1, 3_000, BackupId::new(1))
        );

        primary.begin(restore).await;
        primary.work(21..=22).await;
        pass(2).await;
        assert_eq!(
            (disk.batches(), follower.status().rebases),
            (vec![1, 2, 21], 1)
        );
    });
}

#[test]
fn a_delayed_standby_is_promoted_to_any_point_since() {
    simulate(async {
        let mut primary = Primary::start().await;
        primary.work(2..=5).await;
        primary.back_up(2).await;
        primary.work(6..=9).await;
        primary.back_up(3).await;
        let (follower, disk) = primary.followed(100).await;
        assert_eq!(disk.batches(), [1]);
        // A restore by mistake is delayed, too.
        let mut mistake = primary.child(Cause::Restore, 2, 50);
        mistake.origin.as_mut().unwrap().backup_id = BackupId::new(1);
        primary.begin(mistake).await;
        primary.now.set(104);
        pass(60).await;
        assert!(follower.plan(at(3)).await.is_err());
        let point = follower.plan(at(7)).await.unwrap();
        assert_eq!((point.time_ms, point.origin.backup_id.number), (7_000, 2));
        follower.check(&point.origin).await.unwrap();
        assert_eq!(disk.batches(), [1, 2, 3]);

        let promotion = Timeline {
            origin: Some(point.origin),
            members: vec!["token".to_owned()],
            ..Timeline::new(Cause::Promotion, "p", 104_000)
        };
        primary.begin(promotion.clone()).await;
        primary.work(105..=106).await;
        assert!(follower.seal(&promotion).await.unwrap());
        assert_eq!(disk.batches(), [1, 2, 3, 4, 5, 6]);
        assert_eq!(
            (follower.status().phase, follower.status().rebases),
            (Phase::Sealed, 1)
        );
    });
}

#[test]
fn a_member_past_the_promotions_cut_goes_back_to_it() {
    simulate(async {
        let mut primary = Primary::start().await;
        primary.work(2..=5).await;
        let (follower, disk) = primary.followed(0).await;
        let members = vec!["token".to_owned()];
        let promotion = Timeline {
            members,
            ..primary.child(Cause::Promotion, 4, 10)
        };
        primary.begin(promotion.clone()).await;
        primary.work(11..=12).await;
        let late = primary.withhold("5000.log").await;
        pass(60).await;
        assert!(!follower.seal(&promotion).await.unwrap());
        assert_eq!(disk.batches(), [1, 2, 3, 4]);
        primary.deliver(late).await;
        pass(5).await;
        assert_eq!(disk.batches(), [1, 2, 3]);
    });
}

#[test]
fn a_side_timeline_is_kept_but_never_chosen_by_time() {
    simulate(async {
        let mut primary = Primary::start().await;
        primary.work(2..=3).await;
        let (_, delayed) = primary.followed(100).await;
        let mut old = primary.clone();
        primary.begin(primary.child(Cause::Promotion, 3, 10)).await;
        primary.work([11, 13, 15]).await;
        primary.back_up(2).await;
        assert_eq!(expired(&primary).await, [], "the tail may still come");
        old.work([4, 12, 14, 30, 31]).await;
        old.close(30).await;
        assert_eq!(expired(&primary).await, []);

        let mut planner = primary.planner().await;
        for (wanted, timeline, expected) in [
            (at(14), None, (2, 13_000)),
            (at(14), Some(1), (1, 14_000)),
            (Wanted::Newest, None, (2, 15_000)),
            (Wanted::Newest, Some(1), (1, 30_000)),
        ] {
            let plan = planner.plan(Target { wanted, timeline }).await.unwrap();
            assert_eq!((plan.timeline, plan.moment.time_ms), expected);
        }
        assert_eq!(planner.latest_backup(), Some(BackupId::new(2)));
        assert_eq!(planner.coverage("t10").await.unwrap().unwrap().gap, None);
        primary.now.set(114);
        pass(1).await;
        assert_eq!(delayed.batches(), [1, 2, 11]);
    });
}

#[test]
fn a_heartbeat_counts_only_once_its_cut_is_applied() {
    simulate(async {
        let mut primary = Primary::start().await;
        primary.work([2]).await;
        let heartbeat = Heartbeat {
            log: "a".to_owned(),
            cut: 3_000,
            time_ms: 59_000,
        };
        heartbeat.write(&*primary.store).await.unwrap();
        primary.now.set(60);
        let (follower, _) = primary.followed(0).await;
        assert_eq!(follower.status().lag_ms(60_000), Some(58_000));
        primary.work([3]).await;
        pass(3).await;
        assert_eq!(follower.status().lag_ms(60_000), Some(1_000));
    });
}

#[test]
fn verification_awaits_the_manifest_and_repairs_a_mismatch() {
    simulate(async {
        let mut primary = Primary::start().await;
        let (follower, disk) = primary.followed(0).await;
        let counts = || {
            let counts = follower.status().verifications;
            [counts.matched, counts.mismatched, counts.skipped]
        };
        let verdicts = [
            Verdict::Match,
            Verdict::Mismatch("a key".to_owned()),
            Verdict::Match,
        ];
        disk.state().frozen = (2..).map(BackupId::new).zip(verdicts).collect();
        pass(60).await;
        assert_eq!(counts(), [0, 0, 0]);
        for id in [2, 3] {
            primary.work([id]).await;
            primary.back_up(id as u64).await;
        }
        pass(10).await;
        assert_eq!(counts(), [1, 1, 1]);
        let status = follower.status();
        assert_eq!((status.rebases, status.verifications.mismatch), (2, None));
    });
}

#[test]
fn another_store_or_a_newer_archive_changes_nothing() {
    simulate(async {
        let mut primary = Primary::start().await;
        primary.work(2..=3).await;
        let (follower, disk) = primary.followed(0).await;
        primary.work([4]).await;
        let mut objects = primary.withhold("4000.log").await;
        for (_, bytes) in &mut objects {
            let content = b"SKPJ\x02".as_slice();
            *bytes = [content, blake3::hash(content).as_bytes()].concat().into();
        }
        primary.deliver(objects).await;
        pass(60).await;
        reports(&follower, "upgrade the standby");
        assert_eq!(follower.plan(at(3)).await.unwrap().time_ms, 3_000);
        let opened = primary.standby(0).0.open().await;
        assert!(
            matches!(opened, Err(RestoreError::FormatTooNew { .. })),
            "{opened:?}"
        );

        primary.withhold("").await;
        primary.begin(Timeline::new(Cause::Start, "other", 1)).await;
        primary.work([9]).await;
        primary.back_up(7).await;
        pass(60).await;
        reports(&follower, "has no log a");
        assert_eq!(disk.batches(), [1, 2]);
    });
}

#[test]
fn an_idle_standby_is_cheap_and_notices_new_work() {
    for (is_announced, seconds) in [(true, 2), (false, 8)] {
        simulate(async {
            let mut primary = Primary::start().await;
            primary.work([2]).await;
            let (follower, disk) = primary.followed(0).await;
            let mut heartbeat = Heartbeat {
                log: "a".to_owned(),
                cut: 2_000,
                time_ms: 0,
            };
            for beat in 0..363 {
                if beat == 3 {
                    disk.store.take_calls();
                }
                heartbeat.time_ms += 10_000;
                heartbeat.write(&*primary.store).await.unwrap();
                pass(10).await;
                assert_eq!(follower.status().complete_ms, Some(heartbeat.time_ms));
            }
            let dollars = disk.store.take_dollars() * 720.0;
            assert!(dollars < 0.8, "{dollars} a month");
            heartbeat.cut += i64::from(is_announced);
            heartbeat.write(&*primary.store).await.unwrap();
            pass(seconds).await;
            assert_eq!(follower.status().misses_heartbeats, !is_announced);
            primary.work([3]).await;
            pass(1).await;
            assert_eq!(disk.batches(), [1, 2]);
        });
    }
}
