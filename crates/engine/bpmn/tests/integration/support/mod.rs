//! Short notation for processes, and the problems that are reported for them.

use skep_bpmn::{Reason, parse_new};

pub const MESSAGES: &str = "<b:message id='m' name='m'><b:extensionElements>\
    <z:subscription correlationKey='=k'/></b:extensionElements></b:message>\
    <b:message id='unkeyed' name='n'/><b:message id='unnamed'/>\
    <b:message id='fixed' name='f'><b:extensionElements><z:subscription correlationKey='k'/>\
    </b:extensionElements></b:message><b:signal id='sig' name='s'/><b:signal id='nosig'/>\
    <b:error id='e' errorCode='E'/><b:error id='nocode'/><b:error id='computed' errorCode='=x'/>\
    <b:escalation id='esc' escalationCode='C'/>";

pub fn document(definitions: &str, process: &str) -> String {
    format!(
        "<b:definitions xmlns:b='http://www.omg.org/spec/BPMN/20100524/MODEL' \
         xmlns:z='http://camunda.org/schema/zeebe/1.0' id='all'>{definitions}\
         <b:process id='p' isExecutable='true'>{process}</b:process></b:definitions>"
    )
}

/// The problems of a new deployment, each as `place: message`.
pub fn problems(definitions: &str, process: &str) -> Vec<String> {
    match parse_new("test.bpmn", document(definitions, process).as_bytes()) {
        Ok(_) => Vec::new(),
        Err(rejection) => match rejection.reason {
            Reason::Invalid(problems) => problems
                .into_iter()
                .map(|problem| format!("{}: {}", problem.element, problem.message))
                .collect(),
            Reason::Unreadable(text) => panic!("unreadable: {text}"),
        },
    }
}

#[track_caller]
pub fn check(definitions: &str, process: &str, expected: &[&str]) {
    let found = problems(definitions, process);
    for text in expected {
        assert!(
            found.iter().any(|problem| problem.starts_with(text)),
            "no '{text}' in {found:#?}"
        );
    }
    assert_eq!(found.len(), expected.len(), "{found:#?}");
}
