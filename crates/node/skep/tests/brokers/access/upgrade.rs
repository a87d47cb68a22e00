//! Authorizations while a broker of release 6db3a4c5, which checks none, leads a partition.

use serde_json::json;

use super::{ANONYMOUS, Api, PASSWORD, eventually, gateway_of, secured, text};
use crate::common::cluster::{Cluster, await_status};
use crate::common::orders::deploy;
use crate::common::{Place, Running, SKEP};

/// Permits `ann` only another process, so that a gateway cannot decide by a key alone.
fn with_ann((mut place, api): (Place, Api)) -> (Place, Api) {
    place.set("CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED", "false");
    for (name, value) in [
        ("USERS_1_USERNAME", "ann"),
        ("USERS_1_PASSWORD", PASSWORD),
        ("AUTHORIZATIONS_0_OWNERTYPE", "USER"),
        ("AUTHORIZATIONS_0_OWNERID", "ann"),
        ("AUTHORIZATIONS_0_RESOURCETYPE", "PROCESS_DEFINITION"),
        ("AUTHORIZATIONS_0_RESOURCEID", "other"),
        (
            "AUTHORIZATIONS_0_PERMISSIONS",
            "CREATE_PROCESS_INSTANCE,UPDATE_PROCESS_INSTANCE,CANCEL_PROCESS_INSTANCE",
        ),
    ] {
        place.set(&format!("CAMUNDA_SECURITY_INITIALIZATION_{name}"), value);
    }
    (place, api)
}

#[test]
#[ignore = "needs release 6db3a4c5, which ./test campaign builds"]
fn level_2_release_executes_no_command_unchecked() {
    let mut places = Cluster::new(2, 1, 1).places;
    let (beside, embedded) = with_ann(secured(places.remove(1)));
    let mut old = places.remove(0);
    let open = Api(old.serve_rest());
    let (front, standalone) = with_ann(gateway_of(&old));
    let previous = std::env::var("SKEP_PREVIOUS_PROGRAM").unwrap();
    let _nodes = [
        (&old, &*previous, "broker", "joins its cluster"),
        (&beside, SKEP, "broker", "the broker is running"),
        (&front, SKEP, "gateway", "gateway is running"),
    ]
    .map(|(place, program, role, line)| {
        Running::spawn_until(place.command(program).arg(role), line)
    });
    await_status(&old, |seen| seen.leader(1) == Some(0));
    deploy(&old);
    let start = "POST /v2/process-instances";
    let (_, instance) = open.send(ANONYMOUS, start, r#"{"processDefinitionId": "order"}"#);
    let key = text(&instance["processInstanceKey"]);
    let cancel = format!("{start}/{key}/cancellation");
    let activate = "POST /v2/jobs/activation";
    let jobs = |wait: i32| json!({"type": "payment", "timeout": 600_000, "maxJobsToActivate": 9, "requestTimeout": wait});

    for api in [embedded, standalone] {
        eventually("sign-in", || {
            (api.send("ann", "GET /v2/authentication/me", "").0 == 200).then_some(())
        });
        for (request, body) in [
            (
                start,
                json!({"processDefinitionKey": instance["processDefinitionKey"]}),
            ),
            (
                &format!("PUT /v2/element-instances/{key}/variables"),
                json!({"variables": {"a": 1}}),
            ),
            (&format!("{cancel}?dryRun=true"), json!({})),
            (&cancel, json!({})),
            ("POST /v2/signals/broadcast", json!({"signalName": "a"})),
            (activate, jobs(-1)),
            (activate, jobs(200)),
        ] {
            let (status, answer) = api.send("ann", request, &body.to_string());
            assert!(
                status == 503 && answer.to_string().contains("feature level"),
                "{request} {body}: {status} {answer}"
            );
        }
    }
    // There is still one instance, with its job free and its variables unchanged.
    let (_, found) = open.send(ANONYMOUS, activate, &jobs(10_000).to_string());
    assert_eq!(found["jobs"].as_array().unwrap().len(), 1, "{found}");
    assert_eq!(found["jobs"][0]["variables"], json!({}));
    assert_eq!(open.send(ANONYMOUS, &cancel, "{}").0, 204);
}
