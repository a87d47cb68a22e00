//! Detects what answers at `--management` if it is not a management API.

use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::addressing::address::endpoint;

/// Time limit for finding out what answers at the address.
const INTRODUCTION_TIMEOUT: Duration = Duration::from_secs(2);

/// The start of an HTTP/2 connection: the client preface and an empty settings frame.
const GREETING: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";

/// Whether a gateway answers at this address of the management API. It only speaks HTTP/2, and
/// begins with its own settings frame.
pub async fn is_gateway(address: &str) -> bool {
    // With TLS, certificates would be needed.
    let Some((host, port)) = endpoint(address).filter(|_| address.starts_with("http://")) else {
        return false;
    };
    let frame = timeout(INTRODUCTION_TIMEOUT, first_frame(&format!("{host}:{port}"))).await;
    // After the length comes the type of the frame; 4 stands for settings.
    matches!(frame, Ok(Ok([_, _, _, 4, ..])))
}

async fn first_frame(authority: &str) -> std::io::Result<[u8; 9]> {
    let mut stream = TcpStream::connect(authority).await?;
    stream.write_all(GREETING).await?;
    let mut head = [0; 9];
    stream.read_exact(&mut head).await?;
    Ok(head)
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    /// Answers one connection with these bytes.
    async fn answering(answer: &'static [u8]) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut greeting = vec![0; GREETING.len()];
            stream.read_exact(&mut greeting).await.unwrap();
            stream.write_all(answer).await.unwrap();
        });
        format!("http://{address}")
    }

    #[tokio::test]
    async fn a_gateway_is_known_by_how_it_begins() {
        let settings = answering(b"\0\0\x06\x04\0\0\0\0\0\0\x03\0\0\0\x64").await;
        assert!(is_gateway(&settings).await);
        let page = answering(b"HTTP/1.1 400 Bad Request\r\n\r\n").await;
        assert!(!is_gateway(&page).await);
    }
}
