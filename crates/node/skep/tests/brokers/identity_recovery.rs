//! Identity and tenants in restores and on the command line.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::io::{Write, read_to_string};
use std::net::TcpStream;
use std::process::Stdio;
use std::time::Instant;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};

use crate::common::cluster::{Cluster, begin};
use crate::common::restorable::backup_files;
use crate::common::{PAUSE, Place, SKEP, TIMEOUT, repository, text_of};

const NOT_FOUND: i32 = 5;
const REFUSED: i32 = 6;

pub fn secure(place: &mut Place) {
    place.serve_rest();
    place.set("ZEEBE_BROKER_CLUSTER_SECRET", "known to all nodes");
    for (name, value) in [
        ("AUTHENTICATION_METHOD", "basic"),
        ("MULTITENANCY_CHECKSENABLED", "true"),
        ("INITIALIZATION_USERS_0_USERNAME", "root"),
        ("INITIALIZATION_USERS_0_PASSWORD", "first"),
        ("INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0", "root"),
    ] {
        place.set(&format!("CAMUNDA_SECURITY_{name}"), value);
    }
    std::fs::copy(
        repository().join("examples/order.bpmn"),
        place.directory.path().join("order.bpmn"),
    )
    .unwrap();
}

/// A user with a password, who has no access to the backup store.
#[derive(Clone, Copy)]
pub struct User<'a>(pub &'a Place, pub &'a str, pub &'a str);

impl User<'_> {
    /// Runs `skep`. The text after ` < ` is its input.
    pub fn run(self, line: &str) -> (i32, String) {
        let (line, input) = line.split_once(" < ").unwrap_or((line, ""));
        let (stdin, mut writer) = std::io::pipe().unwrap();
        writeln!(writer, "{input}").unwrap();
        drop(writer);
        let mut command = self.0.command(SKEP);
        for prefix in ["CAMUNDA_BASIC_AUTH", "SKEP_MANAGEMENT"] {
            command.env(format!("{prefix}_USERNAME"), self.1);
            command.env(format!("{prefix}_PASSWORD"), self.2);
        }
        command.env_remove("ZEEBE_BROKER_DATA_BACKUP_STORE");
        command.env_remove("ZEEBE_BROKER_DATA_BACKUP_FILESYSTEM_BASEPATH");
        let output = command
            .args(line.split(' '))
            .stdin(Stdio::from(stdin))
            .output()
            .unwrap();
        (output.status.code().unwrap(), text_of(&output))
    }

    #[track_caller]
    fn gets(self, code: i32, line: &str, part: &str) -> String {
        let (found, text) = self.run(line);
        assert!(
            found == code && text.contains(part),
            "{line}: {found}\n{text}"
        );
        text
    }

    #[track_caller]
    pub fn does(self, lines: &[&str]) {
        for line in lines {
            self.gets(0, line, "");
        }
    }

    #[track_caller]
    pub fn json(self, line: &str) -> Value {
        // Notes on standard error may follow.
        let told = self.gets(0, &format!("{line} --json"), "");
        let mut values = serde_json::Deserializer::from_str(&told).into_iter();
        values.next().unwrap().unwrap()
    }

    /// The answer of the REST API.
    pub fn asks(self, request: &str, body: &str) -> Value {
        let address = format!("127.0.0.1:{}", self.0.variable("SERVER_PORT"));
        let mut stream = TcpStream::connect(address).unwrap();
        let (basic, length) = (
            BASE64_STANDARD.encode([self.1, self.2].join(":")),
            body.len(),
        );
        let head = format!("{request} HTTP/1.0\r\nhost: localhost\r\nauthorization: Basic {basic}");
        let text = format!(
            "{head}\r\ncontent-type: application/json\r\ncontent-length: {length}\r\n\r\n{body}"
        );
        stream.write_all(text.as_bytes()).unwrap();
        let answer = read_to_string(stream).unwrap();
        serde_json::from_str(answer.split_once("\r\n\r\n").unwrap().1).unwrap()
    }

    /// The first answer after a start.
    #[track_caller]
    pub fn signs_in(self) -> String {
        let end = Instant::now() + TIMEOUT;
        loop {
            match self.run("identity whoami") {
                (0, text) => return text,
                (code, text) => assert!(code != REFUSED && Instant::now() < end, "{text}"),
            }
            std::thread::sleep(PAUSE);
        }
    }
}

