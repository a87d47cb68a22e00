//! Models with rare syntax, an early namespace or a large size.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::{Command, DeploymentIntent, Key, Position, values};

use super::evaluate::Evaluator;
use crate::processors::deployment;

fn refusal(name: &str, xml: &str) -> Option<String> {
    let (mut evaluator, mut content) = (Evaluator::new(1, 1), Default::default());
    let mut p = evaluator.begin(&mut content, 0, Position(1));
    let value = values::Deployment {
        resources: vec![values::DeploymentResource {
            resource_name: name.to_owned(),
            resource: xml.into(),
        }],
        is_readable: true,
        ..Default::default()
    };
    deployment::process(
        &mut p,
        &Command::new(Key::NONE, DeploymentIntent::Create, value),
    )
    .unwrap();
    p.outcome
        .records
        .iter()
        .find_map(|record| Some(record.rejection.as_ref()?.reason.clone()))
}

fn decision(schema: &str, text: &str) -> String {
    format!(
        r#"<definitions xmlns="http://www.omg.org/spec/DMN/20151101/{schema}.xsd" id="g" name="g"><decision id="d" name="d"><literalExpression><text>{text}</text></literalExpression></decision></definitions>"#
    )
}

#[test]
fn extended_models_are_deployed() {
    let process = |source| {
        ProcessBuilder::new("p")
            .start()
            .service_task("task", "work")
            .input(source, "x")
            .end()
            .xml()
    };
    let timer = ProcessBuilder::new("p")
        .start()
        .date_catch("wait", "2030-01-01T10:00:00@GMT+07:00")
        .end()
        .xml();
    for (name, xml) in [
        ("p.bpmn", process("={200: 1}")),
        ("p.bpmn", timer),
        ("d.dmn", decision("dmn", "every + 1")),
        ("d.dmn", decision("dmn11", "1")),
        ("d.dmn", decision("dmn", "1") + &" ".repeat(2 << 20)),
    ] {
        assert_eq!(refusal(name, &xml), None);
    }
}
