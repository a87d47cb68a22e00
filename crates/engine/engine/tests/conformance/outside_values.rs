//! Values from outside of process instances: cluster variables, the engine's own names in
//! expressions, and references to secrets.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::values::{
    self, ClusterVariable, ClusterVariableKind, IncidentErrorType, JobBatch, SecretPlace,
    SecretReference,
};
use skep_protocol::{
    ClusterVariableIntent, Command, ExpressionIntent, JobBatchIntent, Key, RecordValue,
    RejectionType, ResponseResult, SecretReferenceIntent,
};

use crate::harness::Harness;
use crate::helpers::{created, refusal};

fn change(
    harness: &mut Harness,
    intent: ClusterVariableIntent,
    (tenant, name, value): (&str, &str, &str),
) -> ResponseResult {
    let variable = ClusterVariable {
        name: name.to_owned(),
        value: value.to_owned(),
        tenant_id: tenant.to_owned(),
        ..ClusterVariable::default()
    };
    harness.ask(Command::new(Key::NONE, intent, variable))
}

fn set(harness: &mut Harness, tenant: &str, name: &str, value: &str) {
    let created = change(
        harness,
        ClusterVariableIntent::Create,
        (tenant, name, value),
    );
    created.unwrap();
}

fn evaluate(
    harness: &mut Harness,
    expression: &str,
    variables: &str,
    scope: Key,
) -> Result<values::Expression, (RejectionType, String)> {
    let asked = values::Expression {
        expression: expression.to_owned(),
        variables: variables.to_owned(),
        scope_key: scope.0,
        ..values::Expression::default()
    };
    let answer = harness.ask(Command::new(Key::NONE, ExpressionIntent::Evaluate, asked));
    match answer {
        Ok(event) => match event.value {
            RecordValue::Expression(evaluated) => Ok(evaluated),
            other => panic!("unexpected answer {other:?}"),
        },
        Err(rejection) => Err((rejection.rejection_type, rejection.reason)),
    }
}

fn result(harness: &mut Harness, expression: &str) -> String {
    evaluate(harness, expression, "", Key(0)).unwrap().result
}

