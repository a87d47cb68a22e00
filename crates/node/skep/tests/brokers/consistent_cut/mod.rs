//! The consistent cut under load: backups of three partitions are taken while clients continuously
//! create instances, complete jobs, trigger timers and correlate messages between partitions. Each
//! backup is restored on a new broker, where all instances are completed. Each run checks:
//!
//! - every instance whose creation was acknowledged before the backup was requested exists, with
//!   all its steps and messages;
//! - nothing exists that was sent only after the backup was acknowledged, and nothing exists or is
//!   executed twice;
//! - every instance completes, both with messages from the backup and with those published after
//!   the restore;
//! - at the end no partition contains any state of an instance: no subscription without its
//!   counterpart, no job, timer or variable, no command between partitions.
//!
//! `SKEP_CUT_BACKUPS=200 cargo test --release -p skep --test brokers consistent_cut -- --nocapture` takes 200 backups.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::common::Place;
use crate::history::client::{Answers, Client};
use crate::history::ledger::{Cut, Ledger, Order};
use crate::history::load::{Load, Size};
use crate::history::restored::{self, Figures, Restore};
use crate::history::{PARTITIONS, process};
use tokio::runtime::{Handle, Runtime};

const BACKUPS: u64 = 20;
/// Deliveries between two backups, so that their cuts differ in more than a few orders.
const DELIVERIES_BETWEEN: usize = 40;
/// The test does not wait for one in this many backups, so that two run at the same time.
const OVERLAPPING_EVERY: u64 = 3;
const SIZE: Size = Size {
    window: 256,
    pause: Duration::ZERO,
};

fn backups() -> u64 {
    std::env::var("SKEP_CUT_BACKUPS").map_or(BACKUPS, |backups| backups.parse().unwrap())
}

#[test]
fn every_backup_under_load_is_a_consistent_cut() {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .unwrap();
    let began = Instant::now();
    let place = Place::new(PARTITIONS);
    let ledger = Arc::new(Ledger::new(Answers::All));
    let cuts = take_backups_under_load(&runtime, &place, &ledger);
    let orders = ledger.orders().clone();
    assert!(
        ledger.crossings() > 0,
        "no message crossed from one partition to another"
    );
    let loaded = began.elapsed();
    let backups = place.directory.path().join("backups");
    let restores: Vec<Restore> = cuts
        .iter()
        .map(|cut| Restore {
            cut: *cut,
            brokers: 1,
        })
        .collect();
    let figures = restored::check_all(&runtime, &backups, &restores, &orders);
    report(&orders, &ledger, &figures);
    println!(
        "load {loaded:.1?}, load and restores {:.1?}",
        began.elapsed()
    );
}

fn take_backups_under_load(runtime: &Runtime, place: &Place, ledger: &Arc<Ledger>) -> Vec<Cut> {
    let broker = place.start();
    place.skep(&["deploy", process().to_str().unwrap()]);
    let entered = runtime.enter();
    let client = Client::new(place);
    let load = Load::start(&Handle::current(), client, Arc::clone(ledger), SIZE);
    drop(entered);
    let mut cuts = Vec::new();
    for backup in 1..=backups() {
        load.await_deliveries(DELIVERIES_BETWEEN);
        let asked = ledger.now();
        place.skep(&["backup", "take", &backup.to_string()]);
        let answered = ledger.now();
        cuts.push(Cut {
            backup,
            asked,
            answered,
        });
        if !backup.is_multiple_of(OVERLAPPING_EVERY) {
            load.beside(|| {
                // The one before may end later, and a partition keeps only two frozen checkpoints.
                for cut in cuts.iter().rev().take(2) {
                    place.skep(&["backup", "wait", &cut.backup.to_string()]);
                }
            });
        }
    }
    runtime.block_on(load.finish());
    for cut in &cuts {
        place.skep(&["backup", "wait", &cut.backup.to_string()]);
    }
    assert_eq!(broker.stop(), Some(0));
    cuts
}

/// Prints the figures of the test: a cut through an idle broker would prove nothing.
fn report(orders: &[Order], ledger: &Ledger, figures: &[Figures]) {
    let sum = |of: fn(&Figures) -> u64| figures.iter().map(of).sum::<u64>();
    println!(
        "{} orders, {} messages from one partition to another, {} backups; in the backups: {} instances, {} timers, \
         {} + {} subscriptions, {} commands between partitions, {} messages of orders not yet delivered; {} jobs done on \
         restored brokers",
        orders.len(),
        ledger.crossings(),
        figures.len(),
        sum(|found| found.instances as u64),
        sum(|found| found.timers),
        sum(|found| found.subscriptions.0),
        sum(|found| found.subscriptions.1),
        sum(|found| found.on_their_way),
        sum(|found| found.messages_in_cut as u64),
        sum(|found| found.jobs as u64),
    );
    for of in [
        (|found| found.timers) as fn(&Figures) -> u64,
        |found| found.subscriptions.0,
        |found| found.messages_in_cut as u64,
    ] {
        assert!(sum(of) > 0, "the backups hold nothing that waits");
    }
}
