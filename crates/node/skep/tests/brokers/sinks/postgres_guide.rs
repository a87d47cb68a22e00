//! What `docs/guides/postgresql.md` promises, with a real broker.

use std::fs;

use serde_json::json;

use super::Postgres;
use crate::common::{Place, repository};

const MODEL: &str = r#"<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL"
  xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" id="shop" targetNamespace="shop">
  <process id="price" isExecutable="true">
    <startEvent id="asked"/>
    <sequenceFlow id="a" sourceRef="asked" targetRef="fee"/>
    <businessRuleTask id="fee"><extensionElements>
      <zeebe:calledDecision decisionId="fee" resultVariable="fee"/>
    </extensionElements></businessRuleTask>
  </process>
  <process id="review" isExecutable="true">
    <startEvent id="ordered"/>
    <sequenceFlow id="b" sourceRef="ordered" targetRef="approve"/>
    <userTask id="approve"><extensionElements>
      <zeebe:userTask/><zeebe:assignmentDefinition candidateGroups="sales"/>
    </extensionElements></userTask>
    <sequenceFlow id="c" sourceRef="ordered" targetRef="ship"/>
    <serviceTask id="ship"><extensionElements>
      <zeebe:taskDefinition type="=missing"/>
    </extensionElements></serviceTask>
  </process>
</definitions>"#;

#[test]
#[ignore = "needs PostgreSQL"]
fn the_example_queries_find_rows_and_secrets_stay_hidden() {
    let postgres = Postgres::start();
    let mut place = Place::without_store(2);
    place.serve_rest();
    postgres.configure(&mut place);
    place.set("ZEEBE_BROKER_INDEX_HIDDENVARIABLES", "iban");
    let mut broker = place.start();
    let directory = tempfile::tempdir().unwrap();
    let model = directory.path().join("shop.bpmn");
    fs::write(&model, MODEL).unwrap();
    let rules = repository().join("testdata/corpus/dmn_versions/rules.dmn");
    place.skep(&["deploy", model.to_str().unwrap(), rules.to_str().unwrap()]);
    let order = json!({"order": {"country": "NZ", "total": 75}, "iban": "NZ12", "note": "a\0b"});
    place.insist(&["start", "price", "--variables", r#"{"n": 6}"#]);
    place.insist(&["start", "review", "--variables", &order.to_string()]);

    let guide = fs::read_to_string(repository().join("docs/guides/postgresql.md")).unwrap();
    let blocks = guide.split("```sql\n").skip(1);
    let queries = Vec::from_iter(blocks.map(|block| block.split_once("```").unwrap().0));
    let expected = [
        "<default>|price|",
        "price|fee|",
        "|ACTIVE|75",
        "review|ship|EXTRACT_VALUE_ERROR|1",
        "sales|1|",
    ];
    assert_eq!(queries.len(), expected.len());
    for (query, expected) in queries.into_iter().zip(expected) {
        super::eventually(|| match postgres.try_sql(query)? {
            found if found.contains(expected) => Ok(()),
            found => Err(format!("{query}: {found}")),
        });
    }
    postgres.await_sql(
        "SELECT value, is_reduced FROM skep.variable WHERE name IN ('iban', 'note') ORDER BY name",
        "\"***\"|f\n\"a\u{fffd}b\"|t",
    );
    broker.line("of skep.variable was reduced");
    postgres.await_sql(
        "SELECT name, result, evaluated_inputs #>> '{0,inputValue}' FROM skep.decision_instance \
         JOIN skep.decision_definition USING (decision_definition_key)",
        "fee|1|6",
    );

    postgres.sql("DROP SCHEMA skep CASCADE");
    postgres.await_sql("SELECT count(*) FROM skep.process_instance", "2");
}
