//! `skep forms`.

use clap::Subcommand;
use serde_json::json;

use crate::addressing::Target;
use crate::definitions::delete::{self, FORM, VersionArguments};
use crate::definitions::list::{ListArguments, list};
use crate::failure::Failure;
use crate::noun::{Noun, refuse_unknown_verb};
use crate::rest::Api;

const PATH: &str = "/forms/search";
const COLUMNS: [(&str, &str); 3] = [
    ("FORM", "formId"),
    ("VERSION", "version"),
    ("KEY", "formKey"),
];

/// The verbs of `skep forms`.
#[derive(Debug, Subcommand)]
pub enum Verb {
    /// List the deployed versions of forms, the newest first.
    List(ListArguments),
    /// Delete a version of a form.
    Delete(VersionArguments),
}

/// Runs a verb.
pub async fn run(target: &Target, noun: Noun<Verb, ListArguments>) -> Result<(), Failure> {
    let (arguments, has_verb) = match noun.verb {
        None => (noun.default, false),
        Some(Verb::List(arguments)) => (arguments, true),
        Some(Verb::Delete(it)) => return delete::version(target, &FORM, &it, false).await,
    };
    let api = Api::of_tenant(target, &arguments.tenant).await?;
    if !has_verb {
        let is_known = async |word: &str| api.has(PATH, json!({"formId": word})).await;
        refuse_unknown_verb::<Verb>("forms", &arguments.id, is_known).await?;
    }
    list(&api, &arguments, "forms", PATH, &COLUMNS).await
}
