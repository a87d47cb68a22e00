//! An S3 server that stands for one on another machine.
//!
//! A real one hashes and writes what it gets, and takes about as much processor time for that as
//! the backup itself. On the broker's processors, commands would feel both. This one keeps objects in
//! memory and checks no signature or checksum. The broker does all that it would do for a real one.

mod bucket;
mod listing;

use std::net::{Ipv4Addr, TcpListener};
use std::sync::{Arc, Mutex, mpsc};
use std::{fs, io, thread};

use http_body_util::{BodyExt, Full};
use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use rustls::ServerConfig;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsAcceptor;

use crate::broker::Place;
use crate::failure::Failure;
use crate::pinned::enter_idle_class;
use bucket::{BUCKET, Bucket};

/// The broker's settings, but for those that differ from run to run.
const SETTINGS: [(&str, &str); 7] = [
    ("ZEEBE_BROKER_DATA_BACKUP_STORE", "S3"),
    ("ZEEBE_BROKER_DATA_BACKUP_S3_BUCKETNAME", BUCKET),
    ("ZEEBE_BROKER_DATA_BACKUP_S3_REGION", "us-east-1"),
    ("ZEEBE_BROKER_DATA_BACKUP_S3_ACCESSKEY", "any-key"),
    ("ZEEBE_BROKER_DATA_BACKUP_S3_SECRETKEY", "any-secret"),
    (
        "ZEEBE_BROKER_DATA_BACKUP_ENCRYPTION_KEY",
        "a2V5IGZvciBtZWFzdXJlbWVudHMsIG5vIHNlY3JldCE=",
    ),
    ("NO_PROXY", "127.0.0.1"),
];

/// Starts the server, and lets the brokers send their backups there: encrypted, and over TLS.
pub fn serve(place: &mut Place) -> Result<(), Failure> {
    let made = self_signed().map_err(|error| Failure::Program(format!("TLS for S3: {error}")));
    let (acceptor, certificate) = made?;
    let file = place.file("s3.pem");
    let written = fs::write(&file, certificate);
    written.map_err(|error| Failure::io(format!("write {}", file.display()), error))?;
    let endpoint = format!("https://127.0.0.1:{}", start(Some(acceptor))?);
    place.set("ZEEBE_BROKER_DATA_BACKUP_S3_ENDPOINT", &endpoint);
    place.set("SSL_CERT_FILE", &file.display().to_string());
    for (name, value) in SETTINGS {
        place.set(name, value);
    }
    Ok(())
}

/// The server's side of TLS, and its certificate as PEM.
fn self_signed() -> Result<(TlsAcceptor, String), Box<dyn std::error::Error>> {
    let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()])?;
    let config = ServerConfig::builder_with_provider(skep_tls::crypto_provider())
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(vec![made.cert.der().clone()], made.signing_key.into())?;
    Ok((Arc::new(config).into(), made.cert.pem()))
}

/// Serves an empty bucket until this program ends, and returns the port.
fn start(tls: Option<TlsAcceptor>) -> Result<u16, Failure> {
    let listen = || {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        listener.set_nonblocking(true)?;
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let port = listener.local_addr()?.port();
        Ok((port, listener, runtime.enable_io().build()?))
    };
    let failed = |error| Failure::io("start the S3 server", error);
    let (port, listener, runtime) = listen().map_err(failed)?;
    let (tell, told) = mpsc::channel();
    let thread = thread::Builder::new().name("s3".to_owned());
    let spawned = thread.spawn(move || {
        let _ = tell.send(enter_idle_class());
        if let Err(error) = runtime.block_on(accept(listener, tls)) {
            eprintln!("error: the S3 server has ended: {error}");
        }
    });
    spawned.map_err(failed)?;
    let ended = |_| Failure::Program("the S3 server has panicked".to_owned());
    told.recv().map_err(ended)?.map(|()| port)
}

async fn accept(listener: TcpListener, tls: Option<TlsAcceptor>) -> io::Result<()> {
    let listener = tokio::net::TcpListener::from_std(listener)?;
    let bucket = Arc::new(Mutex::new(Bucket::default()));
    loop {
        let (stream, _) = listener.accept().await?;
        stream.set_nodelay(true)?;
        let (bucket, tls) = (Arc::clone(&bucket), tls.clone());
        // If a connection fails, its client says so.
        tokio::spawn(async move {
            match tls {
                Some(tls) => answer_all(tls.accept(stream).await?, &bucket).await,
                None => answer_all(stream, &bucket).await,
            }
        });
    }
}

async fn answer_all(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    bucket: &Mutex<Bucket>,
) -> io::Result<()> {
    let answer = service_fn(|request: Request<Incoming>| async {
        let (head, body) = request.into_parts();
        let body = body.collect().await?.to_bytes();
        let mut bucket = bucket.lock().expect("no request panics");
        hyper::Result::Ok(bucket.answer(&head, body).map(Full::new))
    });
    let served = http1::Builder::new().serve_connection(TokioIo::new(stream), answer);
    served.await.map_err(io::Error::other)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use skep_blob::testkit::{S3Checker, conforms};
    use skep_blob::{CloudBlobStore, Credentials, S3Config};

    use super::*;

    #[tokio::test]
    #[cfg(target_os = "linux")]
    async fn it_gives_the_guarantees_of_every_store() {
        let checker = S3Checker::start(start(None).unwrap()).unwrap();
        let config = S3Config {
            endpoint: Some(checker.endpoint()),
            region: Some("us-east-1".to_owned()),
            credentials: Credentials::Given {
                access_key: "any-key".to_owned(),
                secret_key: "any-secret".to_owned(),
            },
            ..S3Config::new(BUCKET)
        };
        let many = listing::PAGE as u32 + 1;
        conforms(Arc::new(CloudBlobStore::s3(&config).unwrap()), many).await;
    }
}
