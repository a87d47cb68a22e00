//! Pauses and resumes a job type, in one tenant or in all.
//!
//! **Invariant**: after a success, every partition has the change.

use axum::http::Method;
use skep_gateway::access::Rule;
use skep_gateway::commands::{check_name, distribution};
use skep_protocol::access::{Permission, ResourceType};
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::JobPause;
use skep_protocol::{Command, JobPauseIntent, Key};

use crate::asked::Asked;
use crate::problem::Problem;
use crate::route::Route;

const OF_TENANT: &str = "/job-types/{jobType}/pause";
const GLOBAL: &str = "/job-types/{jobType}/global-pause";

#[rustfmt::skip]
pub fn routes() -> [Route; 4] {
    const MODIFY: Rule = Rule::All(ResourceType::ProcessDefinition, Permission::ModifyProcessInstance);
    const SYSTEM: Rule = Rule::All(ResourceType::System, Permission::Update);
    [
        Route::new(Method::PUT, OF_TENANT, MODIFY, "Pause a job type in one tenant", pause).queried(&["tenantId"]),
        Route::new(Method::DELETE, OF_TENANT, MODIFY, "Resume a job type in one tenant", resume).queried(&["tenantId"]),
        Route::new(Method::PUT, GLOBAL, SYSTEM, "Pause a job type in all tenants", pause_all),
        Route::new(Method::DELETE, GLOBAL, SYSTEM, "End the pause of a job type in all tenants", resume_all),
    ]
}

async fn pause(asked: Asked, (): ()) -> Result<(), Problem> {
    execute(&asked, JobPauseIntent::Pause, false).await
}

async fn resume(asked: Asked, (): ()) -> Result<(), Problem> {
    execute(&asked, JobPauseIntent::Resume, false).await
}

async fn pause_all(asked: Asked, (): ()) -> Result<(), Problem> {
    execute(&asked, JobPauseIntent::Pause, true).await
}

async fn resume_all(asked: Asked, (): ()) -> Result<(), Problem> {
    execute(&asked, JobPauseIntent::Resume, true).await
}

async fn execute(asked: &Asked, intent: JobPauseIntent, is_global: bool) -> Result<(), Problem> {
    let pause = JobPause {
        job_type: asked.parameter(0).to_owned(),
        is_global,
        ..JobPause::default()
    };
    check_name("job type", &pause.job_type)?;
    let mut terms = asked.terms();
    match asked.query("tenantId") {
        tenant if !is_global => terms = terms.in_tenant(asked.tenant(tenant.as_deref())?),
        None => {}
        Some(_) => {
            return Err(Problem::invalid_argument(format!(
                "This request applies to all tenants. For one tenant, use /v2{OF_TENANT}"
            )));
        }
    }
    let command = terms.sign(Command::new(Key::NONE, intent, pause));
    let (gateway, deadline) = (&asked.gateway, terms.deadline);
    (gateway.on_partition(DEPLOYMENT_PARTITION, &command, deadline)).await?;
    let behind = distribution::confirm(&*gateway.brokers, DEPLOYMENT_PARTITION, deadline).await;
    if behind.is_empty() {
        return Ok(());
    }
    let behind = Vec::from_iter(behind.iter().map(ToString::to_string)).join(", ");
    Err(Problem::interrupted(format!(
        "The change is stored, but partition {behind} has not confirmed it. It takes effect there when that partition has a leader; 'skep status' shows why it has none"
    )))
}
