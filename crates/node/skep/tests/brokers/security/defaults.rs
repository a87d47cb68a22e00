//! What is closed unless a setting opens it: ports, the management API, files and exported values.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use super::management::{LOCAL, OPERATOR, expect, management};
use crate::common::cluster::Cluster;
use crate::common::orders::deploy;
use crate::common::restorable::files_below;
use crate::common::{Place, Running, SKEP};

#[test]
fn cluster_that_loopback_would_split_does_not_start() {
    let mut place = Cluster::new(2, 1, 1).places.remove(0);
    place.unset("ZEEBE_BROKER_NETWORK_HOST");
    place.set("ZEEBE_BROKER_NETWORK_ADVERTISEDHOST", "broker-0");
    let (code, text) = place.fails(&["broker"]);
    assert!(
        code == 2 && text.contains("ZEEBE_BROKER_NETWORK_HOST"),
        "{text}"
    );
    assert!(!place.data().exists());
}

#[test]
fn wide_rest_port_bypasses_neither_host_check_nor_management() {
    let mut place = Place::new(1);
    let rest = ("127.0.0.1", place.serve_rest());
    place.set("SERVER_ADDRESS", "0.0.0.0");
    place.unset("MANAGEMENT_SERVER_ADDRESS");
    let mut broker = place.start();
    assert!(
        broker
            .line("listening: management API")
            .contains("127.0.0.1")
    );
    expect(
        rest,
        &[
            ("GET /v2/topology", "host: page.example", 403),
            ("GET /v2/backups/runtime", LOCAL, 200),
            ("DELETE /v2/backups/runtime/1", LOCAL, 403),
        ],
    );
}

#[test]
fn sign_in_without_authorizations_guards_management() {
    let mut place = Place::new(1);
    let below = "ZEEBE_BROKER_GATEWAY_SECURITY_AUTHENTICATION";
    place.set(&format!("{below}_MODE"), "BASIC");
    place.set(&format!("{below}_BASIC_USERS"), "admin:sesame");
    let _broker = place.start();
    expect(
        management(&place),
        &[
            ("DELETE /actuator/backupRuntime/1", LOCAL, 401),
            ("GET /actuator/backups", LOCAL, 401),
            ("GET /actuator/backups", OPERATOR, 200),
            ("GET /actuator/health/liveness", LOCAL, 200),
            ("GET /metrics", LOCAL, 200),
        ],
    );
    place.set("SKEP_MANAGEMENT_USERNAME", "admin");
    place.set("SKEP_MANAGEMENT_PASSWORD", "sesame");
    place.skep(&["backup", "take", "--wait"]);
}

fn is_open(path: &Path) -> bool {
    // A running broker deletes files.
    fs::metadata(path).is_ok_and(|it| it.permissions().mode() & 0o007 != 0)
}

#[test]
fn files_are_closed_to_others_and_lack_hidden_values() {
    let mut place = Place::new(1);
    place.set("ZEEBE_BROKER_INDEX_HIDDENVARIABLES", "card*");
    for id in ["HIDING", "REVEALING"] {
        let set = |name| format!("ZEEBE_BROKER_EXPORTERS_{id}_{name}");
        place.set(&set("CLASSNAME"), "JsonLinesExporter");
        place.set(&set("ARGS_DIRECTORY"), id);
    }
    place.set(
        "ZEEBE_BROKER_EXPORTERS_REVEALING_ARGS_REVEALHIDDENVARIABLES",
        "true",
    );
    let root = place.directory.path();
    let existing = ["data", "backups", "HIDING/partition-1"].map(|name| root.join(name));
    for directory in &existing {
        fs::create_dir_all(directory).unwrap();
        fs::set_permissions(directory, Permissions::from_mode(0o755)).unwrap();
    }
    let _broker =
        Running::spawn(
            place
                .command("sh")
                .args(["-c", "umask 0; exec \"$0\" broker", SKEP]),
        );
    deploy(&place);
    let variables = r#"{"cardNumber": "s3cret", "item": "honey"}"#;
    place.skep(&["start", "order", "--variables", variables]);
    place.skep(&["work", "payment", "--max", "1"]);
    place.skep(&["backup", "take", "--wait"]);
    let exported = |id: &str| {
        let end = std::time::Instant::now() + crate::common::TIMEOUT;
        loop {
            let files = files_below(&root.join(id));
            let text = String::from_iter(files.iter().flat_map(fs::read_to_string));
            if text.contains(r#""valueType":"JOB","intent":"COMPLETED""#) {
                return text;
            }
            assert!(std::time::Instant::now() < end, "{text}");
            std::thread::sleep(crate::common::PAUSE);
        }
    };
    let hiding = exported("HIDING");
    assert!(
        hiding.contains("honey") && !hiding.contains("s3cret"),
        "{hiding}"
    );
    assert!(exported("REVEALING").contains("s3cret"));
    for path in files_below(root).iter().chain(&existing) {
        assert!(!is_open(path), "{path:?}");
    }
}
