//! The few client commands that a first tour needs: topology, deploy, start, work.
//!
//! **Absent on purpose**: all other functions of Zeebe's clients, which work unmodified.

mod address;
mod deploy;
mod work;

use std::time::Duration;

use futures::{StreamExt, TryStreamExt, stream};
use skep_gateway::proto;
use skep_gateway::proto::gateway_client::GatewayClient;
use skep_tls::Protocol;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::{Channel, Endpoint};

pub use deploy::deploy;
pub use work::work;

use crate::cli::{GatewayArguments, StartArguments};
use crate::client::address::{address_of, who_answers};
use crate::credentials::{self, Authorize};
use crate::dialler;
use crate::failure::{Code, Failure};
use crate::restore_cluster::status_lines;
use crate::{output, text, variables};

/// Maximum number of parallel requests when starting instances or completing jobs.
const IN_FLIGHT: usize = 32;
/// A large deployment on a busy machine takes seconds; after this time, the broker does not answer.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a deployment may take to reach all partitions.
const DISTRIBUTION_TIMEOUT: Duration = Duration::from_secs(1);
/// Pause before a process that was not found is requested again.
const DISTRIBUTION_INTERVAL: Duration = Duration::from_millis(20);

type Gateway = GatewayClient<InterceptedService<Channel, Authorize>>;

async fn connect(arguments: &GatewayArguments) -> Result<Gateway, Failure> {
    let (address, tls) = address_of(arguments);
    let scheme = if tls { "https" } else { "http" };
    let endpoint = Endpoint::from_shared(format!("{scheme}://{address}")).map_err(|_| {
        Failure::new(
            Code::Usage,
            format!(
                "'{address}' is not the address of a gateway. Expected one such as 127.0.0.1:26500"
            ),
        )
    })?;
    let dialler = dialler::connector(tls, &arguments.tls, Protocol::Http2)?;
    let header = credentials::authorization(&arguments.credentials, &arguments.tls).await?;
    let authorize = Authorize::new(header.as_deref())?;
    let endpoint = endpoint.timeout(CALL_TIMEOUT);
    let channel = endpoint.connect_with_connector(dialler).await.map_err(|error| {
        Failure::new(
            Code::Unreachable,
            format!(
                "the gateway at {address} cannot be reached: {}. Is the broker running? Give its address with --gateway",
                dialler::explain(&error)
            ),
        )
    })?;
    Ok(GatewayClient::with_interceptor(channel, authorize))
}

/// The beginning of the message about an address that does not support HTTP/2, or only with TLS.
const NO_HTTP2: &str = "the gateway cannot be used";

/// Returns the result of a command. If no gateway answered, adds what else answers at the address.
pub async fn introduced(
    gateway: &GatewayArguments,
    outcome: Result<(), Failure>,
) -> Result<(), Failure> {
    match outcome {
        Err(failure) if failure.to_string().starts_with(NO_HTTP2) => {
            let (address, _) = address_of(gateway);
            let who = who_answers(&address).await;
            Err(who.map_or(failure, |who| {
                let text = format!("no gateway answers at {}: {who}", text::line(&address));
                Failure::new(Code::Unreachable, text)
            }))
        }
        outcome => outcome,
    }
}

/// The error of a rejected request, on one line.
fn refused(status: tonic::Status) -> Failure {
    failure_of(&status, text::line(status.message()))
}

/// The error of a rejected deployment, which has a line for each problem.
fn refused_lines(status: tonic::Status) -> Failure {
    failure_of(&status, status.message().to_owned())
}

fn failure_of(status: &tonic::Status, message: String) -> Failure {
    // A server with TLS or HTTP/1.1 gives one of these errors to an HTTP/2 client; the last one if
    // it closes the connection first.
    let is_no_http2 = message.contains("h2 protocol error")
        || ["transport error", "operation was canceled"].contains(&message.as_str());
    if is_no_http2 {
        let text = format!(
            "{NO_HTTP2} ({message}). If it speaks TLS, give its address with https:// before it, or --tls-ca"
        );
        return Failure::new(Code::Unreachable, text);
    }
    let code = match status.code() {
        tonic::Code::NotFound => Code::NotFound,
        tonic::Code::Unavailable | tonic::Code::DeadlineExceeded | tonic::Code::Cancelled => {
            Code::Unreachable
        }
        _ => Code::Refused,
    };
    Failure::new(code, format!("{:?}: {message}", status.code()))
}

/// `skep status`.
pub async fn status(arguments: &GatewayArguments) -> Result<(), Failure> {
    let mut gateway = connect(arguments).await?;
    let topology = gateway.topology(proto::TopologyRequest {}).await;
    let topology = topology.map_err(refused)?.into_inner();
    output::print_line(format_args!(
        "Cluster of {} broker(s), {} partition(s), replication factor {}, gateway version {}",
        topology.cluster_size,
        topology.partitions_count,
        topology.replication_factor,
        text::line(&topology.gateway_version)
    ))?;
    for broker in topology.brokers {
        output::print_line(format_args!(
            "Broker {} at {}:{}, version {}",
            broker.node_id,
            text::line(&broker.host),
            broker.port,
            text::line(&broker.version)
        ))?;
        for partition in broker.partitions {
            let (id, role, health) = (partition.partition_id, partition.role(), partition.health());
            output::print_line(format_args!(
                "  partition {id}: {}, {}",
                role.as_str_name(),
                health.as_str_name()
            ))?;
        }
    }
    for line in status_lines(&arguments.gateway, &arguments.tls).await {
        output::print_line(format_args!("{line}"))?;
    }
    Ok(())
}

/// `skep start`.
pub async fn start(arguments: &StartArguments) -> Result<(), Failure> {
    let variables = variables::read(&arguments.variables)?;
    let gateway = connect(&arguments.gateway).await?;
    let request = proto::CreateProcessInstanceRequest {
        bpmn_process_id: arguments.process_id.clone(),
        version: -1,
        variables,
        ..Default::default()
    };
    let keys: Vec<i64> = stream::iter(0..arguments.count)
        .map(|_| start_one(gateway.clone(), request.clone()))
        .buffer_unordered(IN_FLIGHT)
        .try_collect()
        .await
        .map_err(refused)?;
    let process = text::line(&arguments.process_id);
    match keys.as_slice() {
        [key] => output::print_line(format_args!("Started instance {key} of process {process}"))?,
        keys => output::print_line(format_args!(
            "Started {} instances of process {process}",
            keys.len()
        ))?,
    }
    Ok(())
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
