//! The client against servers and proxies on this machine. `0.0.0.0` reaches them without counting
//! as loopback.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::{Request, Uri};
use hyper_util::client::proxy::matcher::Matcher;
use skep_tls::testkit::Authority;
use skep_tls::{Acceptor, Connection, Identity};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket};
use tokio::task::JoinHandle;

use super::*;

const OK: &str = "HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nhello";
const CREDENTIALS: &str = "proxy-authorization: basic dxnlcjp3b3jk";
const MINUTE: Duration = Duration::from_secs(60);

/// Both sides of TLS with a private authority and a client certificate.
fn private_tls() -> (Tls, Acceptor) {
    let directory = tempfile::tempdir().unwrap();
    let authority = Authority::new("private");
    let issued = authority.issue("0.0.0.0", 2100);
    let file = directory.path().join("own.pem");
    std::fs::write(&file, issued.certificate + &issued.key).unwrap();
    let client = ClientIdentity {
        authorities: Some(authority.file(directory.path(), "ca")),
        own: Some((file.clone(), file.clone())),
    };
    let server = Identity {
        certificate_chain: file.clone(),
        private_key: file,
        client_authorities: client.authorities.clone(),
    };
    let tls = Tls::of_client(&client, Protocol::Http1).unwrap();
    (tls, Acceptor::open(&server, Protocol::Http1).unwrap())
}

async fn head(stream: &mut (impl AsyncRead + Unpin)) -> String {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(stream.read_u8().await.unwrap());
    }
    String::from_utf8(head).unwrap().to_lowercase()
}

type Served = JoinHandle<Option<(String, Connection)>>;

/// Answers one request, optionally behind a tunnel. The task returns what it has received, and the
/// open connection.
async fn serve(tunnel: bool, tls: Option<Acceptor>, response: &'static str) -> (u16, Served) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let served = tokio::spawn(async move {
        let (mut tcp, _) = listener.accept().await.unwrap();
        let mut received = String::new();
        if tunnel {
            received = head(&mut tcp).await;
            tcp.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap();
        }
        let mut stream = match tls {
            Some(tls) => tls.accept(tcp).await.ok()?,
            None => Connection::Plain(tcp),
        };
        received += &head(&mut stream).await;
        stream.write_all(response.as_bytes()).await.unwrap();
        stream.flush().await.unwrap();
        Some((received, stream))
    });
    (port, served)
}

/// A reserved port that refuses connections.
fn closed() -> (u16, TcpSocket) {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    (socket.local_addr().unwrap().port(), socket)
}

fn proxies(scheme: &str, port: u16, usage: ProxyUse) -> Proxies {
    let matcher = Matcher::builder().all(format!("{scheme}://user:word@127.0.0.1:{port}"));
    let matcher = Arc::new(matcher.no("inside.example").build_lossy());
    Proxies { matcher, usage }
}

fn direct() -> Proxies {
    Proxies {
        matcher: Arc::new(Matcher::builder().build_lossy()),
        usage: ProxyUse::All,
    }
}

async fn get(scheme: &str, port: u16, tls: Option<Tls>, proxies: Proxies) -> Result<Bytes, Error> {
    let client = Client::new(Connector::new(tls, proxies, MINUTE), MINUTE);
    let request = Request::get(format!("{scheme}://0.0.0.0:{port}/a")).body(Bytes::new());
    Ok(client.fetch(request.unwrap(), 5).await?.into_body())
}

#[tokio::test]
async fn only_the_given_authority_is_trusted() {
    let (tls, acceptor) = private_tls();
    for (tls, expected) in [
        (Some(tls), Ok(Bytes::from("hello"))),
        (Some(private_tls().0), Err(ErrorKind::Certificate)),
        (None, Err(ErrorKind::Connect)),
    ] {
        let (port, _served) = serve(false, Some(acceptor.clone()), OK).await;
        let result = get("https", port, tls, direct()).await;
        assert_eq!(result.map_err(|error| error.kind()), expected);
    }
}

#[tokio::test]
async fn tunnel_hides_the_proxy_password_from_the_server() {
    let (port, _reserved) = closed();
    for usage in [ProxyUse::All, ProxyUse::Https, ProxyUse::HttpsFallback] {
        let (tls, acceptor) = private_tls();
        let (proxy, served) = serve(true, Some(acceptor), OK).await;
        let body = get("https", port, Some(tls), proxies("http", proxy, usage)).await;
        assert_eq!(body.unwrap(), "hello");
        let (received, _) = served.await.unwrap().unwrap();
        let (to_proxy, to_server) = received.split_once("get /a ").unwrap();
        assert!(to_proxy.starts_with(&format!("connect 0.0.0.0:{port} ")));
        assert!(to_proxy.contains(CREDENTIALS) && !to_server.contains("proxy"));
    }
}

