//! Variables that all processes can read: creates, changes, deletes and gets single ones.

use axum::http::StatusCode;
use serde_json::Value;
use skep_gateway::commands::cluster_variables;
use skep_gateway::limits::{
    METADATA_ENTRIES_MAX, METADATA_KEY_CHARS_MAX, METADATA_VALUE_CHARS_MAX,
};
use skep_protocol::ClusterVariableIntent as Intent;
use skep_protocol::access::{Permission, ResourceType};
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::{ClusterVariable, ClusterVariableKind};
use skep_query::{Condition, Entity};

use crate::asked::{Asked, Json};
use crate::problem::Problem;
use crate::shape::{Document, answers, requests};

requests! {
    /// A cluster variable to create.
    ClusterVariableToCreate {
        name: String,
        /// Any JSON but null.
        value: Document,
        /// Texts and numbers by name, which are no part of the value.
        metadata: Document,
        /// `JSON`, or `SECRET_REFERENCE` if the value has references to secrets.
        kind: Option<String>,
    }
    /// What becomes of a cluster variable.
    ClusterVariableToUpdate {
        /// Any JSON but null.
        value: Document,
        /// Texts and numbers by name; stays as it is if it is absent.
        metadata: Document,
    }
}

answers! {
    /// A cluster variable.
    ClusterVariableResult {
        name: String,
        /// The value as JSON text.
        value: String,
        /// `GLOBAL` or `TENANT`.
        scope: &'static str,
        tenant_id: Option<String>,
        kind: &'static str,
        metadata: Document,
    }
}

impl From<ClusterVariable> for ClusterVariableResult {
    fn from(variable: ClusterVariable) -> ClusterVariableResult {
        let kind = variable.kind().name();
        let tenant_id = Some(variable.tenant_id).filter(|tenant| !tenant.is_empty());
        ClusterVariableResult {
            name: variable.name,
            value: variable.value,
            scope: match tenant_id {
                Some(_) => "TENANT",
                None => "GLOBAL",
            },
            tenant_id,
            kind,
            metadata: Document::of(variable.metadata),
        }
    }
}

type Answered = Result<Json<ClusterVariableResult>, Problem>;

/// Where the path of a request leads: the tenant, or nothing for the cluster, and the name behind
/// it.
fn place(asked: &Asked) -> Result<(String, String), Problem> {
    let of_tenant = asked.route.contains("{tenantId}");
    if !of_tenant {
        return Ok((String::new(), asked.parameter(0).to_owned()));
    }
    let tenant = asked.tenant(Some(asked.parameter(0)))?;
    Ok((tenant.id().to_owned(), asked.parameter(1).to_owned()))
}

/// Creates a variable.
pub async fn create(asked: Asked, sent: ClusterVariableToCreate) -> Answered {
    let (tenant_id, _) = place(&asked)?;
    if sent.name.is_empty() {
        return Err(Problem::invalid_argument("No name provided."));
    }
    let kind = match sent.kind.as_deref().map(str::to_ascii_uppercase).as_deref() {
        None | Some("JSON") => ClusterVariableKind::Json,
        Some("SECRET_REFERENCE") => ClusterVariableKind::SecretReference,
        Some(other) => {
            return Err(Problem::invalid_argument(format!(
                "Expected the kind JSON or SECRET_REFERENCE, but found '{other}'"
            )));
        }
    };
    let variable = ClusterVariable {
        name: sent.name,
        tenant_id,
        value: value_of(&sent.value)?,
        metadata: metadata_of(&sent.metadata)?,
        kind: kind.into(),
        ..ClusterVariable::default()
    };
    change(&asked, Intent::Create, variable).await.map(Json)
}

/// Changes the value of a variable.
pub async fn update(asked: Asked, sent: ClusterVariableToUpdate) -> Answered {
    let (tenant_id, name) = place(&asked)?;
    let variable = ClusterVariable {
        name,
        tenant_id,
        value: value_of(&sent.value)?,
        metadata: metadata_of(&sent.metadata)?,
        ..ClusterVariable::default()
    };
    change(&asked, Intent::Update, variable).await.map(Json)
}

/// Deletes a variable.
pub async fn delete(asked: Asked, (): ()) -> Result<(), Problem> {
    let (tenant_id, name) = place(&asked)?;
    let variable = ClusterVariable {
        name,
        tenant_id,
        ..ClusterVariable::default()
    };
    change(&asked, Intent::Delete, variable).await.map(|_| ())
}

async fn change(
    asked: &Asked,
    intent: Intent,
    variable: ClusterVariable,
) -> Result<ClusterVariableResult, Problem> {
    let terms = match variable.tenant_id.as_str() {
        "" => asked.terms(),
        id => asked.terms().in_tenant(asked.enter_tenant(Some(id))?),
    };
    let changed = cluster_variables::change(&asked.gateway, intent, variable, terms);
    Ok(changed.await?.into())
}

/// Gets a variable with its whole value.
pub async fn get(asked: Asked, (): ()) -> Result<String, Problem> {
    let (tenant_id, name) = place(&asked)?;
    asked
        .caller
        .require(ResourceType::ClusterVariable, Permission::Read, &name)?;
    let of_name = Condition::is("name", name.as_str());
    let of_tenant = match tenant_id.as_str() {
        "" => Condition::is("scope", "GLOBAL"),
        tenant => Condition::is("tenantId", tenant),
    };
    let condition = Condition::All(vec![of_name, of_tenant]);
    let entity = Entity::ClusterVariable;
    let indexes = asked.indexes();
    let found = indexes.first(DEPLOYMENT_PARTITION, entity, condition, &[]);
    found.await?.ok_or_else(|| {
        let detail = format!("There is no cluster variable '{name}' at this path");
        Problem::new(StatusCode::NOT_FOUND, "NOT_FOUND", detail)
    })
}

fn value_of(sent: &Document) -> Result<String, Problem> {
    let value = sent.text();
    match value.is_empty() {
        true => Err(Problem::invalid_argument("No value provided.")),
        false => Ok(value),
    }
}

/// Metadata as a JSON object; empty text if there is none.
fn metadata_of(sent: &Document) -> Result<String, Problem> {
    let text = sent.text();
    if text.is_empty() {
        return Ok(text);
    }
    let wrong = |what: String| {
        let detail = format!("Expected metadata with texts and numbers, but {what}");
        Err(Problem::invalid_argument(detail))
    };
    let Ok(Value::Object(entries)) = serde_json::from_str::<Value>(&text) else {
        return wrong("it is no object".to_owned());
    };
    if entries.len() > METADATA_ENTRIES_MAX {
        return wrong(format!("there are more than {METADATA_ENTRIES_MAX}"));
    }
    for (key, value) in &entries {
        let is_long = match value {
            Value::String(text) => text.chars().count() > METADATA_VALUE_CHARS_MAX,
            Value::Number(_) => false,
            _ => return wrong(format!("'{key}' is neither")),
        };
        if is_long || key.chars().count() > METADATA_KEY_CHARS_MAX {
            return wrong(format!(
                "a name has more than {METADATA_KEY_CHARS_MAX} characters, or a text more than {METADATA_VALUE_CHARS_MAX}"
            ));
        }
    }
    Ok(Value::Object(entries).to_string())
}
