//! Broken backup stores through the whole broker: whatever the store does, commands are answered,
//! and the backup fails with a reason or goes on. docs/internals/testing.md has the table.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::Path;
use std::time::Duration;

use crate::common::Place;
use crate::common::cluster::Cluster;
use crate::common::fault_proxy::{FaultProxy, Mode};
use crate::common::s3::{BUCKET, S3, SECRET, place_for, store_in_s3};
use crate::common::small_disk::{SmallDisk, with_small_disks};
use crate::common::{PAUSE, Running, free_port, repository, text_of};

/// A broker with waiting instances, whose store is behind a proxy.
struct Scene {
    // The fields are dropped in this order.
    broker: Running,
    place: Place,
    proxy: FaultProxy,
    s3: Option<S3>,
    root: tempfile::TempDir,
    waiting: u32,
}

impl Scene {
    fn new(variables: &[(&str, &str)]) -> Scene {
        Scene::of(1, variables)
    }

    fn of(partitions: u32, variables: &[(&str, &str)]) -> Scene {
        let root = tempfile::tempdir().unwrap();
        let s3 = S3::start(root.path());
        let proxy = FaultProxy::start(s3.port);
        let mut place = place_for(&proxy.endpoint(), partitions);
        for (name, value) in variables {
            place.set(name, value);
        }
        let mut broker = place.start();
        broker.line("the backup store can be used");
        let order = repository().join("examples/order.bpmn");
        place.skep(&["deploy", order.to_str().unwrap()]);
        let mut scene = Scene {
            broker,
            place,
            proxy,
            s3: Some(s3),
            root,
            waiting: 0,
        };
        scene.start_instances();
        scene
    }

    fn start_instances(&mut self) {
        self.place.skep(&["start", "order", "--count", "10"]);
        self.waiting += 10;
    }

    /// Checks that commands are answered: instances start and jobs can be completed.
    fn assert_undisturbed(&mut self) {
        self.start_instances();
        let worked = self.place.skep(&["work", "payment", "--idle", "1s"]);
        let expected = format!("Completed {} jobs", self.waiting);
        assert!(worked.contains(&expected), "{worked}");
        self.waiting = 0;
    }

    /// The status of a backup according to the broker.
    fn shown(&self, id: &str) -> serde_json::Value {
        let shown = self.place.skep(&["backup", "show", id, "--json"]);
        serde_json::from_str(&shown).unwrap()
    }

    fn take(&self, id: &str) {
        self.place.skep(&["backup", "take", id]);
    }

    /// Checks that the backup fails with this reason.
    fn assert_fails(&self, id: &str, reason: &str) {
        let (code, text) = self.place.fails(&["backup", "wait", id, "--timeout", "3m"]);
        println!("{text}");
        assert_eq!(code, 7, "{text}");
        assert!(text.contains(reason), "{text}");
        let shown = self.shown(id);
        assert_eq!(shown["state"], "FAILED", "{shown}");
        assert!(
            shown["failureReason"].as_str().unwrap().contains(reason),
            "{shown}"
        );
    }

    fn assert_completes(&self, id: &str) {
        self.place.skep(&["backup", "wait", id, "--timeout", "3m"]);
        self.place.skep(&["backup", "verify", id]);
    }

    /// Repairs the store and checks that backups work again.
    fn mend(&self) {
        self.proxy.set(Mode::Pass);
        self.take("100");
        self.assert_completes("100");
    }
}

const CALL_TIMEOUT: &str = "ZEEBE_BROKER_DATA_BACKUP_S3_APICALLTIMEOUT";
const REQUEST_TIMEOUT: &str = "ZEEBE_BROKER_GATEWAY_CLUSTER_REQUESTTIMEOUT";
const UPLOAD_TIMEOUT: &str = "ZEEBE_BROKER_DATA_BACKUP_UPLOADTIMEOUT";

