use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Instant;

use axum::body::Body;
use axum::http::StatusCode;
use futures::future::BoxFuture;
use http_body_util::BodyExt;
use serde_json::{Value, json};
use skep_admin::exporters::Directives;
use skep_admin::scaling::ClusterState;
use skep_admin::{Access, ExportingChange, PurgeStatus, Reply, RequestError};
use skep_backup::{BackupId, BackupState, BackupStatus, PartitionId, PartitionStatus};
use skep_backup_service::operations::{BackupNode, KnownBackup};
use tower::ServiceExt;

use super::*;
use crate::admission::REQUESTS_MAX;
use crate::{Health, Level, LoggerLevels, NotSet};

/// A node with two partitions that answers as the test says.
#[derive(Default)]
struct Fake {
    latest: Mutex<BTreeMap<u32, u64>>,
    stored: Mutex<Vec<BackupStatus>>,
    known: Mutex<BTreeMap<u32, Vec<KnownBackup>>>,
    failure: Mutex<Option<RequestError>>,
    exporting: Mutex<Vec<ExportingChange>>,
    /// The time at which the clock stands; `None` if nobody may change it.
    clock: Mutex<Option<i64>>,
    generations: Mutex<BTreeMap<u32, u64>>,
    cluster: ClusterState,
    directives: Directives,
    purges: Option<PurgeStatus>,
    /// The requests to change the layout, or to cancel that.
    changes: Mutex<Vec<skep_admin::Request>>,
    is_active: bool,
    silent: bool,
    store_hangs: bool,
}

impl Fake {
    fn check(&self) -> Result<(), RequestError> {
        self.failure.lock().unwrap().clone().map_or(Ok(()), Err)
    }
}

fn ready<'a, T: Send + 'a>(value: T) -> BoxFuture<'a, T> {
    Box::pin(std::future::ready(value))
}

/// A single logger whose level lasts as long as this value.
#[derive(Default)]
struct FakeLoggers(Mutex<Option<Level>>);

impl Loggers for FakeLoggers {
    fn all(&self) -> BTreeMap<String, LoggerLevels> {
        let levels = self.levels("ROOT").unwrap();
        BTreeMap::from([("ROOT".to_owned(), levels)])
    }
    fn levels(&self, name: &str) -> Option<LoggerLevels> {
        let configured_level = *self.0.lock().unwrap();
        let levels = LoggerLevels {
            configured_level,
            effective_level: configured_level.unwrap_or(Level::Info),
        };
        (name == "ROOT").then_some(levels)
    }
    fn set(&self, name: &str, level: Option<Level>) -> Result<(), NotSet> {
        *self.0.lock().unwrap() = level;
        match name {
            "ROOT" => Ok(()),
            "one.more" => Err(NotSet::TooMany(100)),
            _ => Err(NotSet::Unknown),
        }
    }
}

fn everything() -> Exposure {
    Exposure::of(|_| true)
}

async fn call(fake: &Arc<Fake>, method: &str, path: &str, body: &str) -> (u16, Value) {
    let loggers = Arc::<FakeLoggers>::default();
    let api = Api::of_broker(
        fake.clone(),
        fake.clone(),
        loggers,
        &everything(),
        Duration::from_millis(50),
    );
    let request = Request::builder()
        .method(method)
        .uri(path)
        .body(Body::from(body.to_owned()))
        .unwrap();
    let response = api.router.oneshot(request).await.unwrap();
    let status = response.status().as_u16();
    let bytes = response.into_body().collect().await.unwrap().to_bytes();
    (
        status,
        serde_json::from_slice(&bytes).unwrap_or(Value::Null),
    )
}

fn partition(number: u32, state: BackupState) -> PartitionStatus {
    PartitionStatus {
        created_at_ms: Some(1_664_204_237_914),
        last_updated_at_ms: Some(1_664_204_238_000),
        snapshot_id: Some("16-10-7-8".to_owned()),
        checkpoint_position: Some(9),
        broker_id: Some(0),
        broker_version: Some("8.6.0".to_owned()),
        ..PartitionStatus::new(PartitionId(number), state)
    }
}

fn completed(id: u64) -> BackupStatus {
    BackupStatus::aggregate(
        BackupId::new(id),
        vec![
            partition(1, BackupState::Completed),
            partition(2, BackupState::Completed),
        ],
    )
}

#[tokio::test]
async fn old_path_takes_an_id_once_and_refuses_a_stale_one() {
    let fake = Arc::new(Fake::default());
    assert_eq!(
        call(&fake, "POST", "/actuator/backups/6", "").await,
        (200, json!({"id": 6}))
    );
    for id in [6, 5] {
        let (status, body) = call(&fake, "POST", &format!("/actuator/backups/{id}"), "").await;
        assert_eq!(status, 409);
        assert!(
            body["failure"]
                .as_str()
                .unwrap()
                .contains("The latest backup has id 6."),
            "{body}"
        );
    }
}