#[test]
fn a_cluster_variable_is_created_changed_and_deleted() {
    let mut harness = Harness::new();
    set(&mut harness, "", "town", r#""Linz""#);
    assert_eq!(result(&mut harness, "=camunda.vars.env.town"), r#""Linz""#);
    let update = |value| ("", "town", value);
    let intent = ClusterVariableIntent::Update;
    change(&mut harness, intent, update(r#"{"a": [1, 2]}"#)).unwrap();
    assert_eq!(result(&mut harness, "=camunda.vars.env.town.a[2]"), "2");
    change(&mut harness, ClusterVariableIntent::Delete, update("")).unwrap();
    assert_eq!(result(&mut harness, "=camunda.vars.env.town"), "null");
    harness.assert_clean();
}

#[test]
fn a_change_that_does_not_fit_is_refused() {
    let mut harness = Harness::new();
    set(&mut harness, "", "a", "1");
    let long = format!("\"{}\"", "x".repeat(256 << 10));
    for (intent, name, value, expected) in [
        (
            ClusterVariableIntent::Create,
            "a",
            "2",
            RejectionType::AlreadyExists,
        ),
        (
            ClusterVariableIntent::Update,
            "b",
            "2",
            RejectionType::NotFound,
        ),
        (
            ClusterVariableIntent::Delete,
            "b",
            "",
            RejectionType::NotFound,
        ),
        (
            ClusterVariableIntent::Create,
            "b c",
            "2",
            RejectionType::InvalidArgument,
        ),
        (
            ClusterVariableIntent::Create,
            "",
            "2",
            RejectionType::InvalidArgument,
        ),
        (
            ClusterVariableIntent::Create,
            "b",
            "{",
            RejectionType::InvalidArgument,
        ),
        (
            ClusterVariableIntent::Update,
            "a",
            &long,
            RejectionType::InvalidArgument,
        ),
    ] {
        let refused = refusal(change(&mut harness, intent, ("", name, value)));
        assert_eq!(refused.0, expected, "{name}: {}", refused.1);
    }
    assert_eq!(result(&mut harness, "=camunda.vars.env.a"), "1");
}

#[test]
fn the_value_of_the_tenant_comes_before_that_of_the_cluster() {
    let mut harness = Harness::new();
    set(&mut harness, "", "a", r#"{"x": 1, "y": 1}"#);
    set(&mut harness, "", "b", "1");
    set(&mut harness, "<default>", "a", r#"{"x": 2}"#);
    for (expression, expected) in [
        ("=camunda.vars.env.a.x", "2"),
        // Whole values, which are not merged.
        ("=camunda.vars.env.a.y", "null"),
        ("=camunda.vars.cluster.a.y", "1"),
        ("=camunda.vars.tenant.a.x", "2"),
        ("=camunda.vars.tenant.b", "null"),
        ("=camunda.vars.env.b", "1"),
        ("=camunda.vars.env", r#"{"a":{"x":2},"b":1}"#),
        ("=camunda.vars.env.nothing", "null"),
        ("=camunda.vars.elsewhere.a", "null"),
    ] {
        assert_eq!(result(&mut harness, expression), expected, "{expression}");
    }
}

#[test]
fn names_of_the_engine_are_read_unless_a_variable_hides_them() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "t")
        .input("=camunda.processInstance.key", "key")
        .input("=camunda.vars.env.town", "town")
        .end();
    let (mut harness, instance) = created(&process, "{}");
    let job = harness.activate("t", 1).remove(0);
    let expected = format!(r#"{{"key":{},"town":null}}"#, instance.0);
    assert_eq!(job.1.variables, expected);
    harness.complete(job.0, "{}").unwrap();
    harness.create("p", r#"{"camunda": {"vars": {"env": {"town": "x"}}}}"#);
    let (_, job) = harness.activate("t", 1).remove(0);
    assert!(
        job.variables.contains(r#""key":null,"town":"x""#),
        "{}",
        job.variables
    );
}

#[test]
fn an_expression_is_evaluated_with_the_variables_of_a_scope() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "t")
        .input("=a + 1", "b")
        .end();
    let (mut harness, instance) = created(&process, r#"{"a": 1}"#);
    let task = harness.key_of("task");
    let mut value = |expression, variables, scope| {
        evaluate(&mut harness, expression, variables, scope).map(|one| one.result)
    };
    assert_eq!(value("=[a, b]", "", task).unwrap(), "[1,2]");
    assert_eq!(value("=[a, b]", "", instance).unwrap(), "[1,null]");
    assert_eq!(value("=[a, b]", r#"{"a": 9}"#, task).unwrap(), "[9,2]");
    assert_eq!(value("a + b", "", Key(0)).unwrap(), r#""a + b""#);
    let key = format!("={} = camunda.processInstance.key", instance.0);
    assert_eq!(value(&key, "", task).unwrap(), "true");
    assert_eq!(
        value("=a", "", Key(7)).unwrap_err().0,
        RejectionType::NotFound
    );
    for (expression, variables) in [("=a +", ""), ("=a", "[]"), ("=assert(a, false)", "")] {
        let (refused, reason) = value(expression, variables, task).unwrap_err();
        assert_eq!(refused, RejectionType::InvalidArgument, "{reason}");
    }
    let evaluated = evaluate(&mut harness, "=camunda.secrets.A + x", "", Key(0)).unwrap();
    assert_eq!(evaluated.referenced_secrets, ["A"]);
    assert_eq!(evaluated.warnings.len(), 2);
}

/// Activates jobs as a gateway that puts in secrets.
fn activate_with_secrets(harness: &mut Harness) -> Vec<(Key, values::Job)> {
    let batch = JobBatch {
        job_type: "t".to_owned(),
        timeout: 60_000,
        max_jobs_to_activate: 10,
        fills_secrets: true,
        ..JobBatch::default()
    };
    let answer = harness.ask(Command::new(Key::NONE, JobBatchIntent::Activate, batch));
    let RecordValue::JobBatch(batch) = answer.unwrap().value else {
        panic!("jobs are the answer");
    };
    let jobs = batch.jobs.into_iter();
    jobs.map(|one| (Key(one.key), one.job.unwrap())).collect()
}

fn place(name: &str, path: &str) -> SecretPlace {
    SecretPlace {
        name: name.to_owned(),
        path: path.to_owned(),
    }
}

#[test]
fn a_job_says_where_its_secrets_belong() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "t")
        .input(r#"={key: "Bearer " + camunda.secrets.A, n: a}"#, "login")
        .input("=camunda.vars.env.config.inner", "config")
        .input("=camunda.vars.env.plain", "plain")
        .end();
    let mut harness = Harness::with(&process.xml());
    let config = ClusterVariable {
        name: "config".to_owned(),
        value: r#"{"inner": {"token": "camunda.secrets.B-1"}, "other": "camunda.secrets.C"}"#
            .to_owned(),
        kind: ClusterVariableKind::SecretReference.into(),
        ..ClusterVariable::default()
    };
    let create = ClusterVariableIntent::Create;
    harness
        .ask(Command::new(Key::NONE, create, config))
        .unwrap();
    set(&mut harness, "", "plain", r#""camunda.secrets.D""#);
    harness.create("p", r#"{"a": "camunda.secrets.E"}"#);
    let (job, value) = activate_with_secrets(&mut harness).remove(0);
    assert_eq!(
        value.secret_references,
        [place("A", "/login/key"), place("B-1", "/config/token")]
    );
    assert!(value.variables.contains(r#""Bearer camunda.secrets.A""#));
    harness.complete(job, "{}").unwrap();
}

#[test]
fn a_job_without_its_secret_waits_for_somebody_to_mend_it() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "t")
        .input("=camunda.secrets.A", "a")
        .end();
    let (mut harness, _) = created(&process, "{}");
    let (job, _) = activate_with_secrets(&mut harness).remove(0);
    let missing = SecretReference {
        name: "A".to_owned(),
        path: String::new(),
    };
    let fail = Command::new(job, SecretReferenceIntent::ResolutionFail, missing);
    harness.ask(fail.clone()).unwrap();
    let (incident, value) = harness.incidents()[0].clone();
    assert_eq!(value.error_type(), IncidentErrorType::SecretResolutionError);
    assert_eq!(value.job_key, job.0);
    assert!(activate_with_secrets(&mut harness).is_empty());
    assert_eq!(refusal(harness.ask(fail)).0, RejectionType::InvalidState);
    harness.resolve(incident).unwrap();
    let (again, _) = activate_with_secrets(&mut harness).remove(0);
    assert_eq!(again, job);
    harness.complete(job, "{}").unwrap();
    harness.assert_clean();
}

#[test]
fn only_inputs_of_jobs_have_references_to_secrets() {
    let process = ProcessBuilder::new("p")
        .start()
        .element("intermediateThrowEvent", "none", "")
        .input("=camunda.secrets.A", "a")
        .output("=[a, camunda.secrets.A]", "b")
        .service_task("task", "t")
        .end();
    let (harness, instance) = created(&process, "{}");
    assert_eq!(harness.variables(instance), ["b=[null,null]"]);
}