#[test]
#[ignore = "needs versitygw, which ./test extended installs"]
fn a_hung_upload_ends_by_its_deadline_and_disturbs_nobody() {
    let mut scene = Scene::new(&[(CALL_TIMEOUT, "20s"), (UPLOAD_TIMEOUT, "4s")]);
    scene.proxy.set(Mode::Hang);
    scene.take("1");
    scene.proxy.await_hung_request();
    scene.assert_undisturbed();
    scene.assert_fails("1", "the upload made no progress for 4s");
    scene.mend();
}

#[test]
#[ignore = "needs versitygw, which ./test extended installs"]
fn a_store_that_answers_500_fails_the_backup_with_the_reason() {
    let mut scene = Scene::new(&[(CALL_TIMEOUT, "2s")]);
    scene
        .proxy
        .set(Mode::Answer("500 Internal Server Error", ""));
    scene.take("1");
    scene.assert_undisturbed();
    scene.assert_fails("1", "HTTP status 500");
    scene.mend();
}

#[test]
#[ignore = "needs versitygw, which ./test extended installs"]
fn backup_completes_when_the_store_returns_in_time() {
    for fault in [
        Mode::Answer(
            "503 Service Unavailable",
            "<Error><Code>SlowDown</Code></Error>",
        ),
        Mode::Close,
        Mode::Hang,
    ] {
        // A request waits for the store for half of its own timeout, which is shorter than that of
        // the command line.
        let mut scene = Scene::new(&[(CALL_TIMEOUT, "60s"), (REQUEST_TIMEOUT, "20s")]);
        scene.proxy.set(fault);
        scene.take("1");
        scene.assert_undisturbed();
        scene.proxy.set(Mode::Pass);
        scene.assert_completes("1");
    }
}

#[test]
#[ignore = "needs versitygw, which ./test extended installs"]
fn a_slow_store_slows_the_backup_down_and_nothing_else() {
    let mut scene = Scene::new(&[(CALL_TIMEOUT, "60s")]);
    let pause = Duration::from_millis(50);
    scene.proxy.set(Mode::Slow { bytes: 256, pause });
    scene.take("1");
    scene.assert_undisturbed();
    scene.assert_completes("1");
}

#[test]
#[ignore = "needs versitygw, which ./test extended installs"]
fn in_place_restore_waits_for_a_broker_that_checks_slowly() {
    /// Longer than the default timeout of a request.
    const OUTAGE: Duration = Duration::from_secs(17);

    let root = tempfile::tempdir().unwrap();
    let s3 = S3::start(root.path());
    let proxies = [(); 2].map(|()| FaultProxy::start(s3.port));
    let mut cluster = Cluster::new(2, 1, 2);
    for (place, proxy) in cluster.places.iter_mut().zip(&proxies) {
        store_in_s3(place, &proxy.endpoint());
    }
    cluster.set(CALL_TIMEOUT, "120s");
    let _brokers = cluster.start();
    cluster.places[0].take_backup(1);

    proxies[1].set(Mode::Hang);
    let said = std::thread::scope(|scope| {
        scope.spawn(|| {
            proxies[1].await_hung_request();
            std::thread::sleep(OUTAGE);
            proxies[1].set(Mode::Pass);
        });
        cluster.places[0].skep(&["restore", "cluster", "--backupId=1", "--yes"])
    });
    assert!(said.contains("was restored to backup 1"), "{said}");
}

#[test]
#[ignore = "needs versitygw, which ./test extended installs"]
fn credentials_refused_at_run_time_fail_the_backup() {
    let mut scene = Scene::new(&[]);
    let port = scene.s3.take().unwrap().port;
    scene.s3 = Some(S3::start_with(scene.root.path(), port, "rotated", None));
    scene.take("1");
    scene.assert_undisturbed();
    scene.assert_fails("1", "SignatureDoesNotMatch");
    let (_, text) = scene.place.fails(&["backup", "list"]);
    assert!(!text.contains(SECRET), "{text}");
    drop(scene.s3.take());
    scene.s3 = Some(S3::start_on(scene.root.path(), port));
    scene.mend();
}

