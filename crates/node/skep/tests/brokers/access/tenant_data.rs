//! Documents and secrets of tenants.

use serde_json::{Value, json};

use super::{Api, PASSWORD, form, secured, text};
use crate::common::{Place, Running};
use crate::feature_level::await_latest;

/// Creates users who are named after their tenants.
fn create_users(api: Api) {
    api.create_south();
    for (user, tenant) in [("north", "north"), ("south", "south"), ("both", "north")] {
        api.create_user(user, tenant);
    }
    api.admin("PUT /v2/tenants/south/users/both", "");
    let neither = json!({"username": "neither", "password": PASSWORD});
    api.admin("POST /v2/users", &neither.to_string());
    for user in ["north", "south", "both", "neither"] {
        for permission in ["CREATE", "READ", "DELETE"] {
            api.grant(user, "DOCUMENT", permission, "*");
        }
        for (resource, permission) in [
            ("SECRET", "READ"),
            ("SECRET", "REVEAL"),
            ("RESOURCE", "CREATE"),
            ("PROCESS_DEFINITION", "CREATE_PROCESS_INSTANCE"),
            ("PROCESS_DEFINITION", "UPDATE_PROCESS_INSTANCE"),
        ] {
            api.grant(user, resource, permission, "*");
        }
    }
}

fn upload(api: Api, user: &str, id: &str, content: &str) -> (u16, Value) {
    let request = format!("POST /v2/documents?documentId={id}");
    api.send(user, &request, &form("file", &[("a.txt", content)]))
}

#[track_caller]
fn check(api: Api, user: &str, method: &str, id: &str, status: u16) -> Value {
    let answer = api.send(user, &format!("{method} /v2/documents/{id}"), "");
    assert_eq!(answer.0, status, "{}", answer.1);
    answer.1
}

#[test]
fn documents_exist_only_for_the_tenants_of_their_uploader() {
    let (place, api) = secured(Place::without_store(2));
    let _broker = place.start();
    create_users(api);
    let hash = text(&upload(api, "south", "a", "of south").1["contentHash"]);
    let by_hash = format!("a?contentHash={hash}");
    for user in ["north", "neither"] {
        check(api, user, "GET", "a", 404);
        check(api, user, "GET", &by_hash, 404);
        check(api, user, "GET", "a?tenantId=south", 403);
        check(api, user, "DELETE", "a", 404);
    }
    assert_eq!(upload(api, "neither", "a", "lost").0, 403);
    assert_eq!(upload(api, "both", "b", "whose").0, 400);
    assert_eq!(upload(api, "both", "a&tenantId=south", "taken").0, 409);
    assert_eq!(upload(api, "north", "a", "of north").0, 201);
    assert_eq!(check(api, "north", "GET", "a", 200), "of north");
    assert_eq!(check(api, "both", "GET", &by_hash, 200), "of south");
    check(api, "both", "GET", "a", 409);
    check(api, "both", "DELETE", "a", 409);
    check(api, "both", "DELETE", "a?tenantId=north", 204);

    assert_eq!(upload(api, "both", "a&tenantId=north", "of south").0, 201);
    check(api, "north", "DELETE", "a", 204);
    assert_eq!(check(api, "south", "GET", "a", 200), "of south");

    // A default role makes its holders members of the default tenant.
    for user in ["north", "south"] {
        api.admin(&format!("PUT /v2/roles/connectors/users/{user}"), "");
    }
    assert_eq!(upload(api, "south", "c", "of south").0, 201);
    check(api, "north", "GET", "c", 404);
    check(api, "north", "DELETE", "c", 404);
    assert_eq!(check(api, "south", "GET", "c", 200), "of south");
}

#[test]
#[ignore = "needs an earlier build's program: tools/previous-build"]
fn documents_from_level_3_require_their_hash() {
    const MAX_LEVEL: &str = "ZEEBE_BROKER_CLUSTER_MAXFEATURELEVEL";
    let (mut place, api) = secured(Place::without_store(1));
    place.set(MAX_LEVEL, "3");
    let previous = std::env::var("SKEP_PREVIOUS_PROGRAM").unwrap();
    let broker = Running::spawn(place.command(&previous).arg("broker"));
    create_users(api);
    assert_eq!(upload(api, "south", "a&tenantId=south", "old").0, 503);
    let hash = text(&upload(api, "south", "a", "old").1["contentHash"]);
    assert_eq!(broker.stop(), Some(0));

    place.unset(MAX_LEVEL);
    let _broker = place.start();
    await_latest(&place);
    crate::common::cluster::await_ready(&place);
    for id in ["a", "a?contentHash=", "a?contentHash=0"] {
        check(api, "north", "GET", id, 400);
        check(api, "north", "DELETE", id, 400);
    }
    let by_hash = format!("a?contentHash={hash}");
    assert_eq!(check(api, "south", "GET", &by_hash, 200), "old");
    check(api, "south", "DELETE", &by_hash, 204);
}

#[test]
fn restricted_secret_reaches_only_its_tenant() {
    let (mut place, api) = secured(Place::without_store(1));
    place.set("CAMUNDA_SECRETS_STORES_ENV_DEFAULT_PREFIX", "APP_");
    place.set("SKEP_TENANT_north_APP_TOKEN", "s3cret");
    let _broker = place.start();
    create_users(api);
    for (user, query, is_visible) in [
        ("north", "", true),
        ("south", "", false),
        ("south", "?tenantId=north", false),
        ("neither", "", false),
        ("both", "", false),
        ("both", "?tenantId=north", true),
    ] {
        let body = r#"{"references": ["camunda.secrets.TOKEN"]}"#;
        let (_, resolved) = api.send(user, &format!("POST /v2/secrets/resolve{query}"), body);
        assert_eq!(
            resolved.to_string().contains("s3cret"),
            is_visible,
            "{user}{query}"
        );
        let (_, listed) = api.send(user, &format!("POST /v2/secrets/list{query}"), "");
        assert_eq!(
            listed.to_string().contains("TOKEN"),
            is_visible,
            "{user}{query}"
        );
    }

    let input = r#"<zeebe:ioMapping><zeebe:input source="=camunda.secrets.TOKEN" target="token"/></zeebe:ioMapping>"#;
    let model = skep_reference::source("examples/order.bpmn").replace(
        "<zeebe:taskDefinition",
        &format!("{input}<zeebe:taskDefinition"),
    );
    for tenant in ["north", "south"] {
        let resources = form("resources", &[("order.bpmn", &model)]).replace("north", tenant);
        assert_eq!(api.send(tenant, "POST /v2/deployments", &resources).0, 200);
        let start = json!({"processDefinitionId": "order", "tenantId": tenant}).to_string();
        assert_eq!(
            api.send(tenant, "POST /v2/process-instances", &start).0,
            200
        );
    }
    let wanted = json!({"type": "payment", "timeout": 600_000, "maxJobsToActivate": 9, "tenantIds": ["north", "south"]});
    let (_, answer) = api.send("both", "POST /v2/jobs/activation", &wanted.to_string());
    let [job] = &answer["jobs"].as_array().unwrap()[..] else {
        panic!("{answer}");
    };
    assert_eq!(
        [&job["tenantId"], &job["variables"]["token"]],
        ["north", "s3cret"]
    );
}
