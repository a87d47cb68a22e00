//! Deployed files for workers: their versions, and the header that names them.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::values::{self, IncidentErrorType};
use skep_protocol::{Key, RecordValue, ResourceIntent};

use crate::harness::Harness;
use crate::helpers::{delete, values_of};

const SCRIPT: &str = r#"{"id":"robot","versionTag":"v1","script":"go"}"#;

fn linking(attributes: &str) -> String {
    let links = format!(
        r#"<zeebe:linkedResources><zeebe:linkedResource resourceId="robot" resourceType="RPA" linkName="main" {attributes}/></zeebe:linkedResources>"#
    );
    ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .extension(&links)
        .header("own", "1")
        .end()
        .xml()
}

fn deployed(harness: &mut Harness, resources: &[(&str, &str)]) -> values::Deployment {
    match harness.deploy_resources(resources).unwrap().value {
        RecordValue::Deployment(deployment) => deployment,
        other => panic!("unexpected answer {other:?}"),
    }
}

/// The header of the next job.
fn header(harness: &mut Harness) -> serde_json::Value {
    harness.create("p", "{}");
    let (job, value) = harness.activate("work", 1)[0].clone();
    harness.complete(job, "{}").unwrap();
    let headers: serde_json::Value = serde_json::from_str(&value.custom_headers).unwrap();
    assert_eq!(headers["own"], "1");
    serde_json::from_str(headers["linkedResources"].as_str().unwrap()).unwrap()
}

#[test]
fn files_have_versions_and_are_recognised() {
    let mut harness = Harness::new();
    let files = [("a.rpa", SCRIPT), ("picture.png", "\u{1}\u{2}")];
    let first = deployed(&mut harness, &files).plain_resources;
    assert_eq!(
        (&*first[0].resource_id, &*first[0].version_tag),
        ("robot", "v1")
    );
    assert_eq!(first[1].resource_id, "picture.png");
    let again = deployed(&mut harness, &files).plain_resources;
    assert!(again[0].duplicate && again[0].resource_key == first[0].resource_key);
    let changed = deployed(&mut harness, &[("a.rpa", r#"{"id":"robot"}"#)]).plain_resources;
    assert_eq!(changed[0].version, 2);
    let created: Vec<values::Resource> = values_of(&harness, ResourceIntent::Created);
    assert_eq!(created.len(), 3);
    assert_eq!(created[1].resource, [1, 2]);
    let refused = harness.deploy_resources(&[("b.rpa", "{}")]).unwrap_err();
    assert!(refused.reason.contains("'b.rpa'"), "{}", refused.reason);
}

#[test]
fn worker_gets_the_keys_of_linked_resources() {
    let mut harness = Harness::new();
    let with_process = [
        ("a.rpa", SCRIPT),
        ("p.bpmn", &linking(r#"bindingType="deployment""#)),
    ];
    let bound = deployed(&mut harness, &with_process).plain_resources[0].resource_key;
    let newer =
        deployed(&mut harness, &[("a.rpa", r#"{"id":"robot"}"#)]).plain_resources[0].resource_key;
    let expected = |key: i64| serde_json::json!([{"resourceKey": key.to_string(), "resourceType": "RPA", "linkName": "main"}]);
    assert_eq!(header(&mut harness), expected(bound));
    harness.deploy(&linking(""));
    assert_eq!(header(&mut harness), expected(newer));
    harness.deploy(&linking(r#"bindingType="versionTag" versionTag="v1""#));
    assert_eq!(header(&mut harness), expected(bound));
    delete(&mut harness, Key(newer)).unwrap();
    harness.deploy(&linking(""));
    assert_eq!(header(&mut harness), expected(bound));
    harness.assert_clean();
}

#[test]
fn missing_linked_resource_is_an_incident() {
    let mut harness = Harness::with(&linking(""));
    harness.create("p", "{}");
    let (incident, value) = harness.incidents()[0].clone();
    assert_eq!(value.error_type(), IncidentErrorType::ResourceNotFound);
    assert!(harness.activate("work", 1).is_empty());
    deployed(&mut harness, &[("a.rpa", SCRIPT)]);
    harness.resolve(incident).unwrap();
    harness.work("work", "{}");
    harness.assert_clean();
}
