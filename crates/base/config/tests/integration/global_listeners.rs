//! Listeners of all user tasks, from the file and from the environment.

#![allow(clippy::unwrap_used, reason = "these are tests, helpers included")]

use skep_config::{BrokerConfig, GlobalListenerConfig, Source};

fn listeners(yaml: &str, variables: &[(&str, &str)]) -> Result<Vec<GlobalListenerConfig>, String> {
    let environment = variables
        .iter()
        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    let source = Source::new("application.yaml", yaml, environment).unwrap();
    assert_eq!(source.warnings(), [""; 0]);
    let config = BrokerConfig::from_source(&source).map_err(|error| error.to_string());
    config.map(|config| config.global_listeners)
}

fn in_file(fields: &str) -> String {
    format!("camunda.cluster.global-listeners.user-task: [{{{fields}}}]")
}

#[test]
fn listeners_are_read_as_a_list_and_one_by_one() {
    let expected = GlobalListenerConfig {
        id: "audit".to_owned(),
        job_type: "audit-task".to_owned(),
        event_types: vec!["creating".to_owned(), "completing".to_owned()],
        retries: 5,
        after_non_global: true,
        priority: 50,
    };
    let file = "
camunda:
  cluster:
    global-listeners:
      user-task:
        - id: audit
          type: audit-task
          event-types: [creating, COMPLETING, creating]
          retries: 5
          after-non-global: true
";
    assert_eq!(
        listeners(file, &[]).unwrap(),
        std::slice::from_ref(&expected)
    );
    for list in [
        "CAMUNDA_CLUSTER_GLOBALLISTENERS_USERTASK",
        "CAMUNDA_CLUSTER_GLOBAL_LISTENERS_USER_TASK",
    ] {
        let variables = [
            ("_0_ID", "audit"),
            ("_0_TYPE", "audit-task"),
            ("_0_EVENT_TYPES_0", "creating"),
            ("_0_EVENT_TYPES_1", "completing"),
            ("_0_RETRIES", "5"),
            ("_0_AFTERNONGLOBAL", "true"),
        ];
        let variables = variables.map(|(name, value)| (format!("{list}{name}"), value));
        let variables = variables
            .each_ref()
            .map(|(name, value)| (name.as_str(), *value));
        assert_eq!(
            listeners("", &variables).unwrap(),
            std::slice::from_ref(&expected)
        );
    }
    assert_eq!(listeners("", &[]).unwrap(), []);
}

#[test]
fn a_listener_that_cannot_run_is_refused() {
    for (fields, named) in [
        ("type: t, eventTypes: all", "no id"),
        ("id: a, eventTypes: all", "no type"),
        ("id: a, type: t", "no eventTypes"),
        ("id: a, type: t, eventTypes: [never]", "event type 'never'"),
        ("id: a, type: t, eventTypes: all, retries: 0", "retries '0'"),
        (
            "id: a, type: t, eventTypes: all, priority: 101",
            "priority '101'",
        ),
        ("id: a, type: t, eventTypes: all, kind: x", "'kind'"),
    ] {
        let refused = listeners(&in_file(fields), &[]).unwrap_err();
        assert!(refused.contains(named), "{refused}");
        assert!(refused.contains("CAMUNDA_CLUSTER_GLOBALLISTENERS_USERTASK"));
    }
    let twice = "id: a, type: t, eventTypes: all}, {id: a, type: u, eventTypes: all";
    let refused = listeners(&in_file(twice), &[]).unwrap_err();
    assert!(refused.contains("which another one has"), "{refused}");
}
