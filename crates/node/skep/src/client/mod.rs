//! The commands that use gRPC: status, deploy, start, work, publish and signal.
//!
//! **Absent on purpose**: all other functions of Zeebe's clients, which work unmodified.

mod address;
mod arguments;
mod deploy;
mod hints;
mod publish;
mod start;
mod status;
mod work;

use std::time::Duration;

use skep_gateway::proto::gateway_client::GatewayClient;
use skep_tls::Protocol;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::{Channel, Endpoint};

pub use arguments::{
    DeployArguments, PublishArguments, SignalArguments, StartArguments, WorkArguments,
};
pub use deploy::deploy;
pub use publish::{publish, signal};
pub use start::start;
pub use status::{StatusArguments, status};
pub use work::work;

use self::address::{authority, who_answers};
use crate::addressing::{ApiKind, Target};
use crate::credentials::{self, Authorize};
use crate::dialler;
use crate::failure::{CREDENTIALS, Code, Failure, rejection_reason};
use crate::text;

/// Maximum number of parallel requests when starting instances or completing jobs.
const IN_FLIGHT: usize = 32;
/// A large deployment on a busy machine takes seconds; after this time, the broker does not answer.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);

type Gateway = GatewayClient<InterceptedService<Channel, Authorize>>;

async fn connect(target: &Target) -> Result<Gateway, Failure> {
    connect_waiting(target, Duration::ZERO).await
}

/// Connects for calls that the gateway may hold for this long.
async fn connect_waiting(target: &Target, wait: Duration) -> Result<Gateway, Failure> {
    let url = target.url(ApiKind::Gateway).await?;
    let (address, tls) = (authority(url), url.starts_with("https:"));
    let endpoint = Endpoint::from_shared(url.to_owned()).map_err(|_| {
        let address = text::line(address);
        Failure::new(
            Code::Usage,
            format!(
                "'{address}' is not the address of a gateway. Expected one such as 127.0.0.1:26500"
            ),
        )
    })?;
    let dialler = dialler::connector(tls, &target.tls, Protocol::Http2)?;
    let header = credentials::authorization(&target.credentials, &target.tls).await?;
    let authorize = Authorize::new(header.as_deref())?;
    let endpoint = endpoint
        .timeout(CALL_TIMEOUT + wait)
        .user_agent(skep_http_client::PRODUCT)
        .expect("the product is a valid header value");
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
pub async fn introduced(target: &Target, outcome: Result<(), Failure>) -> Result<(), Failure> {
    match outcome {
        Err(failure) if failure.to_string().starts_with(NO_HTTP2) => {
            let address = authority(target.url(ApiKind::Gateway).await?);
            let who = who_answers(address).await;
            Err(who.map_or(failure, |who| {
                let text = format!("no gateway answers at {}: {who}", text::line(address));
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
        tonic::Code::Unavailable
        | tonic::Code::Aborted
        | tonic::Code::DeadlineExceeded
        | tonic::Code::Cancelled => Code::Unreachable,
        _ => Code::Refused,
    };
    match status.code() {
        tonic::Code::NotFound
        | tonic::Code::InvalidArgument
        | tonic::Code::AlreadyExists
        | tonic::Code::FailedPrecondition => Failure::new(code, rejection_reason(&message)),
        tonic::Code::Unauthenticated => {
            Failure::new(code, format!("Unauthenticated: {message}. {CREDENTIALS}"))
        }
        // The troubleshooting guide lists these by their status code.
        other => Failure::new(code, format!("{other:?}: {message}")),
    }
}