/// After a restore of backup 5, the store also has backup 6, which the cluster took before the
/// restore.
#[tokio::test]
async fn an_id_that_only_the_store_has_is_refused() {
    let fake = Arc::new(Fake::default());
    fake.latest.lock().unwrap().extend([(1, 5), (2, 5)]);
    let known = PartitionStatus::new(PartitionId(1), BackupState::Completed);
    let there = BackupStatus::aggregate(BackupId::new(6), vec![known]);
    fake.stored.lock().unwrap().push(there);
    for (path, body) in [
        ("/actuator/backups/6", ""),
        ("/actuator/backups", r#"{"backupId": 6}"#),
    ] {
        let (status, said) = call(&fake, "POST", path, body).await;
        assert_eq!(status, 409);
        let said = said["message"].as_str().unwrap().to_owned();
        assert!(said.contains("before it was restored"), "{said}");
    }
    assert_eq!(fake.latest.lock().unwrap()[&1], 5, "nobody has cut");
    assert_eq!(call(&fake, "POST", "/actuator/backups/7", "").await.0, 200);
}

#[tokio::test]
async fn the_newer_path_takes_numbers_and_numeric_texts() {
    let fake = Arc::new(Fake::default());
    let (status, body) = call(&fake, "POST", "/actuator/backups", r#"{"backupId":100}"#).await;
    assert_eq!(status, 202);
    assert_eq!(
        body["message"],
        "A backup with id 100 has been scheduled. Use GET actuator/backups/100 to monitor the status."
    );
    assert_eq!(
        call(&fake, "POST", "/actuator/backups", r#"{"backupId":"101"}"#)
            .await
            .0,
        202
    );
    let (status, body) = call(&fake, "POST", "/actuator/backups", r#"{"backupId":100}"#).await;
    assert_eq!(status, 409);
    assert_eq!(
        body["message"],
        "Requested backup has id 100. The latest backup has id 101. Id of new backups must be higher than the previous one. "
    );
}

#[tokio::test]
async fn backup_id_that_is_no_positive_integer_is_a_bad_request() {
    let fake = Arc::new(Fake::default());
    for id in ["0", "-1", "x", "1.5", "99999999999999999999", "%20"] {
        for method in ["GET", "POST", "DELETE"] {
            assert_eq!(
                call(&fake, method, &format!("/actuator/backups/{id}"), "")
                    .await
                    .0,
                400,
                "{method} {id}"
            );
        }
    }
    for body in [
        "",
        "{}",
        "[]",
        r#"{"backupId":0}"#,
        r#"{"backupId":-3}"#,
        r#"{"backupId":"x"}"#,
        r#"{"backupId":null}"#,
        r#"{"backupId":1.5}"#,
    ] {
        assert_eq!(
            call(&fake, "POST", "/actuator/backups", body).await.0,
            400,
            "{body}"
        );
    }
}

#[tokio::test]
async fn interrupted_backup_can_be_repeated_but_not_with_a_stale_id() {
    let fake = Arc::new(Fake::default());
    fake.latest.lock().unwrap().insert(1, 7);
    assert_eq!(
        call(&fake, "POST", "/actuator/backups/7", "").await.0,
        200,
        "partition 2 still creates it"
    );
    fake.latest.lock().unwrap().insert(1, 9);
    assert_eq!(call(&fake, "POST", "/actuator/backups/8", "").await.0, 409);
    assert_eq!(
        fake.latest.lock().unwrap()[&2],
        7,
        "partition 2 has not taken it"
    );
}

#[tokio::test]
async fn a_status_has_the_fields_of_both_versions() {
    let fake = Arc::new(Fake::default());
    fake.stored.lock().unwrap().push(completed(6));
    let (status, body) = call(&fake, "GET", "/actuator/backups/6", "").await;
    assert_eq!(status, 200);
    assert_eq!(
        (&body["backupId"], &body["status"], &body["state"]),
        (&json!(6), &json!("COMPLETED"), &json!("COMPLETED"))
    );
    assert_eq!(
        body["partitions"][0],
        json!({"partitionId":1,"status":"COMPLETED","description":{"snapshotId":"16-10-7-8","checkpointPosition":9,"brokerId":0,"brokerVersion":"8.6.0"},
            "failureReason":null,"createdAt":"2022-09-26T14:57:17.914Z","lastUpdatedAt":"2022-09-26T14:57:18Z"})
    );
    assert_eq!(
        body["details"][1],
        json!({"partitionId":2,"state":"COMPLETED","createdAt":"2022-09-26T14:57:17.914Z","lastUpdatedAt":"2022-09-26T14:57:18Z",
            "snapshotId":"16-10-7-8","checkpointPosition":9,"brokerId":0,"brokerVersion":"8.6.0"})
    );
}

#[tokio::test]
async fn missing_backups_are_reported_as_in_each_api_version() {
    let fake = Arc::new(Fake::default());
    let (status, body) = call(&fake, "GET", "/actuator/backups/1", "").await;
    assert_eq!((status, &body["status"]), (200, &json!("DOES_NOT_EXIST")));
    let newer = call(&fake, "GET", "/actuator/backupRuntime/1", "").await;
    assert_eq!(
        newer,
        (404, json!({"message": "Backup with id 1 does not exist"}))
    );
    assert_eq!(
        call(&fake, "GET", "/actuator/backups", "").await,
        (200, json!([]))
    );
    assert_eq!(
        call(&fake, "DELETE", "/actuator/backups/1", "").await.0,
        204
    );
}

#[tokio::test]
async fn backups_unknown_to_the_store_are_reported_by_partitions() {
    let fake = Arc::new(Fake::default());
    let known = |failure: Option<&str>| KnownBackup {
        id: BackupId::new(3),
        created_at_ms: 5,
        position: 8,
        failure: failure.map(str::to_owned),
    };
    fake.known.lock().unwrap().insert(1, vec![known(None)]);
    let (_, body) = call(&fake, "GET", "/actuator/backups/3", "").await;
    assert_eq!(
        (&body["state"], &body["status"]),
        (&json!("INCOMPLETE"), &json!("DOES_NOT_EXIST"))
    );
    fake.known
        .lock()
        .unwrap()
        .insert(2, vec![known(Some("the bucket is gone"))]);
    let (_, body) = call(&fake, "GET", "/actuator/backups/3", "").await;
    assert_eq!(
        body["failureReason"],
        "Backup on partition 2 failed due to the bucket is gone. "
    );
    *fake.failure.lock().unwrap() = Some(RequestError::Failed("down".to_owned()));
    let (status, body) = call(&fake, "GET", "/actuator/backups/3", "").await;
    assert_eq!(
        (status, &body["state"]),
        (200, &json!("FAILED")),
        "a store that is down does not hide why the backup failed"
    );
    assert_eq!(call(&fake, "GET", "/actuator/backups", "").await.0, 500);
}

#[tokio::test]
async fn status_comes_from_partitions_when_the_store_hangs() {
    let fake = Fake {
        store_hangs: true,
        ..Fake::default()
    };
    let known = KnownBackup {
        id: BackupId::new(3),
        created_at_ms: 5,
        position: 8,
        failure: None,
    };
    for partition in [1, 2] {
        let mut all = fake.known.lock().unwrap();
        all.insert(partition, vec![known.clone()]);
    }
    let fake = Arc::new(fake);
    for path in ["/actuator/backups/3", "/actuator/backupRuntime/3"] {
        let (status, body) = call(&fake, "GET", path, "").await;
        assert_eq!((status, &body["state"]), (200, &json!("IN_PROGRESS")));
    }
    let unknown = call(&fake, "GET", "/actuator/backupRuntime/4", "").await;
    assert_eq!(unknown.0, 504);
}

#[tokio::test]
async fn errors_have_their_own_status_only_on_the_newer_path() {
    let fake = Arc::new(Fake::default());
    for (error, status) in [
        (RequestError::NoStore, 400),
        (RequestError::NoLeader("x".to_owned()), 502),
        (RequestError::Lost("x".to_owned()), 502),
        (RequestError::Exhausted("x".to_owned()), 503),
        (RequestError::Timeout("x".to_owned()), 504),
        (RequestError::Failed("x".to_owned()), 500),
    ] {
        *fake.failure.lock().unwrap() = Some(error);
        assert_eq!(
            call(&fake, "POST", "/actuator/backups", r#"{"backupId":1}"#)
                .await
                .0,
            status
        );
        assert_eq!(call(&fake, "POST", "/actuator/backups/1", "").await.0, 500);
    }
}

#[tokio::test]
async fn a_partition_that_does_not_answer_is_a_timeout() {
    let fake = Arc::new(Fake {
        silent: true,
        ..Fake::default()
    });
    let (status, body) = call(&fake, "POST", "/actuator/backups", r#"{"backupId":1}"#).await;
    assert_eq!(status, 504);
    assert!(
        body["message"]
            .as_str()
            .unwrap()
            .starts_with("Request from gateway to broker timed out. ")
    );
}

#[tokio::test]
async fn lists_are_ascending_and_can_be_narrowed_by_prefix() {
    let fake = Arc::new(Fake::default());
    *fake.stored.lock().unwrap() = vec![completed(1), completed(10), completed(12), completed(2)];
    let ids = |body: &Value| {
        body.as_array()
            .unwrap()
            .iter()
            .map(|backup| backup["backupId"].as_u64().unwrap())
            .collect::<Vec<_>>()
    };
    assert_eq!(
        ids(&call(&fake, "GET", "/actuator/backups", "").await.1),
        [1, 2, 10, 12]
    );
    assert_eq!(
        ids(&call(&fake, "GET", "/actuator/backupRuntime/1*", "").await.1),
        [1, 10, 12]
    );
}

#[tokio::test]
async fn probes_paths_and_methods() {
    let fake = Arc::new(Fake::default());
    for (path, status) in [
        ("/actuator/health", 200),
        ("/actuator/health/liveness", 200),
        ("/actuator/health/readiness", 503),
        ("/actuator/health/x", 404),
        ("/health", 204),
        ("/ready", 503),
        ("/startup", 204),
        ("/actuator/prometheus", 200),
        ("/metrics", 200),
        ("/actuator/nothing", 404),
    ] {
        assert_eq!(call(&fake, "GET", path, "").await.0, status, "{path}");
    }
    assert_eq!(call(&fake, "PATCH", "/actuator/backups/1", "").await.0, 405);
}

#[tokio::test]
async fn exporting_is_paused_softly_or_not_and_resumed() {
    let fake = Arc::new(Fake::default());
    for path in ["pause", "pause?soft=true", "pause?soft=false", "resume"] {
        let path = format!("/actuator/exporting/{path}");
        assert_eq!(call(&fake, "POST", &path, "").await.0, 204, "{path}");
    }
    use ExportingChange::{Pause, Resume, SoftPause};
    assert_eq!(
        *fake.exporting.lock().unwrap(),
        [Pause, SoftPause, Pause, Resume]
    );
    let (status, body) = call(&fake, "POST", "/actuator/exporting/stop", "").await;
    assert_eq!(status, 500);
    assert!(body["message"].as_str().unwrap().contains("resume"));
    *fake.failure.lock().unwrap() = Some(RequestError::Failed("the disk is broken".to_owned()));
    let (status, body) = call(&fake, "POST", "/actuator/exporting/pause", "").await;
    assert_eq!(
        (status, &body["message"]),
        (500, &json!("the disk is broken"))
    );
}

#[tokio::test]
async fn clock_is_pinned_moved_and_reset() {
    let fake = Arc::new(Fake::default());
    let (status, body) = call(&fake, "GET", "/actuator/clock", "").await;
    assert_eq!(status, 200, "the real time: {body}");
    let add = r#"{"offsetMilli": 1500}"#;
    let refused = call(&fake, "POST", "/actuator/clock/add", add).await;
    assert_eq!(refused, (403, json!({"message": "nobody may"})));
    *fake.clock.lock().unwrap() = Some(1);
    for (method, path, body, time) in [
        ("POST", "/pin", r#"{"epochMilli": 1000}"#, 1000),
        ("POST", "/add", add, 2500),
        ("GET", "", "", 2500),
        ("DELETE", "", "", 7),
    ] {
        let path = format!("/actuator/clock{path}");
        let (status, body) = call(&fake, method, &path, body).await;
        assert_eq!((status, &body["epochMilli"]), (200, &json!(time)), "{path}");
    }
    let (_, body) = call(&fake, "GET", "/actuator/clock", "").await;
    assert_eq!(body["instant"], "1970-01-01T00:00:02.5Z");
    for (path, body, status) in [("pin", add, 400), ("add", "", 400), ("stop", add, 404)] {
        let path = format!("/actuator/clock/{path}");
        let answer = call(&fake, "POST", &path, body).await;
        assert_eq!(answer.0, status, "{path}");
    }
}

#[tokio::test]
async fn failed_rebalancing_reports_its_reason() {
    let fake = Arc::new(Fake::default());
    let (status, _) = call(&fake, "POST", "/actuator/rebalance", "").await;
    assert_eq!(status, 204);
    let reason = "node 2 lacks 7000 entries of the log";
    *fake.failure.lock().unwrap() = Some(RequestError::Failed(reason.to_owned()));
    let (status, body) = call(&fake, "POST", "/actuator/rebalance", "").await;
    assert_eq!((status, &body["message"]), (500, &json!(reason)));
}

mod changes;
mod loggers;
mod node;
mod process;
mod remote;
mod reset;
mod scaling;
mod schedule;
mod standby;

fn request(method: &str, path: &str) -> Request {
    let request = Request::builder().method(method).uri(path);
    request.body(Body::empty()).unwrap()
}
