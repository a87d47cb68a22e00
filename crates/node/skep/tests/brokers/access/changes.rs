//! What the matrix cannot show: single ids, changes of rights, outages and rate limits.

use serde_json::json;

use super::calls::Grpc;
use super::objects::Objects;
use super::{eventually, secured, text};
use crate::common::cluster::Cluster;
use crate::common::{Place, Running, SKEP, TIMEOUT};

const START: &str = "POST /v2/process-instances";
const INSTANT: &str = r#"{"processDefinitionId": "instant", "tenantId": "north"}"#;
const PROCESS: &str = "PROCESS_DEFINITION";

#[test]
fn another_gateway_follows_changes_or_refuses() {
    let mut place = Cluster::new(1, 2, 1).places.remove(0);
    place.set("ZEEBE_BROKER_GATEWAY_ENABLE", "false");
    let broker = place.start();
    let [(first, api), (front, other)] = [(); 2].map(|()| super::gateway_of(&place));
    let _gateways = [&first, &front]
        .map(|it| Running::spawn_until(it.command(SKEP).arg("gateway"), "gateway is running"));
    other.create_south();
    let (mut objects, mut grpc) = (Objects::deploy(api), Grpc::connect(&front));

    api.create_user("ann", "north");
    let start = || other.send("ann", START, INSTANT).0;
    assert_eq!(start(), 403);
    let revocation = api.grant("ann", PROCESS, "CREATE_PROCESS_INSTANCE", "instant");
    assert_eq!(start(), 200);
    let mut publish = || grpc.call("PublishMessage", "ann", &mut objects, TIMEOUT).0;
    assert_eq!(publish(), 403);
    api.grant("ann", "MESSAGE", "CREATE", "other");
    assert_eq!(publish(), 200);
    api.admin(&revocation, "");
    eventually("revocation", || (start() == 403).then_some(()));
    api.admin("DELETE /v2/users/ann", "");
    eventually("deletion", || (start() == 401).then_some(()));

    // The gateway answers both by itself.
    let status = |request| other.send("admin", request, "").0;
    assert_eq!(status("POST /v2/secrets/list"), 200);
    broker.kill();
    eventually("refusal", || {
        (status("POST /v2/secrets/list") == 503).then_some(())
    });
    assert_eq!(status("GET /v2/topology"), 200);
}

#[test]
fn grants_cover_one_id_also_in_dry_runs_and_results() {
    let (mut place, api) = secured(Place::without_store(1));
    place.set("CAMUNDA_SECRETS_STORES_ENV_DEFAULT_PREFIX", "ACCESS_");
    place.set("ACCESS_OWN", "shown");
    place.set("ACCESS_OTHER", "hidden");
    let _broker = place.start();
    api.create_south();
    api.create_user("ann", "north");
    let mut objects = Objects::deploy(api);

    api.grant("ann", "SECRET", "REVEAL", "camunda.secrets.OWN");
    for (id, status) in [("camunda.secrets.OWN", 200), ("OWN", 400)] {
        let question =
            json!({"resourceType": "SECRET", "permissionType": "REVEAL", "resourceId": id});
        let answer = api.send(
            "ann",
            "POST /v2/authorizations/explanation",
            &question.to_string(),
        );
        assert_eq!(answer.0, status, "{answer:?}");
    }
    let references = ["OWN", "OTHER", "ABSENT"].map(|name| format!("camunda.secrets.{name}"));
    let body = json!({"references": references}).to_string();
    let (_, secrets) = api.send("ann", "POST /v2/secrets/resolve", &body);
    assert_eq!(
        secrets["resolved"],
        json!([{"reference": references[0], "value": "shown"}])
    );
    assert_eq!(
        [0, 1].map(|at| &secrets["errors"][at]["code"]),
        ["ACCESS_DENIED"; 2]
    );

    let revocation = api.grant("ann", PROCESS, "CREATE_PROCESS_INSTANCE", "small");
    assert_eq!(api.send("ann", START, INSTANT).0, 403);
    let awaited =
        r#"{"processDefinitionId": "small", "tenantId": "north", "awaitCompletion": true}"#;
    let waiting = std::thread::spawn(move || api.send("ann", START, awaited));
    let job = objects.run(
        r#"POST /v2/jobs/search {"filter": {"type": "small"}}"#,
        "/items/0/jobKey",
    );
    api.admin(&revocation, "");
    api.admin(&format!("POST /v2/jobs/{}/completion", text(&job)), "");
    let (status, problem) = waiting.join().unwrap();
    assert!(
        status == 409 && text(&problem["detail"]).contains("withheld"),
        "{problem}"
    );

    api.grant("ann", PROCESS, "CANCEL_PROCESS_INSTANCE", "small");
    let mut dry_run = |name| {
        let request = format!(
            "POST /v2/process-instances/{}/cancellation?dryRun=true",
            objects.get(name)
        );
        api.send("ann", &request, "")
    };
    assert_eq!(dry_run("smallKey").1["accepted"], true);
    assert_eq!(dry_run("createdKey").0, 403);
    api.admin("DELETE /v2/tenants/north/users/ann", "");
    assert_eq!(dry_run("smallKey").1["rejection"]["status"], 404);
}