#[tokio::test]
async fn plain_request_is_sent_to_the_proxy() {
    let (port, _reserved) = closed();
    let (proxy, served) = serve(false, None, OK).await;
    let proxies = proxies("http", proxy, ProxyUse::All);
    assert_eq!(get("http", port, None, proxies).await.unwrap(), "hello");
    let (received, _) = served.await.unwrap().unwrap();
    assert!(received.starts_with(&format!("get http://0.0.0.0:{port}/a ")));
    assert!(received.contains(CREDENTIALS), "{received}");
}

#[tokio::test]
async fn fallback_prefers_the_direct_connection() {
    let (proxy, _reserved) = closed();
    let (tls, acceptor) = private_tls();
    let (port, _served) = serve(false, Some(acceptor), OK).await;
    let proxies = proxies("http", proxy, ProxyUse::HttpsFallback);
    assert_eq!(
        get("https", port, Some(tls), proxies).await.unwrap(),
        "hello"
    );
}

#[tokio::test]
async fn failing_proxy_is_named_without_its_password() {
    let (port, _reserved) = closed();
    let (forbidding, _served) = serve(false, None, "HTTP/1.1 403 Forbidden\r\n\r\n").await;
    for (scheme, proxy, reason) in [
        ("http", forbidding, "unsuccessful"),
        ("http", port, "refused"),
        ("https", port, "begin with http://"),
    ] {
        let proxies = proxies(scheme, proxy, ProxyUse::All);
        let failed = get("https", port, Some(private_tls().0), proxies).await;
        let text = causes(&failed.unwrap_err());
        for part in [
            reason,
            &format!("127.0.0.1:{proxy}"),
            "HTTPS_PROXY",
            "NO_PROXY",
        ] {
            assert!(text.contains(part), "{text}");
        }
        assert!(!text.contains("word"), "{text}");
    }
}

#[tokio::test]
async fn response_is_limited_in_size() {
    let endless = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n3\r\nabc\r\n3\r\ndef\r\n";
    let (port, _served) = serve(false, None, endless).await;
    let error = get("http", port, None, direct()).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::TooLarge);
}

#[tokio::test]
async fn stalled_headers_and_bodies_time_out() {
    for response in ["", &OK[..OK.len() - 1]] {
        let (port, served) = serve(false, None, response).await;
        let request = tokio::spawn(get("http", port, None, direct()));
        let _open = served.await.unwrap();
        tokio::time::pause();
        assert_eq!(
            request.await.unwrap().unwrap_err().kind(),
            ErrorKind::Timeout
        );
        tokio::time::resume();
    }
}

/// Only evaluates the rules; nothing connects.
#[test]
fn local_and_excepted_addresses_use_no_proxy() {
    for (to, is_proxied) in [
        ("https://s3.eu-north-1.amazonaws.com/a", true),
        ("http://s3.example.com:9000/a", true),
        ("https://s3.inside.example/a", false),
        ("http://127.0.0.1:9000/a", false),
        ("http://[::1]:9000/a", false),
        ("http://localhost:9000/a", false),
        ("http://169.254.169.254/latest", false),
        ("http://[fd00:ec2::254]/latest", false),
    ] {
        let to: Uri = to.parse().unwrap();
        for usage in [ProxyUse::All, ProxyUse::Https, ProxyUse::HttpsFallback] {
            let proxies = proxies("http", 3128, usage);
            let is_plain = to.scheme_str() == Some("http");
            let expected = is_proxied && (!is_plain || usage == ProxyUse::All);
            assert_eq!(proxies.select(&to).is_some(), expected, "{to}");
            assert_eq!(proxies.authorization(&to).is_some(), expected && is_plain);
        }
    }
}

#[tokio::test]
async fn requests_and_tunnels_have_the_usual_headers() {
    let (tls, acceptor) = private_tls();
    let (port, served) = serve(true, Some(acceptor), OK).await;
    get(
        "https",
        port,
        Some(tls),
        proxies("http", port, ProxyUse::All),
    )
    .await
    .unwrap();
    let received = served.await.unwrap().unwrap().0;
    assert_eq!(received.matches("user-agent: skep/").count(), 2);
    assert!(received.contains("accept: */*") && !received.contains("content-length"));

    let (port, served) = serve(false, None, OK).await;
    let request = Request::post(format!("http://127.0.0.1:{port}")).header("accept", "text/plain");
    let client = Client::new(Connector::new(None, direct(), MINUTE), MINUTE);
    client
        .fetch(request.body(Bytes::new()).unwrap(), 5)
        .await
        .unwrap();
    let received = served.await.unwrap().unwrap().0;
    assert!(received.contains("content-length: 0") && !received.contains("*/*"));
}
