//! The REST API in front of indexes in memory, and how its searches are asked.

use std::sync::Arc;

use serde_json::Value as Json;
use skep_dispatch::{Brokers, Queries};
use skep_gateway::GatewayConfig;
use skep_query::Value;
use skep_rest::serve_rest;
use skep_tls::{Listener, Protocol};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// The address of a REST API.
pub struct Rest(String);

impl Rest {
    pub async fn start<B: Brokers + Queries>(brokers: Arc<B>) -> Rest {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        tokio::spawn(serve_rest(
            Listener::new(listener, Protocol::Http1, None, 1000).unwrap(),
            GatewayConfig::default(),
            brokers,
            std::future::pending(),
        ));
        Rest(address)
    }

    pub async fn call(&self, method: &str, path: &str, body: &str) -> (u16, String) {
        let mut connection = TcpStream::connect(&self.0).await.unwrap();
        let request = format!(
            "{method} /v2{path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        connection.write_all(request.as_bytes()).await.unwrap();
        let mut text = String::new();
        connection.read_to_string(&mut text).await.unwrap();
        let (head, body) = text.split_once("\r\n\r\n").unwrap();
        (
            head.split(' ').nth(1).unwrap().parse().unwrap(),
            body.to_owned(),
        )
    }

    pub async fn get(&self, path: &str) -> (u16, Json) {
        let (status, body) = self.call("GET", path, "").await;
        (status, serde_json::from_str(&body).unwrap_or(Json::Null))
    }

    pub async fn post(&self, path: &str, body: Json) -> (u16, Json) {
        let (status, body) = self.call("POST", path, &body.to_string()).await;
        (status, serde_json::from_str(&body).unwrap())
    }

    pub async fn search(&self, entity: &str, body: Json) -> Json {
        let (status, page) = self.post(&format!("/{entity}/search"), body).await;
        assert_eq!(status, 200, "{page}");
        page
    }

    /// The values of one field of what a search finds.
    pub async fn found(&self, entity: &str, field: &str, body: Json) -> Vec<Json> {
        values(&self.search(entity, body).await, field)
    }
}

/// The values of one field of all items.
pub fn values(page: &Json, field: &str) -> Vec<Json> {
    let items = page["items"].as_array().unwrap().iter();
    items.map(|item| item[field].clone()).collect()
}

/// A key as paths have it.
pub fn shown(key: &Value) -> String {
    key.number().unwrap().to_string()
}

pub fn text(text: &str) -> Value {
    Value::from(text)
}
