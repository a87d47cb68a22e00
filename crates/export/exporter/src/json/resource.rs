//! Deployed files that are neither processes, nor decisions, nor forms.

use skep_protocol::values::{Resource, ResourceMetadata};

use super::writer::Object;

pub(super) fn metadata(object: &mut Object<'_>, value: &ResourceMetadata) {
    object
        .text("resourceId", &value.resource_id)
        .optional("version", value.version)
        .optional("resourceKey", value.resource_key)
        .text("resourceName", &value.resource_name)
        .bytes("checksum", &value.checksum)
        .boolean("duplicate", value.duplicate)
        .optional("deploymentKey", value.deployment_key)
        .text("versionTag", &value.version_tag)
        .tenant();
}

pub(super) fn resource(object: &mut Object<'_>, value: &Resource) {
    object
        .text("resourceId", &value.resource_id)
        .optional("version", value.version)
        .optional("resourceKey", value.resource_key)
        .text("resourceName", &value.resource_name)
        .bytes("checksum", &value.checksum)
        .bytes("resource", &value.resource)
        .text("resourceProp", &String::from_utf8_lossy(&value.resource))
        .boolean("duplicate", false)
        .optional("deploymentKey", value.deployment_key)
        .text("versionTag", &value.version_tag)
        .tenant();
}
