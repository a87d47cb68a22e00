//! Every route and call against each default role, no role, another tenant, no credentials, and a
//! user with exactly the permission that its rule names. The rows come from the gateway's tables.

use std::time::Duration;

use serde_json::Value;
use skep_gateway::{CALLS, Rule};
use skep_protocol::access::{Permission as P, ResourceType as R};
use skep_rest::rest_rules;

use super::calls::Grpc;
use super::objects::{Objects, split};
use super::{ANONYMOUS, Api, data, eventually, secured, text};
use crate::common::{PAUSE, Place, TIMEOUT};

/// Each has one user of the same name in `north`.
const ROLES: [&str; 6] = [
    "admin",
    "readonly-admin",
    "connectors",
    "rpa",
    "app-integrations",
    "task-worker",
];
const NO_ROLE: &str = "no-role";
const EXACT: &str = "exact";
/// An administrator in `south`.
const FOREIGN: &str = "foreign";

/// Camunda's default roles, stated independently of the product's definition.
fn has(user: &str, (on, permission): (R, P)) -> bool {
    match (user, on, permission) {
        ("admin" | EXACT | FOREIGN, ..)
        | ("connectors" | "rpa" | "app-integrations", _, P::UpdateProcessInstance)
        | ("connectors" | "app-integrations", _, P::ReadProcessDefinition)
        | ("connectors", R::Message, P::Create)
        | ("connectors", R::Document, _)
        | ("rpa", R::Resource, P::Read)
        | ("connectors", R::ClusterVariable, P::Read)
        | ("connectors", R::Expression, P::Evaluate)
        | ("connectors" | "app-integrations", _, P::CreateProcessInstance | P::ReadProcessInstance)
        | ("app-integrations", R::Document, P::Create)
        // It is a candidate of the task.
        | ("task-worker", _, P::ReadUserTask | P::CompleteUserTask) => true,
        ("app-integrations", ..) => permission.name().ends_with("_USER_TASK"),
        ("readonly-admin", ..) => permission.name().starts_with("READ"),
        _ => false,
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Expected {
    Unauthenticated,
    Forbidden,
    OtherTenant,
    Served,
}

/// A route or call.
struct Row {
    name: String,
    rule: Rule,
    /// `METHOD PATH BODY`; `None` for gRPC.
    request: Option<String>,
    /// Its further lines in requests.txt.
    options: Vec<String>,
}

impl Row {
    fn of_route((name, rule): (String, Rule)) -> Row {
        let requests = data("requests.txt");
        let mut lines = requests.lines().skip_while(|line| split(line).0 != name);
        let body = lines.next().map_or("", |line| split(line).1);
        let options = lines.map_while(|line| line.strip_prefix("  "));
        let options = options
            .map(str::to_owned)
            .chain(membership(&name))
            .collect();
        let mut row = Row {
            name,
            rule,
            request: None,
            options,
        };
        let (method, path) = row.name.split_once(' ').unwrap();
        row.request = Some(format!(
            "{method} {} {body}",
            row.option("path").unwrap_or(path)
        ));
        row
    }

    fn option(&self, name: &str) -> Option<&str> {
        self.options
            .iter()
            .find_map(|it| it.strip_prefix(name))
            .map(str::trim)
    }

    fn is_read(&self) -> bool {
        ["GET ", "/search", "/statistics/"]
            .iter()
            .any(|it| self.name.contains(it))
    }

    fn permissions(&self) -> impl Iterator<Item = (R, P)> {
        let also = self
            .options
            .iter()
            .filter_map(|it| it.strip_prefix("also ")?.split_once(' '));
        let also = also.map(|(on, name)| (R::from_name(on).unwrap(), P::from_name(name).unwrap()));
        self.rule.permission().into_iter().chain(also)
    }

    fn has_tenant(&self) -> bool {
        let by_type = |(on, permission)| {
            matches!(
                on,
                R::AuditLog
                    | R::Batch
                    | R::DecisionDefinition
                    | R::DecisionRequirementsDefinition
                    | R::Message
                    | R::ProcessDefinition
                    | R::Resource
            ) || matches!(permission, P::ReadJobMetric | P::ReadUsageMetric)
        };
        let is_named = self.request.as_ref().is_some_and(|it| it.contains("north"));
        let is_document = self.name.ends_with("/{documentId}");
        (is_named || is_document || self.permissions().any(by_type))
            && self.option("shared").is_none()
    }

    fn expected(&self, user: &str) -> Expected {
        match user {
            ANONYMOUS if self.rule != Rule::Open => Expected::Unauthenticated,
            FOREIGN if self.has_tenant() => Expected::OtherTenant,
            _ if self.permissions().all(|it| has(user, it)) => Expected::Served,
            _ => Expected::Forbidden,
        }
    }

    fn accepts(&self, expected: Expected, (status, answer): &(u16, Value)) -> bool {
        let is_filtered = matches!(self.rule, Rule::Filtered(..));
        let content = match &*self.name {
            // Its page counts intervals.
            "POST /v2/jobs/statistics/time-series" => &answer["items"],
            _ => answer,
        };
        let is_empty = *status == 200 && is_empty(content);
        let says = |text| {
            answer["detail"]
                .as_str()
                .is_some_and(|it| it.contains(text))
        };
        match (expected, *status) {
            (Expected::Unauthenticated, _) => *status == 401,
            (Expected::Forbidden, 403) => self.permissions().any(|(on, _)| says(on.name())),
            (Expected::Forbidden, _) => is_filtered && is_empty,
            (Expected::OtherTenant, 403) => {
                says("member of tenant 'north'") && !self.name.contains("Key}")
            }
            (Expected::OtherTenant, 404) => !says("north"),
            (Expected::OtherTenant, _) => self.is_read() && is_empty,
            (Expected::Served, _) if let Some(other) = self.option("status") => {
                let (code, detail) = other.split_once(' ').unwrap();
                code == status.to_string() && says(detail)
            }
            // Routes that only name their alternative.
            (Expected::Served, 403) => {
                says("Only the management API") || says("no separate history")
            }
            (Expected::Served, _) => *status < 300 && !(is_filtered && is_empty),
        }
    }
}

/// Adds the member that a route removes or searches for.
fn membership(route: &str) -> Option<String> {
    let parts: Vec<&str> = route.split('/').collect();
    let [
        "DELETE " | "POST ",
        _,
        kind @ ("groups" | "roles" | "tenants"),
        id,
        members,
        _,
    ] = parts[..]
    else {
        return None;
    };
    let member = match members {
        "users" => "username",
        "clients" => "clientId",
        "groups" => "groupId",
        "roles" => "roleId",
        _ => "mappingRuleId",
    };
    Some(format!("before PUT /v2/{kind}/{id}/{members}/{{{member}}}"))
}

/// Whether an answer has neither rows nor counts.
fn is_empty(answer: &Value) -> bool {
    const FRAME: [&str; 3] = ["errors", "resolution", "resolutionMs"];
    match answer {
        Value::Array(items) => items.iter().all(is_empty),
        Value::Object(fields) => fields
            .iter()
            .all(|(name, it)| FRAME.contains(&&**name) || is_empty(it)),
        Value::Number(number) => number.as_u64() == Some(0),
        Value::String(text) => text.parse::<jiff::Timestamp>().is_ok(),
        Value::Null | Value::Bool(_) => true,
    }
}

struct Matrix {
    objects: Objects,
    grpc: Grpc,
    faults: Vec<String>,
}

impl Matrix {
    fn check(&mut self, row: &Row) {
        let api = self.objects.api;
        let grant = |(on, permission): (R, P)| api.grant(EXACT, on.name(), permission.name(), "*");
        let revocations: Vec<String> = row.permissions().map(grant).collect();
        let users = ROLES
            .into_iter()
            .chain([EXACT, NO_ROLE, FOREIGN, ANONYMOUS]);
        let (served, refused): (Vec<_>, Vec<_>) =
            users.partition(|user| row.expected(user) == Expected::Served);
        // The first permitted caller gets the very object that the others were refused.
        self.prepare(row);
        self.send(row, &refused, 5 * PAUSE);
        for (place, user) in served.into_iter().enumerate() {
            if place > 0 && !row.is_read() {
                self.prepare(row);
            }
            if let Some((name, line)) = row.option("own").and_then(|it| it.split_once(' ')) {
                let (request, body) = split(line);
                let created =
                    eventually(line, || api.send(user, request, body).1.get(name).map(text));
                self.objects.set(name, created);
            }
            self.send(row, &[user], TIMEOUT);
        }
        if let Some(after) = row.option("after") {
            self.objects.run(after, "");
        }
        for revocation in revocations {
            api.admin(&revocation, "");
        }
    }

    fn prepare(&mut self, row: &Row) {
        if !row.is_read() {
            self.objects.renew();
        }
        if let Some(before) = row.option("before") {
            self.objects.run(before, "");
        }
    }

    fn send(&mut self, row: &Row, users: &[&str], patience: Duration) {
        let (api, objects) = (self.objects.api, &mut self.objects);
        let answers: Vec<_> = match row.request.as_ref().map(|it| objects.fill(it)) {
            // Concurrent refusals share one refresh of the directory.
            Some(line) => std::thread::scope(|scope| {
                let (request, body) = split(&line);
                let send = move |user| {
                    eventually(request, || {
                        let answer = api.send(user, request, body);
                        (row.option("retry") != Some(&answer.0.to_string())).then_some(answer)
                    })
                };
                let threads = users.iter().map(|user| scope.spawn(move || send(user)));
                Vec::from_iter(threads)
                    .into_iter()
                    .map(|it| it.join().unwrap())
                    .collect()
            }),
            None => users
                .iter()
                .map(|user| self.grpc.call(&row.name, user, objects, patience))
                .collect(),
        };
        for (user, answer) in users.iter().zip(answers) {
            let (name, expected) = (&row.name, row.expected(user));
            if !row.accepts(expected, &answer) {
                let (status, body) = (answer.0, answer.1.to_string());
                self.faults.push(format!(
                    "{name}, {user}: not {expected:?}, but {status} {body:.300}"
                ));
            }
        }
    }
}

fn create_users(api: Api) {
    api.create_south();
    for role in &ROLES[1..] {
        api.create_user(role, "north");
        api.admin(&format!("PUT /v2/roles/{role}/users/{role}"), "");
    }
    api.create_user(NO_ROLE, "north");
    api.create_user(EXACT, "north");
    // `DeployProcess` has no other tenant.
    api.admin(&format!("PUT /v2/tenants/%3Cdefault%3E/users/{EXACT}"), "");
    api.create_user(FOREIGN, "south");
    api.admin(&format!("PUT /v2/roles/admin/users/{FOREIGN}"), "");
}

/// Gives every search something to find.
fn create_history(objects: &mut Objects) {
    let correlation = r#"POST /v2/messages/correlation {"name": "paid", "correlationKey": "{correlationKey}", "tenantId": "north"}"#;
    let skipped = objects.fill(r#"{"type": "{jobType}", "timeout": 1000, "maxJobsToActivate": 1, "requestTimeout": -1, "tenantIds": ["north"]}"#);
    objects
        .api
        .send(NO_ROLE, "POST /v2/jobs/activation", &skipped);
    objects.run(correlation, "");
    objects.renew();
    objects.fill("{agentInstanceKey}{decisionEvaluationKey}{id}{name}{tenantVariable}{groupId}{mappingRuleId}");
    for request in [
        r#"POST /v2/jobs/{jobKey}/failure {"retries": 1, "errorMessage": "late", "jobLeaseToken": "{lease}"}"#,
        r#"PUT /v2/element-instances/{processInstanceKey}/variables {"variables": {"id": "changed"}}"#,
        r#"PATCH /v2/user-tasks/{userTaskKey} {"action": "note"}"#,
        r#"POST /v2/process-instances {"processDefinitionId": "instant", "tenantId": "north"}"#,
    ] {
        objects.run(request, "");
    }
    // Once the index has this, it has everything before.
    objects.get("batchOperationKey");
}

#[test]
fn every_route_and_call_follows_its_rule() {
    let (mut place, api) = secured(Place::new(1));
    place.set("ZEEBE_CLOCK_CONTROLLED", "true");
    place.set("CAMUNDA_SECRETS_STORES_ENV_DEFAULT_PREFIX", "MATRIX_");
    place.set("MATRIX_TOKEN", "hidden");
    let _broker = place.start();
    create_users(api);
    let mut objects = Objects::deploy(api);
    create_history(&mut objects);
    place.set("SKEP_MANAGEMENT_USERNAME", "admin");
    place.set("SKEP_MANAGEMENT_PASSWORD", super::PASSWORD);
    place.insist(&["backup", "wait", &objects.get("backupId")]);

    let calls = CALLS.iter().map(|&(name, rule)| Row {
        name: name.to_owned(),
        rule,
        request: None,
        options: Vec::from_iter((name == "DeployProcess").then(|| "shared".to_owned())),
    });
    let rows = rest_rules().map(Row::of_route).chain(calls);
    let (reads, changes): (Vec<Row>, Vec<Row>) = rows.partition(Row::is_read);
    let (grpc, faults) = (Grpc::connect(&place), Vec::new());
    let mut matrix = Matrix {
        objects,
        grpc,
        faults,
    };
    for row in reads.iter().chain(&changes) {
        matrix.check(row);
    }
    assert!(matrix.faults.is_empty(), "{}", matrix.faults.join("\n"));
}
