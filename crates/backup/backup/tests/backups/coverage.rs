//! How far the log archives of all partitions reach together.

use skep_backup::history::*;
use skep_backup::*;

use crate::journal::{CLUSTER, back_up, cluster, store};

#[tokio::test]
async fn coverage_has_the_first_cut_that_a_partition_lacks() {
    let (_, store) = store();
    let [one, two] = cluster(20_000);
    back_up(&store, 7, CLUSTER, [&one, &two], [2, 2]).await;
    one.store(&store, CLUSTER, &[(0, 5), (5, one.next())]).await;
    for (range, expected) in [((1, 8), Some(14_000)), ((8, two.next()), None)] {
        two.store(&store, CLUSTER, &[range]).await;
        let search = Search::any(30_000, RetryPolicy::never());
        let mut planner = Planner::open(store.as_ref(), search).await.unwrap();
        let coverage = planner.coverage(CLUSTER).await.unwrap().unwrap();
        assert_eq!(coverage.partial_since_ms, expected);
    }
}

/// No cut is made while the partitions have no leaders, so the next one can be much later.
#[tokio::test]
async fn coverage_has_the_work_before_that_cut() {
    let (_, store) = store();
    let [mut one, mut two] = cluster(13_000);
    one.record(13_000);
    two.work(13_000, 13_000);
    one.lead(59_000);
    one.work(60_000, 60_000);
    back_up(&store, 7, CLUSTER, [&one, &two], [2, 2]).await;
    one.store(&store, CLUSTER, &[(0, 5), (5, one.next())]).await;
    two.store(&store, CLUSTER, &[(1, two.next())]).await;
    let search = Search::any(61_000, RetryPolicy::never());
    let mut planner = Planner::open(store.as_ref(), search).await.unwrap();
    let coverage = planner.coverage(CLUSTER).await.unwrap().unwrap();
    assert_eq!(coverage.time_ms, 13_000);
    assert_eq!(coverage.partial_since_ms, Some(13_000));
}
