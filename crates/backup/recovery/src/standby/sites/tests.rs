//! The protocol between the sites, with a fault at every request to the store. Time is simulated.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod costs;
mod world;

use std::sync::Arc;
use std::time::Duration;

use skep_admin::Promote;
use skep_admin::standby::{ChangeOutcome, Fencing, PromoteTo};
use skep_admin::standby_steps::Step;
use skep_backup::RetryPolicy;
use skep_backup::history::{Cause, Head, other_part};
use skep_backup::testkit::{Bug, simulate};
use skep_blob::testkit::{Fault, FaultyBlobStore, Op, Plan};
use skep_blob::{BlobErrorKind, BlobStore, MasterKey, MemoryBlobStore, SealedStore};
use skep_protocol::Fence;
use skep_system::clock::SystemClock;
use tokio::time::{sleep, timeout};

use super::messages::{Confirmation, Drained, Offer, Ready, Request, peek};
use super::revisions::Revisions;
use super::{Heartbeat, SUPERSEDED, Watch, WatchOptions};
use world::{LOG, PROMOTE, World, pass};

const DOWN: Fault = Fault::Refuse(BlobErrorKind::Unreachable);
const PLAIN: WatchOptions = WatchOptions {
    lease: None,
    heartbeat_interval: None,
    protection: 0,
    lacks_archive: false,
};
const LEASED: WatchOptions = WatchOptions {
    lease: Some(Duration::from_secs(5)),
    ..PLAIN
};
const FORCED: Promote = Promote {
    force: true,
    ..PROMOTE
};

fn run<T>(bug: Option<Bug>, scenario: impl Future<Output = T>) -> T {
    let mut builder = tokio::runtime::Builder::new_current_thread();
    let runtime = builder.enable_time().start_paused(true).build().unwrap();
    simulate(bug);
    runtime.block_on(scenario)
}

#[test]
fn running_primary_with_a_key_obeys_an_unencrypted_promotion() {
    run(None, async {
        let mut world = World::new().await;
        let key = MasterKey::parse(&"b".repeat(64)).unwrap();
        let store = Arc::new(SealedStore::new(world.bucket.clone(), key));
        let watch = Watch::new(store, world.shared.clone(), Arc::new(SystemClock), PLAIN);
        world.watches.spawn(Arc::clone(&watch).run());
        sleep(Duration::from_secs(2)).await;
        assert!(watch.status().active);
        world.begin(Cause::Promotion, "west").await;
        sleep(Duration::from_secs(2)).await;
        assert!(!watch.status().active);
        assert_eq!(watch.status().problems, [other_part::ADVICE]);
    });
}

#[test]
fn encrypted_switchover_shows_without_the_key_before_the_new_primary_runs() {
    run(None, async {
        let (plain, key) = (
            Arc::new(MemoryBlobStore::new()),
            MasterKey::parse(&"b".repeat(64)).unwrap(),
        );
        let mut world = World::on(Arc::new(SealedStore::new(plain.clone(), key))).await;
        world.start(PLAIN);
        world.standby("west", 3).switchover().await.unwrap();
        pass(5).await;
        let new = world.facts().sealed[0].log.clone();
        assert!(other_part::replaces(&*plain, LOG, &new).await.unwrap());
    });
}

#[derive(Clone, Copy, Debug)]
enum Trouble {
    LostAnswer,
    /// Requests are executed but not answered, for longer than the time limit.
    LostAnswers,
    Kill,
    /// A second coordinator starts, and one request is slow.
    Rival,
}

