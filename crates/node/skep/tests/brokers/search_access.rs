//! Searches, statistics and batch operations of callers with few rights, in two tenants that use the
//! same ids.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::time::Instant;

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};

use crate::common::{PAUSE, Place, TIMEOUT, repository};

const JSON: &str = "application/json";
pub const PASSWORD: &str = "clover-honey";

/// Switches all checks on, with the administrator `root`.
pub fn with_checks(place: &mut Place) {
    place.set("ZEEBE_BROKER_CLUSTER_SECRET", "known to all nodes");
    for (name, value) in [
        ("AUTHENTICATION_METHOD", "basic"),
        ("MULTITENANCY_CHECKSENABLED", "true"),
        ("INITIALIZATION_USERS_0_USERNAME", "root"),
        ("INITIALIZATION_USERS_0_PASSWORD", PASSWORD),
        ("INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0", "root"),
    ] {
        place.set(&format!("CAMUNDA_SECURITY_{name}"), value);
    }
}

#[derive(Clone, Copy)]
struct User {
    port: u16,
    name: &'static str,
}

impl User {
    fn open(self, method: &str, path: &str, kind: &str, body: &str) -> TcpStream {
        let mut stream = TcpStream::connect(("127.0.0.1", self.port)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        let credentials = BASE64_STANDARD.encode(format!("{}:{PASSWORD}", self.name));
        let request = format!(
            "{method} /v2/{path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\nauthorization: Basic {credentials}\r\ncontent-type: {kind}\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        stream.write_all(request.as_bytes()).unwrap();
        stream
    }

    fn send(self, method: &str, path: &str, kind: &str, body: &str) -> (u16, Value) {
        let mut answer = String::new();
        self.open(method, path, kind, body)
            .read_to_string(&mut answer)
            .unwrap();
        let (head, body) = answer.split_once("\r\n\r\n").unwrap();
        (
            head[9..12].parse().unwrap(),
            serde_json::from_str(body).unwrap_or_default(),
        )
    }

    fn status(self, method: &str, path: &str) -> u16 {
        self.send(method, path, JSON, "").0
    }

    #[track_caller]
    fn call(self, method: &str, path: &str, body: &Value) -> Value {
        let (status, answer) = self.send(method, path, JSON, &body.to_string());
        assert!(status < 300, "{} {path}: {answer}", self.name);
        answer
    }

    #[track_caller]
    fn search(self, entity: &str, filter: &Value) -> Vec<Value> {
        let page = self.call(
            "POST",
            &format!("{entity}/search"),
            &json!({"filter": filter}),
        );
        let items = page["items"].as_array().unwrap();
        assert_eq!(page["page"]["totalItems"], items.len(), "{entity}");
        items.clone()
    }

    #[track_caller]
    fn all(self, entity: &str) -> Vec<Value> {
        self.search(entity, &json!({}))
    }

    fn create_user(self, name: &'static str, memberships: &[&str]) -> User {
        self.call(
            "POST",
            "users",
            &json!({"username": name, "password": PASSWORD}),
        );
        for of in memberships {
            assert_eq!(self.status("PUT", &format!("{of}/users/{name}")), 204);
        }
        User { name, ..self }
    }

    fn grant(self, to: User, resource_type: &str, id: &str, permission: &str) {
        let grant = json!({
            "ownerType": "USER", "ownerId": to.name,
            "resourceType": resource_type, "resourceId": id, "permissionTypes": [permission],
        });
        self.call("POST", "authorizations", &grant);
    }

    /// Runs a batch operation to its end.
    fn batch(self, kind: &str, filter: &Value) -> Value {
        let created = self.call(
            "POST",
            &format!("process-instances/{kind}"),
            &json!({"filter": filter}),
        );
        let ended =
            json!({"batchOperationKey": created["batchOperationKey"], "state": "COMPLETED"});
        eventually(|| self.search("batch-operations", &ended).pop())
    }
}

#[track_caller]
fn eventually<T>(attempt: impl Fn() -> Option<T>) -> T {
    let end = Instant::now() + TIMEOUT;
    loop {
        if let Some(result) = attempt() {
            return result;
        }
        assert!(Instant::now() < end, "timed out");
        std::thread::sleep(PAUSE);
    }
}

fn text<'a>(item: &'a Value, field: &str) -> &'a str {
    item[field].as_str().unwrap()
}