#[test]
#[ignore = "needs versitygw, which ./test extended installs"]
fn a_bucket_that_is_gone_fails_the_backup_with_the_reason() {
    let mut scene = Scene::new(&[]);
    let bucket = scene.root.path().join(BUCKET);
    let aside = scene.root.path().join("aside");
    std::fs::rename(&bucket, &aside).unwrap();
    scene.take("1");
    scene.assert_undisturbed();
    scene.assert_fails("1", "NoSuchBucket");
    std::fs::rename(&aside, &bucket).unwrap();
    scene.mend();
}

#[test]
#[ignore = "needs versitygw, which ./test extended installs"]
fn broker_killed_during_a_backup_completes_or_fails_it_later() {
    for store_comes_back in [true, false] {
        let mut scene = Scene::new(&[(CALL_TIMEOUT, "2s")]);
        scene.proxy.set(Mode::Hang);
        scene.take("1");
        scene.proxy.await_hung_request();
        scene.broker.kill();
        if store_comes_back {
            scene.proxy.set(Mode::Pass);
        }
        scene.broker = scene.place.start();
        scene.assert_undisturbed();
        let waited = scene.place.run(&["backup", "wait", "1", "--timeout", "3m"]);
        let text = text_of(&waited);
        println!("{text}");
        // Whether the content of the checkpoint can still be recreated from the log depends on the
        // progress of the store.
        let gone = text.contains("the content of its checkpoint is gone");
        match waited.status.code() {
            Some(0) => assert!(store_comes_back, "{text}"),
            Some(7) if store_comes_back => assert!(gone, "{text}"),
            Some(7) => assert!(gone || text.contains("did not answer in time"), "{text}"),
            code => panic!("{code:?}: {text}"),
        }
        scene.mend();
    }
}

#[test]
#[ignore = "needs versitygw, which ./test extended installs"]
fn backup_left_half_done_by_a_kill_does_not_stay_in_progress() {
    let mut scene = Scene::of(2, &[(CALL_TIMEOUT, "60s")]);
    scene.proxy.set(Mode::HangPut("partition-00002.json"));
    scene.take("1");
    scene.proxy.await_hung_request();
    let state_of_1 = |scene: &Scene| scene.shown("1")["details"][0]["state"].clone();
    while state_of_1(&scene) != "COMPLETED" {
        std::thread::sleep(PAUSE);
    }
    scene.broker.kill();
    scene.proxy.set(Mode::Pass);
    scene.broker = scene.place.start();
    scene.assert_undisturbed();
    let waited = scene.place.run(&["backup", "wait", "1", "--timeout", "3m"]);
    let text = text_of(&waited);
    let gone = "Backup on partition 2 failed due to The broker restarted or the leader changed during the backup";
    match waited.status.code() {
        Some(0) => scene.assert_completes("1"),
        Some(7) => assert!(text.contains(gone), "{text}"),
        code => panic!("{code:?}: {text}"),
    }
    let list = scene.place.skep(&["backup", "list"]);
    assert!(!list.contains("IN_PROGRESS"), "{list}");
    scene.mend();
}