#[test]
fn requests_need_a_valid_tenant_within_its_rate_limit() {
    let (mut place, api) = secured(Place::without_store(1));
    place.set("CAMUNDA_SECURITY_MULTITENANCY_RATELIMIT", "1");
    let _broker = place.start();
    api.create_south();
    let publish = |tenant: &str| {
        let message = json!({"name": "a", "tenantId": tenant}).to_string();
        api.send("admin", "POST /v2/messages/publication", &message)
    };
    for (tenant, status) in [
        ("", 400),
        ("*", 400),
        ("absent", 403),
        ("south", 403),
        ("north", 200),
    ] {
        assert_eq!(publish(tenant).0, status, "{tenant}");
    }
    api.admin("PUT /v2/tenants/south/users/admin", "");
    let (status, problem) = eventually("limit", || Some(publish("north")).filter(|it| it.0 != 200));
    assert!(
        status == 503 && text(&problem["detail"]).contains("rateLimit"),
        "{problem}"
    );
    assert_eq!(publish("south").1["tenantId"], "south");
    let (_, metrics) = place.get("/metrics");
    assert!(metrics.contains("skep_gateway_tenant_rate_limited_total{tenant=\"north\"} 1\n"));
}

#[test]
fn signal_is_refused_for_a_receiver_on_any_partition() {
    let (place, api) = secured(Cluster::new(1, 2, 1).places.remove(0));
    let _broker = place.start();
    api.create_south();
    api.create_user("ann", "north");
    api.grant("ann", PROCESS, "UPDATE_PROCESS_INSTANCE", "small");
    let mut objects = Objects::deploy(api);
    let signal = objects.fill(r#"{"signalName": "{correlationKey}", "tenantId": "north"}"#);
    let broadcast = || api.send("ann", "POST /v2/signals/broadcast", &signal);
    // The partitions take turns at accepting signals.
    for (status, answer) in [broadcast(), broadcast()] {
        assert_eq!(status, 403, "{answer}");
        assert!(text(&answer["detail"]).contains("'order'"), "{answer}");
    }
    api.grant("ann", PROCESS, "UPDATE_PROCESS_INSTANCE", "order");
    assert_eq!(broadcast().0, 200);
    let caught = r#"POST /v2/element-instances/search {"filter": {"elementId": "listen", "state": "COMPLETED"}}"#;
    objects.run(caught, "/items/0");
}

#[test]
fn migration_needs_the_permission_on_its_target() {
    let (place, api) = secured(Place::without_store(1));
    let _broker = place.start();
    api.create_south();
    api.create_user("ann", "north");
    api.grant("ann", PROCESS, "UPDATE_PROCESS_INSTANCE", "small");
    api.grant("ann", PROCESS, "READ_PROCESS_INSTANCE", "small");
    api.grant("ann", "BATCH", "CREATE", "*");
    let mut objects = Objects::deploy(api);
    let plan = objects.fill(r#"{"targetProcessDefinitionKey": "{processDefinitionKey}", "mappingInstructions": [{"sourceElementId": "work", "targetElementId": "work"}]}"#);
    let single = objects.fill("POST /v2/process-instances/{smallKey}/migration");
    objects.renew();
    objects.run("GET /v2/process-instances/{smallKey}", "/state");
    let filter = objects.fill(r#"{"processInstanceKey": "{smallKey}"}"#);
    let mut batch_item = |state: &str| {
        let body = format!(r#"{{"filter": {filter}, "migrationPlan": {plan}}}"#);
        assert_eq!(
            api.send("ann", "POST /v2/process-instances/migration", &body)
                .0,
            200
        );
        let search = json!({"filter": {"state": state}});
        objects.run(
            &format!("POST /v2/batch-operation-items/search {search}"),
            "/items/0",
        )
    };

    for query in ["?dryRun=true", ""] {
        let (status, answer) = api.send("ann", &format!("{single}{query}"), &plan);
        assert_eq!(status, 403, "{answer}");
        assert!(
            text(&answer["detail"]).contains("'*' or 'order'"),
            "{answer}"
        );
    }
    assert!(text(&batch_item("FAILED")["errorMessage"]).contains("'*' or 'order'"));
    api.grant("ann", PROCESS, "UPDATE_PROCESS_INSTANCE", "order");
    assert_eq!(api.send("ann", &single, &plan).0, 204);
    batch_item("COMPLETED");
}
