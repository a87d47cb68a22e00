//! The REST API with a real socket in front of scripted brokers.

use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;
use skep_gateway::GatewayConfig;
use skep_protocol::{Command, PartitionId};
use skep_rest::serve_rest;
use skep_tls::{Listener, Protocol};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::{Fake, echo};

pub struct Answer {
    pub status: u16,
    pub kind: String,
    pub body: Value,
}

impl Answer {
    pub fn detail(&self) -> &str {
        self.body["detail"].as_str().unwrap()
    }
}

/// A REST API in front of fake brokers.
pub struct Rest {
    pub address: String,
    pub brokers: Arc<Fake>,
}

impl Rest {
    pub async fn start(brokers: Arc<Fake>) -> Rest {
        let config = GatewayConfig {
            request_timeout: Duration::from_millis(200),
            ..GatewayConfig::default()
        };
        Rest::start_with(brokers, config).await
    }

    pub async fn start_with(brokers: Arc<Fake>, config: GatewayConfig) -> Rest {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let never = std::future::pending();
        tokio::spawn(serve_rest(
            Listener::new(listener, Protocol::Http1, None, 1000).unwrap(),
            config,
            brokers.clone(),
            never,
        ));
        Rest { address, brokers }
    }

    pub async fn echoing() -> Rest {
        Rest::start(Fake::new(2, |_, command| echo(command))).await
    }

    pub async fn call(&self, method: &str, path: &str, body: &str) -> Answer {
        self.call_as("application/json", method, path, body).await
    }

    pub async fn call_as(&self, kind: &str, method: &str, path: &str, body: &str) -> Answer {
        let headers = format!("content-type: {kind}");
        self.call_with(&headers, method, path, body).await
    }

    /// Calls with these lines of headers.
    pub async fn call_with(&self, headers: &str, method: &str, path: &str, body: &str) -> Answer {
        let (head, body) = self.text_with(headers, method, path, body).await;
        let kind = head
            .lines()
            .find_map(|line| line.strip_prefix("content-type: "));
        Answer {
            status: head.split(' ').nth(1).unwrap().parse().unwrap(),
            kind: kind.unwrap_or_default().to_owned(),
            body: serde_json::from_str(&body).unwrap_or(Value::Null),
        }
    }

    /// The head and the body of an answer, as they are.
    pub async fn text(&self, method: &str, path: &str, body: &str) -> (String, String) {
        self.text_with("accept: */*", method, path, body).await
    }

    /// The same with these lines of headers.
    pub async fn text_with(
        &self,
        headers: &str,
        method: &str,
        path: &str,
        body: &str,
    ) -> (String, String) {
        let mut connection = TcpStream::connect(&self.address).await.unwrap();
        let request = format!(
            "{method} {path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n{headers}\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        // A server that refuses the body may close the connection early.
        let _ = connection.write_all(request.as_bytes()).await;
        let mut text = String::new();
        connection.read_to_string(&mut text).await.unwrap();
        let (head, body) = text.split_once("\r\n\r\n").unwrap();
        (head.to_owned(), body.to_owned())
    }

    /// The only command that the brokers received.
    pub fn command(&self) -> (PartitionId, Command) {
        let [command] = &self.brokers.seen()[..] else {
            panic!("{:?}", self.brokers.seen());
        };
        command.clone()
    }
}