#[test]
fn broker_with_data_starts_despite_any_refusal_of_the_store() {
    let proxy = FaultProxy::start(free_port());
    // A missing permission is not necessarily a wrong configuration, so the broker starts without
    // data.
    let refusal = "<Error><Code>AccessDenied</Code></Error>";
    proxy.set(Mode::Answer("403 Forbidden", refusal));
    let place = place_for(&proxy.endpoint(), 1);
    assert_eq!(place.start().stop(), Some(0));
    let answers = [
        ("403 Forbidden", "SignatureDoesNotMatch"),
        ("404 Not Found", "NoSuchBucket"),
        ("400 Bad Request", "InvalidRequest"),
        ("501 Not Implemented", "NotImplemented"),
    ];
    for (id, (status, code)) in (1..).zip(answers) {
        let body = format!("<Error><Code>{code}</Code></Error>");
        proxy.set(Mode::Answer(status, body.leak()));
        let broker = place.start();
        let id = id.to_string();
        place.skep(&["backup", "take", &id]);
        let (exit, text) = place.fails(&["backup", "wait", &id, "--timeout", "3m"]);
        assert_eq!(exit, 7, "{text}");
        assert!(text.contains(code), "{text}");
        let (status, health) = place.get("/actuator/health");
        assert!(status == 200 && health.contains(code), "{health}");
        assert_eq!(broker.stop(), Some(0));
    }
}

#[test]
fn broker_serves_before_its_store_answers() {
    let proxy = FaultProxy::start(free_port());
    proxy.set(Mode::Hang);
    let mut place = place_for(&proxy.endpoint(), 1);
    // Calls to the store wait longer than this test runs.
    place.set(CALL_TIMEOUT, "30m");
    for _ in ["without data", "with data"] {
        let broker = place.start();
        let order = repository().join("examples/order.bpmn");
        place.skep(&["deploy", order.to_str().unwrap()]);
        proxy.await_hung_request();
        assert_eq!(broker.stop(), Some(0));
    }
}

#[test]
fn a_store_is_reached_through_the_proxy_of_the_environment() {
    let (store, proxy) = (
        FaultProxy::start(free_port()),
        FaultProxy::start(free_port()),
    );
    store.set(Mode::Close);
    let listing = "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>";
    proxy.set(Mode::Answer("200 OK", listing));
    // An address of this machine that does not look local.
    let mut place = place_for(&format!("http://0.0.0.0:{}", store.port), 1);
    place.set(CALL_TIMEOUT, "1s");
    assert_eq!(place.fails(&["backup", "list", "--store"]).0, 4);
    place.set("HTTP_PROXY", &proxy.endpoint());
    let list = place.skep(&["backup", "list", "--store"]);
    assert!(list.contains("There are no backups"), "{list}");
}

#[test]
fn two_clusters_in_one_place_do_not_touch_each_others_backups() {
    let (one, mut two) = (Place::new(1), Place::new(1));
    let path = "ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH";
    two.set(path, one.variable(path));
    two.set("ZEEBE_BROKER_CLUSTER_CLUSTERNAME", "billing");
    let _first = one.start();
    one.skep(&["backup", "take", "1", "--wait"]);
    let _second = two.start();
    for refused in [&["backup", "list"][..], &["backup", "delete", "1"]] {
        let (_, text) = two.fails(refused);
        assert!(text.contains("the cluster 'zeebe-cluster'"), "{text}");
    }
    let (exit, text) = two.fails(&["backup", "delete", "1", "--store"]);
    assert!(exit == 6 && text.contains("'zeebe-cluster'"), "{text}");
    two.skep(&["backup", "take", "2"]);
    let (exit, text) = two.fails(&["backup", "wait", "2"]);
    assert_eq!(exit, 7, "{text}");
    assert!(text.contains("basePath"), "{text}");
    one.skep(&["backup", "take", "2", "--wait"]);
    assert!(one.skep(&["backup", "list"]).contains("\n1 "));

    let taken = two.ask("POST", "/actuator/backupStore/takeOver", "");
    assert_eq!(taken.0, 204, "{taken:?}");
    two.skep(&["backup", "take", "3", "--wait"]);
}

