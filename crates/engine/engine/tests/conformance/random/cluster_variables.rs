//! The cluster variables that random processes read: a number, and a reference to a secret.

use proptest::prelude::*;
use skep_protocol::values::{ClusterVariable, ClusterVariableKind};
use skep_protocol::{ClusterVariableIntent as Intent, Command, Key, RejectionType};

use crate::harness::Harness;

/// Their names, with their kinds and the values that they may have.
const VARIABLES: [(&str, ClusterVariableKind, [&str; 2]); 2] = [
    ("level", ClusterVariableKind::Json, ["0", "1"]),
    (
        "login",
        ClusterVariableKind::SecretReference,
        [
            r#"{"password":"camunda.secrets.OLD"}"#,
            r#"{"password":"camunda.secrets.NEW"}"#,
        ],
    ),
];

/// The cluster, and its only tenant.
const TENANTS: [&str; 2] = ["", "<default>"];

/// A change of one of them: to one of its values, or its deletion.
#[derive(Debug, Clone, Copy)]
pub struct Change {
    name: usize,
    tenant: usize,
    value: Option<usize>,
}

/// Any change.
pub fn change() -> impl Strategy<Value = Change> {
    let value = prop::option::weighted(0.7, 0..2usize);
    (0..2usize, 0..2usize, value).prop_map(|(name, tenant, value)| Change {
        name,
        tenant,
        value,
    })
}

/// Makes a change.
pub fn apply(harness: &mut Harness, change: Change) {
    let (name, kind, values) = VARIABLES[change.name];
    let variable = ClusterVariable {
        name: name.to_owned(),
        tenant_id: TENANTS[change.tenant].to_owned(),
        value: change.value.map_or("", |value| values[value]).to_owned(),
        kind: kind.into(),
        ..ClusterVariable::default()
    };
    let mut ask = |intent| harness.ask(Command::new(Key::NONE, intent, variable.clone()));
    if change.value.is_none() {
        if let Err(rejection) = ask(Intent::Delete) {
            assert_eq!(rejection.rejection_type, RejectionType::NotFound);
        }
        return;
    }
    if let Err(rejection) = ask(Intent::Create) {
        assert_eq!(rejection.rejection_type, RejectionType::AlreadyExists);
        ask(Intent::Update).unwrap();
    }
}

/// Gives all of them their last value, or deletes them.
pub fn apply_to_all(harness: &mut Harness, exist: bool) {
    let value = exist.then_some(1);
    for name in 0..VARIABLES.len() {
        for tenant in 0..TENANTS.len() {
            apply(
                harness,
                Change {
                    name,
                    tenant,
                    value,
                },
            );
        }
    }
}