/// Whether the roles were exchanged, or the broken rule.
async fn troubled_switchover(
    trouble: Trouble,
    at_primary: bool,
    call: u64,
) -> Result<bool, &'static str> {
    let mut world = World::new().await;
    world.start(PLAIN);
    let standby = world.standby("west", 2);
    let store = if at_primary {
        &world.store
    } else {
        &standby.store
    }
    .clone();
    store.set_plan(match trouble {
        Trouble::LostAnswer => Plan::Nth(call, Fault::LoseAnswer),
        Trouble::LostAnswers => Plan::From(call, Fault::LoseAnswer),
        Trouble::Kill => Plan::From(call, Fault::Hang),
        Trouble::Rival => Plan::Nth(call, Fault::Slow(Duration::from_millis(1500))),
    });
    if matches!(trouble, Trouble::Rival) {
        world.start(PLAIN);
    }
    // The caller disconnects.
    let _ = timeout(Duration::ZERO, standby.switchover()).await;
    pass(2).await;
    match (trouble, at_primary) {
        (Trouble::Kill, true) => world.watches.shutdown().await,
        (Trouble::Kill, false) => standby.broker(0).stop(),
        _ => pass(4).await,
    }
    store.set_plan(Plan::None);
    if world.watches.is_empty() {
        world.start(PLAIN);
    }
    pass(6).await;
    let has_failed = standby.broker(0).change().unwrap().failure_reason.is_some();
    let facts = world.facts();
    match facts.sealed.as_slice() {
        [] if !facts.accepts() => Err("no site is active"),
        [] => Ok(false),
        _ if facts.has_overlapped => Err("two sites were active"),
        [one, _] if one.origin.as_ref().unwrap().cut < facts.acknowledged => Err("work is lost"),
        _ if has_failed => Err("a failure was reported"),
        [one, other] if one.log == other.log && facts.demoted == Some(false) => Ok(true),
        _ => Err("the change is incomplete"),
    }
}

/// More requests than either site makes up to the commit.
const CALLS: u64 = 90;

#[test]
fn switchover_leaves_one_site_with_all_work_at_any_fault() {
    for trouble in [
        Trouble::LostAnswer,
        Trouble::LostAnswers,
        Trouble::Kill,
        Trouble::Rival,
    ] {
        for at_primary in [true, false] {
            let outcomes = Vec::from_iter((0..CALLS).map(|call| {
                let outcome = run(None, troubled_switchover(trouble, at_primary, call));
                outcome.unwrap_or_else(|rule| panic!("{rule}: {trouble:?}, {at_primary}, {call}"))
            }));
            let is_covered = outcomes.contains(&false) && outcomes.ends_with(&[true]);
            assert!(
                is_covered || matches!(trouble, Trouble::Rival),
                "{trouble:?}, {at_primary}: {outcomes:?}"
            );
        }
    }
}

/// The number of sites that are told that they were promoted, and of timelines that they began.
async fn simultaneous_promotions(plan: Plan) -> (usize, usize) {
    let mut world = World::new().await;
    let sites = ["west", "north"].map(|name| world.standby(name, 2));
    sites[0].store.set_plan(plan);
    let results = <[_; 2]>::from(tokio::join!(
        sites[0].promote(PROMOTE),
        sites[1].promote(PROMOTE)
    ));
    (
        results.iter().flatten().count(),
        world.recorded().await.history.all().len() - 1,
    )
}

#[test]
fn simultaneous_promotions_have_one_winner() {
    for fault in [Fault::LoseAnswer, Fault::Slow(Duration::from_secs(1))] {
        for call in 0..25 {
            let outcome = run(
                None,
                simultaneous_promotions(Plan::Nth(call, fault.clone())),
            );
            assert_eq!(outcome, (1, 1), "{fault:?} at {call}");
        }
    }
}

#[test]
fn planted_bugs_are_found() {
    for bug in [Bug::DrainedBeforeFence, Bug::UnansweredCommitLifts] {
        let fails = |call| {
            run(
                Some(bug),
                troubled_switchover(Trouble::LostAnswers, true, call),
            )
            .is_err()
        };
        assert!((0..CALLS).rev().any(fails), "{bug:?}");
    }
    let bug = Some(Bug::LostPromotionRepeated);
    assert_eq!(run(bug, simultaneous_promotions(Plan::None)), (2, 2));
}

