//! `skep instances migrate`.

use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap};

use bytes::Bytes;
use clap::Args;
use http::Method;
use serde_json::{Value, json};

use super::arguments::ChangeArguments;
use super::change::{Action, apply};
use super::outdated::Outdated;
use crate::addressing::Target;
use crate::failure::{Code, Failure};
use crate::rest::{Api, Refusal, accepted, text_of};
use crate::text;

/// `skep instances migrate`.
#[derive(Debug, Args)]
pub struct MigrateArguments {
    /// The version to migrate to
    #[arg(long, value_name = "N")]
    to_version: u32,
    /// Map an element to one with another id; can be repeated
    #[arg(long, value_name = "FROM=TO", value_parser = mapping)]
    map: Vec<(String, String)>,
    /// Replace the jobs and timers that the target defines differently
    #[arg(long)]
    renew: bool,
    #[command(flatten)]
    instances: ChangeArguments,
}

pub(super) fn mapping(text: &str) -> Result<(String, String), String> {
    let pair = text
        .split_once('=')
        .filter(|(from, to)| !from.is_empty() && !to.is_empty());
    let (from, to) = pair.ok_or("expected two element ids, such as pay=collect-money")?;
    Ok((from.to_owned(), to.to_owned()))
}

/// `skep instances migrate`.
pub async fn migrate(target: &Target, arguments: &MigrateArguments) -> Result<(), Failure> {
    let action = Action {
        verb: "Migrate",
        done: "Migrated",
        states: (&["ACTIVE"], "active"),
        asks_from: 2,
    };
    let plans = RefCell::new(HashMap::<String, Value>::new());
    let outdated = RefCell::new(Outdated::default());
    let send = async |api: &Api, key: &str| -> Result<Result<(), Refusal>, Failure> {
        let instance = api.get(&format!("/process-instances/{key}")).await?;
        // An earlier migration may have left jobs to renew.
        if instance["processDefinitionVersion"] == arguments.to_version && !arguments.renew {
            let detail = format!(
                "instance {key} has this version already. Select the others with version:N"
            );
            return Ok(Err(Refusal::conflict(detail)));
        }
        let source = text_of(&instance, "processDefinitionKey");
        let known = plans.borrow().get(&source).cloned();
        let plan = match known {
            Some(plan) => plan,
            None => plan(api, arguments, &instance).await?,
        };
        plans.borrow_mut().insert(source, plan.clone());
        let sent = migrate_one(api, key, &plan, arguments.instances.dry_run).await?;
        Ok(sent.map(|preview| outdated.borrow_mut().add(&preview)))
    };
    let applied = apply(
        target,
        &arguments.instances,
        action,
        async |api: &Api, key: &str| match send(api, key).await {
            // Another process or tenant may have the version.
            Err(failure) if failure.code() == Code::NotFound => {
                Ok(Err(Refusal::conflict(failure.to_string())))
            }
            sent => sent,
        },
    )
    .await;
    let report = (outdated.take()).text(arguments.renew, arguments.instances.dry_run);
    arguments.instances.output.print(format_args!("{report}"))?;
    applied
}

/// Returns the preview, which is needed in any case: a migration itself answers nothing.
async fn migrate_one(
    api: &Api,
    key: &str,
    plan: &Value,
    is_dry_run: bool,
) -> Result<Result<Bytes, Refusal>, Failure> {
    let path = format!("/process-instances/{key}/migration");
    let preview = (api.command(Method::POST, &format!("{path}?dryRun=true"), plan)).await?;
    // A gateway ignores the fields that it does not know.
    let knows_renewals = |preview: &Bytes| {
        serde_json::from_slice(preview).is_ok_and(|it: Value| it["waitsOutdated"].is_array())
    };
    if plan["renew"] == true && preview.as_ref().is_ok_and(|it| !knows_renewals(it)) {
        let text = "--renew requires feature level 6, but this gateway is of an earlier release. Finish the upgrade first";
        return Err(Failure::new(Code::Refused, text));
    }
    Ok(match preview {
        Ok(preview) if is_dry_run => accepted(&preview).map(|()| preview),
        Ok(preview) => (api.command(Method::POST, &path, plan).await?).map(|_| preview),
        refused => refused,
    })
}

