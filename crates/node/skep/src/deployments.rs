//! `skep deployments`.

mod migrated;
mod touched;

use clap::{Args, Subcommand};
use serde_json::{Value, json};

use self::touched::Touched;
use crate::addressing::Target;
use crate::consent::{self, ConsentArguments};
use crate::failure::{Code, Failure};
use crate::noun::Noun;
use crate::options::{TenantFilter, key};
use crate::output::Output;
use crate::rest::pager::{LimitArguments, Rows};
use crate::rest::view::{ShownArguments, View, short, show};
use crate::rest::{Api, field, text_of};
use crate::text::line;

const INSTANCE: &str = "processInstanceKey";

const UNDO_HELP: &str = "\
Example:
  skep deployments undo 2251799813685300 --dry-run

It changes no instance, but prints the commands that rewind or migrate those that the deployment has
touched. If it is repeated, it completes an interrupted run, and prints them again.";

/// The verbs of `skep deployments`.
#[derive(Debug, Subcommand)]
pub enum Verb {
    /// List the deployments that have created versions, the newest first.
    List(ListArguments),
    /// Withdraw all versions that a deployment has created, and name the instances it has touched.
    #[command(after_help = UNDO_HELP)]
    Undo(UndoArguments),
}

/// `skep deployments list`.
#[derive(Debug, Args)]
pub struct ListArguments {
    #[command(flatten)]
    limit: LimitArguments,
    #[command(flatten)]
    shown: ShownArguments,
    #[command(flatten)]
    tenant: TenantFilter,
}

/// `skep deployments undo`.
#[derive(Debug, Args)]
pub struct UndoArguments {
    /// Key of the deployment
    #[arg(value_parser = key)]
    key: String,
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

/// Runs a verb.
pub async fn run(target: &Target, noun: Noun<Verb, ListArguments>) -> Result<(), Failure> {
    match noun.into_verb(Verb::List) {
        Verb::List(arguments) => {
            let api = Api::of_tenant(target, &arguments.tenant).await?;
            show(&arguments.shown, async || list(&api, &arguments).await).await
        }
        Verb::Undo(arguments) => undo(target, &arguments).await,
    }
}

async fn list(api: &Api, arguments: &ListArguments) -> Result<View, Failure> {
    let (mut all, mut path) = (Vec::new(), "/deployments".to_owned());
    loop {
        let page = api.get(&path).await?;
        all.extend_from_slice(items(&page, "items"));
        let Some(last) = all.last().filter(|_| page["isTruncated"] == true) else {
            break;
        };
        path = format!("/deployments?before={}", text_of(last, "deploymentKey"));
    }
    all.retain(|deployment| is_in(deployment, &arguments.tenant));
    let mut rows = Rows::new(all);
    (rows.items).truncate(arguments.limit.rows(arguments.shown.json));
    let head = ["KEY", "TIME", "STATE", "RESOURCES"];
    Ok(View::list(rows, &head, row, "There are no deployments."))
}

fn row(deployment: &Value) -> Vec<String> {
    let state = match deployment["isUndone"] == true {
        true => "undone",
        false if versions(deployment).any(|it| it["isWithdrawn"] == true) => "partly undone",
        false => "deployed",
    };
    let named = |it: &Value| format!("{} v{}", text_of(it, "resourceId"), it["version"]);
    vec![
        text_of(deployment, "deploymentKey"),
        text_of(deployment, "deploymentTime"),
        state.to_owned(),
        short(&Vec::from_iter(versions(deployment).map(named)).join(", ")),
    ]
}

fn is_in(deployment: &Value, tenant: &TenantFilter) -> bool {
    (tenant.id.as_deref()).is_none_or(|id| deployment["tenantId"] == id)
}

fn items<'a>(answer: &'a Value, name: &str) -> &'a [Value] {
    answer[name].as_array().map_or(&[], Vec::as_slice)
}

/// What people know by name: a graph only holds decisions.
fn versions(deployment: &Value) -> impl Iterator<Item = &Value> {
    let all = items(deployment, "resources").iter();
    all.filter(|it| it["resourceType"] != "DECISION_REQUIREMENTS")
}

/// Such as `process claim version 3`.
fn name(version: &Value) -> String {
    let kind = text_of(version, "resourceType").to_lowercase();
    let id = line(&text_of(version, "resourceId"));
    format!("{kind} {id} version {}", version["version"])
}

async fn undo(target: &Target, arguments: &UndoArguments) -> Result<(), Failure> {
    let UndoArguments { key, output, .. } = arguments;
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    let path = format!("/deployments/{key}/withdrawal");
    let mut deployment = api
        .post(&format!("{path}?dryRun=true"), &Value::Null)
        .await?;
    if !is_in(&deployment, &arguments.tenant) {
        let own = text_of(&deployment, "tenantId");
        let text = format!("deployment {key} belongs to tenant '{own}'. Correct --tenant");
        return Err(Failure::new(Code::NotFound, text));
    }
    output.print_line(format_args!("Deployment {key} has created:"))?;
    for version in versions(&deployment) {
        output.print_line(format_args!(
            "  {}: {}",
            name(version),
            consequence(version)
        ))?;
    }
    // An outage of the index must not keep a bad deployment in place.
    let find = async |deployment: &Value| {
        let found = Touched::find(&api, deployment).await;
        found.inspect_err(|failure| {
            let reason = line(&failure.to_string());
            eprintln!("warning: the instances that it has touched are not known: {reason}");
        })
    };
    let mut touched = find(&deployment).await.ok();
    for warning in touched.iter().flat_map(|it| &it.warnings) {
        output.print_line(format_args!("{warning}"))?;
    }
    if deployment["isUndone"] == true {
        output.print_line(format_args!("Deployment {key} is already undone"))?;
    } else if arguments.dry_run {
        output.print_line(format_args!("Would undo deployment {key}"))?;
    } else if consent::given(&arguments.consent, &format!("Undo deployment {key}?"))? {
        deployment = api.post(&path, &Value::Null).await.map_err(|failure| {
            let text =
                format!("{failure}. A part may be withdrawn: repeat the command to complete it");
            Failure::new(failure.code(), text)
        })?;
        output.print_line(format_args!("Undid deployment {key}"))?;
        // It was in use until now.
        touched = find(&deployment).await.ok();
    } else {
        return output.print_line(format_args!("Nothing was changed"));
    }
    if let Some(touched) = &touched {
        output.print(format_args!("\n{}", touched.text()))?;
    }
    output
        .result(&json!({"dryRun": arguments.dry_run, "deployment": deployment, "touched": touched}))
}

/// What the references to an id find without this version.
fn consequence(version: &Value) -> String {
    let Some(other) = version["replacementVersion"].as_i64() else {
        return "no other version remains, so instances that need it get an incident".to_owned();
    };
    let mut text = format!("without it, version {other} is the latest");
    if let Some(tag) = field(version, "versionTag").map(line) {
        text.push_str(&match version["tagReplacementVersion"].as_i64() {
            Some(tagged) => format!("; the tag '{tag}' means version {tagged}"),
            None => format!("; elements that are bound to the tag '{tag}' get an incident"),
        });
    }
    text
}
