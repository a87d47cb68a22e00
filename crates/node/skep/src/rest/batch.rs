//! Runs a batch operation of the brokers: previews it, asks, and waits for its result.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;

use super::{Api, field, text_of};
use crate::consent::{self, ConsentArguments};
use crate::failure::{Code, Failure, rejection_reason};
use crate::output::Output;
use crate::text::{counted, line};

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// A batch operation, with the words for it.
pub struct Batch {
    pub path: &'static str,
    pub body: Value,
    /// Such as "Fire".
    pub verb: &'static str,
    /// Such as "Fired".
    pub done: &'static str,
    /// What an item is.
    pub noun: &'static str,
    pub output: Output,
}

impl Batch {
    /// Fails if any item is refused, also in a dry run. Asks before it changes more than one.
    pub async fn run(
        &self,
        api: &Api,
        is_dry_run: bool,
        consent: &ConsentArguments,
    ) -> Result<(), Failure> {
        let preview = api
            .post(&format!("{}?dryRun=true", self.path), &self.body)
            .await?;
        let count = number(&preview, "itemsTotalCount");
        if count == 0 {
            return Err(Failure::new(
                Code::NotFound,
                format!("no {} matches", self.noun),
            ));
        }
        let (items, refusal) = (counted(count, self.noun), refusal(&preview));
        if is_dry_run {
            let tried = number(&preview, "acceptedCount") + number(&preview, "rejectedCount");
            self.output.print_line(format_args!(
                "Would {} {items} ({tried} checked)",
                self.verb.to_lowercase()
            ))?;
            let refused = number(&preview, "rejectedCount");
            self.output
                .result(&json!({"dryRun": true, "count": count, "failedCount": refused}))?;
            return refusal.map_or(Ok(()), |text| Err(Failure::new(Code::Refused, text)));
        }
        if let Some(text) = refusal {
            eprintln!("warning: {}", line(&text));
        }
        if count > 1 && !consent::given(consent, &format!("{} {items}?", self.verb))? {
            return self.output.print_line(format_args!("Nothing was changed"));
        }
        self.execute(api).await
    }

    /// Runs it without a preview.
    pub async fn execute(&self, api: &Api) -> Result<(), Failure> {
        let key = text_of(&api.post(self.path, &self.body).await?, "batchOperationKey");
        eprintln!(
            "started batch operation {}; it continues if this command ends",
            line(&key)
        );
        match await_end(api, &key).await {
            Ok(operation) => self.report(api, &key, &operation).await,
            Err(failure) => {
                let text = format!(
                    "batch operation {key} was started, so do not repeat it, but its result cannot be read: {failure}"
                );
                Err(Failure::new(failure.code(), text))
            }
        }
    }

    async fn report(&self, api: &Api, key: &str, operation: &Value) -> Result<(), Failure> {
        let completed = counted(number(operation, "operationsCompletedCount"), self.noun);
        self.output
            .print_line(format_args!("{} {completed}", self.done))?;
        self.output.result(&json!({
            "dryRun": false,
            "batchOperationKey": key,
            "count": number(operation, "operationsTotalCount"),
            "failedCount": number(operation, "operationsFailedCount"),
        }))?;
        let text = match number(operation, "operationsFailedCount") {
            0 if operation["state"] == "COMPLETED" => return Ok(()),
            0 => format!(
                "batch operation {key} is {}; see Operations in the console",
                text_of(operation, "state")
            ),
            failed => {
                let query = json!({"filter": {"batchOperationKey": key, "state": "FAILED"}, "page": {"limit": 1}});
                let mut found = api
                    .search_all_tenants("/batch-operation-items/search", &query)
                    .await?;
                let reason = text_of(&found.items.pop().unwrap_or_default(), "errorMessage");
                format!(
                    "{} could not be changed. The first reason: {}",
                    counted(failed, self.noun),
                    rejection_reason(&reason)
                )
            }
        };
        Err(Failure::new(Code::Refused, text))
    }
}

fn number(item: &Value, name: &str) -> u64 {
    item[name].as_u64().unwrap_or_default()
}

fn refusal(preview: &Value) -> Option<String> {
    let reason = rejection_reason(field(&preview["rejections"][0], "detail")?);
    Some(format!(
        "{} of those checked would be refused. The most frequent reason: {reason}",
        number(preview, "rejectedCount")
    ))
}

async fn await_end(api: &Api, key: &str) -> Result<Value, Failure> {
    loop {
        let operation = api.get(&format!("/batch-operations/{key}")).await?;
        if !matches!(field(&operation, "state"), Some("CREATED" | "ACTIVE")) {
            return Ok(operation);
        }
        sleep(POLL_INTERVAL).await;
    }
}
