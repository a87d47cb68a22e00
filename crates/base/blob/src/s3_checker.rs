//! For tests: a proxy in front of an S3 server that enforces AWS's documented rules.
//!
//! Test servers accept requests that AWS rejects. The checker answers those as AWS does and fails
//! the test when it is dropped, even if the client has recovered from the error. Everything else is
//! forwarded unchanged, so the server behind it verifies the signature's value. A server that hangs
//! or closes the connection appears to the client as doing so.

mod message;
mod rules;

use std::io::{self, BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::{self, JoinHandle};

use antidote::Mutex;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ServerConfig, ServerConnection, StreamOwned};

use message::Message;
use rules::{Rules, Violation};

/// How clients connect to the checker.
#[derive(Clone, Copy, Debug)]
pub enum Transport<'a> {
    /// Plain HTTP.
    Http,
    /// Plain HTTP under the rules for HTTPS, for a client in the test's own process, whose trusted
    /// certificates cannot be changed.
    AssumedHttps,
    /// HTTPS.
    Https {
        /// PEM file with the certificate.
        certificate: &'a Path,
        /// PEM file with its key.
        key: &'a Path,
    },
}

/// The running proxy. Dropping it closes its port, and panics if a rule was violated.
#[derive(Debug)]
pub struct S3Checker {
    port: u16,
    shared: Arc<Shared>,
    acceptor: Option<JoinHandle<()>>,
}

#[derive(Debug)]
struct Shared {
    upstream: u16,
    tls: Option<Arc<ServerConfig>>,
    rules: Rules,
    stopped: AtomicBool,
    requests: AtomicU64,
    violations: Mutex<Vec<String>>,
}

impl S3Checker {
    /// Listens on any port, in front of the HTTP server at the port `upstream` of 127.0.0.1.
    pub fn start(upstream: u16) -> io::Result<Self> {
        Self::start_on(0, upstream, Transport::Http)
    }

    /// Listens on this port of 127.0.0.1.
    pub fn start_on(port: u16, upstream: u16, transport: Transport<'_>) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))?;
        let port = listener.local_addr()?.port();
        let tls = match transport {
            Transport::Https { certificate, key } => Some(tls_config(certificate, key)?),
            Transport::Http | Transport::AssumedHttps => None,
        };
        let shared = Arc::new(Shared {
            upstream,
            tls,
            rules: Rules::new(!matches!(transport, Transport::Http)),
            stopped: AtomicBool::new(false),
            requests: AtomicU64::new(0),
            violations: Mutex::default(),
        });
        let accepting = Arc::clone(&shared);
        let acceptor = Some(thread::spawn(move || {
            for client in listener.incoming() {
                if accepting.stopped.load(Ordering::SeqCst) {
                    return;
                }
                let shared = Arc::clone(&accepting);
                // An error closes the connection, which the client reports.
                thread::spawn(move || shared.accept(client?));
            }
        }));
        Ok(Self {
            port,
            shared,
            acceptor,
        })
    }

    /// The port for clients.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// The URL for clients.
    pub fn endpoint(&self) -> String {
        let scheme = self.shared.tls.as_ref().map_or("http", |_| "https");
        format!("{scheme}://127.0.0.1:{}", self.port)
    }

    /// The number of requests so far.
    pub fn requests(&self) -> u64 {
        self.shared.requests.load(Ordering::SeqCst)
    }

    /// The violations since the last call; they no longer fail the test.
    pub fn take_violations(&self) -> Vec<String> {
        std::mem::take(&mut self.shared.violations.lock())
    }
}

impl Drop for S3Checker {
    fn drop(&mut self) {
        self.shared.stopped.store(true, Ordering::SeqCst);
        // A connection wakes the acceptor.
        if TcpStream::connect((Ipv4Addr::LOCALHOST, self.port)).is_ok()
            && let Some(acceptor) = self.acceptor.take()
        {
            let _ = acceptor.join();
        }
        let violations = self.take_violations();
        assert!(
            violations.is_empty() || thread::panicking(),
            "AWS's rules were violated: {violations:#?}"
        );
    }
}

impl Shared {
    fn accept(&self, client: TcpStream) -> io::Result<()> {
        client.set_nodelay(true)?;
        let Some(config) = &self.tls else {
            return self.serve(client);
        };
        let tls = ServerConnection::new(Arc::clone(config)).map_err(io::Error::other)?;
        self.serve(StreamOwned::new(tls, client))
    }

    fn serve(&self, client: impl Read + Write) -> io::Result<()> {
        let (mut client, mut server) = (BufReader::new(client), None);
        loop {
            let mut request = Message::read_head(&mut client)?;
            if self.stopped.load(Ordering::SeqCst) {
                return Ok(());
            }
            self.requests.fetch_add(1, Ordering::SeqCst);
            if let Err(violation) = rules::check_length(&request) {
                return self.reject(&request, &violation).write(client.get_mut());
            }
            request.read_request_body(&mut client)?;
            let checked = match self.rules.check_request(&request) {
                Ok(()) => {
                    let response = self.forward(&request, &mut server)?;
                    rules::check_response(&request, &response).map(|()| response)
                }
                Err(violation) => Err(violation),
            };
            let response = checked.unwrap_or_else(|violation| self.reject(&request, &violation));
            response.write(client.get_mut())?;
            if request.closes() || response.closes() {
                return Ok(());
            }
        }
    }

    fn forward(&self, request: &Message, idle: &mut Option<TcpStream>) -> io::Result<Message> {
        let mut server = match idle.take().filter(is_open) {
            Some(server) => server,
            None => TcpStream::connect((Ipv4Addr::LOCALHOST, self.upstream))?,
        };
        server.set_nodelay(true)?;
        // A server may answer and close before it has read the whole body.
        let sent = request.write(&mut server);
        let response = Message::read_response(&mut BufReader::new(&server), request)?;
        *idle = sent.is_ok().then_some(server);
        Ok(response)
    }

    fn reject(&self, request: &Message, violation: &Violation) -> Message {
        let Violation {
            status,
            code,
            message,
            details,
        } = violation;
        let (method, target) = (request.method(), request.target());
        let text = format!("{method} {target}: {code}: {message} {details}");
        eprintln!("S3 checker: {text}");
        self.violations.lock().push(text);
        let document = match method {
            "HEAD" => String::new(),
            _ => format!("<Error><Code>{code}</Code><Message>{message}</Message>{details}</Error>"),
        };
        Message::response(*status, document)
    }
}

/// Whether the server has kept an idle connection open.
fn is_open(server: &TcpStream) -> bool {
    let peeked = server
        .set_nonblocking(true)
        .and_then(|()| server.peek(&mut [0]));
    peeked.is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
        && server.set_nonblocking(false).is_ok()
}

#[expect(deprecated, reason = "Skep uses ring for TLS")]
fn tls_config(certificate: &Path, key: &Path) -> io::Result<Arc<ServerConfig>> {
    let certificate = CertificateDer::from_pem_file(certificate).map_err(io::Error::other)?;
    let key = PrivateKeyDer::from_pem_file(key).map_err(io::Error::other)?;
    ServerConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
        .with_safe_default_protocol_versions()
        .and_then(|config| {
            config
                .with_no_client_auth()
                .with_single_cert(vec![certificate], key)
        })
        .map(Arc::new)
        .map_err(io::Error::other)
}
