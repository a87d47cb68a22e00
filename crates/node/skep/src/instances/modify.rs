//! `skep instances modify`.

use clap::Args;
use http::Method;
use serde_json::{Value, json};

use super::arguments::ChangeArguments;
use super::change::{Action, apply};
use super::migrate::mapping;
use crate::addressing::Target;
use crate::failure::Failure;
use crate::rest::{Api, Refusal, accepted};
use crate::text;

/// `skep instances modify`.
#[derive(Debug, Args)]
pub struct ModifyArguments {
    /// Move all tokens from one element to another; can be repeated
    #[arg(long = "move", value_name = "FROM=TO", value_parser = mapping, required = true)]
    moves: Vec<(String, String)>,
    #[command(flatten)]
    instances: ChangeArguments,
}

impl ModifyArguments {
    fn instructions(&self) -> Value {
        let instructions = self.moves.iter().map(|(from, to)| {
            json!({
                "sourceElementInstruction": {"sourceElementId": from},
                "targetElementId": to,
                "ancestorScopeInstruction": {"ancestorScopeType": "inferred"},
            })
        });
        json!({"moveInstructions": Vec::from_iter(instructions)})
    }

    /// The API accepts a move from an element without a token, and does nothing.
    fn check(&self, key: &str, preview: &[u8]) -> Result<(), Refusal> {
        accepted(preview)?;
        let preview: Value = serde_json::from_slice(preview).unwrap_or_default();
        if preview["changes"]
            .as_array()
            .is_some_and(|it| !it.is_empty())
        {
            return Ok(());
        }
        let sources = Vec::from_iter(self.moves.iter().map(|(from, _)| text::line(from)));
        Err(Refusal::conflict(format!(
            "instance {key} has no token at {}. Select the instances that have one with at:ELEMENT",
            sources.join(" or ")
        )))
    }
}

/// `skep instances modify`.
pub async fn modify(target: &Target, arguments: &ModifyArguments) -> Result<(), Failure> {
    let action = Action {
        verb: "Modify",
        done: "Modified",
        states: (&["ACTIVE"], "active"),
        asks_from: 2,
    };
    let instructions = arguments.instructions();
    let send = async |api: &Api, key: &str| {
        let path = format!("/process-instances/{key}/modification");
        let dry_run = format!("{path}?dryRun=true");
        let preview = api.command(Method::POST, &dry_run, &instructions).await?;
        let checked = preview.and_then(|preview| arguments.check(key, &preview));
        if checked.is_err() || arguments.instances.dry_run {
            return Ok(checked);
        }
        let answer = api.command(Method::POST, &path, &instructions).await?;
        Ok(answer.map(drop))
    };
    apply(target, &arguments.instances, action, send).await
}