/// Gives a new tenant rows of most entities.
fn populate(root: User, tenant: &str) {
    root.call(
        "POST",
        "tenants",
        &json!({"tenantId": tenant, "name": tenant}),
    );
    assert_eq!(
        root.status("PUT", &format!("tenants/{tenant}/users/root")),
        204
    );
    let part = |name: &str, content: &str| {
        format!("--cut\r\ncontent-disposition: form-data; name={name}\r\n\r\n{content}\r\n")
    };
    let mut form = part("\"tenantId\"", tenant);
    for file in [
        "work.bpmn",
        "approval.bpmn",
        "payment.bpmn",
        "price.bpmn",
        "discount.dmn",
    ] {
        let path = repository().join("tests/clients/models").join(file);
        let content = std::fs::read_to_string(path).unwrap().replace(
            "<zeebe:userTask />",
            r#"<zeebe:userTask /><zeebe:formDefinition formId="ok" />"#,
        );
        form += &part(&format!("\"resources\"; filename=\"{file}\""), &content);
    }
    form += &part(r#""resources"; filename="ok.form""#, r#"{"id":"ok"}"#);
    form += &part(r#""resources"; filename="notes.txt""#, "notes");
    let deployed = root.send(
        "POST",
        "deployments",
        "multipart/form-data; boundary=cut",
        &(form + "--cut--\r\n"),
    );
    assert_eq!(deployed.0, 200, "{}", deployed.1);
    let post = |path: &str, mut body: Value| {
        body["tenantId"] = tenant.into();
        root.call("POST", path, &body)
    };
    for process in ["work", "approval", "payment", "price"] {
        let variables = json!({"kind": "work", "order": "1", "amount": 200});
        post(
            "process-instances",
            json!({"processDefinitionId": process, "variables": variables}),
        );
    }
    eventually(|| {
        root.search("message-subscriptions", &json!({"tenantId": tenant}))
            .pop()
    });
    post(
        "messages/publication",
        json!({"name": "paid", "correlationKey": "1", "timeToLive": 600_000, "variables": {"amount": 1}}),
    );
    post(
        &format!("cluster-variables/tenants/{tenant}"),
        json!({"name": "rate", "value": 1}),
    );
    let activation =
        json!({"type": "work", "maxJobsToActivate": 1, "timeout": 600_000, "tenantIds": [tenant]});
    let job = &root.call("POST", "jobs/activation", &activation)["jobs"][0];
    post(
        &format!("jobs/{}/failure", text(job, "jobKey")),
        json!({"retries": 0, "errorMessage": tenant}),
    );
    let paid = json!({"tenantId": tenant, "processDefinitionId": "payment", "state": "COMPLETED"});
    eventually(|| root.search("process-instances", &paid).pop());
}

const ENTITIES: &str = "process-instances element-instances element-instances/wait-states variables \
    variable-values incidents jobs job-attempts user-tasks message-subscriptions \
    correlated-message-subscriptions process-definitions decision-definitions \
    decision-requirements decision-instances forms resources cluster-variables";

/// Everything that a caller can find out by searches and statistics.
fn observe(user: User) -> Vec<Value> {
    let (from, to) = ("2020-01-01T00:00:00Z", "2120-01-01T00:00:00Z");
    let series = json!({"from": from, "to": to, "resolution": "P10000D"});
    let statistics = [
        (
            "process-definitions/statistics/process-instances",
            json!({}),
        ),
        (
            "process-definitions/search",
            json!({"filter": {"isLatestVersion": true}}),
        ),
        (
            "process-instances/search",
            json!({"page": {"from": 1, "limit": 2}}),
        ),
        ("process-instances/statistics/time-series", series),
        ("element-instances/statistics/durations", json!({"now": to})),
        ("incidents/statistics/by-cause", json!({})),
        (
            "jobs/statistics/by-types",
            json!({"filter": {"from": from, "to": to}}),
        ),
        (
            "jobs/statistics/errors",
            json!({"filter": {"from": from, "to": to}}),
        ),
        (
            "audit-logs/search",
            json!({"filter": {"category": {"$neq": "ADMIN"}}}),
        ),
    ];
    let searches = ENTITIES
        .split(' ')
        .map(|entity| (format!("{entity}/search"), json!({})));
    let mut seen = Vec::new();
    for (path, body) in searches.chain(statistics.map(|(path, body)| (path.to_owned(), body))) {
        let answer = user.call("POST", &path, &body);
        assert!(answer["items"][0].is_object(), "{path}: {answer}");
        assert!(
            !answer.to_string().contains("<default>"),
            "{path}: {answer}"
        );
        seen.push(answer);
    }
    let usage = format!("system/usage-metrics?startTime={from}&endTime={to}&withTenants=true");
    seen.push(user.send("GET", &usage, JSON, "").1["tenants"].take());
    seen
}

#[test]
fn callers_find_and_change_only_what_they_may() {
    let mut place = Place::without_store(2);
    let port = place.serve_rest();
    with_checks(&mut place);
    let broker = place.start();
    let root = User { port, name: "root" };
    eventually(|| (root.status("POST", "users/search") == 200).then_some(()));
    populate(root, "north");
    let north = root.create_user("nora", &["roles/admin", "tenants/north"]);
    let alone = observe(north);
    populate(root, "south");
    for ((alone, now), both) in alone.iter().zip(observe(north)).zip(observe(root)) {
        assert_eq!(*alone, now);
        assert_ne!(now, both);
    }
    let reader = root.create_user("rita", &["tenants/north"]);
    grant_shows_one_process(root, reader);
    task_worker_gets_only_its_tasks(root);
    batch_has_the_rights_of_its_creator(root, north, reader);
    history_is_deleted_only_with_the_permission(root, north, reader);
    identity_changes_are_audited(root);
    change_stream_ends_with_a_revocation(root, reader);
    assert_eq!(broker.stop(), Some(0));
}

/// The path of an entity of a process.
fn path_of(root: User, (entity, key): (&str, &str), tenant: &str, process: &str) -> String {
    let found = root.search(
        entity,
        &json!({"tenantId": tenant, "processDefinitionId": process}),
    );
    format!("{entity}/{}", text(&found[0], key))
}

const INSTANCE: (&str, &str) = ("process-instances", "processInstanceKey");

fn grant_shows_one_process(root: User, reader: User) {
    for entity in ENTITIES.split(' ').chain(["audit-logs"]) {
        assert!(reader.all(entity).is_empty(), "{entity}");
    }
    root.grant(
        reader,
        "PROCESS_DEFINITION",
        "work",
        "READ_PROCESS_INSTANCE",
    );
    let found = [
        "process-instances",
        "job-attempts",
        "variable-values",
        "process-definitions",
    ];
    assert_eq!(found.map(|entity| reader.all(entity).len()), [1, 1, 0, 0]);
    let widened = json!({"$or": [{"tenantId": "south"}, {"processDefinitionId": "approval"}]});
    assert!(reader.search("process-instances", &widened).is_empty());
    for entity in [INSTANCE, ("variables", "variableKey")] {
        let get =
            |tenant, process| reader.send("GET", &path_of(root, entity, tenant, process), JSON, "");
        assert_eq!(get("north", "work").0, 200);
        assert_eq!(
            [get("south", "work").0, get("south", "approval").0],
            [404; 2]
        );
        let (status, problem) = get("north", "approval");
        assert_eq!(status, 403);
        assert!(text(&problem, "detail").contains("'approval'"), "{problem}");
    }
}

fn task_worker_gets_only_its_tasks(root: User) {
    let clerk = root.create_user("carl", &["roles/task-worker", "tenants/north"]);
    let task = |tenant| path_of(root, ("user-tasks", "userTaskKey"), tenant, "approval");
    let (own, foreign) = (task("north"), task("south"));
    let statuses = |task: &str| {
        [("GET", ""), ("GET", "/form"), ("POST", "/variables/search")]
            .map(|(method, part)| clerk.status(method, &format!("{task}{part}")))
    };
    assert!(clerk.all("user-tasks").is_empty());
    assert_eq!(statuses(&own), [403; 3]);
    for task in [&own, &foreign] {
        root.call(
            "POST",
            &format!("{task}/assignment"),
            &json!({"assignee": "carl"}),
        );
    }
    assert_eq!(clerk.all("user-tasks").len(), 1);
    assert_eq!([statuses(&own), statuses(&foreign)], [[200; 3], [404; 3]]);
    assert_eq!(clerk.all(&format!("{own}/effective-variables")).len(), 3);
    assert_eq!(clerk.all(&format!("{own}/audit-logs")).len(), 1);
    for entity in ["variables", "audit-logs", &format!("{foreign}/audit-logs")] {
        assert!(clerk.all(entity).is_empty(), "{entity}");
    }
}

fn batch_has_the_rights_of_its_creator(root: User, north: User, reader: User) {
    let active = json!({"state": "ACTIVE"});
    let status = |user: User, body: Value| {
        user.send(
            "POST",
            "process-instances/cancellation",
            JSON,
            &body.to_string(),
        )
        .0
    };
    assert_eq!(status(reader, json!({"filter": active})), 403);
    assert_eq!(status(north, json!({"filter": {"tenantId": "south"}})), 403);
    assert_eq!(
        status(root, json!({"filter": active, "tenantId": "<default>"})),
        400
    );
    root.grant(
        reader,
        "BATCH",
        "*",
        "CREATE_BATCH_OPERATION_CANCEL_PROCESS_INSTANCE",
    );
    root.grant(reader, "BATCH", "*", "READ");
    root.grant(reader, "PROCESS_DEFINITION", "*", "READ_PROCESS_INSTANCE");
    root.grant(
        reader,
        "PROCESS_DEFINITION",
        "work",
        "CANCEL_PROCESS_INSTANCE",
    );
    let tried = reader.call(
        "POST",
        "process-instances/cancellation?dryRun=true",
        &json!({"filter": active}),
    );
    assert_eq!([&tried["acceptedCount"], &tried["rejectedCount"]], [1, 1]);
    let done = reader.batch("cancellation", &active);
    assert_eq!(
        [
            &done["operationsCompletedCount"],
            &done["operationsFailedCount"]
        ],
        [1, 1]
    );
    let failed = &reader.search("batch-operation-items", &json!({"state": "FAILED"}))[0];
    assert!(text(failed, "errorMessage").contains("CANCEL_PROCESS_INSTANCE"));

    let wide = root.batch("cancellation", &active);
    assert_eq!(wide["operationsCompletedCount"], 3);
    let counts =
        |entity, filter: Value| [north, root].map(|user| user.search(entity, &filter).len());
    assert_eq!(counts("batch-operations", json!({})), [1, 2]);
    assert_eq!(counts("batch-operation-items", json!({})), [3, 5]);
    assert_eq!(counts("audit-logs", json!({"entityType": "BATCH"})), [1, 2]);
    assert_eq!(
        counts("audit-logs", json!({"operationType": "CANCEL"})),
        [2, 4]
    );
    // Also on the partitions that have not received the request.
    let cancelled = root.search("audit-logs", &json!({"operationType": "CANCEL"}));
    let has_actor = |entry: &Value| entry["actorId"].is_string();
    assert!(cancelled.iter().all(has_actor), "{cancelled:?}");
}

fn history_is_deleted_only_with_the_permission(root: User, north: User, reader: User) {
    let deletion = |tenant| path_of(root, INSTANCE, tenant, "payment") + "/deletion";
    assert_eq!(north.status("POST", &deletion("south")), 404);
    assert_eq!(reader.status("POST", &deletion("north")), 403);
    assert_eq!(north.status("POST", &deletion("north")), 204);
    north.batch("deletion", &json!({"processDefinitionId": "price"}));
    assert_eq!(root.all("process-instances").len(), 6);
    let deleted = json!({"operationType": "DELETE", "tenantId": "north"});
    assert_eq!(north.search("audit-logs", &deleted).len(), 2);
}

fn identity_changes_are_audited(root: User) {
    let lines = root.search(
        "audit-logs",
        &json!({"entityType": "ROLE", "relatedEntityKey": "carl"}),
    );
    let fields = ["category", "operationType", "entityDescription", "actorId"];
    let lines = lines
        .iter()
        .map(|line| fields.map(|field| text(line, field)));
    assert_eq!(
        Vec::from_iter(lines),
        [["ADMIN", "ASSIGN", "task-worker", "root"]]
    );
}

fn change_stream_ends_with_a_revocation(root: User, reader: User) {
    let stream = BufReader::new(reader.open("GET", "changes", JSON, ""));
    let mut lines = stream.lines().map(Result::unwrap);
    assert!(lines.any(|line| line == "event: change"));
    assert_eq!(root.status("DELETE", "tenants/north/users/rita"), 204);
    assert!(lines.all(|line| line != ":"), "the stream is kept alive");
    assert!(reader.all("process-instances").is_empty());
}
