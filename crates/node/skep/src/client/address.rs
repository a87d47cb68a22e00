//! What else may answer at the address of a gateway.

use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// Time limit for finding out what else answers at the address.
const INTRODUCTION_TIMEOUT: Duration = Duration::from_secs(2);

/// A URL without its scheme.
pub fn authority(url: &str) -> &str {
    url.split_once("://").map_or(url, |(_, rest)| rest)
}

/// The server that answers at an address without a gateway, if it can be identified; part of a
/// sentence.
pub async fn who_answers(address: &str) -> Option<&'static str> {
    let answer = timeout(INTRODUCTION_TIMEOUT, introduction(address)).await;
    let answer = answer.ok()?.ok()?;
    if !answer.starts_with(b"HTTP/1.") {
        return None;
    }
    let text = String::from_utf8_lossy(&answer);
    match text.contains("\"status\"") {
        true => {
            Some("the management API answers there; the gateway has another port, usually 26500")
        }
        false => Some("another HTTP server answers there; the gateway's port is usually 26500"),
    }
}

async fn introduction(address: &str) -> std::io::Result<Vec<u8>> {
    let mut stream = TcpStream::connect(address).await?;
    let request = format!(
        "GET /actuator/health HTTP/1.1\r\nHost: localhost\r\nUser-Agent: {}\r\nConnection: close\r\n\r\n",
        skep_http_client::PRODUCT
    );
    stream.write_all(request.as_bytes()).await?;
    let mut answer = Vec::new();
    stream.take(4096).read_to_end(&mut answer).await?;
    Ok(answer)
}