#[test]
fn in_place_restore_keeps_the_current_identity() {
    let mut cluster = Cluster::new(2, 2, 1);
    cluster.places.iter_mut().for_each(secure);
    let mut brokers = cluster.start();
    let (root, other) = (
        User(&cluster.places[0], "root", "first"),
        &cluster.places[1],
    );
    let (before, ann) = (User(other, "ann", "old"), User(other, "ann", "new"));
    root.signs_in();
    root.does(&[
        "identity user create ann < old",
        "identity role assign readonly-admin --user ann",
        "backup take 1 --wait",
        "identity user update ann --set-password < new",
        "identity role unassign readonly-admin --user ann",
    ]);
    let restore = "restore cluster --backupId=1 --yes";
    assert_eq!(other.ask("POST", "/v2/restore", r#"{"backupId":1}"#).0, 401);
    ann.gets(REFUSED, restore, "'RESTORE'");

    std::thread::scope(|scope| {
        let restoring = scope.spawn(|| root.gets(0, restore, "tenants are kept"));
        let mut killed = brokers.pop().unwrap();
        killed.await_line("the cluster goes back: stopping");
        killed.kill();
        brokers.push(begin(other));
        assert!(!ann.signs_in().contains("readonly-admin"));
        restoring.join().unwrap();
    });
    before.gets(REFUSED, "identity whoami", "");

    // Neither a restart nor an undo takes a later change back.
    root.signs_in();
    root.does(&["identity role assign task-worker --user ann"]);
    drop(brokers);
    let _brokers = cluster.start();
    root.signs_in();
    root.gets(0, "restore undo --yes", "tenants are kept");
    assert!(ann.signs_in().contains("task-worker"));

    root.signs_in();
    let restored = root.gets(
        0,
        &format!("{restore} --restore-identity"),
        "become valid again",
    );
    assert!(before.signs_in().contains("readonly-admin"));
    ann.gets(REFUSED, "identity whoami", "");
    assert!(restored.contains("undo --restore-identity"), "{restored}");
    root.signs_in();
    root.gets(REFUSED, "restore undo --yes", "revoked rights stay valid");
    root.does(&["restore undo --yes --restore-identity"]);
    assert!(ann.signs_in().contains("task-worker"));
}

#[test]
fn offline_restore_keeps_the_newest_identity_in_the_store() {
    let mut place = Place::new(1);
    place.use_backup_defaults();
    secure(&mut place);
    let broker = place.start();
    let (root, ann) = (User(&place, "root", "first"), User(&place, "ann", "old"));
    root.signs_in();
    root.does(&[
        "identity user create ann < old",
        "identity role assign admin --user ann",
        "backup take 1 --wait",
        "identity user delete ann",
        "identity user create bob < new",
    ]);
    assert_eq!(broker.stop(), Some(0));

    // The second restore finds the identity that the first has kept.
    for _ in 0..2 {
        place.lose_data();
        let told = place.skep(&["restore", "offline", "--backupId=1"]);
        assert!(
            told.contains("the newest ones in the backup store"),
            "{told}"
        );
        let broker = place.start();
        User(&place, "bob", "new").signs_in();
        ann.gets(REFUSED, "identity whoami", "");
        assert_eq!(broker.stop(), Some(0));
    }

    place.lose_data();
    place.skep(&["restore", "offline", "--backupId=1", "--restore-identity"]);
    let _broker = place.start();
    assert!(ann.signs_in().contains("admin"));
}

#[test]
fn offline_restore_keeps_a_revocation_behind_a_gap_in_the_archive() {
    let mut place = Place::new(1);
    place.use_backup_defaults();
    secure(&mut place);
    let (root, ann) = (User(&place, "root", "first"), User(&place, "ann", "old"));
    let run = |lines: &[&str]| {
        let broker = place.start();
        root.signs_in();
        root.does(lines);
        assert_eq!(broker.stop(), Some(0));
        backup_files(&place, "journal")
    };
    let intact = run(&["identity user create ann < old", "backup take 1 --wait"]);
    let mut damaged = run(&["identity tenant create lost"]);
    damaged.retain(|segment| !intact.contains(segment));
    run(&["identity user delete ann"]);
    for segment in damaged {
        std::fs::write(segment, "damaged").unwrap();
    }

    place.lose_data();
    let told = place.skep(&["restore", "offline", "--backupId=1"]);
    assert!(told.contains("rights that only it had are lost"), "{told}");
    let _broker = place.start();
    root.signs_in();
    ann.gets(REFUSED, "identity whoami", "");
}

#[test]
fn identity_cannot_change_while_brokers_switch() {
    let mut cluster = Cluster::new(2, 1, 1);
    cluster.places.iter_mut().for_each(secure);
    let _brokers = cluster.start();
    let (first, second) = (&cluster.places[0], &cluster.places[1]);
    let root = User(first, "root", "first");
    root.signs_in();
    root.does(&["identity user create ann < old", "backup take 1 --wait"]);
    // The second broker blocks when it writes its promise, so the first stays in that stage.
    let pipe = second.data().join("control.json.tmp");
    assert!(
        second
            .command("mkfifo")
            .arg(&pipe)
            .status()
            .unwrap()
            .success()
    );
    let is_refused = |answer: Value| {
        answer["status"] == 503 && answer.to_string().contains("An in-place restore")
    };
    let await_gate = |is_closed: bool| {
        let end = Instant::now() + TIMEOUT;
        while is_refused(root.asks("DELETE /v2/users/absent", "")) != is_closed {
            assert!(Instant::now() < end);
            std::thread::sleep(PAUSE);
        }
    };
    std::thread::scope(|scope| {
        let restoring = scope.spawn(|| root.run("restore cluster --backupId=1 --yes"));
        await_gate(true);
        for (request, body) in [
            ("DELETE /v2/users/ann", ""),
            ("PUT /v2/users/ann", r#"{"name": "Changed"}"#),
            ("PUT /v2/roles/admin/users/ann", ""),
        ] {
            assert!(is_refused(root.asks(request, body)), "{request}");
        }
        assert!(root.asks("GET /v2/users/ann", "")["username"] == "ann");
        // A pipe cannot be synced, so the restore is aborted.
        std::fs::read(&pipe).unwrap();
        assert_ne!(restoring.join().unwrap().0, 0);
    });
    await_gate(false);
    assert_ne!(root.asks("GET /v2/users/ann", "")["name"], "Changed");
    root.does(&[
        "identity role assign admin --user ann",
        "identity user delete ann",
    ]);
}

#[test]
fn revocation_is_unconfirmed_while_a_partition_is_down() {
    let mut cluster = Cluster::new(2, 2, 1);
    cluster.places.iter_mut().for_each(secure);
    cluster.set("ZEEBE_BROKER_GATEWAY_CLUSTER_REQUESTTIMEOUT", "4s");
    let mut brokers = cluster.start();
    let (first, second) = (&cluster.places[0], &cluster.places[1]);
    let root = User(first, "root", "first");
    root.signs_in();
    root.does(&[
        "identity user create ann < old",
        "identity user create bob < old",
    ]);
    brokers.pop().unwrap().kill();
    let delete = || root.asks("DELETE /v2/users/ann", "");
    for answer in [delete(), delete()] {
        assert!(
            answer["status"] == 502 && answer.to_string().contains("partition 2"),
            "{answer}"
        );
    }
    User(first, "ann", "old").gets(REFUSED, "identity whoami", "");
    root.gets(
        REFUSED,
        "identity recover-admin bob --set-password < new",
        "is stored",
    );
    User(first, "bob", "new").gets(0, "identity whoami", "admin");

    brokers.push(second.start());
    let end = Instant::now() + TIMEOUT;
    while delete()["status"] != 404 {
        assert!(Instant::now() < end);
    }
    brokers.remove(0).kill();
    User(second, "root", "first").signs_in();
    while User(second, "ann", "old").run("identity whoami").0 != REFUSED {
        assert!(Instant::now() < end);
        std::thread::sleep(PAUSE);
    }
}

#[test]
fn setup_is_closed_with_data_and_after_a_restore() {
    let mut place = Place::new(1);
    place.serve_rest();
    let assert_closed = |place: &Place| {
        let body = r#"{"username": "eve", "password": "secret"}"#;
        let answer = User(place, "", "").asks("POST /v2/setup/user", body);
        assert_eq!(answer["status"], 403, "{answer}");
        assert!(answer.to_string().contains("already has data"), "{answer}");
    };
    let broker = place.start();
    place.skep(&["backup", "take", "1", "--wait"]);
    let model = repository().join("examples/order.bpmn");
    place.skep(&["deploy", model.to_str().unwrap()]);
    assert_closed(&place);

    broker.kill();
    place.lose_data();
    place.skep(&["restore", "--backupId=1"]);
    place.set("CAMUNDA_SECURITY_AUTHENTICATION_METHOD", "basic");
    let _broker = place.start();
    assert_closed(&place);
    let ann = User(&place, "ann", "secret");
    ann.does(&["identity recover-admin ann --set-password < secret"]);
    ann.gets(0, "identity whoami", "admin");
}

#[test]
fn recovery_refuses_a_configured_password_and_the_reserved_name() {
    let mut place = Place::without_store(1);
    let prefix = "ZEEBE_BROKER_GATEWAY_SECURITY_AUTHENTICATION";
    place.set(&format!("{prefix}_MODE"), "BASIC");
    place.set(&format!("{prefix}_BASIC_USERS"), "ann:old");
    let _broker = place.start();
    let ann = User(&place, "ann", "old");
    for (name, reason) in [("ann", "Change it there"), ("recover-admin", "is reserved")] {
        let line = format!("identity recover-admin {name} --set-password < new");
        ann.gets(REFUSED, &line, reason);
    }
    ann.does(&["identity recover-admin ann"]);
}

#[test]
fn restored_identity_is_unused_until_it_is_replaced() {
    let mut cluster = Cluster::new(2, 2, 1);
    // The test reads the status while nobody can sign in.
    cluster.set("MANAGEMENT_SERVER_AUTHENTICATION_MODE", "PERMISSIONS");
    cluster.places.iter_mut().for_each(secure);
    let mut brokers = cluster.start();
    let (first, second) = (&cluster.places[0], &cluster.places[1]);
    let root = User(first, "root", "first");
    root.signs_in();
    root.does(&[
        "identity user create ann < old",
        "backup take 1 --wait",
        "identity user delete ann",
    ]);
    std::thread::scope(|scope| {
        scope.spawn(|| root.does(&["restore cluster --backupId=1 --yes"]));
        // Only partition 1 can replace it, and partition 2 has the deleted user again.
        let mut killed = brokers.remove(0);
        killed.await_line("the cluster goes back: stopping");
        killed.kill();
        brokers[0].await_line("listening: gRPC API");
        let is_led = |(_, body): (u16, String)| body.contains("LEADER");
        let end = Instant::now() + TIMEOUT;
        while !second.try_get("/actuator/partitions").is_ok_and(is_led) && Instant::now() < end {
            std::thread::sleep(PAUSE);
        }
        let (code, text) = User(second, "ann", "old").run("identity whoami");
        brokers.push(begin(first));
        assert!(code == 4 && !text.contains("cannot be reached"), "{text}");
    });
    User(second, "root", "first").signs_in();
}

#[test]
fn instances_of_one_tenant_are_found_and_restored() {
    let mut place = Place::new(1);
    secure(&mut place);
    let _broker = place.start();
    let (root, ann) = (User(&place, "root", "first"), User(&place, "ann", "secret"));
    root.signs_in();
    let [north, south] = ["north", "south"].map(|id| {
        root.does(&[
            &format!("identity tenant create {id}"),
            &format!("identity tenant assign {id} --user root"),
            &format!("deploy order.bpmn --tenant {id}"),
            &format!("publish paid --message-id 1 --tenant {id}"),
        ]);
        let started = root.gets(0, &format!("start order --business-id 7 --tenant {id}"), "");
        started.split(' ').nth(2).unwrap().to_owned()
    });
    root.gets(0, "processes", "TENANT");
    for command in ["processes", "instances", "jobs", "tasks", "incidents"] {
        assert!(
            !root
                .gets(0, &format!("{command} --tenant north"), "")
                .contains("south")
        );
    }
    for command in [
        "instances show KEY",
        "variables KEY",
        "variables set KEY a=1",
    ] {
        let of = |key| format!("{} --tenant north", command.replace("KEY", key));
        root.gets(0, &of(&north), "");
        root.gets(NOT_FOUND, &of(&south), "north");
    }
    root.gets(
        NOT_FOUND,
        &format!("instances cancel {south} --tenant north"),
        "not found",
    );
    root.does(&[
        "backup take 1 --wait",
        "identity user create ann < secret",
        "identity tenant assign north --user ann",
    ]);
    let rehearsal = place.run(&["backup", "rehearse", "1", "--json"]);
    let rehearsal: Value = serde_json::from_slice(&rehearsal.stdout).unwrap();
    assert_eq!(
        rehearsal["runningInstances"],
        json!({"north/order": 1, "south/order": 1})
    );
    root.gets(0, "instances cancel order --tenant north", &north);
    root.gets(0, "instances cancel order", &south);
    find_and_restore(root, ann, &south);

    let route = "/v2/process-instance-restorations";
    let job = root.asks(&format!("POST {route}"), r#"{"mode":"FIND"}"#);
    let get = format!("GET {route}/{}", job["restorationId"].as_str().unwrap());
    assert_eq!(root.asks(&get, "")["restorationId"], job["restorationId"]);
    assert_eq!(ann.asks(&get, "")["status"], 404);
}

/// `ann` is a member of tenant `north`, and gets one permission after the other.
fn find_and_restore(root: User, ann: User, south: &str) {
    let place = root.0;
    let grant = |what: &str| {
        root.does(&[&format!(
            "identity authorization create --user ann --resource * --type {what}"
        )])
    };
    let found = |user: User, options: &str| {
        let all = user.json(&format!("backup find {options}"));
        let all = all["instances"].as_array().unwrap().iter();
        all.map(|one| one["tenantId"].clone()).collect::<Vec<_>>()
    };
    assert_eq!(found(root, "--at 1"), ["north", "south"]);
    assert_eq!(found(root, "--tenant south"), ["south"]);
    ann.gets(REFUSED, "backup find", "'BACKUP'");
    grant("BACKUP --permission READ");
    assert!(found(ann, "--at 1").is_empty());
    grant("PROCESS_DEFINITION --permission READ_PROCESS_INSTANCE");
    assert_eq!(found(ann, "--at 1"), ["north"]);
    assert_eq!(
        ann.json(&format!("backup find {south}"))["notFound"][0],
        *south
    );
    ann.gets(REFUSED, "backup find --tenant south", "member");

    let restore = "restore instances --state cancelled --yes";
    ann.gets(REFUSED, restore, "'RESTORE'");
    grant("BACKUP --permission RESTORE");
    ann.gets(REFUSED, restore, "CREATE_PROCESS_INSTANCE");
    grant("PROCESS_DEFINITION --permission CREATE_PROCESS_INSTANCE");
    ann.gets(0, restore, "1 instance is back");
    assert!(!root.gets(0, "instances active", "north").contains("south"));
    let end = Instant::now() + TIMEOUT;
    while !root.gets(0, "identity skipped-workers", "").contains("ann") {
        ann.gets(0, "work payment --tenant north --idle 2s", "Completed 0");
        assert!(Instant::now() < end);
    }

    // With the store's settings, the command reads the backup itself.
    let own = format!("{restore} --tenant south --username root --password first");
    assert!(
        place
            .skep(&own.split(' ').collect::<Vec<_>>())
            .contains("1 of 1 instance")
    );
    root.gets(
        0,
        "work payment --tenant north,south --max 2",
        "Completed 2",
    );
}

#[test]
fn identity_is_managed_and_a_lock_out_is_ended() {
    let mut place = Place::new(1);
    secure(&mut place);
    place.set("MANAGEMENT_SERVER_AUTHENTICATION_MODE", "BASIC");
    place.set(
        "MANAGEMENT_SERVER_AUTHENTICATION_BASIC_USERS",
        "operator:sesame",
    );
    let (root, ann) = (User(&place, "root", "first"), User(&place, "ann", "secret"));
    root.gets(4, "identity recover-admin ann", "no broker is running");
    let broker = place.start();
    root.signs_in();
    root.gets(2, "identity user create ann", "new password");
    root.gets(
        2,
        "identity group assign clerks --role admin",
        "cannot be members",
    );
    root.does(&[
        "identity user create ann --email ann@example.org < secret",
        "identity user update ann --name Ann",
        "identity group create clerks",
        "identity group assign clerks --user ann",
        "identity role create archivist --description Backups",
        "identity role assign archivist --group clerks",
        "identity mapping-rule create staff --claim-name groups --claim-value all",
        "identity mapping-rule update staff --claim-value some",
        "identity mapping-rule delete staff",
        "identity authorization create --role archivist --type backup --resource * --permission read",
    ]);
    root.gets(0, "identity user list", "ann@example.org");
    root.gets(0, "identity role show archivist", "clerks");
    root.gets(0, "identity tenant show <default>", "admin");
    root.gets(
        0,
        "identity explain BACKUP READ --user ann",
        "group clerks -> role archivist",
    );
    ann.gets(
        REFUSED,
        "identity explain BACKUP CREATE",
        "No authorization",
    );

    assert_eq!(place.get("/actuator/backups").0, 401);
    ann.gets(REFUSED, "backup take 1", "'CREATE'");
    let key =
        root.json("identity authorization list --role archivist")[0]["authorizationKey"].take();
    root.does(&[&format!(
        "identity authorization update {} --permission READ,CREATE",
        key.as_str().unwrap()
    )]);
    ann.does(&["backup take 1 --wait"]);
    User(&place, "operator", "sesame").does(&["backup list"]);

    let nobody = User(&place, "nobody", "none");
    nobody.gets(REFUSED, "identity recover-admin bob", "--set-password");
    for name in ["bob", "root"] {
        nobody.does(&[&format!(
            "identity recover-admin {name} --set-password < second"
        )]);
        User(&place, name, "second").gets(0, "identity whoami", "admin");
    }
    root.gets(REFUSED, "identity whoami", "");

    broker.kill();
    place.lose_data();
    assert!(
        place
            .skep(&["restore", "--backupId=1", "--restore-identity"])
            .contains("brings the users, passwords")
    );
    let _broker = place.start();
    root.signs_in();
}

#[test]
fn start_without_authentication_warns_of_stored_users() {
    let mut place = Place::new(1);
    place.serve_rest();
    let broker = place.start();
    let user = r#"{"username": "ann", "password": "secret"}"#;
    assert_eq!(
        User(&place, "", "").asks("POST /v2/users", user)["username"],
        "ann"
    );
    drop(broker);
    place.start().line("this node requires no credentials");
}
