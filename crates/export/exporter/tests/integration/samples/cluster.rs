//! Values from outside of process instances.

use skep_protocol::values::*;
use skep_protocol::*;

use super::text;

pub fn all() -> Vec<(Intent, RecordValue)> {
    let place = SecretPlace {
        name: text("TOKEN"),
        path: text("/login/token"),
    };
    let variable = ClusterVariable {
        name: text("shop"),
        value: text(r#"{"login":{"token":"camunda.secrets.TOKEN"}}"#),
        tenant_id: text("<default>"),
        metadata: text(r#"{"owner":"sales"}"#),
        kind: ClusterVariableKind::SecretReference.into(),
        secret_references: vec![place.clone()],
        variable_key: 9,
    };
    let expression = Expression {
        expression: text("=a + b"),
        variables: text(r#"{"a":1}"#),
        scope_key: 3,
        result: text("[1,null]"),
        warnings: vec![text("No variable found with name 'b'")],
        referenced_secrets: vec![text("TOKEN")],
    };
    let missing = SecretReference {
        name: text("TOKEN"),
        path: text("/login/token"),
    };
    let job = Job {
        secret_references: vec![place],
        is_user_task_migration: true,
        ..super::instances::job()
    };
    let document = StoredDocument {
        document_id: text("contract"),
        upload_id: text("01a3"),
        content_hash: text("af13"),
        size: 6,
        ..StoredDocument::default()
    };
    vec![
        (ClusterVariableIntent::Created.into(), variable.into()),
        (ExpressionIntent::Evaluated.into(), expression.into()),
        (
            SecretReferenceIntent::ResolutionFailed.into(),
            missing.into(),
        ),
        (JobIntent::Created.into(), job.into()),
        (DocumentIntent::Created.into(), document.into()),
    ]
}
