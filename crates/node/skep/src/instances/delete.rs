//! `skep delete`.

use clap::{Args, Subcommand};
use http::Method;
use serde_json::json;

use super::api::{Api, text_of};
use super::arguments::{ChangeArguments, ConsentArguments, RestArguments};
use super::change::{Action, post_to_each};
use super::consent;
use crate::failure::{Code, Failure};
use crate::{output, text};

/// What to delete.
#[derive(Debug, Subcommand)]
pub enum DeleteCommand {
    /// Delete the history of ended instances, which are selected as for 'skep cancel'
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
            post_to_each(arguments, action, "deletion").await
        }
        DeleteCommand::Process(of) => version(&PROCESS, &of.definition, of.history).await,
        DeleteCommand::Decision(of) => version(&DECISION, &of.definition, of.history).await,
        DeleteCommand::Form(of) => version(&FORM, of, false).await,
    }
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
    if !consent::given(&arguments.consent, &format!("Delete {what}?"))? {
        return output::print_line(format_args!("Nothing was deleted"));
    }
    let (path, body) = (
        format!("/resources/{key}/deletion"),
        json!({"deleteHistory": history}),
    );
    api.command(Method::POST, &path, &body).await??;
    output::print_line(format_args!("Deleted {what}"))
}