async fn plan(api: &Api, arguments: &MigrateArguments, instance: &Value) -> Result<Value, Failure> {
    let (id, version) = (
        text_of(instance, "processDefinitionId"),
        arguments.to_version,
    );
    let filter =
        json!({"processDefinitionId": id, "version": version, "tenantId": instance["tenantId"]});
    let found = api
        .search("/process-definitions/search", &json!({"filter": filter}))
        .await?;
    let Some(target) = found.items.first() else {
        let text = format!(
            "there is no version {version} of process {}",
            text::line(&id)
        );
        return Err(Failure::new(Code::NotFound, text));
    };
    let elements_of = async |definition: &Value| {
        let path = format!(
            "/process-definitions/{}/xml",
            text_of(definition, "processDefinitionKey")
        );
        let xml = api.command(Method::GET, &path, &Value::Null).await??;
        elements(&xml, &id)
            .ok_or_else(|| Failure::new(Code::Refused, format!("{path} is not a BPMN model")))
    };
    let (sources, targets) = (elements_of(instance).await?, elements_of(target).await?);
    let instructions = instructions(&sources, &targets, &arguments.map).into_iter();
    let instructions =
        instructions.map(|(from, to)| json!({"sourceElementId": from, "targetElementId": to}));
    Ok(
        json!({"targetProcessDefinitionKey": target["processDefinitionKey"], "mappingInstructions": Vec::from_iter(instructions), "renew": arguments.renew}),
    )
}

/// What an element must keep in a migration.
#[derive(Debug, PartialEq, Eq)]
struct Element {
    tag: String,
    trigger: Option<String>,
    /// The activity of a boundary event, the target of a sequence flow, or else the enclosing scope.
    owner: String,
}

type Elements = BTreeMap<String, Element>;

/// The flow nodes and sequence flows of a process, by id.
fn elements(xml: &[u8], process: &str) -> Option<Elements> {
    const ENDINGS: [&str; 7] = [
        "task",
        "event",
        "gateway",
        "subprocess",
        "callactivity",
        "transaction",
        "sequenceflow",
    ];
    let xml = skep_xml::text(xml).ok()?;
    let tree = skep_xml::tree(&xml).ok()?;
    let root = tree
        .root_element()
        .children()
        .find(|node| node.attribute("id") == Some(process))?;
    let found = root.descendants().filter_map(|node| {
        let tag = node.tag_name().name().to_lowercase();
        let is_bpmn = node.tag_name().namespace() == root.tag_name().namespace();
        ENDINGS
            .iter()
            .find(|ending| is_bpmn && tag.ends_with(**ending))?;
        let mut names = node.children().map(|child| child.tag_name().name());
        let owner = node
            .attribute("attachedToRef")
            .or(node.attribute("targetRef"));
        let element = Element {
            tag,
            trigger: names
                .find(|name| name.ends_with("EventDefinition"))
                .map(str::to_owned),
            owner: owner.or(node.parent()?.attribute("id"))?.to_owned(),
        };
        Some((node.attribute("id")?.to_owned(), element))
    });
    Some(found.collect())
}

/// The chosen mappings, and those of equal elements whose owners are mapped to each other. Inactive
/// elements are mapped too: a token may reach one before the command does.
fn instructions<'a>(
    sources: &'a Elements,
    targets: &Elements,
    chosen: &'a [(String, String)],
) -> BTreeMap<&'a str, &'a str> {
    let mut mapped =
        BTreeMap::from_iter(chosen.iter().map(|(from, to)| (from.as_str(), to.as_str())));
    loop {
        let before = mapped.len();
        for (id, source) in sources {
            let owner = match sources.contains_key(&source.owner) {
                true => mapped.get(source.owner.as_str()).copied(),
                false => Some(source.owner.as_str()),
            };
            let fits = targets.get(id).is_some_and(|target| {
                (&target.tag, &target.trigger, Some(target.owner.as_str()))
                    == (&source.tag, &source.trigger, owner)
            });
            if fits && !chosen.iter().any(|(_, to)| to == id) {
                mapped.entry(id).or_insert(id);
            }
        }
        if mapped.len() == before {
            return mapped;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn model(task: &str, trigger: &str) -> Elements {
        let xml = format!(
            "<definitions><process id='p'><startEvent id='start'/><serviceTask id='{task}'/><boundaryEvent id='late' attachedToRef='{task}'><{trigger}EventDefinition/></boundaryEvent></process></definitions>"
        );
        elements(xml.as_bytes(), "p").unwrap()
    }

    #[test]
    fn boundary_event_is_mapped_only_with_its_activity() {
        let (sources, renamed) = (model("pay", "timer"), model("collect", "timer"));
        let chosen = [("pay".to_owned(), "collect".to_owned())];
        let ids =
            |targets, chosen| Vec::from_iter(instructions(&sources, targets, chosen).into_keys());
        assert_eq!(ids(&renamed, &[]), ["start"]);
        assert_eq!(ids(&renamed, &chosen), ["late", "pay", "start"]);
        let retyped = model("pay", "signal");
        assert_eq!(ids(&retyped, &[]), ["pay", "start"]);
    }
}
