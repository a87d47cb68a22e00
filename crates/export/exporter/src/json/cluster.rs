//! Values from outside of process instances.

use skep_protocol::Key;
use skep_protocol::values::{ClusterVariable, Expression, SecretPlace, SecretReference};

use super::writer::Object;

/// The only store of secrets.
const STORE: &str = "default";

pub(super) fn variable(object: &mut Object<'_>, value: &ClusterVariable) {
    let scope = match value.tenant_id.is_empty() {
        true => "GLOBAL",
        false => "TENANT",
    };
    object
        .variable(&value.name, &value.value)
        .text("scope", scope)
        .text("tenantId", &value.tenant_id)
        .document("metadata", &value.metadata)
        .text("kind", value.kind().name())
        .objects("secretReferences", &value.secret_references, secret);
}

/// A secret with its place in a document.
pub(super) fn secret(object: &mut Object<'_>, value: &SecretPlace) {
    object
        .text("storeId", STORE)
        .text("secretReference", &value.name)
        .text("path", &value.path);
}

pub(super) fn expression(object: &mut Object<'_>, value: &Expression) {
    let secrets = value.referenced_secrets.iter();
    // A command has none yet.
    let result = match value.result.as_str() {
        "" => "null",
        result => result,
    };
    object
        .text("expression", &value.expression)
        .document("resultValue", result)
        .texts("warnings", &value.warnings)
        .optional("scopeKey", value.scope_key)
        .variables(&value.variables)
        .objects("referencedSecrets", secrets, |object, name| {
            object.text("storeId", STORE).text("secretReference", name);
        })
        .tenant();
}

pub(super) fn reference(object: &mut Object<'_>, value: &SecretReference, job: Key) {
    object
        .text("storeId", STORE)
        .text("secretReference", &value.name)
        .text("resolutionState", "NOT_FOUND")
        .numbers("jobKeys", [job.0]);
}