#[tokio::test(start_paused = true)]
async fn promotions_at_two_brokers_of_a_site_are_one() {
    let mut world = World::new().await;
    let standby = world.standby("west", 3);
    let second = standby.broker(1);
    tokio::try_join!(standby.promote(PROMOTE), second.promote(PROMOTE)).unwrap();
    pass(2).await;
    assert_eq!(world.recorded().await.history.all().len(), 2);
    assert_eq!(world.facts().sealed.len(), 3);
}

#[test]
fn promotion_takes_over_from_a_switchover_at_any_step() {
    for call in 0..CALLS {
        run(None, async {
            let mut world = World::new().await;
            world.start(PLAIN);
            let standby = world.standby("west", 2);
            world
                .store
                .set_plan(Plan::From(call, Fault::Slow(Duration::from_secs(2))));
            let _ = timeout(Duration::from_millis(1500), standby.switchover()).await;
            standby.promote(PROMOTE).await.unwrap();
            world.store.set_plan(Plan::None);
            pass(4).await;
            assert_eq!(world.recorded().await.history.all().len(), 2, "{call}");
            let facts = world.facts();
            assert_eq!((facts.fence, facts.sealed.len()), (SUPERSEDED, 2), "{call}");
        });
    }
}

#[tokio::test(start_paused = true)]
async fn stale_request_neither_pauses_nor_delays_the_primary() {
    let mut world = World::new().await;
    let standby = world.standby("west", 2);
    timeout(Duration::from_secs(1), standby.switchover())
        .await
        .unwrap_err();
    standby.broker(0).stop();
    world.start(PLAIN);
    sleep(Duration::from_millis(1500)).await;
    assert_eq!(world.facts().fence, Fence::default());
    standby.switchover().await.unwrap();
    assert_eq!(world.recorded().await.owner.unwrap().cluster, "west");
}

#[tokio::test(start_paused = true)]
async fn refusals_name_their_reason_and_change_nothing() {
    let mut world = World::new().await;
    world.start(PLAIN);
    let (alone, standby) = (world.standby("north", 1), world.standby("west", 2));
    let refuses = async |site: &world::Standby, reason: &str| {
        for result in [site.promote(PROMOTE).await, site.switchover().await] {
            let error = result.unwrap_err().to_string();
            assert!(error.contains(reason), "{error}");
        }
    };
    refuses(&alone, "partition 1 has no quorum").await;
    for (kind, reason) in [
        (BlobErrorKind::Unauthorized, "cannot be written"),
        (BlobErrorKind::NotSupported, "conditional writes"),
    ] {
        standby
            .store
            .set_plan(Plan::Every(Op::PutIfAbsent, Fault::Refuse(kind)));
        refuses(&standby, reason).await;
    }
    world.facts().mismatch = Some("a chunk differs".to_owned());
    refuses(&standby, "a chunk differs").await;
    let dry = standby
        .promote(Promote {
            dry_run: true,
            ..FORCED
        })
        .await
        .unwrap();
    assert_eq!((dry.outcome, dry.notes.len()), (ChangeOutcome::DryRun, 4));

    world.facts().is_unreadable = true;
    standby.promote(FORCED).await.unwrap();
    pass(5).await;
    let failure = standby.broker(0).change().unwrap().failure_reason;
    assert!(failure.unwrap().contains("objects are missing"));
    assert_eq!(world.recorded().await.head().revision, 1);
}

