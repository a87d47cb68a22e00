//! Deployed files for job workers: reads their ids at deployment, and tells workers their keys.

use serde::Deserialize;
use skep_bpmn::model::LinkedResource;
use skep_protocol::{Key, Tenant, names, values};

use crate::behaviours::bindings::{self, Bound};
use crate::behaviours::expressions;
use crate::behaviours::incidents::{Step, Stop};
use crate::instances::ElementInstance;
use crate::json::{ObjectBuilder, string};
use crate::processing::Processing;

/// The header with the files of a job. Its value is a list as JSON text.
pub(crate) const HEADER: &str = "linkedResources";

/// What the engine needs to know of a file.
#[derive(Debug, Default, Deserialize)]
pub(crate) struct ResourceHead {
    #[serde(default)]
    pub id: String,
    #[serde(default, rename = "versionTag")]
    pub version_tag: Option<String>,
}

impl ResourceHead {
    /// Reads a script for robots, which says its id; other files are called by their names.
    pub fn read(resource: &values::DeploymentResource) -> Result<ResourceHead, String> {
        let name = &resource.resource_name;
        let head = match name.to_ascii_lowercase().ends_with(".rpa") {
            false => ResourceHead {
                id: name.clone(),
                version_tag: None,
            },
            true => ResourceHead::of_script(&resource.resource)?,
        };
        if head.id.trim().is_empty() {
            return Err("Expected the resource id to be present, but none given. Give the script a JSON field 'id'".to_owned());
        }
        let tag = head.version_tag.as_deref().unwrap_or_default();
        names::check("resource id", &head.id)
            .and_then(|()| names::check("version tag", tag))
            .map_err(|error| error.to_string())?;
        Ok(head)
    }

    fn of_script(content: &[u8]) -> Result<ResourceHead, String> {
        // A list would be accepted as the fields in their order.
        if !content.trim_ascii_start().starts_with(b"{") {
            return Err("Expected a script as a JSON object, but it is none".to_owned());
        }
        serde_json::from_slice(content).map_err(|error| {
            format!("Expected a script as a JSON object, but it cannot be parsed: {error}")
        })
    }
}

/// The value of the header for an element's job.
pub(crate) fn header(
    p: &mut Processing,
    instance: &ElementInstance,
    links: &[LinkedResource],
) -> Step<String> {
    let mut found = Vec::with_capacity(links.len());
    for link in links {
        let id = expressions::name(p, instance.key, "resource id", &link.resource_id)?;
        let key = match bindings::find(p, instance, Bound::Resource, &id, &link.binding) {
            Err(Stop::Incident(_)) if &*link.resource_type == "form" => {
                bindings::find(p, instance, Bound::Form, &id, &link.binding)?
            }
            found => found?,
        };
        let mut object = ObjectBuilder::new();
        object.entry("resourceKey", &string(&key.to_string()));
        object.entry("resourceType", &string(&link.resource_type));
        object.entry("linkName", &string(&link.link_name));
        found.push(object.finish());
    }
    Ok(format!("[{}]", found.join(",")))
}

/// The RESOURCE CREATED record for a file of a deployment.
pub(crate) fn of_metadata(
    tenant: &Tenant,
    deployment: Key,
    metadata: &values::ResourceMetadata,
) -> values::Resource {
    values::Resource {
        resource_id: metadata.resource_id.clone(),
        version: metadata.version,
        resource_key: metadata.resource_key,
        resource_name: metadata.resource_name.clone(),
        checksum: metadata.checksum.clone(),
        resource: Vec::new(),
        deployment_key: deployment.0,
        tenant: tenant.stored().to_owned(),
        version_tag: metadata.version_tag.clone(),
    }
}
