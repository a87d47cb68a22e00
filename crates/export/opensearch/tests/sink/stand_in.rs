//! A server whose user has privileges only on `zeebe-record*`, unless a test scripts more.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use serde_json::{Value, json};
use skep_tls::{Acceptor, Connection};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Runtime};

#[derive(Default)]
pub struct State {
    /// Text that the head of every request must contain.
    pub credentials: Vec<&'static str>,
    /// Responses, by the beginning of the request line.
    pub script: Vec<(&'static str, u16, Value)>,
    /// Bodies of the scripted requests, by method and path.
    pub received: BTreeMap<String, Value>,
    /// Status and error type for the document with this id.
    pub refusal: Option<(&'static str, u16, &'static str)>,
    pub bytes_max: Option<usize>,
    /// Index and source, by id.
    pub documents: BTreeMap<String, (String, Value)>,
    /// The URL of a real server, which gets the requests that are not scripted.
    pub fallback: Option<String>,
    position: Option<(u64, Value)>,
}

pub struct StandIn {
    pub url: String,
    state: Arc<Mutex<State>>,
    _runtime: Runtime,
}

impl StandIn {
    /// A server that also accepts templates.
    pub fn start() -> StandIn {
        let server = StandIn::restricted(None);
        server.answer(
            "PUT /_component_template/zeebe-record-8.10.0",
            200,
            json!({}),
        );
        server.answer("PUT /_index_template/zeebe-record_", 200, json!({}));
        server
    }

    pub fn restricted(tls: Option<Acceptor>) -> StandIn {
        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()
            .unwrap();
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
        let scheme = if tls.is_some() { "https" } else { "http" };
        let url = format!("{scheme}://{}", listener.local_addr().unwrap());
        let state = Arc::<Mutex<State>>::default();
        let shared = Arc::clone(&state);
        runtime.spawn(async move {
            while let Ok((tcp, _)) = listener.accept().await {
                let connection = match &tls {
                    Some(tls) => tls.accept(tcp).await.ok(),
                    None => Some(Connection::Plain(tcp)),
                };
                if let Some(connection) = connection {
                    tokio::spawn(serve(connection, Arc::clone(&shared)));
                }
            }
        });
        StandIn {
            url,
            state,
            _runtime: runtime,
        }
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    pub fn answer(&self, request: &'static str, status: u16, body: Value) {
        self.state().script.insert(0, (request, status, body));
    }

    /// One field of all documents, in order of their ids.
    pub fn column(&self, pointer: &str) -> Vec<Value> {
        self.state()
            .documents
            .values()
            .map(|(_, source)| json!(source.pointer(pointer)))
            .collect()
    }
}

/// Answers one request and closes the connection unannounced, as an idle timeout does.
async fn serve(connection: Connection, state: Arc<Mutex<State>>) -> Option<()> {
    let (mut stream, mut head) = (BufReader::new(connection), String::new());
    while !head.ends_with("\r\n\r\n") {
        stream
            .read_line(&mut head)
            .await
            .ok()
            .filter(|count| *count > 0)?;
    }
    let length = head
        .lines()
        .find_map(|line| line.strip_prefix("content-length: "));
    let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
    stream.read_exact(&mut body).await.ok()?;
    let (status, body) = state
        .lock()
        .unwrap()
        .respond(&head, str::from_utf8(&body).unwrap());
    let body = body.to_string();
    let response = format!(
        "HTTP/1.1 {status} \r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    stream.write_all(response.as_bytes()).await.ok()?;
    stream.shutdown().await.ok()
}

impl State {
    fn respond(&mut self, head: &str, text: &str) -> (u16, Value) {
        let request = head.split_once(" HTTP/").unwrap().0;
        let body: Value = serde_json::from_str(text).unwrap_or_default();
        if !self.credentials.iter().all(|part| head.contains(part)) {
            return (401, json!("Unauthorized"));
        }
        if self.bytes_max.is_some_and(|max| text.len() > max) {
            return (413, Value::Null);
        }
        if let Some((_, status, answer)) = self
            .script
            .iter()
            .find(|(start, ..)| request.starts_with(start))
        {
            self.received.insert(request.to_owned(), body);
            return (*status, answer.clone());
        }
        if let Some(url) = &self.fallback {
            let (method, path) = request.split_once(' ').unwrap();
            let send = || crate::server::send(method, &format!("{url}{path}"), text.to_owned());
            return std::thread::scope(|scope| scope.spawn(send).join().unwrap().unwrap());
        }
        let stored = |(number, source): &(u64, Value)| {
            (
                200,
                json!({"_seq_no": number, "_primary_term": 1, "_source": source}),
            )
        };
        match request.split('?').next().unwrap() {
            "PUT /zeebe-record-skep-positions" => (200, json!({})),
            "GET /zeebe-record-skep-positions/_doc/1" => {
                self.position.as_ref().map_or((404, json!({})), stored)
            }
            "PUT /zeebe-record-skep-positions/_doc/1" => {
                let number = self.position.as_ref().map(|(number, _)| *number);
                let condition = number.map_or("op_type=create".into(), |number| {
                    format!("if_seq_no={number}&if_primary_term=1")
                });
                assert!(request.ends_with(&condition), "{request}");
                stored(
                    self.position
                        .insert((number.map_or(0, |number| number + 1), body)),
                )
            }
            "POST /zeebe-record_*/_search" => (200, json!({"hits": {"hits": []}})),
            "POST /_mget" => {
                let find = |one: &Value| json!({"_source": self.documents.get(one["_id"].as_str().unwrap()).map(|found| &found.1)});
                (
                    200,
                    json!({"docs": Vec::from_iter(body["docs"].as_array().unwrap().iter().map(find))}),
                )
            }
            "POST /_bulk" => {
                let lines = Vec::from_iter(
                    text.lines()
                        .map(|line| serde_json::from_str::<Value>(line).unwrap()),
                );
                let items = lines
                    .chunks(2)
                    .map(|pair| json!({"create": self.create(&pair[0]["create"], &pair[1])}));
                (200, json!({"items": Vec::from_iter(items)}))
            }
            _ => (403, json!({"error": {"type": "security_exception"}})),
        }
    }

    fn create(&mut self, address: &Value, source: &Value) -> Value {
        let [id, index] = ["_id", "_index"].map(|name| address[name].as_str().unwrap().to_owned());
        assert!(index.starts_with("zeebe-record_"));
        match self.refusal {
            Some((refused, status, kind)) if refused == id => {
                json!({"status": status, "error": {"type": kind}})
            }
            _ if self.documents.contains_key(&id) => json!({"status": 409}),
            _ => {
                self.documents.insert(id, (index, source.clone()));
                json!({"status": 201})
            }
        }
    }
}
