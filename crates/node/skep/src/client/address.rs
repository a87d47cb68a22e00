//! The address of a gateway, and what else may answer there.

use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::cli::{GatewayArguments, TlsArguments};

/// Port of a gateway if none is given.
const PORT: &str = "26500";
/// Time limit for finding out what else answers at the address.
const INTRODUCTION_TIMEOUT: Duration = Duration::from_secs(2);

/// The address with its port, and whether to use TLS: as the scheme says or, without a scheme, as
/// the options say.
pub fn address_of(arguments: &GatewayArguments) -> (String, bool) {
    gateway_address(&arguments.gateway, arguments.insecure, &arguments.tls)
}

/// The same from the values of these options.
pub fn gateway_address(given: &str, insecure: Option<bool>, tls: &TlsArguments) -> (String, bool) {
    // Users may type addresses in the form of those of the management API.
    let given = given.trim().trim_end_matches('/');
    if let Some(address) = given.strip_prefix("https://") {
        // Without a port, the address has the default port of HTTPS, like every other https
        // address.
        return (address.to_owned(), true);
    }
    let tls = !insecure.unwrap_or(tls.authorities.is_none());
    match given.strip_prefix("http://") {
        Some(address) => (with_port(address), false),
        // A broker on the same machine probably has no certificate.
        None => (with_port(given), tls),
    }
}

fn with_port(address: &str) -> String {
    // An IPv6 address contains colons itself; a port may only follow its brackets.
    let colons = address.matches(':').count();
    match address.rsplit_once(']') {
        Some((_, "")) => format!("{address}:{PORT}"),
        Some(_) => address.to_owned(),
        None if colons > 1 => format!("[{address}]:{PORT}"),
        None if colons == 0 && !address.is_empty() => format!("{address}:{PORT}"),
        None => address.to_owned(),
    }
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

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::cli::{Cli, Command};

    fn address(options: &[&str]) -> (String, bool) {
        let line = ["skep", "status"].iter().chain(options);
        match Cli::try_parse_from(line).unwrap().command {
            Command::Status(arguments) => address_of(&arguments.gateway),
            _ => unreachable!(),
        }
    }

    #[test]
    fn a_gateway_without_a_port_has_the_usual_one() {
        for (given, expected) in [
            ("localhost", "localhost:26500"),
            ("http://10.0.0.1/", "10.0.0.1:26500"),
            ("::1", "[::1]:26500"),
            ("[::1]", "[::1]:26500"),
            ("[::1]:7", "[::1]:7"),
            ("broker:7", "broker:7"),
        ] {
            let found = address(&["--gateway", given, "--insecure"]);
            assert_eq!(found, (expected.to_owned(), false));
        }
    }

    #[test]
    fn an_https_address_speaks_tls_at_its_own_port() {
        let found = address(&["--gateway", "https://example.org"]);
        assert_eq!(found, ("example.org".to_owned(), true));
    }
}
