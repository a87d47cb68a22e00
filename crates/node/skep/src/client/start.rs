//! `skep start`.

use std::cell::{Cell, OnceCell};
use std::future::ready;
use std::time::Duration;

use futures::{StreamExt, stream};
use serde_json::json;
use serde_json::value::RawValue;
use skep_gateway::proto;

use super::{Gateway, IN_FLIGHT, StartArguments, connect, connect_waiting, hints, refused};
use crate::addressing::Target;
use crate::failure::{Code, Failure};
use crate::interrupt::Interrupts;
use crate::{output, table, text};

/// How long a deployment may take to reach all partitions.
const DISTRIBUTION_TIMEOUT: Duration = Duration::from_secs(1);
/// Pause before a process that was not found is requested again.
const DISTRIBUTION_INTERVAL: Duration = Duration::from_millis(20);

/// Starts the instances. After a failure, it still reports those that were started.
pub async fn start(target: &Target, arguments: StartArguments) -> Result<(), Failure> {
    let variables = hints::checked_variables(target, &arguments.variables).await?;
    let request = proto::CreateProcessInstanceRequest {
        bpmn_process_id: arguments.process_id.clone(),
        version: -1,
        variables,
        business_id: arguments.business_id.clone(),
        tenant_id: arguments.tenant.id.clone(),
        ..Default::default()
    };
    if arguments.wait {
        return start_and_wait(target, &arguments, request).await;
    }
    let gateway = connect(target).await?;
    let (failure, mut keys) = (OnceCell::new(), Vec::new());
    let is_interrupted = Cell::new(false);
    let starts = stream::iter(0..arguments.count)
        .take_while(|_| ready(failure.get().is_none() && !is_interrupted.get()))
        .map(|_| start_one(gateway.clone(), request.clone()))
        .buffer_unordered(IN_FLIGHT)
        .for_each(|answer| {
            keys.extend(answer.map_err(|status| failure.set(status)).ok());
            ready(())
        });
    // The first signal waits for the answers that are due, so that the report is complete.
    let mut interrupts = Interrupts::listen()?;
    let interrupted = async {
        interrupts.next().await;
        is_interrupted.set(true);
        interrupts.next().await;
    };
    skep_system::shutdown::unless(interrupted, starts).await;
    let process = text::line(&arguments.process_id);
    if !keys.is_empty() {
        // As text, since they exceed the integers of JavaScript.
        let keys = Vec::from_iter(keys.iter().map(i64::to_string));
        arguments
            .output
            .result(&json!({"processInstanceKeys": keys}))?;
    }
    match (failure.into_inner(), keys.as_slice()) {
        (None, keys) if keys.len() < arguments.count as usize => {
            let (started, count) = (keys.len(), arguments.count);
            let text = format!("interrupted: at least {started} of {count} instances were started");
            Err(Failure::new(Code::TimedOut, text))
        }
        (None, [key]) => arguments
            .output
            .print_line(format_args!("Started instance {key} of process {process}")),
        (None, keys) => arguments.output.print_line(format_args!(
            "Started {} instances of process {process}",
            keys.len()
        )),
        (Some(status), []) => Err(not_started(target, &arguments, status).await),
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

async fn start_and_wait(
    target: &Target,
    arguments: &StartArguments,
    request: proto::CreateProcessInstanceRequest,
) -> Result<(), Failure> {
    let gateway = connect_waiting(target, arguments.timeout).await?;
    let request = proto::CreateProcessInstanceWithResultRequest {
        request: Some(request),
        request_timeout: arguments.timeout.as_millis() as i64,
        fetch_variables: Vec::new(),
    };
    let result = once_distributed(async || {
        let mut gateway = gateway.clone();
        gateway
            .create_process_instance_with_result(request.clone())
            .await
    });
    let process = text::line(&arguments.process_id);
    let result = match result.await {
        Ok(result) => result,
        Err(status) if status.code() == tonic::Code::DeadlineExceeded => {
            let text = format!(
                "no result within {:?}. The instance is not cancelled: 'skep instances {process}' finds it, and 'skep instances show KEY' shows what it waits for",
                arguments.timeout
            );
            return Err(Failure::new(Code::TimedOut, text));
        }
        Err(status) => {
            // Only a status of the transport has a source: then the connection has failed.
            if status.code() == tonic::Code::Aborted || std::error::Error::source(&status).is_some()
            {
                eprintln!(
                    "note: the instance may have been started; see 'skep instances {process}'"
                );
            }
            return Err(not_started(target, arguments, status).await);
        }
    };
    eprintln!(
        "Completed instance {} of process {process}",
        result.process_instance_key
    );
    // As raw JSON, numbers keep all their digits.
    let variables = RawValue::from_string(result.variables)
        .map_err(|error| Failure::new(Code::Internal, format!("read the result: {error}")))?;
    if arguments.output.json {
        return arguments.output.result(&Completed {
            process_instance_keys: [result.process_instance_key.to_string()],
            variables,
        });
    }
    output::print(format_args!("{}", table::to_json(&variables)?))
}

#[derive(serde::Serialize)]
#[serde(rename_all = "camelCase")]
struct Completed {
    process_instance_keys: [String; 1],
    variables: Box<RawValue>,
}

async fn not_started(
    target: &Target,
    arguments: &StartArguments,
    status: tonic::Status,
) -> Failure {
    if status.code() != tonic::Code::NotFound {
        return refused(status);
    }
    let advice = match hints::similar_process(target, arguments).await {
        Some(id) => format!("Did you mean '{}'?", text::line(&id)),
        None => "'skep processes' lists the deployed processes".to_owned(),
    };
    let tenant = match arguments.tenant.id.as_str() {
        skep_protocol::Tenant::DEFAULT_ID => String::new(),
        id => format!(" in tenant '{id}'"),
    };
    let process = text::line(&arguments.process_id);
    Failure::new(
        Code::NotFound,
        format!("there is no process '{process}'{tenant}. {advice}"),
    )
}

async fn start_one(
    gateway: Gateway,
    request: proto::CreateProcessInstanceRequest,
) -> Result<i64, tonic::Status> {
    let started = once_distributed(async || {
        gateway
            .clone()
            .create_process_instance(request.clone())
            .await
    });
    Ok(started.await?.process_instance_key)
}

/// As with Zeebe, the first partition answers a deployment, and the others receive it a moment
/// later. So if the process is not found, the request is repeated for a second.
async fn once_distributed<T>(
    call: impl AsyncFn() -> Result<tonic::Response<T>, tonic::Status>,
) -> Result<T, tonic::Status> {
    let deadline = tokio::time::Instant::now() + DISTRIBUTION_TIMEOUT;
    loop {
        match call().await {
            Err(status)
                if status.code() == tonic::Code::NotFound
                    && tokio::time::Instant::now() < deadline =>
            {
                tokio::time::sleep(DISTRIBUTION_INTERVAL).await;
            }
            answer => return answer.map(tonic::Response::into_inner),
        }
    }
}