#[test]
fn clusters_of_one_name_cannot_delete_each_others_backups() {
    let (one, mut two) = (Place::new(1), Place::new(1));
    let path = "ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH";
    two.set(path, one.variable(path));
    let _first = one.start();
    one.skep(&["backup", "take", "1", "--wait"]);
    let _second = two.start();
    for source in [&[][..], &["--store"]] {
        let (_, text) = two.fails(&[&["backup", "delete", "1"], source].concat());
        assert!(text.contains("takeOver"), "{text}");
    }
    one.skep(&["backup", "verify", "1"]);
    // The owner's own broker is not taken for another one.
    one.skep(&["backup", "delete", "1", "--store"]);
}

#[test]
fn a_broker_starts_though_its_store_cannot_be_reached() {
    let mut place = place_for(&format!("http://127.0.0.1:{}", free_port()), 1);
    place.set(CALL_TIMEOUT, "1s");
    let broker = place.start();
    let order = repository().join("examples/order.bpmn");
    place.skep(&["deploy", order.to_str().unwrap()]);
    place.skep(&["backup", "take", "1"]);
    let (code, text) = place.fails(&["backup", "wait", "1", "--timeout", "3m"]);
    assert_eq!(code, 7, "{text}");
    assert!(text.contains("cannot be reached"), "{text}");
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn a_full_disk_of_the_store_fails_the_backup_with_the_reason() {
    with_small_disks(
        "a_full_disk_of_the_store_fails_the_backup_with_the_reason",
        || {
            let mut place = Place::new(1);
            let backups = place
                .variable("ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH")
                .to_owned();
            let disk = SmallDisk::mount(Path::new(&backups), 4);
            place.set(CALL_TIMEOUT, "1s");
            let broker = place.start();
            let order = repository().join("examples/order.bpmn");
            place.skep(&["deploy", order.to_str().unwrap()]);
            place.skep(&["start", "order", "--count", "10"]);
            let ballast = disk.fill();
            place.skep(&["backup", "take", "1"]);
            let worked = place.skep(&["work", "payment", "--idle", "1s"]);
            assert!(worked.contains("Completed 10 jobs"), "{worked}");
            let (code, text) = place.fails(&["backup", "wait", "1"]);
            println!("{text}");
            assert_eq!(code, 7, "{text}");
            assert!(text.contains("No space left on device"), "{text}");
            drop(ballast);
            place.skep(&["backup", "take", "2", "--wait"]);
            place.skep(&["backup", "verify", "2"]);
            assert_eq!(broker.stop(), Some(0));
        },
    );
}

#[test]
fn store_that_refuses_writer_sessions_shows_in_health() {
    let place = Place::new(1);
    // Unlike permissions, this also stops root.
    std::fs::write(place.directory.path().join("backups/writers"), "").unwrap();
    let _broker = place.start();
    crate::dev::await_health(&place, "writers");
}

/// An empty bucket that accepts each object once. Returns its endpoint.
fn write_once_bucket() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let endpoint = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        let mut written = BTreeSet::new();
        for mut connection in listener.incoming().flatten() {
            let lines = BufReader::new(&connection).lines().map_while(Result::ok);
            let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
            let request = head.first().cloned().unwrap_or_default();
            let (status, body) = if request.starts_with("GET") {
                (200, "<ListBucketResult></ListBucketResult>")
            } else if request.starts_with("PUT") && written.insert(request) {
                (200, "")
            } else {
                (403, "<Error><Code>RetentionPolicyNotMet</Code></Error>")
            };
            let length = body.len();
            let _ = write!(
                connection,
                "HTTP/1.1 {status} -\r\netag: \"1\"\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}"
            );
            // Closing with an unread body would reset the connection.
            let _ = std::io::copy(&mut connection, &mut std::io::sink());
        }
    });
    endpoint
}

#[test]
fn a_new_broker_refuses_a_write_once_bucket() {
    let place = place_for(&write_once_bucket(), 1);
    let (code, text) = place.fails(&["broker"]);
    assert_eq!(code, 3, "{text}");
    for part in ["write-once", "keeps versions", "skep backup copy"] {
        assert!(text.contains(part), "{text}");
    }
}
