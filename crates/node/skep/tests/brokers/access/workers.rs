//! Polls and job streams at a standalone gateway, while their caller's rights change.

use serde_json::{Value, json};
use skep_gateway::proto::{ActivateJobsRequest, StreamActivatedJobsRequest, TenantFilter};
use tonic::{Code, Streaming};

use super::calls::{Grpc, signed};
use super::{Api, eventually, form, gateway_of};
use crate::common::cluster::Cluster;
use crate::common::{Running, SKEP, TIMEOUT};

const HOUR_MS: i64 = 3_600_000;

fn deploy(api: Api, tenant: &str, id: &str) {
    let model = format!(
        r#"<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:z="http://camunda.org/schema/zeebe/1.0" id="d" targetNamespace="t">
<process id="{id}" isExecutable="true"><startEvent id="s"/><sequenceFlow id="f" sourceRef="s" targetRef="t"/>
<serviceTask id="t"><extensionElements><z:taskDefinition type="work"/></extensionElements></serviceTask>
</process></definitions>"#
    );
    api.admin(
        "POST /v2/deployments",
        &form("resources", &[("p.bpmn", &model)]).replace("north", tenant),
    );
}

fn start(api: Api, tenant: &str, id: &str) {
    let body = json!({"processDefinitionId": id, "tenantId": tenant});
    api.admin("POST /v2/process-instances", &body.to_string());
}

fn grant(api: Api, id: &str) -> String {
    api.grant("ann", "PROCESS_DEFINITION", "UPDATE_PROCESS_INSTANCE", id)
}

fn activate(api: Api, user: &str, tenants: &[&str]) -> (u16, Value) {
    let body = json!({"type": "work", "worker": "rest", "timeout": HOUR_MS, "maxJobsToActivate": 9, "requestTimeout": -1, "tenantIds": tenants});
    api.send(user, "POST /v2/jobs/activation", &body.to_string())
}

fn is_skipped(api: Api, reader: &str, worker: &str, process: &str) -> bool {
    let (_, list) = api.send(reader, "GET /v2/jobs/skipped-workers", "");
    let mut items = list["items"].as_array().unwrap().iter();
    items.any(|it| {
        it["callerId"] == "ann" && it["worker"] == worker && it["processDefinitionId"] == process
    })
}

fn next<T>(grpc: &Grpc, stream: &mut Streaming<T>) -> Result<Option<T>, Code> {
    let message = async { tokio::time::timeout(TIMEOUT, stream.message()).await };
    grpc.0
        .block_on(message)
        .unwrap()
        .map_err(|status| status.code())
}

#[test]
fn polls_and_streams_follow_their_callers_rights() {
    let mut place = Cluster::new(1, 2, 1).places.remove(0);
    place.set("ZEEBE_BROKER_GATEWAY_ENABLE", "false");
    let _broker = place.start();
    let [(front, api), (second, other)] = [(); 2].map(|()| gateway_of(&place));
    let _gateways = [&front, &second]
        .map(|one| Running::spawn_until(one.command(SKEP).arg("gateway"), "gateway is running"));
    api.create_south();
    api.admin("PUT /v2/tenants/south/users/admin", "");
    api.create_user("ann", "north");
    for (tenant, id) in [("north", "a"), ("north", "b"), ("south", "a")] {
        deploy(api, tenant, id);
    }
    // These rights are too large to be sent with each request.
    for letter in ["x", "y"] {
        grant(api, &letter.repeat(200));
    }
    grant(api, "a");
    assert_eq!(activate(api, "ann", &[]).0, 400);
    assert_eq!(activate(api, "ann", &["north", "south"]).0, 403);
    let grpc = Grpc::connect(&front);
    polls(api, other, &grpc);
    streams(api, other, &grpc);
}

