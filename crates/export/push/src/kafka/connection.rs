//! An authenticated connection to one Kafka broker.
//!
//! It uses the layer of `rskafka` below its `Client`, which cannot ask for one topic's partitions,
//! has no time limits, and sends an accepted batch again whenever a quota is exceeded.

use std::io::Cursor;
use std::time::{Duration, Instant};

use crate::{ArgumentError, SendError};
use rskafka::client::SaslConfig;
use rskafka::messenger::Messenger;
use rskafka::protocol::messages::{ReadVersionedType, RequestBody, WriteVersionedType};
use skep_config::KafkaConfig;
use skep_tls::{ClientIdentity, Connector, Protocol, explain};
use tokio::io::BufStream;
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::kafka::limits::{IDLE_MAX, RESPONSE_BYTES_MAX, RESPONSE_GRACE};
use crate::kafka::sasl;

const CHECK_ADDRESS: &str =
    "Check that Kafka runs, producer.servers, and the advertised.listeners of its brokers";
const CHECK_PROTOCOL: &str =
    "If this lasts, check security.protocol and ssl.keystore.location in producer.config";

/// Reads the certificate files; `None` without TLS.
pub(crate) fn tls(config: &KafkaConfig) -> Result<Option<Connector>, ArgumentError> {
    let Some(files) = &config.tls else {
        return Ok(None);
    };
    let identity = ClientIdentity {
        authorities: files.truststore.clone(),
        own: files.keystore.clone().map(|path| (path.clone(), path)),
    };
    let connector = Connector::of_client(&identity, Protocol::Kafka);
    connector.map(Some).map_err(|error| ArgumentError {
        argument: "ssl.truststore.location or ssl.keystore.location in producer.config",
        reason: error.to_string(),
    })
}

pub(crate) struct Connection {
    address: String,
    messenger: Messenger<BufStream<skep_tls::Connection>>,
    timeout: Duration,
    used_at: Instant,
    /// How long the broker will not read from it, because of a quota.
    pub throttle: Duration,
}

fn failure(address: &str, reason: &str) -> SendError {
    // Addresses and errors may come from the server.
    SendError::Failed(format!("Kafka at {address}: {reason}").replace(char::is_control, " "))
}

impl Connection {
    pub async fn open(address: &str, config: &KafkaConfig) -> Result<Connection, SendError> {
        let limit = config.request_timeout;
        let credentials = match &config.sasl {
            Some(login) => Some(sasl::credentials(login, limit).await),
            None => None,
        };
        let credentials = credentials.transpose();
        let credentials = credentials.map_err(|reason| failure(address, &reason))?;
        let messenger = timeout(limit, handshake(address, config, credentials)).await;
        let messenger = messenger
            .unwrap_or_else(|_| Err(format!("no answer within {limit:?}. {CHECK_ADDRESS}")));
        Ok(Connection {
            address: address.to_owned(),
            messenger: messenger.map_err(|reason| failure(address, &reason))?,
            timeout: limit,
            used_at: Instant::now(),
            throttle: Duration::ZERO,
        })
    }

    pub fn is_stale(&self) -> bool {
        self.used_at.elapsed() > IDLE_MAX
    }

    /// After an error, the connection must not be used again.
    pub async fn request<R>(&mut self, request: R) -> Result<R::ResponseBody, SendError>
    where
        R: RequestBody + Send + WriteVersionedType<Vec<u8>>,
        R::ResponseBody: ReadVersionedType<Cursor<Vec<u8>>>,
    {
        let limit = self.timeout + RESPONSE_GRACE + std::mem::take(&mut self.throttle);
        let response = timeout(limit, self.messenger.request(request)).await;
        self.used_at = Instant::now();
        let has_ended = matches!(response, Ok(Err(_)));
        let reason = match response {
            Ok(Ok(response)) => return Ok(response),
            Ok(Err(error)) => format!(
                "{}. {CHECK_PROTOCOL}, and that max.request.size is below the server's socket.request.max.bytes",
                innermost(&error)
            ),
            Err(_) => format!(
                "no answer within {:?}. If Kafka is only slow, raise producer.requestTimeoutMs",
                self.timeout
            ),
        };
        Err(match failure(&self.address, &reason) {
            SendError::Failed(reason) if has_ended => SendError::Disconnected(reason),
            other => other,
        })
    }
}

/// The end of a message of `rskafka`, without the names of its layers.
pub(super) fn innermost(error: &dyn std::error::Error) -> String {
    let text = error.to_string();
    match text.rsplit_once(" data: ") {
        Some((_, cause)) => format!("the connection has ended ({cause})"),
        None => text,
    }
}

async fn handshake(
    address: &str,
    config: &KafkaConfig,
    credentials: Option<SaslConfig>,
) -> Result<Messenger<BufStream<skep_tls::Connection>>, String> {
    // The files are read for every connection, so that renewed certificates need no restart.
    let tls = tls(config).map_err(|error| error.to_string())?;
    let socket = TcpStream::connect(address).await;
    let socket = socket.and_then(|socket| socket.set_nodelay(true).map(|()| socket));
    let socket = socket.map_err(|error| format!("{error}. {CHECK_ADDRESS}"))?;
    let stream = match tls {
        None => skep_tls::Connection::Plain(socket),
        Some(tls) => tls.connect(address, socket).await.map_err(|error| {
            let reason = explain(&error).unwrap_or_else(|| format!("TLS has failed: {error}"));
            format!(
                "{reason}. Check security.protocol and ssl.truststore.location in producer.config"
            )
        })?,
    };
    let client = config.client_id.as_str().into();
    let mut messenger = Messenger::new(BufStream::new(stream), RESPONSE_BYTES_MAX, client);
    let synced = messenger.sync_versions().await;
    synced.map_err(|error| format!("{}. {CHECK_PROTOCOL}", innermost(&error)))?;
    if let Some((login, credentials)) = config.sasl.as_ref().zip(credentials) {
        let authenticated = messenger.do_sasl(credentials).await;
        authenticated.map_err(|error| sasl::refusal(login, &error))?;
    }
    Ok(messenger)
}
