//! What scripts see that poll for a change, while changes of different kinds overlap.

use skep_admin::scaling::FinishedChange;

use super::scaling::{changing, unchanged};
use super::*;

/// The change 1000 has ended at the time 2000.
fn ended(is_cancelled: bool) -> ClusterState {
    let change = FinishedChange {
        id: 1000,
        is_cancelled,
        started_at_ms: 1000,
        completed_at_ms: 2000,
    };
    ClusterState {
        finished: vec![change],
        ..unchanged()
    }
}

/// Purge 3 has begun at this time.
fn purge(started_at_ms: i64, completed: u64) -> Option<PurgeStatus> {
    Some(PurgeStatus {
        latest: 3,
        started_at_ms,
        completed,
    })
}

fn node(state: ClusterState, exporter_change: u64, purges: Option<PurgeStatus>) -> Arc<Fake> {
    let mut directives = Directives::default();
    directives.entry("file".to_owned()).or_default().change_id = exporter_change;
    Arc::new(Fake {
        cluster: state,
        directives,
        purges,
        ..Fake::default()
    })
}

fn summary(change: &Value) -> String {
    format!(
        "{} {}",
        change["id"],
        change["status"].as_str().unwrap_or("-")
    )
}

#[tokio::test]
async fn last_change_never_hides_an_unfinished_one() {
    for (state, exporter_change, purges, expected) in [
        (unchanged(), 0, None, "null -"),
        (unchanged(), 500, purge(400, 3), "500 COMPLETED"),
        (unchanged(), 500, purge(600, 3), "3 COMPLETED"),
        (changing(1), 500, None, "500 COMPLETED"),
        (changing(1), 1500, None, "null -"),
        (ended(false), 500, purge(1500, 3), "1000 COMPLETED"),
        (ended(false), 1500, None, "1500 COMPLETED"),
        (ended(false), 0, purge(2500, 2), "2 COMPLETED"),
        (ended(false), 0, purge(2500, 3), "3 COMPLETED"),
        (ended(true), 1500, None, "1000 CANCELLED"),
        (ended(true), 2500, None, "2500 COMPLETED"),
    ] {
        let fake = node(state, exporter_change, purges);
        let (_, body) = call(&fake, "GET", "/actuator/cluster", "").await;
        assert_eq!(
            summary(&body["lastChange"]),
            expected,
            "{exporter_change} {purges:?}"
        );
    }
}

#[tokio::test]
async fn changes_of_all_kinds_are_listed_and_found() {
    let mut state = ended(true);
    state.pending = changing(1).pending;
    state.pending.as_mut().unwrap().id = 3000;
    let fake = node(state, 2500, purge(100, 3));
    let (_, list) = call(&fake, "GET", "/actuator/cluster/changes", "").await;
    let listed = list["changes"].as_array().unwrap();
    let expected = ["1000 CANCELLED", "2500 COMPLETED", "3000 IN_PROGRESS"];
    assert_eq!(Vec::from_iter(listed.iter().map(summary)), expected);
    let show =
        async |id: &str| call(&fake, "GET", &format!("/actuator/cluster/changes/{id}"), "").await;
    for change in listed {
        assert_eq!(show(&change["id"].to_string()).await, (200, change.clone()));
    }
    assert_eq!(listed[0]["completedAt"], "1970-01-01T00:00:02Z");
    assert_eq!(show("2").await.1, json!({"id": 2, "status": "COMPLETED"}));
    for unknown in ["0", "4", "-1", "x"] {
        assert_eq!(show(unknown).await.0, 404, "{unknown}");
    }
}
