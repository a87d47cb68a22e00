//! The keeper with a scripted cluster and a clock that the tests turn.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::sync::{Mutex, MutexGuard};

use futures::future::BoxFuture;
use skep_admin::RequestError;
use skep_backup::{
    BackupState, BackupStatus, PartitionId, PartitionStatus, RetryPolicy, Verification,
    list_scheduled,
};
use skep_blob::MemoryBlobStore;
use skep_bpmn::timer::TimeZone;
use skep_config::Recurrence;

use super::*;
use crate::scheduler::plan::Latest;
use crate::scheduler::schedule::Schedule;

const MINUTE_MS: u64 = 60_000;
const HOUR_MS: u64 = 60 * MINUTE_MS;
/// 2026-01-31T00:00:00Z.
const MIDNIGHT_MS: u64 = 1_769_817_600_000;

/// A cluster with two partitions, and a store.
#[derive(Default)]
struct World {
    /// The latest checkpoint of each partition.
    latest: [BackupId; 2],
    backups: Vec<BackupStatus>,
    now_ms: u64,
    /// A partition that does not answer.
    silent: Option<usize>,
    /// Whether the journal has a gap behind the latest backup.
    has_gap: bool,
    /// Whether the feature level is below that of base backup ids.
    is_held_back: bool,
}

#[derive(Clone, Default)]
struct Scripted(Arc<Mutex<World>>);

impl Scripted {
    fn world(&self) -> MutexGuard<'_, World> {
        self.0.lock().unwrap()
    }

    /// Ends the latest backup.
    fn end(&self, state: BackupState) {
        let mut world = self.world();
        let now_ms = world.now_ms;
        let backup = world.backups.last_mut().unwrap();
        *backup = status_of(backup.backup_id, state, now_ms);
    }

    fn ids(&self) -> Vec<u64> {
        let world = self.world();
        world
            .backups
            .iter()
            .filter_map(|backup| backup.backup_id.of_api())
            .collect()
    }

    /// With those of base backups.
    fn all_ids(&self) -> Vec<String> {
        let world = self.world();
        let all = world.backups.iter();
        all.map(|backup| backup.backup_id.to_string()).collect()
    }
}

fn status(id: u64, state: BackupState, created_at_ms: u64) -> BackupStatus {
    status_of(BackupId::new(id), state, created_at_ms)
}

fn status_of(id: BackupId, state: BackupState, created_at_ms: u64) -> BackupStatus {
    let part = |partition| PartitionStatus {
        created_at_ms: Some(created_at_ms),
        ..PartitionStatus::new(PartitionId(partition), state)
    };
    BackupStatus::aggregate(id, vec![part(1), part(2)])
}

impl Cluster for Scripted {
    fn is_keeper(&self) -> bool {
        true
    }

    fn has_base_ids(&self) -> bool {
        !self.world().is_held_back
    }

    fn latest(&self) -> BoxFuture<'_, Result<Latest, RequestError>> {
        let latest = self.world().latest;
        Box::pin(async move {
            Ok(Latest {
                lowest: Some(latest[0].min(latest[1])).filter(|id| *id > BackupId::new(0)),
                highest: Some(latest[0].max(latest[1])).filter(|id| *id > BackupId::new(0)),
            })
        })
    }

    fn backups(&self) -> BoxFuture<'_, Result<Vec<BackupStatus>, RequestError>> {
        let backups = self.world().backups.clone();
        Box::pin(async move { Ok(backups) })
    }

    fn recovery(&self) -> BoxFuture<'_, skep_admin::RecoveryStatus> {
        let world = self.world();
        let is_complete = |one: &BackupStatus| one.state == BackupState::Completed;
        let missing = world.has_gap || !world.backups.iter().any(is_complete);
        Box::pin(async move {
            skep_admin::RecoveryStatus {
                needs_backup: missing,
                restorable: !missing,
                ..Default::default()
            }
        })
    }

    fn keepers_recovery(&self) -> BoxFuture<'_, Option<skep_admin::RecoveryStatus>> {
        Box::pin(async { None })
    }

    fn archives(&self) -> BoxFuture<'_, Option<Vec<Option<skep_admin::ArchiveProgress>>>> {
        Box::pin(async { Some(vec![None]) })
    }

    fn take(&self, id: BackupId) -> BoxFuture<'_, Result<bool, RequestError>> {
        let mut world = self.world();
        let (silent, now_ms) = (world.silent, world.now_ms);
        let highest = world.latest[0].max(world.latest[1]);
        let taken = match highest > id {
            true => Ok(false),
            false => {
                for partition in (0..2).filter(|partition| silent != Some(*partition)) {
                    world.latest[partition] = id;
                }
                if silent != Some(0) && !world.backups.iter().any(|one| one.backup_id == id) {
                    let begun = status_of(id, BackupState::InProgress, now_ms);
                    world.backups.push(begun);
                }
                match silent {
                    Some(_) => Err(RequestError::NoLeader("nobody leads".to_owned())),
                    None => Ok(true),
                }
            }
        };
        Box::pin(async move { taken })
    }

    fn delete<'a>(&'a self, ids: &'a [BackupId]) -> BoxFuture<'a, Result<(), RequestError>> {
        let mut world = self.world();
        world.backups.retain(|one| !ids.contains(&one.backup_id));
        Box::pin(async move { Ok(()) })
    }
}

