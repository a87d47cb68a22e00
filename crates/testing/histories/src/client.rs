//! Blocking HTTP requests to one port of a broker, on either kind of network.

use std::net::SocketAddr;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde_json::Value;
use skep_tls::Network;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::violation::{Check, ensure};

/// Longer than any time limit of a broker.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Clone)]
pub struct Client {
    pub network: Network,
    pub address: SocketAddr,
}

#[derive(Debug)]
pub struct Response {
    pub status: u16,
    pub body: Value,
}

impl Client {
    pub fn get<T: DeserializeOwned>(&self, path: &str) -> Check<T> {
        Ok(serde_json::from_value(self.call(
            "GET",
            path,
            &Value::Null,
        )?)?)
    }

    pub fn post(&self, path: &str, body: &Value) -> Check<Value> {
        self.call("POST", path, body)
    }

    /// A request that has to succeed.
    pub fn call(&self, method: &str, path: &str, body: &Value) -> Check<Value> {
        let Response { status, body } = self.request(method, path, body)?;
        ensure!(
            status < 300,
            "operation",
            "{method} {}{path}: {status} {body}",
            self.address
        );
        Ok(body)
    }

    pub fn request(&self, method: &str, path: &str, body: &Value) -> Check<Response> {
        let body = if body.is_null() {
            String::new()
        } else {
            body.to_string()
        };
        self.send(&format!("{method} {path}"), "application/json", &body)
    }

    pub fn deploy(&self) -> Check {
        self.deploy_model(include_str!("order.bpmn"))
    }

    pub fn deploy_model(&self, model: &str) -> Check {
        let part = "Content-Disposition: form-data; name=\"resources\"; filename=\"order.bpmn\"";
        let body = format!("--part\r\n{part}\r\n\r\n{model}\r\n--part--\r\n");
        let response = self.send(
            "POST /v2/deployments",
            "multipart/form-data; boundary=part",
            &body,
        )?;
        ensure!(response.status == 200, "operation", "deploy: {response:?}");
        Ok(())
    }

    /// HTTP/1.0 has no chunked responses.
    fn send(&self, line: &str, content_type: &str, body: &str) -> Check<Response> {
        let length = body.len();
        let headers =
            format!("Host: localhost\r\nContent-Type: {content_type}\r\nContent-Length: {length}");
        let mut response = String::new();
        let exchange = async {
            let mut connection = self.network.connect(&self.address.to_string()).await?;
            connection
                .write_all(format!("{line} HTTP/1.0\r\n{headers}\r\n\r\n{body}").as_bytes())
                .await?;
            connection.read_to_string(&mut response).await
        };
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        if matches!(self.network, Network::Tcp) {
            runtime.enable_all();
        }
        let runtime = runtime.enable_time().build()?;
        runtime.block_on(async { tokio::time::timeout(REQUEST_TIMEOUT, exchange).await })??;
        let (head, body) = response.split_once("\r\n\r\n").unwrap_or_default();
        ensure!(
            !head.is_empty(),
            "operation",
            "{line}: the connection was reset"
        );
        Ok(Response {
            status: head.split(' ').nth(1).unwrap_or_default().parse()?,
            body: serde_json::from_str(body).unwrap_or_else(|_| body.into()),
        })
    }
}
