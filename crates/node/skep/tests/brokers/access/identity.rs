//! The routes of identity, the initial setup, and the initialization over a restart.

use serde_json::{Value, json};

use super::{ANONYMOUS, Api, PASSWORD, eventually, secured, text};
use crate::common::Place;

fn column(page: &Value, field: &str) -> Vec<String> {
    let items = page["items"].as_array().unwrap();
    items.iter().map(|item| text(&item[field])).collect()
}

#[test]
fn setup_works_once_and_exports_no_password() {
    let (mut place, exports) = (Place::without_store(1), tempfile::tempdir().unwrap());
    place.set("CAMUNDA_SECURITY_AUTHENTICATION_METHOD", "basic");
    for (name, value) in [
        ("CLASSNAME", "JsonLinesExporter"),
        ("ARGS_DIRECTORY", exports.path().to_str().unwrap()),
        ("ARGS_FLUSHINTERVAL", "100ms"),
        ("ARGS_VALUETYPES", "USER,IDENTITY"),
    ] {
        place.set(&format!("ZEEBE_BROKER_EXPORTERS_FILE_{name}"), value);
    }
    let api = Api(place.serve_rest());
    let _broker = place.start();
    let body = json!({"username": "admin", "password": PASSWORD}).to_string();
    let set_up = || api.send(ANONYMOUS, "POST /v2/setup/user", &body).0;
    assert_eq!(
        eventually("setup", || Some(set_up()).filter(|&it| it != 503)),
        201
    );
    assert_eq!(
        api.admin("GET /v2/authentication/me", "")["roles"],
        json!(["admin"])
    );
    let users = api.admin("POST /v2/users/search", "");
    assert_eq!(
        users["items"],
        json!([{"username": "admin", "name": null, "email": null}])
    );
    api.admin("DELETE /v2/users/admin", "");
    assert_eq!(api.send("admin", "GET /v2/topology", "").0, 401);
    assert_eq!(set_up(), 403);

    let exported = eventually("export", || {
        let grep = place
            .command("grep")
            .args(["-rh", ""])
            .arg(exports.path())
            .output();
        String::from_utf8(grep.unwrap().stdout)
            .ok()
            .filter(|it| it.contains("DELETED"))
    });
    assert!(exported.contains("SET_UP"), "{exported}");
    assert!(!exported.contains("argon2") && !exported.contains(PASSWORD));
}

#[test]
fn identity_is_searched_explained_and_kept_over_a_restart() {
    let (mut place, api) = secured(Place::without_store(2));
    let broker = place.start();
    api.create_south();
    api.create_user("ann", "north");
    searches_are_filtered_and_paged(api);

    api.admin("PUT /v2/groups/b/users/ann", "");
    api.admin("PUT /v2/roles/connectors/groups/b", "");
    let roles = api.admin("POST /v2/groups/b/roles/search", "");
    assert_eq!(column(&roles, "roleId"), ["connectors"]);
    let explain = |owner, tenant| {
        let body = json!({"ownerId": owner, "resourceType": "MESSAGE", "permissionType": "CREATE", "tenantId": tenant});
        api.send(
            "ann",
            "POST /v2/authorizations/explanation",
            &body.to_string(),
        )
    };
    let chain = json!([{"type": "USER", "id": "ann"}, {"type": "GROUP", "id": "b"}, {"type": "ROLE", "id": "connectors"}]);
    assert_eq!(explain("ann", "north").1["grants"][0]["chain"], chain);
    assert_eq!(explain("ann", "south").1["allowed"], false);
    assert_eq!(explain("admin", "north").0, 403);

    for (request, body, status) in [
        ("POST /v2/users", r#"{"username": "bob"}"#, 400),
        ("POST /v2/roles", r#"{"roleId": "a b", "name": "A"}"#, 400),
        (
            "POST /v2/users/search",
            r#"{"filter": {"password": "x"}}"#,
            400,
        ),
        ("DELETE /v2/roles/admin", "", 409),
        ("PUT /v2/roles/admin/users/bob", "", 404),
        ("PUT /v2/groups/b/users/ann", "", 409),
    ] {
        assert_eq!(api.send("admin", request, body).0, status, "{request}");
    }

    api.admin("DELETE /v2/tenants/north/users/admin", "");
    broker.kill();
    place.set("CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD", "edited");
    let mut broker = place.start();
    broker.line("membership of user 'admin' in tenant 'north' was deleted");
    broker.line("skep identity user update admin --set-password");
    let members = api.admin("POST /v2/tenants/north/users/search", "");
    assert_eq!(column(&members, "username"), ["ann"]);
    assert_eq!(explain("ann", "north").1["allowed"], true);
}

fn searches_are_filtered_and_paged(api: Api) {
    let create = |id| {
        api.admin(
            "POST /v2/groups",
            &json!({"groupId": id, "name": "G"}).to_string(),
        )
    };
    let search = |user, body: Value| {
        api.send(user, "POST /v2/groups/search", &body.to_string())
            .1
    };
    for id in ["b", "c", "d"] {
        create(id);
    }
    let first = search(
        "admin",
        json!({"filter": {"$or": []}, "page": {"limit": 1}}),
    );
    create("a");
    let rest = search(
        "admin",
        json!({"page": {"after": first["page"]["endCursor"]}}),
    );
    assert_eq!(column(&rest, "groupId"), ["c", "d"]);
    let either = json!({"filter": {"$or": [{"groupId": "a"}, {"groupId": {"$like": "d*"}}]}});
    assert_eq!(column(&search("admin", either), "groupId"), ["a", "d"]);
    api.grant("ann", "GROUP", "READ", "c");
    let visible = search("ann", json!({"page": {"limit": 1}}));
    assert_eq!(column(&visible, "groupId"), ["c"]);
    assert_eq!(visible["page"]["totalItems"], 1);
}
