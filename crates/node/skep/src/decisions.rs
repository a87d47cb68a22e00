//! `skep decisions`.

use clap::Subcommand;
use serde_json::json;

use crate::addressing::Target;
use crate::definitions::delete::{self, DECISION, WithHistory};
use crate::definitions::list::{ListArguments, list};
use crate::evaluate::{self, EvaluateArguments};
use crate::failure::Failure;
use crate::noun::{Noun, refuse_unknown_verb};
use crate::rest::Api;

const PATH: &str = "/decision-definitions/search";
const COLUMNS: [(&str, &str); 4] = [
    ("DECISION", "decisionDefinitionId"),
    ("NAME", "name"),
    ("VERSION", "version"),
    ("KEY", "decisionDefinitionKey"),
];

/// The verbs of `skep decisions`.
#[derive(Debug, Subcommand)]
pub enum Verb {
    /// List the deployed versions of decisions, the newest first.
    List(ListArguments),
    /// Evaluate a decision.
    #[command(
        after_help = "Example:\n  skep decisions evaluate discount --variables '{\"amount\": 120}'"
    )]
    Evaluate(EvaluateArguments),
    /// Delete a version of a decision, with the other decisions of its file.
    Delete(WithHistory),
}

/// Runs a verb.
pub async fn run(target: &Target, noun: Noun<Verb, ListArguments>) -> Result<(), Failure> {
    let (arguments, has_verb) = match noun.verb {
        None => (noun.default, false),
        Some(Verb::List(arguments)) => (arguments, true),
        Some(Verb::Evaluate(it)) => return evaluate::decision(target, &it).await,
        Some(Verb::Delete(it)) => return delete::with_history(target, &DECISION, &it).await,
    };
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    if !has_verb {
        let is_known =
            async |word: &str| api.has(PATH, json!({"decisionDefinitionId": word})).await;
        refuse_unknown_verb::<Verb>("decisions", &arguments.id, is_known).await?;
    }
    list(&api, &arguments, "decisions", PATH, &COLUMNS).await
}
