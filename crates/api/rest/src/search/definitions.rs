//! Contents of deployed resources, and forms.

use axum::http::StatusCode;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_query::{Condition, Entity};

use super::ask::not_found;
use super::{Answered, Call, Reply};
use crate::problem::Problem;

/// The XML of a deployed file.
pub async fn xml(call: &Call, entity: Entity, key: i64) -> Answered {
    let row = call.indexes.known(entity, key, &["resource"]).await?;
    let xml = row.text("resource").filter(|xml| !xml.is_empty());
    Ok(xml.map_or(Reply::Nothing, |xml| Reply::Xml(xml.to_owned())))
}

/// Gets the XML of a process definition.
pub async fn get_process_definition_xml(call: Call) -> Answered {
    xml(&call, Entity::ProcessDefinition, call.key()?).await
}

/// Gets the form of a process definition's start event.
pub async fn get_start_form(call: Call) -> Answered {
    let definition = call
        .indexes
        .known(Entity::ProcessDefinition, call.key()?, &["startFormId"])
        .await?;
    let Some(id) = definition.text("startFormId").filter(|id| !id.is_empty()) else {
        return Ok(Reply::Nothing);
    };
    let tenant = definition.text("tenantId").unwrap_or_default();
    let latest = Condition::All(vec![
        Condition::is("formId", id),
        Condition::is("tenantId", tenant),
        Condition::is("isLatestVersion", 1),
    ]);
    let call = call.of_tenants();
    let form = call
        .indexes
        .first(DEPLOYMENT_PARTITION, Entity::Form, latest, &[]);
    let form = form.await?;
    form.map(Reply::Json)
        .ok_or_else(|| not_found(Entity::Form, id))
}

/// Gets the form of a user task.
pub async fn get_user_task_form(call: Call) -> Answered {
    let task = call
        .indexes
        .known(Entity::UserTask, call.key()?, &[])
        .await?;
    let Some(key) = task.key("formKey").filter(|key| *key > 0) else {
        return Ok(Reply::Nothing);
    };
    let form = call
        .indexes
        .of_tenants()
        .row(Entity::Form, key, &[])
        .await?;
    form.map(Reply::Json)
        .ok_or_else(|| not_found(Entity::Form, key))
}

/// Gets the content of a deployed script for robots, which is JSON.
pub async fn get_resource_content(call: Call) -> Answered {
    let content = content(&call).await?;
    let text = String::from_utf8(content).ok();
    let is_json = |text: &String| serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok();
    text.filter(is_json).map(Reply::Json).ok_or_else(|| {
        let detail =
            "The resource is not JSON. Ask for its content at the same path with '/binary'.";
        Problem::of_http(StatusCode::NOT_ACCEPTABLE, detail)
    })
}

/// Gets the content of a deployed file.
pub async fn get_resource_bytes(call: Call) -> Answered {
    content(&call).await.map(Reply::Bytes)
}

/// The bytes of a file. The index has each of them as a character.
async fn content(call: &Call) -> Result<Vec<u8>, Problem> {
    let row = call
        .indexes
        .known(Entity::Resource, call.key()?, &["content"])
        .await?;
    let content = row.text("content").unwrap_or_default().chars();
    Ok(content.map(|byte| byte as u32 as u8).collect())
}
