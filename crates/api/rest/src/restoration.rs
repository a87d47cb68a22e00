//! Ended process instances that come back from a backup.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde_json::Value;
use skep_gateway::commands::restoration;
use skep_protocol::Tenant;
use skep_protocol::access::{IdSet, Permission};

use crate::asked::{Answer, Asked, Json};
use crate::dry_runs::{CommandPreview, DRY_RUN, is_wanted, preview};
use crate::older::Older;
use crate::problem::Problem;
use crate::restoration_client::check_version;
use crate::restoration_inputs::{INPUT_VERSION, Input};
use crate::shape::{Key, Schemas, Shape, answers, requests};

requests! {
    /// An ended instance, as it was at a moment of the past.
    Restoration {
        /// What `skep restore instances` has taken out of a backup, as Base64.
        content: String,
        /// The format version that the content requires; 1 by default.
        content_version: Option<u32>,
        /// The tenant of the instance; `<default>` if it is omitted.
        tenant_id: Option<String>,
        /// A number above 0 that all resulting records carry.
        operation_reference: Option<i64>,
    }
}

answers! {
    /// What an ended instance has become.
    RestoredInstance {
        /// The instance that continues its work.
        process_instance_key: Key,
        /// The ended one.
        former_process_instance_key: Key,
        process_definition_id: String,
        process_definition_version: i32,
        process_definition_key: Key,
    }
}

/// The instance that is back, or what would come back.
pub enum Restored {
    Back(Box<RestoredInstance>),
    Tried(Box<CommandPreview>),
    /// A document or message was accepted.
    Input,
}

impl Answer for Restored {
    fn describe(schemas: &mut Schemas) -> (u16, Option<(&'static str, Value)>) {
        CommandPreview::schema(schemas);
        Json::<RestoredInstance>::describe(schemas)
    }

    fn respond(self, older: Option<Older>) -> Response {
        match self {
            Restored::Input => StatusCode::NO_CONTENT.into_response(),
            Restored::Back(instance) => Json(*instance).respond(older),
            Restored::Tried(preview) => Json(*preview).respond(older),
        }
    }
}

/// Brings an instance back.
pub async fn bring_back(asked: Asked, sent: Restoration) -> Result<Restored, Problem> {
    let tenant = asked.tenant(sent.tenant_id.as_deref().or(Some(Tenant::DEFAULT_ID)))?;
    let terms = asked.referred(sent.operation_reference)?.in_tenant(tenant);
    let past = BASE64_STANDARD.decode(&sent.content).ok();
    let Some(past) = past.filter(|past| !past.is_empty()) else {
        let detail = "Expected the content of a process instance as Base64. 'skep restore instances' takes it out of a backup";
        return Err(Problem::invalid_argument(detail));
    };
    if sent.content_version == Some(INPUT_VERSION) {
        let input = Input::decode(&past)?;
        if let Some(created) = input.resource_type() {
            asked
                .caller
                .require(created, Permission::Create, IdSet::WILDCARD)?;
        }
        let is_dry_run = is_wanted(&asked.query, &[DRY_RUN])?;
        input
            .submit(&asked.gateway, &asked.documents, terms, is_dry_run)
            .await?;
        return Ok(Restored::Input);
    }
    check_version(sent.content_version.unwrap_or(1))?;
    let key = asked.key()?;
    let command = restoration::restoration_of(key, past);
    if is_wanted(&asked.query, &[DRY_RUN])? {
        let preview = preview(&asked, command, terms).await?;
        return Ok(Restored::Tried(Box::new(preview)));
    }
    let created = restoration::bring_back(&asked.gateway, command, terms).await?;
    Ok(Restored::Back(Box::new(RestoredInstance {
        process_instance_key: Key(created.process_instance_key),
        former_process_instance_key: Key(key),
        process_definition_id: created.bpmn_process_id,
        process_definition_version: created.version,
        process_definition_key: Key(created.process_definition_key),
    })))
}
