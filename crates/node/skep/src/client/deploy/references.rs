//! Finds the forms, decisions and processes that models refer to, but that are not deployed. An
//! instance would get an incident there.

use std::collections::BTreeMap;
use std::fmt;

use serde_json::json;
use skep_gateway::proto;
use tokio::time::{Instant, timeout_at};

use crate::addressing::Target;
use crate::client::{DeployArguments, hints};
use crate::rest::Api;
use crate::text;

const ZEEBE: &str = "http://camunda.org/schema/zeebe/1.0";

/// The kinds of definitions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    Process,
    Decision,
    DecisionRequirements,
    Form,
}

/// Something that can be deployed.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Definition {
    pub kind: Kind,
    pub id: String,
}

impl fmt::Display for Definition {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match self.kind {
            Kind::Process => "process",
            Kind::Decision => "decision",
            Kind::DecisionRequirements => "decision requirements",
            Kind::Form => "form",
        };
        write!(formatter, "{kind} {}", text::line(&self.id))
    }
}

/// A warning for each definition that the resources need, and that is not among `defined`.
pub async fn missing(
    target: &Target,
    arguments: &DeployArguments,
    resources: &[proto::Resource],
    defined: &[Definition],
) -> Vec<String> {
    let mut needed = BTreeMap::new();
    for resource in resources {
        for (definition, element) in references(&resource.content).unwrap_or_default() {
            if !defined.contains(&definition) {
                let place = text::line(&format!("element {element} of {}", resource.name));
                needed.entry(definition).or_insert(place);
            }
        }
    }
    if needed.is_empty() {
        return Vec::new();
    }
    let deadline = Instant::now() + hints::TIMEOUT;
    let api = timeout_at(deadline, hints::connect(target)).await;
    let (api, mut warnings) = (api.ok().flatten(), Vec::new());
    for (definition, place) in needed {
        let found = async { is_deployed(api.as_ref()?, &definition, &arguments.tenant.id).await };
        let verdict = match timeout_at(deadline, found).await.ok().flatten() {
            Some(true) => continue,
            Some(false) => "was not found. Deploy it before an instance gets there",
            None => {
                "is not among these files. Whether it is deployed could not be looked up; see --rest"
            }
        };
        warnings.push(format!("{place} needs {definition}, which {verdict}"));
    }
    warnings
}

async fn is_deployed(api: &Api, definition: &Definition, tenant: &str) -> Option<bool> {
    let (path, field) = match definition.kind {
        Kind::Process => ("/process-definitions/search", "processDefinitionId"),
        Kind::Decision => ("/decision-definitions/search", "decisionDefinitionId"),
        Kind::Form => ("/forms/search", "formId"),
        Kind::DecisionRequirements => return None,
    };
    let query = json!({"filter": {field: definition.id, "tenantId": tenant}, "page": {"limit": 0}});
    Some(api.search(path, &query).await.ok()?.total().count > 0)
}

/// The definitions that a model names without an expression, each with the id of its element.
fn references(content: &[u8]) -> Option<Vec<(Definition, String)>> {
    let xml = skep_xml::text(content).ok()?;
    let tree = skep_xml::tree(&xml).ok()?;
    let extensions = tree
        .descendants()
        .filter(|node| node.tag_name().namespace() == Some(ZEEBE));
    let found = extensions.filter_map(|node| {
        let (kind, attribute) = match node.tag_name().name() {
            "calledElement" => (Kind::Process, "processId"),
            "calledDecision" => (Kind::Decision, "decisionId"),
            "formDefinition" => (Kind::Form, "formId"),
            _ => return None,
        };
        let id = node
            .attribute(attribute)
            .filter(|id| !id.is_empty() && !id.starts_with('='))?;
        let process = node
            .ancestors()
            .find(|one| one.tag_name().name() == "process")?;
        process
            .attribute("isExecutable")
            .filter(|value| matches!(*value, "true" | "1"))?;
        let element = node.parent()?.parent()?.attribute("id")?;
        Some((
            Definition {
                kind,
                id: id.to_owned(),
            },
            element.to_owned(),
        ))
    });
    Some(found.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_constant_ids_of_executable_processes_are_needed() {
        let process = |executable: bool, id: &str| {
            format!(
                "<process isExecutable='{executable}'><callActivity id='call'><extensionElements><z:calledElement processId='{id}'/></extensionElements></callActivity></process>"
            )
        };
        let processes = [
            process(true, "child"),
            process(true, "=name"),
            process(false, "draft"),
        ];
        let xml = format!(
            "<definitions xmlns:z='{ZEEBE}'>{}</definitions>",
            processes.concat()
        );
        let child = Definition {
            kind: Kind::Process,
            id: "child".to_owned(),
        };
        assert_eq!(
            references(xml.as_bytes()),
            Some(vec![(child, "call".to_owned())])
        );
    }
}
