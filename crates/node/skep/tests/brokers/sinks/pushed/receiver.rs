//! A webhook receiver that keeps what it has accepted.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};

use serde_json::Value;
use skep_tls::{Acceptor, Connection};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Runtime};

use super::configure;
use crate::common::{Place, free_port};

pub const SECRET: &str = "whsec_dGhlIHNlY3JldCBvZiB0aGUgdGVzdHMgaXMgdGhpcw==";

/// How requests are answered.
#[derive(Clone, Copy)]
pub enum Mode {
    /// With 204, or with 413 if the body has more bytes than this.
    Accept(usize),
    Refuse(u16),
    /// Stores the batch, but closes the connection instead of answering.
    LoseAnswer,
}

pub const ACCEPT: Mode = Mode::Accept(usize::MAX);

struct State {
    mode: Mode,
    records: Vec<Value>,
    /// Those of the last request.
    headers: BTreeMap<String, String>,
}

pub struct Receiver {
    pub url: String,
    state: Arc<Mutex<State>>,
    _runtime: Runtime,
}

impl Receiver {
    pub fn start(mode: Mode, tls: Option<Acceptor>) -> Receiver {
        let mut builder = Builder::new_multi_thread();
        let runtime = builder.worker_threads(1).enable_all().build().unwrap();
        let port = free_port();
        let listener = runtime.block_on(TcpListener::bind(("127.0.0.1", port)));
        let listener = listener.unwrap();
        let state = Arc::new(Mutex::new(State {
            mode,
            records: Vec::new(),
            headers: BTreeMap::new(),
        }));
        let scheme = if tls.is_some() { "https" } else { "http" };
        let shared = Arc::clone(&state);
        runtime.spawn(async move {
            while let Ok((socket, _)) = listener.accept().await {
                let (tls, state) = (tls.clone(), Arc::clone(&shared));
                tokio::spawn(async move {
                    match tls {
                        Some(tls) => serve(tls.accept(socket).await?, &state).await,
                        None => serve(Connection::Plain(socket), &state).await,
                    }
                });
            }
        });
        Receiver {
            url: format!("{scheme}://127.0.0.1:{port}/hush?token=hush"),
            state,
            _runtime: runtime,
        }
    }

    /// Adds an exporter that posts here.
    pub fn configure(&self, place: &mut Place, id: &str, args: &[(&str, &str)]) {
        let own = [
            ("URL", &*self.url),
            ("SECRET", SECRET),
            ("FLUSHINTERVAL", "100ms"),
        ];
        configure(place, id, "WebhookExporter", &[&own, args].concat());
    }

    pub fn set(&self, mode: Mode) {
        self.state.lock().unwrap().mode = mode;
    }

    pub fn records(&self) -> Vec<Value> {
        self.state.lock().unwrap().records.clone()
    }

    pub fn header(&self, name: &str) -> String {
        self.state.lock().unwrap().headers[name].clone()
    }
}

async fn serve(connection: Connection, state: &Mutex<State>) -> io::Result<()> {
    let mut connection = BufReader::new(connection);
    loop {
        let (mut headers, mut line) = (BTreeMap::new(), String::new());
        while line != "\r\n" {
            line.clear();
            if connection.read_line(&mut line).await? == 0 {
                return Ok(());
            }
            if let Some((name, value)) = line.split_once(": ") {
                headers.insert(name.to_lowercase(), value.trim().to_owned());
            }
        }
        let mut body = vec![0; headers["content-length"].parse().unwrap()];
        connection.read_exact(&mut body).await?;
        let Some(status) = answer(&mut state.lock().unwrap(), headers, &body) else {
            return Ok(());
        };
        let response = format!("HTTP/1.1 {status} \r\nlocation: /\r\ncontent-length: 0\r\n\r\n");
        connection.write_all(response.as_bytes()).await?;
        connection.flush().await?;
    }
}

fn answer(state: &mut State, headers: BTreeMap<String, String>, body: &[u8]) -> Option<u16> {
    state.headers = headers;
    let status = match state.mode {
        Mode::Refuse(status) => return Some(status),
        Mode::Accept(bytes_max) if body.len() > bytes_max => return Some(413),
        Mode::Accept(_) => Some(204),
        Mode::LoseAnswer => None,
    };
    let mut batch: Value = serde_json::from_slice(body).unwrap();
    assert_eq!(batch["type"], "skep.records");
    state.records.append(batch["data"].as_array_mut().unwrap());
    status
}
