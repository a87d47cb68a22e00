//! Secrets for connectors, which evaluate expressions themselves.

use std::collections::BTreeSet;

use axum::http::StatusCode;
use skep_gateway::limits::SECRETS_RESOLVED_AT_ONCE_MAX;
use skep_gateway::secrets::NoSecret;
use skep_protocol::Tenant;
use skep_protocol::access::{Permission, ResourceType};

use crate::asked::{Asked, Json};
use crate::problem::Problem;
use crate::shape::{answers, requests};

/// What a reference begins with.
const REFERENCE: &str = "camunda.secrets.";

requests! {
    /// References whose values are wanted.
    SecretsToResolve {
        /// At most 20, such as `camunda.secrets.TOKEN`.
        references: Option<Vec<Option<String>>>,
    }
}

answers! {
    /// Values of secrets, and references without one.
    ResolvedSecrets {
        resolved: Vec<ResolvedSecret>,
        errors: Vec<SecretError>,
    }
    /// The value of a secret.
    ResolvedSecret { reference: String, value: String }
    /// Why a reference has no value.
    SecretError {
        reference: String,
        /// ACCESS_DENIED, NOT_FOUND, INVALID_REFERENCE or UNREADABLE.
        code: &'static str,
        message: &'static str,
    }
    /// References to all secrets.
    ListedSecrets { references: Vec<String> }
}

/// Gets the values of secrets.
pub async fn resolve(
    asked: Asked,
    sent: SecretsToResolve,
) -> Result<Json<ResolvedSecrets>, Problem> {
    let references = sent
        .references
        .ok_or_else(|| Problem::invalid_argument("No references provided."))?;
    if references.len() > SECRETS_RESOLVED_AT_ONCE_MAX {
        return Err(Problem::invalid_argument(format!(
            "Expected at most {SECRETS_RESOLVED_AT_ONCE_MAX} references, but found {}",
            references.len()
        )));
    }
    let references: Option<BTreeSet<String>> = references.into_iter().collect();
    let references = references
        .ok_or_else(|| Problem::invalid_argument("Expected references, but one of them is null"))?;
    let name_of = |reference: &String| {
        let name = reference.strip_prefix(REFERENCE)?;
        skep_gateway::secrets::is_referable(name).then(|| name.to_owned())
    };
    let (references, denied): (Vec<_>, Vec<_>) = references
        .into_iter()
        .partition(|reference| may(&asked, Permission::Reveal, reference));
    let denied = denied.into_iter().map(|reference| SecretError {
        reference,
        code: "ACCESS_DENIED",
        message: "Expected the permission 'REVEAL' on resource type 'SECRET' for '*' or this reference, but the caller does not have it",
    });
    let names = references.iter().filter_map(name_of).collect();
    let tenant = tenant(&asked)?;
    let values = asked
        .gateway
        .config
        .secrets
        .read(tenant.as_deref(), names)
        .await;
    let mut answer = ResolvedSecrets {
        resolved: Vec::new(),
        errors: denied.collect(),
    };
    for reference in references {
        let found = name_of(&reference).and_then(|name| values.get(&name));
        let error = match found {
            Some(Ok(value)) => {
                let value = value.reveal().to_owned();
                answer.resolved.push(ResolvedSecret { reference, value });
                continue;
            }
            Some(Err(error)) => *error,
            None => NoSecret::Invalid,
        };
        let (code, message) = match error {
            NoSecret::NotFound if tenant.is_none() => (
                "NOT_FOUND",
                "There is no shared secret with this name. For a tenant's secret, add the query parameter tenantId",
            ),
            NoSecret::NotFound => ("NOT_FOUND", "There is no secret with this name"),
            NoSecret::Invalid => (
                "INVALID_REFERENCE",
                "Expected 'camunda.secrets.' and a name of letters, digits, '_' and '-'",
            ),
            NoSecret::Unreadable => ("UNREADABLE", "The secret can't be read from its store"),
        };
        answer.errors.push(SecretError {
            reference,
            code,
            message,
        });
    }
    Ok(Json(answer))
}

/// The tenant whose secrets a request reads besides the shared ones. A caller with several must
/// name it: a shared connector runtime would otherwise give one tenant's secret to another's job.
fn tenant(asked: &Asked) -> Result<Option<String>, Problem> {
    let tenants = (asked.caller).selected_tenants("a secret request", asked.query("tenantId"))?;
    Ok(match tenants.as_deref() {
        None => Some(Tenant::DEFAULT_ID.to_owned()),
        Some([only]) => Some(only.clone()),
        Some(_) => None,
    })
}

fn may(asked: &Asked, permission: Permission, reference: &str) -> bool {
    let required = asked
        .caller
        .require(ResourceType::Secret, permission, reference);
    required.is_ok()
}

/// Lists the references to the secrets that the caller may read.
pub async fn list(asked: Asked, (): ()) -> Result<Json<ListedSecrets>, Problem> {
    let tenant = tenant(&asked)?;
    let names = asked.gateway.config.secrets.names(tenant.as_deref()).await;
    let names = names.map_err(|error| {
        let detail = format!("The store of secrets can't be read: {}", error.kind());
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "UNAVAILABLE", detail)
    })?;
    let references = names.iter().map(|name| format!("{REFERENCE}{name}"));
    let references = references.filter(|reference| may(&asked, Permission::Read, reference));
    Ok(Json(ListedSecrets {
        references: references.collect(),
    }))
}
