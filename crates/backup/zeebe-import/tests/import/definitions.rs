//! Versions, decisions, forms and tenants.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::{Command, DeploymentIntent, Key, RecordValue, Tenant, values};

use crate::harness::{ON_1, Skep, process, start, task, with_task};

const FORM: &str = r#"{"id":"form"}"#;

/// The graph `graph` with the decision `rate`, which is a literal.
fn decision(result: u32) -> String {
    format!(
        r#"<definitions xmlns="https://www.omg.org/spec/DMN/20191111/MODEL/" id="graph" name="graph"
        namespace="test"><decision id="rate" name="rate"><variable name="rate"/>
        <literalExpression><text>{result}</text></literalExpression></decision></definitions>"#
    )
}

/// Deploys a resource, and returns the key and version of its process, decision or form.
fn deploy(skep: &mut Skep, name: &str, content: &str) -> (i64, i32) {
    let resource = values::DeploymentResource {
        resource_name: name.to_owned(),
        resource: content.into(),
    };
    let deployment = values::Deployment {
        resources: vec![resource],
        is_readable: true,
        ..Default::default()
    };
    let command = Command::new(Key::NONE, DeploymentIntent::Create, deployment);
    let RecordValue::Deployment(answer) = skep.ask(1, command).unwrap().value else {
        panic!("a deployment answers");
    };
    match (
        &answer.processes[..],
        &answer.decisions[..],
        &answer.forms[..],
    ) {
        ([it], [], []) => (it.process_definition_key, it.version),
        ([], [it], []) => (it.decision_key, it.version),
        ([], [], [it]) => (it.form_key, it.version),
        _ => panic!("unexpected answer {answer:?}"),
    }
}

scenarios! {
    imported_and_later_versions_have_zeebes_order in 1..=8, |z| {
        let choice = |begin: ProcessBuilder, last: &str| {
            let first = begin.exclusive_gateway("choice").condition("=true").end_at("first");
            first.move_to("choice").condition("=true").end_at(last)
        };
        let instance = start(z, &choice(with_task(), "last"));
        let (_, job) = task(z, instance, "task");
        move |skep: &mut Skep| {
            skep.complete(job, "{}");
            deploy(skep, "p.bpmn", &choice(process(), "later").xml());
            skep.create(2, "p", "{}");
            assert_eq!(["first", "last", "later"].map(|end| skep.completed(end)), [0, 1, 1]);
        }
    }

    only_a_changed_process_gets_a_new_version in 1..=8, |z| {
        let old = start(z, &with_task().end_at("old"));
        let (_, job) = task(z, old, "task");
        let xml = process().end().xml();
        let latest = z.deploy("p", &xml);
        move |skep: &mut Skep| {
            assert_eq!(skep.create(2, "p", "{}"), latest.key);
            assert_eq!(deploy(skep, "p.bpmn", &xml), (latest.key, 2));
            let (key, version) = deploy(skep, "p.bpmn", &process().end_at("new").xml());
            assert!(key > latest.key && version == 3);
            assert_eq!(skep.create(2, "p", "{}"), key);
            skep.complete(job, "{}");
            assert_eq!(skep.completed("old"), 1);
        }
    }

    number_of_a_deleted_version_is_not_assigned_again in 3..=8, |z| {
        let kept = z.deploy("p", &process().end().xml());
        let deleted = z.deploy("p", &with_task().end().xml());
        z.delete(deleted);
        move |skep: &mut Skep| {
            assert_eq!(skep.create(2, "p", "{}"), kept.key);
            assert_eq!(deploy(skep, "p.bpmn", &process().end_at("new").xml()).1, 3);
        }
    }

    latest_decision_is_evaluated_and_keeps_its_version in 1..=8, |z| {
        z.deploy_decision("graph", "rate", &decision(1));
        let latest = z.deploy_decision("graph", "rate", &decision(2));
        let call = r#"<zeebe:calledDecision decisionId="rate" resultVariable="rate"/>"#;
        let root = start(
            z,
            &with_task()
                .element("businessRuleTask", "decide", "")
                .extension(call)
                .end(),
        );
        let (_, job) = task(z, root, "task");
        move |skep: &mut Skep| {
            skep.complete(job, "{}");
            assert_eq!(skep.variable(root, "rate"), "2");
            assert_eq!(deploy(skep, "graph.dmn", &decision(2)), (latest, 2));
            assert_eq!(deploy(skep, "graph.dmn", &decision(3)).1, 3);
        }
    }

    only_a_changed_form_gets_a_new_version in 3..=8, |z| {
        let form = z.deploy_form("form", FORM);
        move |skep: &mut Skep| {
            assert_eq!(deploy(skep, "form.form", FORM), (form, 1));
            assert_eq!(
                deploy(skep, "form.form", r#"{"id":"form","components":[]}"#).1,
                2
            );
        }
    }

    tenants_keep_their_jobs_and_messages_apart in 3..=8, |z| {
        let model = with_task()
            .end()
            .message_boundary("stop", "task", "stop", "=key")
            .end();
        let jobs = ["<default>", "acme"].map(|tenant| {
            z.tenant = tenant;
            let root = start(z, &model);
            let (element, job) = task(z, root, "task");
            z.subscribe(element, "stop", ON_1, true);
            job
        });
        z.publish("other", ON_1, "id", "{}");
        move |skep: &mut Skep| {
            assert_eq!(skep.work("task", "{}").0, jobs[0]);
            skep.publish("stop", ON_1, "{}");
            skep.try_publish("other", ON_1, "id", "{}").unwrap();
            assert_eq!(skep.completed("stop"), 0);
            skep.tenant = Tenant::parse("acme").unwrap();
            skep.try_publish("other", ON_1, "id", "{}").unwrap_err();
            skep.publish("stop", ON_1, "{}");
            assert_eq!(skep.completed("stop"), 1);
        }
    }
}