struct Test {
    cluster: Scripted,
    store: BlobRef,
    settings: KeeperSettings,
    keeper: Keeper<Scripted>,
}

impl Test {
    /// A cluster at midnight with a backup every hour, of which the last three stay.
    fn hourly() -> Test {
        let every = |hours: u64| Some(Schedule::Every(Duration::from_secs(hours * 3600)));
        let settings = KeeperSettings {
            schedule: every(1),
            cleanup: every(1),
            rules: skep_backup::RetentionRules {
                count: 3,
                ..Default::default()
            },
            continuous: false,
            bases_take_api_ids: false,
            verify_within: None,
            rehearsals: None,
            zone: TimeZone::UTC,
        };
        Test::new(settings)
    }

    fn new(settings: KeeperSettings) -> Test {
        let (cluster, store) = (Scripted::default(), Arc::new(MemoryBlobStore::new()));
        cluster.world().now_ms = MIDNIGHT_MS;
        let store: BlobRef = store;
        let keeper = Test::keeper(&cluster, &store, &settings);
        Test {
            cluster,
            store,
            settings,
            keeper,
        }
    }

    fn keeper(cluster: &Scripted, store: &BlobRef, settings: &KeeperSettings) -> Keeper<Scripted> {
        let settings = Arc::new(settings.clone());
        Keeper::new(
            Arc::new(cluster.clone()),
            store.clone(),
            settings,
            Arc::default(),
        )
    }

    /// Another broker leads from now on.
    fn take_over(&mut self) {
        self.keeper = Test::keeper(&self.cluster, &self.store, &self.settings);
    }

    async fn look(&mut self) -> Result<u64, KeeperError> {
        let now_ms = self.cluster.world().now_ms;
        self.keeper.look(now_ms).await
    }

    /// Lets time pass, during which the keeper looks when it wants to, and backups complete.
    async fn pass(&mut self, ms: u64) {
        let end = self.cluster.world().now_ms + ms;
        loop {
            let next = self.look().await.unwrap();
            let running = self.cluster.world().backups.last().cloned();
            if running.is_some_and(|one| one.state == BackupState::InProgress) {
                self.cluster.end(BackupState::Completed);
            }
            let mut world = self.cluster.world();
            let latest = world.now_ms + 5 * MINUTE_MS;
            world.now_ms = next.min(latest).max(world.now_ms + 1000);
            if world.now_ms > end {
                world.now_ms = end;
                return;
            }
        }
    }

    fn failures(&self) -> u32 {
        self.keeper.shown.get().0.unwrap().failures
    }
}

#[tokio::test]
async fn a_backup_is_taken_each_hour_and_three_stay() {
    let mut test = Test::hourly();
    test.pass(5 * HOUR_MS + MINUTE_MS).await;
    // The first one at once, as there was none. The last one is not complete yet when the others
    // are counted.
    assert_eq!(test.cluster.ids(), [3, 4, 5, 6]);
    let records = list_scheduled(&*test.store, &RetryPolicy::never())
        .await
        .unwrap();
    let ids: Vec<u64> = records
        .iter()
        .map(|record| record.backup_id.number)
        .collect();
    assert_eq!(ids, [1, 2, 3, 4, 5, 6]);
    let taken = records
        .iter()
        .map(|record| record.asked_at_ms - MIDNIGHT_MS);
    let hours: Vec<u64> = taken.map(|after| after / HOUR_MS).collect();
    assert_eq!(hours, [0, 1, 2, 3, 4, 5]);
    test.pass(24 * HOUR_MS).await;
    let records = list_scheduled(&*test.store, &RetryPolicy::never())
        .await
        .unwrap();
    assert!(
        records[0].backup_id >= BackupId::new(6),
        "older ones are gone"
    );
}

