//! Histories that once went wrong. Unlike seeds, they stay the same when operations are added.

use skep_admin::Point;

use super::Operation::*;
use super::*;
use crate::histories::world::Config;

const WORK: Operation = Work {
    orders: 1,
    archived: 1,
};
const MAINTAIN: Operation = Maintain { after_hours: 0 };

const fn back_to(id: u64) -> Operation {
    RestoreInPlace(Selection {
        point: Point::Backup(id),
        timeline: None,
    })
}

/// Begins with three brokers and backup 1. Retention keeps one backup.
async fn play(operations: &[Operation]) {
    let mut world = World::new(1);
    let rules = RetentionRules {
        count: 1,
        manual: true,
        ..RetentionRules::default()
    };
    world.config = Config {
        view: View::Plain,
        continuous: true,
        scheduled: false,
        index: false,
        rules,
    };
    world.cluster.data = empty_data(&mut world.ledger, 1, 3);
    for (number, operation) in (1..).zip([Start, MAINTAIN, WORK].iter().chain(operations)) {
        let result = world.step(number, *operation).await;
        assert_eq!(result, Ok(()), "{}", world.trace.join("\n"));
    }
}

#[tokio::test(start_paused = true)]
async fn an_empty_start_reuses_no_key() {
    play(&[Outage { after: 0 }, LoseAllDisks, WORK]).await;
    play(&[DeleteBackup(BackupId(1)), LoseAllDisks, WORK]).await;
}

#[tokio::test(start_paused = true)]
async fn retention_keeps_an_older_base_of_abandoned_work() {
    play(&[
        Backup,
        WORK,
        back_to(2),
        EndOutage,
        Backup,
        DeleteBackup(BackupId(2)),
        MAINTAIN,
    ])
    .await;
}

#[tokio::test(start_paused = true)]
async fn restore_points_can_be_named_after_a_clock_goes_back() {
    play(&[
        Backup,
        Skew { ms: -60_000 },
        back_to(2),
        EndOutage,
        WORK,
        Backup,
        WORK,
    ])
    .await;
}

#[tokio::test(start_paused = true)]
async fn disabling_encryption_needs_a_new_backup() {
    let switch = |view| Configure(Setting::Encryption(view));
    play(&[
        switch(View::Encrypted),
        MAINTAIN,
        switch(View::Plain),
        WORK,
        MAINTAIN,
    ])
    .await;
}

#[tokio::test(start_paused = true)]
async fn an_empty_broker_joins_the_restored_ones() {
    let restore = super::Restore {
        from: View::Plain,
        selection: NEWEST,
        brokers: 3,
        partitions: 1,
        omitted: Some(0),
    };
    play(&[Operation::Restore(restore), WORK, MAINTAIN]).await;
}

#[tokio::test(start_paused = true)]
async fn an_undo_to_data_without_a_key_begins_one_timeline() {
    play(&[Outage { after: 0 }, back_to(1), Undo, EndOutage, Undo, WORK]).await;
}

#[tokio::test(start_paused = true)]
async fn a_time_finds_a_timeline_that_was_recorded_late() {
    play(&[Outage { after: 0 }, back_to(1), WORK, EndOutage, MAINTAIN]).await;
}
