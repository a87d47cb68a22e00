//! One HTTP/2 connection with all its calls, in one task.
//!
//! So answers that are ready together cost one wake-up and one write. Calls must not block.

use std::future::poll_fn;
use std::io;
use std::panic::AssertUnwindSafe;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;

use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use h2::server::Builder;
use http::header::{ALLOW, CONTENT_TYPE};
use http::{HeaderValue, Method, StatusCode};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::coop::unconstrained;
use tonic::Status;

use super::call::{Call, Running};
use super::corked::Corked;
use super::keep_alive::until_silent;
use crate::limits::{
    CONNECTION_WINDOW_BYTES, METADATA_BYTES_READ_MAX, PENDING_RESETS_MAX, STREAM_WINDOW_BYTES,
    STREAMS_PER_CONNECTION_MAX,
};

/// Serves calls until the client leaves, or until `stop` has completed and open calls have ended.
pub async fn serve_connection<'a>(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    start: impl Fn(Call<'a>) -> Running<'a>,
    stop: impl Future<Output = ()>,
) -> io::Result<()> {
    let stream = Corked::new(stream);
    let handshake = settings().handshake(stream.clone());
    let mut connection = match handshake.await {
        Ok(connection) => connection,
        Err(error) => {
            // The server's settings show a TLS client that this port does not use TLS.
            poll_fn(|context| stream.poll_uncork(context)).await?;
            return Err(io::Error::other(error));
        }
    };
    let pings = connection.ping_pong().expect("it is taken only here");
    let called = AtomicBool::new(false);
    let mut silent = pin!(until_silent(pings, &called));
    let mut stop = pin!(stop.fuse());
    let mut calls = FuturesUnordered::new();
    let serving = poll_fn(|context| {
        if stop.as_mut().poll(context).is_ready() {
            connection.graceful_shutdown();
        }
        if silent.as_mut().poll(context).is_ready() {
            return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
        }
        // Reads first, so that no job is given to a call that the client has cancelled. This also
        // encodes what the calls have sent in the last poll.
        while let Poll::Ready(accepted) = connection.poll_accept(context) {
            let Some((request, mut respond)) = accepted.transpose().map_err(io::Error::other)?
            else {
                return Poll::Ready(Ok(()));
            };
            called.store(true, Ordering::Relaxed);
            if let Some(refusal) = refusal(&request) {
                // This fails only if the client has reset the request.
                let _ = respond.send_response(refusal, true);
                continue;
            }
            let call = start(Call::new(request, respond));
            calls.push(AssertUnwindSafe(call).catch_unwind());
        }
        let _ = stream.poll_uncork(context)?;
        // tokio's budget is meant for one call, and not for thousands.
        while let Poll::Ready(Some(_)) = unconstrained(calls.next()).poll_unpin(context) {}
        Poll::Pending
    });
    skep_tls::repolling("grpc-client".to_owned(), serving).await
}

/// The answer to a request that is not gRPC. Its client would take gRPC's status 200 for success.
fn refusal<B>(request: &http::Request<B>) -> Option<http::Response<()>> {
    let is_grpc = request.headers().get(CONTENT_TYPE).is_some_and(|value| {
        let mut parts = value
            .as_bytes()
            .split(|byte| matches!(byte, b'+' | b';' | b' '));
        parts
            .next()
            .is_some_and(|name| name.eq_ignore_ascii_case(b"application/grpc"))
    });
    let code = match (is_grpc, request.method() == Method::POST) {
        (true, true) => return None,
        (true, false) => StatusCode::METHOD_NOT_ALLOWED,
        (false, _) => StatusCode::UNSUPPORTED_MEDIA_TYPE,
    };
    let text = "This port serves only gRPC: POST with content type application/grpc. Use the REST or management port for other requests";
    let mut response = Status::internal(text).into_http();
    *response.status_mut() = code;
    response
        .headers_mut()
        .insert(ALLOW, HeaderValue::from_static("POST"));
    Some(response)
}

fn settings() -> Builder {
    let mut settings = Builder::new();
    settings
        .max_concurrent_streams(STREAMS_PER_CONNECTION_MAX)
        .initial_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        .max_pending_accept_reset_streams(PENDING_RESETS_MAX)
        // This count never falls, and a proxy's connection lasts for months.
        .max_local_error_reset_streams(None)
        .max_header_list_size(METADATA_BYTES_READ_MAX);
    settings
}

#[cfg(test)]
mod tests;