#[test]
fn stream_ends_when_its_stored_user_cannot_be_confirmed() {
    let mut place = Cluster::new(1, 1, 1).places.remove(0);
    place.set("ZEEBE_BROKER_GATEWAY_ENABLE", "false");
    let broker = place.start();
    let (mut front, api) = gateway_of(&place);
    front.set("CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED", "false");
    front.set("CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED", "false");
    let _gateway = Running::spawn_until(front.command(SKEP).arg("gateway"), "gateway is running");
    api.create_south();
    let request = StreamActivatedJobsRequest {
        r#type: "work".to_owned(),
        worker: "stream".to_owned(),
        timeout: HOUR_MS,
        ..Default::default()
    };
    let grpc = Grpc::connect(&front);
    let mut client = grpc.1.clone();
    let opening = client.stream_activated_jobs(signed("admin", request));
    let mut stream = grpc.0.block_on(opening).unwrap().into_inner();
    broker.kill();
    assert_eq!(next(&grpc, &mut stream), Err(Code::Unavailable));
}

fn polls(api: Api, other: Api, grpc: &Grpc) {
    let poll = || {
        let request = ActivateJobsRequest {
            r#type: "work".to_owned(),
            worker: "poll".to_owned(),
            timeout: HOUR_MS,
            max_jobs_to_activate: 9,
            request_timeout: HOUR_MS,
            tenant_ids: vec!["north".to_owned()],
            ..Default::default()
        };
        grpc.0
            .block_on(grpc.1.clone().activate_jobs(signed("ann", request)))
            .unwrap()
            .into_inner()
    };
    let mut waiting = poll();
    start(api, "south", "a");
    start(api, "north", "b");
    eventually("a skipped poll", || {
        is_skipped(api, "admin", "poll", "b").then_some(())
    });
    assert!(!is_skipped(api, "ann", "poll", "b"));
    let short = json!({"type": "work", "worker": "short", "timeout": HOUR_MS, "maxJobsToActivate": 1, "requestTimeout": 200, "tenantIds": ["north"]});
    eventually("a skipped short poll", || {
        api.send("ann", "POST /v2/jobs/activation", &short.to_string());
        is_skipped(api, "admin", "short", "b").then_some(())
    });
    start(api, "north", "a");
    let jobs = next(grpc, &mut waiting).unwrap().unwrap().jobs;
    assert_eq!(
        (jobs.len(), &*jobs[0].tenant_id, &*jobs[0].bpmn_process_id),
        (1, "north", "a")
    );

    let mut waiting = poll();
    let revocation = grant(other, "b");
    assert_eq!(next(grpc, &mut waiting), Ok(None));
    assert!(!is_skipped(api, "admin", "poll", "b"));
    assert_eq!(
        activate(api, "ann", &["north"]).1["jobs"][0]["processDefinitionId"],
        "b"
    );
    api.admin(&revocation, "");

    let mut waiting = poll();
    other.admin("DELETE /v2/tenants/north/users/ann", "");
    assert_eq!(next(grpc, &mut waiting), Err(Code::PermissionDenied));
    assert_eq!(
        activate(api, "admin", &["north", "south"]).1["jobs"][0]["tenantId"],
        "south"
    );
}

fn streams(api: Api, other: Api, grpc: &Grpc) {
    api.admin("PUT /v2/tenants/north/users/ann", "");
    let revocation = grant(api, "b");
    let request = StreamActivatedJobsRequest {
        r#type: "work".to_owned(),
        worker: "stream".to_owned(),
        timeout: HOUR_MS,
        tenant_filter: TenantFilter::Assigned.into(),
        ..Default::default()
    };
    let mut stream = grpc
        .0
        .block_on(grpc.1.clone().stream_activated_jobs(signed("ann", request)))
        .unwrap()
        .into_inner();
    let mut expect = |tenant: &str, id: &str| {
        start(api, tenant, id);
        let job = next(grpc, &mut stream).unwrap().unwrap();
        assert_eq!((&*job.tenant_id, &*job.bpmn_process_id), (tenant, id));
    };
    start(api, "south", "a");
    expect("north", "b");
    api.admin(&revocation, "");
    start(api, "north", "b");
    eventually("a skipped stream", || {
        is_skipped(api, "admin", "stream", "b").then_some(())
    });
    expect("north", "a");
    assert_eq!(
        activate(api, "admin", &["south"]).1["jobs"][0]["tenantId"],
        "south"
    );
    api.admin("PUT /v2/tenants/south/users/ann", "");
    expect("south", "a");
    other.admin("DELETE /v2/users/ann", "");
    assert_eq!(next(grpc, &mut stream), Err(Code::Unauthenticated));
}
