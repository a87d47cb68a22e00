//! Reading the archive by position, across timelines.

use skep_backup::PartitionId;
use skep_backup::history::{Ancestry, Cause, History, Timeline};
use skep_blob::BlobRef;
use skep_protocol::{Index, Position};

use crate::journal::{Log, origin, store};

/// `c1` has 40 records, one per second. `c2` branches off after 20 and adds 3; `c3` after 10.
async fn archive(ranges: &[(u64, u64)]) -> BlobRef {
    let (_, store) = store();
    let (mut first, mut second) = (Log::new(1), Log::from(1, 2, (1, 20), 20_000));
    first.lead(1);
    (1..=40).for_each(|at| first.record(at * 1_000));
    first.store(&store, "c1", ranges).await;
    second.lead(50_000);
    (51..=53).for_each(|at| second.record(at * 1_000));
    second.store(&store, "c2", &[(2, second.next())]).await;
    store
}

fn ancestry(store: &BlobRef, log: &str) -> Ancestry {
    let mut history = History::default();
    history.push(Timeline::new(Cause::Start, "c1", 0));
    history.push(origin("c2", 50_000, 21_000, "c1"));
    history.push(origin("c3", 60_000, 11_000, "c1"));
    history.push(Timeline::new(Cause::EmptyStart, "c4", 70_000));
    Ancestry {
        store: store.clone(),
        history,
        log: log.to_owned(),
        partition: PartitionId(1),
    }
}

/// Positions, each with the number of its timeline.
async fn read(store: &BlobRef, after: i64) -> Vec<(i64, u32)> {
    let mut reader = ancestry(store, "c2")
        .read_after(Position(after))
        .await
        .unwrap();
    let mut all = Vec::new();
    while let Some(read) = reader.read().await.unwrap() {
        all.extend(
            read.batches
                .iter()
                .map(|(_, place)| (place.position.0, read.number)),
        );
    }
    all
}

#[tokio::test]
async fn every_position_and_time_leads_along_the_ancestry() {
    let store = archive(&[
        (0, 4),
        (2, 9),
        (3, 5),
        (9, 10),
        (10, 17),
        (15, 30),
        (30, 41),
    ])
    .await;
    for after in 0..=23 {
        let expected: Vec<_> = (after + 1..=23)
            .map(|at| (at, 1 + u32::from(at > 20)))
            .collect();
        assert_eq!(read(&store, after).await, expected);
    }
    let second = ancestry(&store, "c2");
    for (time, before) in [
        (0, 0),
        (7_000, 6),
        (7_001, 7),
        (30_000, 20),
        (52_000, 21),
        (99_000, 23),
    ] {
        assert_eq!(
            second.position_before(time).await.unwrap(),
            Some(Position(before)),
            "{time}"
        );
    }
    for (other, agreed) in [("c1", Some(20)), ("c3", Some(10)), ("c4", None)] {
        assert_eq!(second.agreement(other).await.unwrap(), agreed.map(Position));
    }
}

#[tokio::test]
async fn reading_continues_after_a_gap_which_is_not_counted_as_archived() {
    let store = archive(&[(0, 3), (20, 41)]).await;
    assert_eq!(
        read(&store, 1).await,
        [(2, 1), (20, 1), (21, 2), (22, 2), (23, 2)]
    );
    let first = ancestry(&store, "c1");
    assert_eq!(first.archived_until(Index(1)).await.unwrap(), Index(3));
    assert_eq!(first.agreement("c3").await.unwrap(), None);
}