#[tokio::test(start_paused = true)]
async fn time_before_any_brokers_state_is_refused() {
    let mut world = World::new().await;
    let standby = world.standby("west", 2);
    standby
        .broker(1)
        .answer(Step::Reach(world::point(2000)))
        .await
        .unwrap();
    let to = Some(PromoteTo::At(1999));
    let error = standby
        .promote(Promote { to, ..PROMOTE })
        .await
        .unwrap_err()
        .to_string();
    assert!(error.contains("up to 1970-01-01T00:00:02Z"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn only_a_lease_stops_a_primary_that_is_cut_off() {
    for options in [PLAIN, LEASED] {
        let mut world = World::new().await;
        world.start(options);
        pass(20).await;
        assert!(world.facts().accepts());
        world.store.set_plan(Plan::From(0, DOWN));
        let report = world.standby("west", 2).promote(PROMOTE).await.unwrap();
        pass(8).await;
        assert_eq!(
            report.fencing == Some(Fencing::Lease),
            options.lease.is_some()
        );
        assert_eq!(world.facts().sealed.len(), 2);
        assert_eq!(world.facts().has_overlapped, options.lease.is_none());
    }
}

#[tokio::test(start_paused = true)]
async fn heartbeat_of_its_predecessor_does_not_show_that_a_site_runs() {
    let mut world = World::new().await;
    world.begin(Cause::Switchover, "west").await;
    let standby = world.standby("east", 2);
    for (log, is_alive) in [(LOG, false), ("west", true)] {
        let heartbeat = Heartbeat {
            log: log.to_owned(),
            cut: 1,
            time_ms: u64::MAX,
        };
        heartbeat.write(&*world.bucket).await.unwrap();
        let plan = standby
            .promote(Promote {
                dry_run: true,
                ..PROMOTE
            })
            .await;
        assert_eq!(plan.unwrap().primary_seems_alive, is_alive);
    }
}

#[tokio::test(start_paused = true)]
async fn lease_counts_only_when_recorded_and_is_recorded_once() {
    let mut world = World::new().await;
    world.store.set_plan(Plan::Every(Op::PutIfAbsent, DOWN));
    let watch = world.start(LEASED);
    pass(3).await;
    assert!(!world.facts().accepts());
    assert!(watch.status().problems[0].contains("cannot be recorded"));
    world.store.set_plan(Plan::None);
    pass(3).await;
    assert!(world.facts().accepts());
    world.start(PLAIN);
    pass(10).await;
    assert_eq!(world.recorded().await.head().revision, 3);
}

#[tokio::test(start_paused = true)]
async fn promotion_fences_whatever_follows_but_a_restore_does_not() {
    let mut world = World::new().await;
    let watch = world.start(PLAIN);
    world.begin(Cause::Restore, "restored").await;
    pass(3).await;
    assert!(world.facts().accepts() && watch.rejoin(true).is_err());
    world.store.set_plan(Plan::From(0, DOWN));
    world.standby("west", 2).promote(PROMOTE).await.unwrap();
    world.begin(Cause::Restore, "later").await;
    world.begin(Cause::TakeOver, LOG).await;
    world.store.set_plan(Plan::None);
    pass(10).await;
    assert_eq!(world.facts().fence, SUPERSEDED);

    // This store has no backup, so the tail is not restorable.
    assert_eq!(world.facts().demoted, None);
    assert!(
        watch
            .rejoin(false)
            .unwrap_err()
            .to_string()
            .contains("cannot be restored")
    );
    assert!(watch.rejoin(true).unwrap().notes[0].contains("set-aside/"));
    assert_eq!(world.facts().demoted, Some(true));
}

#[tokio::test(start_paused = true)]
async fn promotion_survives_a_collision_in_a_replicated_bucket() {
    let (mut east, mut west) = (World::new().await, World::new().await);
    east.start(LEASED);
    west.standby("west", 2).promote(PROMOTE).await.unwrap();
    pass(3).await;
    // Both sites have written revision 2, and that of the old primary wins.
    let log = west.facts().sealed[0].log.clone();
    let path = format!("timelines/{log}.json");
    east.bucket
        .put(&path, west.bucket.get(&path).await.unwrap())
        .await
        .unwrap();
    pass(35).await;
    assert_eq!(east.facts().fence, SUPERSEDED);
    let recorded = east.recorded().await;
    assert_eq!(recorded.history.current().unwrap().log, log);
    assert_eq!(recorded.owner.unwrap().key, log);
}

#[tokio::test(start_paused = true)]
async fn promotion_without_the_store_is_only_for_a_lost_one() {
    let mut world = World::new().await;
    let standby = world.standby("west", 3);
    let request = || Promote {
        without_store: true,
        ..PROMOTE
    };
    assert!(
        standby
            .promote(request())
            .await
            .unwrap_err()
            .to_string()
            .contains("responds")
    );
    standby.store.set_plan(Plan::From(0, Fault::Hang));
    assert_eq!(
        standby.promote(request()).await.unwrap().fencing,
        Some(Fencing::None)
    );
    pass(3).await;
    assert_eq!(world.facts().sealed.len(), 3);
}

#[tokio::test(start_paused = true)]
async fn idle_primary_makes_few_requests_and_beats_as_the_owner() {
    let mut world = World::new().await;
    world.start(WatchOptions {
        heartbeat_interval: Some(Duration::from_secs(10)),
        ..PLAIN
    });
    pass(65).await;
    assert!(world.store.calls() <= 150, "{}", world.store.calls());
    world.begin(Cause::Restore, "restored").await;
    world.facts().archived = 2;
    pass(30).await;
    assert_eq!(
        Heartbeat::read(&*world.bucket).await.unwrap().unwrap().cut,
        1
    );
}

#[tokio::test(start_paused = true)]
async fn objects_of_version_1_are_read() {
    let golden = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../../testdata/golden/switchover-v1"
    );
    let store = MemoryBlobStore::new();
    for file in std::fs::read_dir(golden).unwrap().map(Result::unwrap) {
        let path = file.file_name().to_str().unwrap().replace('-', "/");
        store
            .put(&path, std::fs::read(file.path()).unwrap().into())
            .await
            .unwrap();
    }
    assert_eq!(Heartbeat::read(&store).await.unwrap().unwrap().log, LOG);
    let id = peek::<Request>(&store, LOG).await.unwrap().id;
    let attempt = peek::<Offer>(&store, &id).await.unwrap().attempt;
    peek::<Confirmation>(&store, &attempt).await.unwrap();
    let cut = peek::<Drained>(&store, &id).await.unwrap().cut;
    assert_eq!(
        peek::<Ready>(&store, &attempt).await.unwrap().timeline.log,
        id
    );
    let history = Head::read(&store, &RetryPolicy::never())
        .await
        .unwrap()
        .history;
    let old = history.last_of(LOG).unwrap();
    assert_eq!(
        (old.closed, old.retired, old.lease_ms),
        (Some(cut), true, 5000)
    );
    assert_eq!(history.successor_of(LOG).unwrap().log, id);
}

#[test]
fn data_that_needs_the_store_is_not_promoted_without_it_or_later() {
    run(None, async {
        let mut world = World::new().await;
        let standby = world.standby("west", 2);
        world.facts().needs_store = true;
        let request = Promote {
            without_store: true,
            ..FORCED
        };
        let error = standby.broker(0).promote(request).await.unwrap_err();
        assert!(
            error.message().contains("needs the backup store"),
            "{error}"
        );
        pass(10).await;
        assert!(world.facts().sealed.is_empty());
    });
}

#[test]
fn one_lost_answer_does_not_fail_the_probe_of_a_role_change() {
    run(None, async {
        let memory = Arc::new(MemoryBlobStore::new());
        let store = Arc::new(FaultyBlobStore::new(
            memory,
            Plan::Nth(0, Fault::LoseAnswer),
        ));
        let clock = Arc::new(SystemClock);
        assert_eq!(Revisions { store, clock }.is_atomic().await, Ok(true));
    });
}