#[tokio::test]
async fn a_base_backup_waits_for_the_operators_backup() {
    let mut test = Test::hourly();
    (test.settings.continuous, test.settings.schedule) = (true, None);
    test.take_over();
    test.cluster.take(BackupId::new(7)).await.unwrap();
    test.look().await.unwrap();
    assert_eq!(test.cluster.ids(), [7]);
    test.cluster.end(BackupState::Failed);
    test.look().await.unwrap();
    assert_eq!(test.cluster.all_ids(), ["7", "7-base1"]);
}

#[tokio::test]
async fn what_was_missed_is_made_up_for_once() {
    let mut test = Test::hourly();
    test.pass(MINUTE_MS).await;
    test.cluster.world().now_ms += 7 * HOUR_MS;
    test.take_over();
    test.pass(MINUTE_MS).await;
    assert_eq!(test.cluster.ids(), [1, 2]);
}

#[tokio::test]
async fn backups_by_hand_keep_their_numbers_and_stay() {
    let mut test = Test::hourly();
    let by_hand = 20_260_130;
    {
        let mut world = test.cluster.world();
        world.latest = [BackupId::new(by_hand); 2];
        let taken = status(by_hand, BackupState::Completed, MIDNIGHT_MS - HOUR_MS / 2);
        world.backups.push(taken);
    }
    // Somebody has taken one half an hour ago, so the next is due at the hour.
    test.cluster.world().now_ms = MIDNIGHT_MS - MINUTE_MS;
    assert_eq!(test.look().await.unwrap(), MIDNIGHT_MS);
    test.pass(5 * HOUR_MS).await;
    let of_schedule = [by_hand + 2, by_hand + 3, by_hand + 4, by_hand + 5];
    assert_eq!(test.cluster.ids()[0], by_hand);
    assert_eq!(test.cluster.ids()[1..], of_schedule);
}

#[tokio::test]
async fn failed_backups_are_repeated_with_growing_pauses() {
    let mut test = Test::hourly();
    let begin = test.cluster.world().now_ms;
    let mut begun = Vec::new();
    for _ in 0..4 {
        let next = test.look().await.unwrap();
        let now = test.cluster.world().now_ms;
        assert_eq!(next, now, "it was taken");
        begun.push((now - begin) / MINUTE_MS);
        test.cluster.end(BackupState::Failed);
        let next = test.look().await.unwrap();
        test.cluster.world().now_ms = next;
    }
    assert_eq!(begun, [0, 1, 3, 7]);
    assert_eq!(test.failures(), 4);
    test.look().await.unwrap();
    test.cluster.end(BackupState::Completed);
    test.look().await.unwrap();
    assert_eq!(test.failures(), 0);
}

#[tokio::test]
async fn the_next_keeper_ends_what_an_interrupted_one_began() {
    for silent in 0..2 {
        let mut test = Test::hourly();
        test.cluster.world().silent = Some(silent);
        assert!(test.look().await.is_err());
        test.cluster.world().silent = None;
        test.take_over();
        test.look().await.unwrap();
        assert_eq!(
            test.cluster.world().latest,
            [BackupId::new(1); 2],
            "{silent}"
        );
        test.cluster.end(BackupState::Completed);
        assert!(test.look().await.unwrap() > MIDNIGHT_MS);
        assert_eq!(test.cluster.ids(), [1]);
    }
}

#[tokio::test]
async fn restored_cluster_goes_on_above_all_stored_backups() {
    let mut test = Test::hourly();
    test.pass(3 * HOUR_MS + MINUTE_MS).await;
    assert_eq!(test.cluster.ids(), [1, 2, 3, 4]);
    test.cluster.world().latest = [BackupId::new(2); 2];
    test.take_over();
    test.pass(HOUR_MS).await;
    assert_eq!(test.cluster.ids(), [2, 3, 4, 5]);
}

#[tokio::test]
async fn the_schedule_stops_at_the_highest_id_until_a_reset() {
    let mut test = Test::hourly();
    test.pass(MINUTE_MS).await;
    test.cluster.world().latest = [BackupId::new(BackupId::MAX.number - 1); 2];
    test.pass(HOUR_MS).await;
    assert_eq!(test.cluster.ids(), [1, BackupId::MAX.number]);
    test.cluster.world().now_ms += HOUR_MS;
    let refused = test.look().await.unwrap_err().to_string();
    assert!(refused.contains("skep backup reset-state"), "{refused}");
    // The record of the deleted backup stays, as in an append-only store.
    test.cluster.world().backups.pop();
    test.cluster.world().latest = [BackupId::new(0); 2];
    test.pass(4 * HOUR_MS).await;
    assert_eq!(test.cluster.ids(), [3, 4, 5, 6]);
}

