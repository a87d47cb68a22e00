//! Deletes a version of a process, a decision or a form, or the history of a deleted one.

use clap::Args;
use http::Method;
use serde_json::{Value, json};

use crate::addressing::Target;
use crate::consent::{self, ConsentArguments};
use crate::failure::{Code, Failure};
use crate::options::TenantFilter;
use crate::output::Output;
use crate::rest::filter::even_if_deleted;
use crate::rest::{Api, text_of};
use crate::text;

/// A version of a definition.
#[derive(Debug, Args)]
pub struct VersionArguments {
    /// Its id in the model
    id: String,
    /// The version to delete; if it is the latest, the one before takes its place
    #[arg(long, value_name = "N")]
    version: u32,
    /// Print what would be done, but change nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    consent: ConsentArguments,
    #[command(flatten)]
    tenant: TenantFilter,
    #[command(flatten)]
    output: Output,
}

/// A version of a definition that has a history.
#[derive(Debug, Args)]
pub struct WithHistory {
    #[command(flatten)]
    definition: VersionArguments,
    /// Also delete its ended instances or evaluations, even if the version is already deleted
    #[arg(long)]
    history: bool,
}

/// How a kind of definition is found.
pub struct Kind {
    name: &'static str,
    path: &'static str,
    id: &'static str,
    /// The field with the key of the resource that contains it.
    resource: &'static str,
}

pub const PROCESS: Kind = Kind {
    name: "process",
    path: "/process-definitions/search",
    id: "processDefinitionId",
    resource: "processDefinitionKey",
};
pub const DECISION: Kind = Kind {
    name: "decision",
    path: "/decision-definitions/search",
    id: "decisionDefinitionId",
    resource: "decisionRequirementsKey",
};
pub const FORM: Kind = Kind {
    name: "form",
    path: "/forms/search",
    id: "formId",
    resource: "formKey",
};

/// Deletes a version, with its history if that is asked for.
pub async fn with_history(target: &Target, kind: &Kind, of: &WithHistory) -> Result<(), Failure> {
    version(target, kind, &of.definition, of.history).await
}

/// The matching versions that are deleted. Their history may remain.
async fn deleted(
    api: &Api,
    kind: &Kind,
    arguments: &VersionArguments,
) -> Result<Vec<Value>, Failure> {
    let VersionArguments { id, version, .. } = arguments;
    if kind.name == PROCESS.name {
        let filter = json!({kind.id: id, "version": version, "state": even_if_deleted()});
        return api.all(kind.path, &filter).await;
    }
    // No search finds a deleted decision, but its evaluations have its key.
    let (mut found, mut keys) = (Vec::new(), Vec::new());
    while kind.name == DECISION.name && found.len() < 2 {
        let mut filter = json!({kind.id: id, "decisionDefinitionVersion": version});
        if !keys.is_empty() {
            filter["decisionDefinitionKey"] = json!({"$notIn": keys});
        }
        let query = json!({"filter": filter, "page": {"limit": 1}});
        let Some(evaluation) = api
            .search("/decision-instances/search", &query)
            .await?
            .items
            .pop()
        else {
            break;
        };
        let key = text_of(&evaluation, "decisionDefinitionKey");
        found.push(api.get(&format!("/decision-definitions/{key}")).await?);
        keys.push(key);
    }
    Ok(found)
}

/// The key of the resource to delete, and the words for what that deletes.
async fn find(
    api: &Api,
    kind: &Kind,
    arguments: &VersionArguments,
    history: bool,
) -> Result<(String, String), Failure> {
    let filter = json!({kind.id: arguments.id, "version": arguments.version});
    let mut found = api.all(kind.path, &filter).await?;
    let is_deleted = found.is_empty();
    if is_deleted {
        found = deleted(api, kind, arguments).await?;
    }
    let mut what = format!(
        "version {} of {} {}",
        arguments.version,
        kind.name,
        text::line(&arguments.id)
    );
    let key = match &found[..] {
        [] => return Err(Failure::new(Code::NotFound, format!("there is no {what}"))),
        _ if is_deleted && !history => {
            let text = format!("{what} is already deleted. --history deletes what remains of it");
            return Err(Failure::new(Code::NotFound, text));
        }
        [definition] if definition["state"] == "DRAINING" => {
            let text = format!(
                "{what} is deleted, but still has running instances. Repeat the command when they have ended"
            );
            return Err(Failure::new(Code::Refused, text));
        }
        [definition] => text_of(definition, kind.resource),
        _ => {
            let text = format!("several tenants have {what}. Choose one with --tenant");
            return Err(Failure::new(Code::Usage, text));
        }
    };
    if kind.name == DECISION.name {
        let query = json!({"filter": {kind.resource: key}, "page": {"limit": 0}});
        let others = api
            .search(kind.path, &query)
            .await?
            .total()
            .count
            .saturating_sub(1);
        if others > 0 {
            what.push_str(&format!(
                " and {} of its file",
                text::counted(others, "other decision")
            ));
        }
    }
    if is_deleted {
        let file = if kind.name == DECISION.name {
            " and of the other decisions of its file"
        } else {
            ""
        };
        what = format!("the history of {what}{file}");
    } else if history {
        what.push_str(", with its history");
    }
    Ok((key, what))
}

/// Deletes a version.
pub async fn version(
    target: &Target,
    kind: &Kind,
    arguments: &VersionArguments,
    history: bool,
) -> Result<(), Failure> {
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    let (key, what) = find(&api, kind, arguments, history).await?;
    let result = json!({"dryRun": arguments.dry_run, "resourceKey": key});
    if arguments.dry_run {
        arguments.output.result(&result)?;
        return arguments
            .output
            .print_line(format_args!("Would delete {what}"));
    }
    if !consent::given(&arguments.consent, &format!("Delete {what}?"))? {
        return arguments
            .output
            .print_line(format_args!("Nothing was deleted"));
    }
    let (path, body) = (
        format!("/resources/{key}/deletion"),
        json!({"deleteHistory": history}),
    );
    api.command(Method::POST, &path, &body).await??;
    arguments.output.result(&result)?;
    arguments.output.print_line(format_args!("Deleted {what}"))
}
