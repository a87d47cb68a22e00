//! Reads forms when they are deployed.

use std::fmt::Display;

use serde::Deserialize;
use skep_bpmn::Kind;
use skep_protocol::{Key, Tenant, names, values};

/// The fields that the engine needs. Only applications that show the form need the rest.
#[derive(Debug, Deserialize)]
pub(crate) struct FormHead {
    #[serde(default)]
    id: Option<String>,
    /// Version tag for bindings.
    #[serde(default, rename = "versionTag")]
    pub version_tag: Option<String>,
}

impl FormHead {
    /// Id of the form.
    pub fn id(&self) -> &str {
        self.id.as_deref().unwrap_or_default()
    }

    /// Reads a form, or returns what is wrong with it.
    pub fn parse(content: &[u8]) -> Result<FormHead, String> {
        let text = skep_bpmn::text(content).map_err(|error| error.to_string())?;
        match Kind::of(&text) {
            // A list would be accepted as the fields in their order.
            Kind::Json if text.trim_start().starts_with('{') => {}
            Kind::Json => return Err(not_a_form("it is a list")),
            other => return Err(not_a_form(format_args!("it is {other}"))),
        }
        let head: FormHead = serde_json::from_str(&text)
            .map_err(|error| not_a_form(format_args!("it cannot be parsed: {error}")))?;
        match &head.id {
            None => Err("Expected the form id to be present, but none given. Give the form a JSON field 'id'".to_owned()),
            Some(id) if id.trim().is_empty() => {
                Err("Expected the form id to be filled, but it is blank. Give the form a JSON field 'id'".to_owned())
            }
            Some(id) => {
                let tag = head.version_tag.as_deref().unwrap_or_default();
                let checked = names::check("form id", id)
                    .and_then(|()| names::check("version tag", tag));
                checked.map(|()| head).map_err(|error| error.to_string())
            }
        }
    }
}

fn not_a_form(what: impl Display) -> String {
    format!("Expected a form as a JSON object, but {what}")
}

/// The FORM CREATED record for a form of a deployment.
pub(crate) fn of_metadata(
    tenant: &Tenant,
    deployment: Key,
    metadata: &values::FormMetadata,
) -> values::Form {
    values::Form {
        form_id: metadata.form_id.clone(),
        version: metadata.version,
        form_key: metadata.form_key,
        resource_name: metadata.resource_name.clone(),
        checksum: metadata.checksum.clone(),
        resource: Vec::new(),
        deployment_key: deployment.0,
        tenant: tenant.stored().to_owned(),
        version_tag: metadata.version_tag.clone(),
    }
}
