//! `skep delete`.

use clap::{Args, Subcommand};
use http::{Method, StatusCode};
use serde_json::json;

use super::api::{Api, Refusal, text_of};
use super::arguments::{ChangeArguments, ConsentArguments, RestArguments};
use super::change::{Action, apply, post_to_each};
use super::consent;
use crate::failure::{Code, Failure};
use crate::{output, text};

/// What to delete.
#[derive(Debug, Subcommand)]
pub enum DeleteCommand {
    /// Delete the history of ended instances, which are selected as for 'skep instances cancel'
    Instances(ChangeArguments),
    /// Delete a version of a process; its running instances finish first
    Process(WithHistory),
    /// Delete a version of a decision, with the other decisions of its file
    Decision(WithHistory),
    /// Delete a version of a form
    Form(VersionArguments),
}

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
    rest: RestArguments,
}

/// A version of a definition that has a history.
#[derive(Debug, Args)]
pub struct WithHistory {
    #[command(flatten)]
    definition: VersionArguments,
    /// Also delete its ended instances or evaluations
    #[arg(long)]
    history: bool,
}

/// How a kind of definition is found.
struct Kind {
    name: &'static str,
    path: &'static str,
    id: &'static str,
    /// The field with the key of the resource that contains it.
    resource: &'static str,
}

const PROCESS: Kind = Kind {
    name: "process",
    path: "/process-definitions/search",
    id: "processDefinitionId",
    resource: "processDefinitionKey",
};
const DECISION: Kind = Kind {
    name: "decision",
    path: "/decision-definitions/search",
    id: "decisionDefinitionId",
    resource: "decisionRequirementsKey",
};
const FORM: Kind = Kind {
    name: "form",
    path: "/forms/search",
    id: "formId",
    resource: "formKey",
};

/// `skep delete`.
pub async fn delete(command: &DeleteCommand) -> Result<(), Failure> {
    match command {
        DeleteCommand::Instances(arguments) => {
            let action = Action {
                verb: "Delete",
                done: "Deleted",
                states: (&["COMPLETED", "TERMINATED"], "ended"),
                asks_from: 1,
            };
            match arguments.dry_run {
                true => apply(arguments, action, require_ended).await,
                false => post_to_each(arguments, action, "deletion").await,
            }
        }
        DeleteCommand::Process(of) => version(&PROCESS, &of.definition, of.history).await,
        DeleteCommand::Decision(of) => version(&DECISION, &of.definition, of.history).await,
        DeleteCommand::Form(of) => version(&FORM, of, false).await,
    }
}

/// Stands in for the dry run that the deletion of an instance lacks.
async fn require_ended(api: &Api, key: &str) -> Result<Result<(), Refusal>, Failure> {
    let instance = api.get(&format!("/process-instances/{key}")).await?;
    Ok(match instance["endDate"].is_string() {
        true => Ok(()),
        false => Err(Refusal {
            status: StatusCode::CONFLICT,
            detail: format!("instance {key} has not ended. Cancel it first"),
        }),
    })
}

async fn version(kind: &Kind, arguments: &VersionArguments, history: bool) -> Result<(), Failure> {
    let api = Api::connect(&arguments.rest).await?;
    let filter = json!({kind.id: arguments.id});
    let mut found = Vec::new();
    api.each_page(kind.path, &filter, |page| {
        found.extend(
            page.into_iter()
                .filter(|one| one["version"] == arguments.version),
        );
        true
    })
    .await?;
    let mut what = format!(
        "version {} of {} {}",
        arguments.version,
        kind.name,
        text::line(&arguments.id)
    );
    let key = match &found[..] {
        [definition] => text_of(definition, kind.resource),
        [] => return Err(Failure::new(Code::NotFound, format!("there is no {what}"))),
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
    if history {
        what.push_str(", with its history");
    }
    let result = json!({"dryRun": arguments.dry_run, "resourceKey": key});
    if arguments.dry_run {
        output::result(&result)?;
        return output::print_line(format_args!("Would delete {what}"));
    }
    if !consent::given(&arguments.consent, &format!("Delete {what}?"))? {
        return output::print_line(format_args!("Nothing was deleted"));
    }
    let (path, body) = (
        format!("/resources/{key}/deletion"),
        json!({"deleteHistory": history}),
    );
    api.command(Method::POST, &path, &body).await??;
    output::result(&result)?;
    output::print_line(format_args!("Deleted {what}"))
}
