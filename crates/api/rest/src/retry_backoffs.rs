//! Sets and deletes the retry back-off policy of a job type.

use axum::http::Method;
use skep_gateway::access::Rule;
use skep_gateway::commands::check_name;
use skep_protocol::access::{Permission, ResourceType};
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::RetryBackoff;
use skep_protocol::{Command, Key, RetryBackoffIntent};

use crate::asked::{Asked, Json};
use crate::problem::Problem;
use crate::route::Route;
use crate::shape::{answers, requests};
use crate::strict::Strict;

const PATH: &str = "/job-types/{jobType}/retry-backoff";
const DEFAULT_MULTIPLIER: f64 = 2.0;
const DEFAULT_GROWTH: i64 = 100;

requests! {
    /// The delays before retries, for failures that name no back-off.
    RetryBackoffUpdate {
        /// The first delay, in milliseconds.
        initial_delay: i64,
        /// The factor from each delay to the next; 2 by default.
        multiplier: Option<f64>,
        /// The longest delay, in milliseconds; 100 times the first by default.
        max_delay: Option<i64>,
    }
}

answers! {
    /// The delays before retries of a job type, in milliseconds.
    RetryBackoffPolicy { initial_delay: i64, multiplier: f64, max_delay: i64 }
}

#[rustfmt::skip]
pub fn routes() -> [Route; 2] {
    const RULE: Rule = Rule::All(ResourceType::ProcessDefinition, Permission::ModifyProcessInstance);
    [
        Route::new(Method::PUT, PATH, RULE, "Set the retry back-off of a job type", set),
        Route::new(Method::DELETE, PATH, RULE, "Delete the retry back-off of a job type", delete),
    ]
    .map(|route| route.queried(&["tenantId"]))
}

async fn set(
    asked: Asked,
    Strict(sent): Strict<RetryBackoffUpdate>,
) -> Result<Json<RetryBackoffPolicy>, Problem> {
    let initial_delay = sent.initial_delay;
    let multiplier = sent.multiplier.unwrap_or(DEFAULT_MULTIPLIER);
    let grown = initial_delay.saturating_mul(DEFAULT_GROWTH);
    let max_delay = sent.max_delay.unwrap_or(grown.min(RetryBackoff::DELAY_MAX));
    let policy = RetryBackoff {
        initial_delay,
        multiplier,
        max_delay,
        ..RetryBackoff::default()
    };
    execute(&asked, RetryBackoffIntent::Update, policy).await?;
    Ok(Json(RetryBackoffPolicy {
        initial_delay,
        multiplier,
        max_delay,
    }))
}

async fn delete(asked: Asked, (): ()) -> Result<(), Problem> {
    execute(&asked, RetryBackoffIntent::Delete, RetryBackoff::default()).await
}

async fn execute(
    asked: &Asked,
    intent: RetryBackoffIntent,
    mut policy: RetryBackoff,
) -> Result<(), Problem> {
    asked.parameter(0).clone_into(&mut policy.job_type);
    check_name("job type", &policy.job_type)?;
    let terms = asked
        .terms()
        .in_tenant(asked.tenant(asked.query("tenantId").as_deref())?);
    let command = terms.sign(Command::new(Key::NONE, intent, policy));
    asked
        .gateway
        .on_partition(DEPLOYMENT_PARTITION, &command, terms.deadline)
        .await?;
    Ok(())
}