#[tokio::test]
async fn the_last_good_backup_stays_whatever_fails_after_it() {
    let mut test = Test::hourly();
    test.settings.rules.count = 1;
    test.take_over();
    test.pass(MINUTE_MS).await;
    for _ in 0..300 {
        let next = test.look().await.unwrap();
        let mut world = test.cluster.world();
        if let Some(last) = world.backups.last_mut()
            && last.state == BackupState::InProgress
        {
            *last = status_of(last.backup_id, BackupState::Failed, next);
        }
        world.now_ms = next.max(world.now_ms + 1000);
    }
    assert_eq!(test.cluster.ids()[0], 1);
    // A damaged one does not replace it either.
    test.look().await.unwrap();
    test.cluster.end(BackupState::Completed);
    let damaged = Verification {
        at_ms: 1,
        sound: false,
        index_damaged: false,
    };
    test.cluster.world().backups.last_mut().unwrap().verified = Some(damaged);
    test.cluster.world().now_ms += 2 * HOUR_MS;
    test.look().await.unwrap();
    assert_eq!(test.cluster.ids()[0], 1);
}

#[tokio::test]
async fn the_journal_gets_a_backup_to_continue_without_a_schedule() {
    let mut test = Test::hourly();
    test.settings.schedule = None;
    test.settings.continuous = true;
    test.take_over();
    test.pass(3 * HOUR_MS).await;
    assert_eq!(test.cluster.all_ids(), ["0-base1"]);
    test.cluster.world().has_gap = true;
    test.pass(1_000).await;
    assert_eq!(
        test.cluster.all_ids(),
        ["0-base1", "0-base2"],
        "it is taken at once"
    );
    // Backups that do not help become rare.
    test.pass(HOUR_MS).await;
    let before = test.cluster.all_ids().len();
    test.pass(30 * MINUTE_MS).await;
    assert_eq!(test.cluster.all_ids().len(), before + 3);
}

#[tokio::test]
async fn an_upload_of_the_lost_cluster_does_not_delay_the_restored_one() {
    let mut test = Test::hourly();
    test.settings.continuous = true;
    test.look().await.unwrap();
    test.cluster.world().latest = [BackupId::new(0); 2];
    test.take_over();
    test.look().await.unwrap();
    assert_eq!(test.cluster.all_ids(), ["1", "1-base1"]);
}

/// A broker that believes to be the keeper, between two of its steps.
#[derive(Clone, Default)]
struct Believer {
    done: usize,
    seen: Seen,
    chosen: Option<BackupId>,
}

/// What both see.
#[derive(Clone, Default)]
struct Common {
    latest: u64,
    records: Vec<ScheduledBackup>,
}

impl Believer {
    /// One request; false if there is nothing left to do.
    fn step(&mut self, common: &mut Common, now_ms: u64) -> bool {
        let schedule = Schedule::Every(Duration::from_secs(3600));
        match self.done {
            0 => {
                self.seen.latest = Latest {
                    lowest: Some(BackupId::new(common.latest)),
                    highest: Some(BackupId::new(common.latest)),
                };
            }
            1 => {
                let taken = (1..=common.latest).map(|id| status(id, BackupState::Completed, 0));
                self.seen.backups = taken.collect();
            }
            2 => {
                self.seen.scheduled = common.records.clone();
                let due = self.seen.due(&schedule, now_ms, &TimeZone::UTC);
                self.chosen = match self.seen.step(due, now_ms) {
                    Step::Wait(_) => return false,
                    Step::Take => Some(self.seen.next_id()),
                    Step::Resume(id) => Some(id),
                };
            }
            3 => {
                let record = ScheduledBackup {
                    backup_id: self.chosen.unwrap(),
                    asked_at_ms: now_ms,
                    by_default: false,
                };
                common.records.push(record);
                common.records.sort();
            }
            4 => common.latest = common.latest.max(self.chosen.unwrap().number),
            _ => return false,
        }
        self.done += 1;
        true
    }
}

