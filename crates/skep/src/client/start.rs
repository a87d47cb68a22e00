//! `skep start`.

use std::cell::OnceCell;
use std::future::ready;
use std::time::Duration;

use futures::{StreamExt, stream};
use skep_gateway::proto;

use super::{Gateway, IN_FLIGHT, connect, hints, refused};
use crate::cli::StartArguments;
use crate::failure::{Code, Failure};
use crate::{output, text};

/// How long a deployment may take to reach all partitions.
const DISTRIBUTION_TIMEOUT: Duration = Duration::from_secs(1);
/// Pause before a process that was not found is requested again.
const DISTRIBUTION_INTERVAL: Duration = Duration::from_millis(20);

/// Starts the instances. After a failure, it still reports those that were started.
pub async fn start(arguments: &StartArguments) -> Result<(), Failure> {
    let variables =
        hints::checked_variables(&arguments.variables, &arguments.hints, &arguments.gateway)
            .await?;
    let gateway = connect(&arguments.gateway).await?;
    let request = proto::CreateProcessInstanceRequest {
        bpmn_process_id: arguments.process_id.clone(),
        version: -1,
        variables,
        business_id: arguments.business_id.clone(),
        tenant_id: arguments.tenant.id.clone(),
        ..Default::default()
    };
    let failure = OnceCell::new();
    let keys: Vec<i64> = stream::iter(0..arguments.count)
        .take_while(|_| ready(failure.get().is_none()))
        .map(|_| start_one(gateway.clone(), request.clone()))
        .buffer_unordered(IN_FLIGHT)
        .filter_map(|answer| ready(answer.map_err(|status| failure.set(status)).ok()))
        .collect()
        .await;
    let process = text::line(&arguments.process_id);
    match (failure.into_inner(), keys.as_slice()) {
        (None, [key]) => {
            output::print_line(format_args!("Started instance {key} of process {process}"))
        }
        (None, keys) => output::print_line(format_args!(
            "Started {} instances of process {process}",
            keys.len()
        )),
        (Some(status), []) if status.code() == tonic::Code::NotFound => {
            let advice = match hints::similar_process(arguments).await {
                Some(id) => format!("Did you mean '{}'?", text::line(&id)),
                None => "'skep processes' lists the deployed processes".to_owned(),
            };
            let tenant = match arguments.tenant.id.as_str() {
                skep_protocol::Tenant::DEFAULT_ID => String::new(),
                id => format!(" in tenant '{id}'"),
            };
            let text = format!("there is no process '{process}'{tenant}. {advice}");
            Err(Failure::new(Code::NotFound, text))
        }
        (Some(status), []) => Err(refused(status)),
        (Some(status), keys) => {
            eprintln!(
                "note: at least {} of {} instances were started",
                keys.len(),
                arguments.count
            );
            Err(refused(status))
        }
    }
}

/// Starts an instance. As with Zeebe, the first partition answers a deployment, and the others
/// receive it a moment later. So if the process is not found, the request is repeated for a second.
async fn start_one(
    mut gateway: Gateway,
    request: proto::CreateProcessInstanceRequest,
) -> Result<i64, tonic::Status> {
    let deadline = tokio::time::Instant::now() + DISTRIBUTION_TIMEOUT;
    loop {
        match gateway.create_process_instance(request.clone()).await {
            Ok(answer) => return Ok(answer.into_inner().process_instance_key),
            Err(status)
                if status.code() == tonic::Code::NotFound
                    && tokio::time::Instant::now() < deadline =>
            {
                tokio::time::sleep(DISTRIBUTION_INTERVAL).await;
            }
            Err(status) => return Err(status),
        }
    }
}
