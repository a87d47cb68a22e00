//! The protocol with a store that is slow, and charges for requests.

use skep_admin::Switchover;
use skep_blob::testkit::RecordingBlobStore;

use super::*;

const BEATING: WatchOptions = WatchOptions {
    heartbeat_interval: Some(Duration::from_secs(10)),
    ..PLAIN
};

async fn idle_world(is_follower: bool) -> World {
    let world = World::new().await;
    world.facts().activity = Some(0);
    world.facts().is_follower = is_follower;
    world
}

#[tokio::test(start_paused = true)]
async fn three_idle_brokers_cost_under_five_dollars_a_month() {
    let mut dollars = 0.0;
    for is_follower in [false, true, true] {
        let mut world = idle_world(is_follower).await;
        world.facts().misses_heartbeats = true;
        world.standby("west", 1);
        let store = Arc::new(RecordingBlobStore::new(world.bucket.clone()));
        let watch = Watch::new(
            store.clone(),
            world.shared.clone(),
            Arc::new(SystemClock),
            BEATING,
        );
        let _ = timeout(Duration::from_secs(3600), watch.run()).await;
        dollars += store.take_dollars() * 720.0;
    }
    assert!(dollars < 4.6, "{dollars}");
}

#[tokio::test(start_paused = true)]
async fn coordinator_or_working_broker_is_fenced_within_a_second() {
    for is_follower in [false, true] {
        for phase in 0..6 {
            let mut world = idle_world(is_follower).await;
            world.start(PLAIN);
            sleep(Duration::from_millis(60_100 + phase * 1000)).await;
            world.begin(Cause::Promotion, "west").await;
            world.facts().activity = Some(is_follower.into());
            pass(1).await;
            assert_eq!(world.facts().fence, SUPERSEDED);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn idle_broker_keeps_its_lease_and_sees_a_collision() {
    let (mut east, mut west) = (idle_world(false).await, World::new().await);
    east.start(LEASED);
    west.standby("west", 2).promote(PROMOTE).await.unwrap();
    for _ in 0..100 {
        pass(1).await;
        assert!(east.facts().accepts());
    }
    let path = format!("timelines/{}.json", west.facts().sealed[0].log);
    east.bucket
        .put(&path, west.bucket.get(&path).await.unwrap())
        .await
        .unwrap();
    pass(31).await;
    assert_eq!(east.facts().fence, SUPERSEDED);
}

#[tokio::test(start_paused = true)]
async fn heartbeats_need_a_standby_and_announce_new_work() {
    let mut world = idle_world(false).await;
    world.start(BEATING);
    let bucket = world.bucket.clone();
    let cut = async || Heartbeat::read(&*bucket).await.unwrap().map(|one| one.cut);
    pass(621).await;
    bucket
        .delete(&[skep_backup::history::HEARTBEAT_PATH.to_owned()])
        .await
        .unwrap();
    pass(60).await;
    assert_eq!(cut().await, None);
    world.facts().misses_heartbeats = true;
    world.standby("west", 1);
    pass(10).await;
    assert_eq!(cut().await, Some(1));
    world.facts().activity = Some(1);
    pass(1).await;
    assert_eq!(cut().await, Some(2));
}

#[tokio::test(start_paused = true)]
async fn handover_takes_few_round_trips_and_no_plan() {
    let mut world = World::new().await;
    world.start(PLAIN);
    let (standby, trip) = (world.standby("west", 3), Duration::from_millis(100));
    for store in [&world.store, &standby.store] {
        store.set_plan(Plan::From(0, Fault::Slow(trip)));
    }
    let request = Switchover {
        dry_run: false,
        timeout_ms: None,
    };
    let _ = timeout(Duration::ZERO, standby.broker(0).switchover(request)).await;
    // A slow plan must not count as a backlog.
    world.facts().planning = Duration::from_secs(5);
    let mut trips = 0;
    for _ in 0..200 {
        sleep(trip).await;
        let facts = world.facts();
        trips += u32::from(facts.fence.is_on() && facts.sealed.len() < 3);
    }
    assert!((1..=12).contains(&trips), "{trips}");
    assert_eq!(world.facts().fenced_plans, 0);
}

#[test]
fn one_site_is_active_after_an_outage_of_both_at_any_step() {
    for (fault, stride) in [(DOWN, 1), (Fault::Hang, 5)] {
        for call in (0..CALLS).step_by(stride) {
            run(None, async {
                let mut world = World::new().await;
                world.start(PLAIN);
                let standby = world.standby("west", 2);
                world.store.set_plan(Plan::From(call, fault.clone()));
                let _ = timeout(Duration::ZERO, standby.switchover()).await;
                while world.store.calls() <= call {
                    sleep(Duration::from_millis(10)).await;
                }
                standby.store.set_plan(Plan::From(0, fault.clone()));
                pass(5).await;
                world.store.set_plan(Plan::None);
                standby.store.set_plan(Plan::None);
                pass(if fault == DOWN { 5 } else { 35 }).await;
                let facts = world.facts();
                assert_eq!(
                    facts.sealed.len(),
                    if facts.accepts() { 0 } else { 2 },
                    "{fault:?} at {call}"
                );
                assert!(!facts.has_overlapped);
            });
        }
    }
}