/// Tries all orders of the requests; returns how many there are.
fn explore(common: &Common, believers: &[Believer; 2]) -> u64 {
    let mut orders = 0;
    for one in 0..2 {
        let (mut common, mut believers) = (common.clone(), believers.clone());
        // Their clocks differ by a second.
        let now_ms = MIDNIGHT_MS + 10 * one as u64 * 100;
        if believers[one].step(&mut common, now_ms) {
            orders += explore(&common, &believers);
        }
    }
    assert!(common.latest <= 2, "two backups were taken for one hour");
    orders.max(1)
}

#[test]
fn two_keepers_at_once_take_one_backup() {
    let common = Common {
        latest: 1,
        records: vec![ScheduledBackup {
            backup_id: BackupId::new(1),
            asked_at_ms: MIDNIGHT_MS - HOUR_MS,
            by_default: false,
        }],
    };
    assert!(explore(&common, &Default::default()) > 100);
}

#[tokio::test]
async fn cron_times_are_met_to_the_second() {
    let nightly = Recurrence::Cron("0 30 3 * * *".to_owned());
    let schedule = Schedule::new("zeebe.broker.data.backup.schedule", &nightly).unwrap();
    let mut test = Test::hourly();
    test.settings.schedule = Some(schedule);
    test.settings.cleanup = None;
    test.take_over();
    test.pass(MINUTE_MS).await;
    let next = test.look().await.unwrap();
    assert_eq!(next, MIDNIGHT_MS + 3 * HOUR_MS + 30 * MINUTE_MS);
}

#[tokio::test]
async fn a_cleanup_schedules_the_next_one() {
    let mut test = Test::hourly();
    test.settings.schedule = None;
    test.take_over();
    for hour in 1..=3 {
        let next = test.look().await.unwrap();
        assert_eq!(next, MIDNIGHT_MS + hour * HOUR_MS);
        test.cluster.world().now_ms = next;
    }
}

/// A cluster with a store and no other setting.
fn by_default() -> Test {
    Test::new(KeeperSettings {
        schedule: None,
        continuous: true,
        rules: skep_backup::RetentionRules {
            window: Some(Duration::from_millis(48 * HOUR_MS)),
            scope: RetentionScope::Bases,
            ..Default::default()
        },
        ..Test::hourly().settings
    })
}

#[tokio::test]
async fn daily_base_backups_leave_every_id_to_the_operator() {
    let mut test = by_default();
    test.pass(HOUR_MS).await;
    for id in 1..=4 {
        assert!(test.cluster.take(BackupId::new(id)).await.unwrap());
        test.pass(25 * HOUR_MS).await;
    }
    let left = ["1", "2", "2-base1", "3", "3-base1", "4", "4-base1"];
    assert_eq!(test.cluster.all_ids(), left);
}

#[tokio::test]
async fn a_restored_timeline_gets_a_base_of_its_own() {
    let mut test = by_default();
    test.pass(HOUR_MS).await;
    assert!(test.cluster.take(BackupId::new(1)).await.unwrap());
    test.pass(HOUR_MS).await;
    assert_eq!(test.cluster.all_ids(), ["0-base1", "1"]);
    let restored = skep_admin::RecoveryStatus {
        restorable: true,
        timeline_began_ms: test.cluster.world().now_ms,
        ..Default::default()
    };
    test.keeper.shown.set_recovery(Some(restored));
    test.pass(3 * HOUR_MS).await;
    assert_eq!(test.cluster.all_ids(), ["0-base1", "1", "1-base1"]);
}

#[tokio::test]
async fn below_level_6_only_a_chosen_archive_takes_an_id() {
    for (is_chosen, expected) in [(false, &[][..]), (true, &["1"])] {
        let mut test = by_default();
        test.settings.bases_take_api_ids = is_chosen;
        test.take_over();
        test.cluster.world().is_held_back = true;
        test.pass(HOUR_MS).await;
        assert_eq!(test.cluster.all_ids(), expected);
    }
}

#[tokio::test]
async fn the_default_rule_spares_the_bases_of_a_chosen_one() {
    let mut test = by_default();
    test.settings.rules.scope = RetentionScope::Automatic;
    test.take_over();
    test.pass(HOUR_MS).await;
    test.settings.rules.scope = RetentionScope::Bases;
    test.take_over();
    test.pass(5 * 24 * HOUR_MS + 2 * HOUR_MS).await;
    let left = ["0-base1", "0-base4", "0-base5", "0-base6"];
    assert_eq!(test.cluster.all_ids(), left);
}
