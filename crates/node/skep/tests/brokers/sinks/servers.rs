//! Real PostgreSQL and OpenSearch servers, started by `tests/serve-sink`.

#![allow(dead_code, reason = "each test uses a part")]

use std::fs::{self, File};
use std::io::Write;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use serde_json::{Value, json};
use skep_http_client::{Client, Connector, Proxies, ProxyUse};

use crate::common::{Place, TIMEOUT, free_port, repository, text_of, try_request};

/// Repeats `check` until it succeeds, and fails with its last error at the timeout.
#[track_caller]
pub fn eventually<T>(mut check: impl FnMut() -> Result<T, String>) -> T {
    let end = Instant::now() + TIMEOUT;
    loop {
        match check() {
            Ok(value) => return value,
            Err(error) => assert!(Instant::now() < end, "{error}"),
        }
        std::thread::sleep(Duration::from_millis(250));
    }
}

/// A server's process and data; killed when dropped.
pub(super) struct Server {
    pub arguments: Vec<String>,
    /// Ends the server and its children without a clean shutdown.
    signal: &'static str,
    child: Option<Child>,
    directory: tempfile::TempDir,
}

impl Server {
    pub fn new(kind: &str, port: u16, signal: &'static str) -> Server {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().display().to_string();
        Server {
            arguments: vec![kind.to_owned(), path, port.to_string()],
            signal,
            child: None,
            directory,
        }
    }

    pub fn start(&mut self, is_ready: impl Fn() -> bool) {
        self.kill();
        let path = self.directory.path().join("log");
        let log = File::create(&path).unwrap();
        let mut command = Command::new(repository().join("tests/serve-sink"));
        command.args(&self.arguments).stdin(Stdio::null());
        command.stdout(log.try_clone().unwrap()).stderr(log);
        let child = self.child.insert(command.spawn().unwrap());
        let log = || fs::read_to_string(&path).unwrap();
        eventually(|| {
            assert!(child.try_wait().unwrap().is_none(), "{}", log());
            is_ready().then_some(()).ok_or_else(log)
        });
    }

    pub fn kill(&mut self) {
        if let Some(mut child) = self.child.take()
            && child.try_wait().unwrap().is_none()
        {
            let arguments = ["-s", self.signal, &child.id().to_string()];
            Command::new("kill").args(arguments).status().unwrap();
            child.wait().unwrap();
        }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.kill();
    }
}

/// A PostgreSQL server for one test.
pub struct Postgres {
    pub port: u16,
    server: Server,
}

impl Postgres {
    pub const PASSWORD: &str = "sink-secret";

    pub fn start() -> Postgres {
        Postgres::start_with(&[])
    }

    /// Starts a server with settings such as `ssl=on`.
    pub fn start_with(settings: &[&str]) -> Postgres {
        let port = free_port();
        let mut server = Server::new("postgresql", port, "QUIT");
        let settings = settings.iter().map(|setting| format!("--{setting}"));
        server.arguments.extend(settings);
        let mut postgres = Postgres { port, server };
        postgres.restart();
        postgres
    }

    /// The URL, with user and password.
    pub fn url(&self) -> String {
        url_at(self.port)
    }

    /// Adds the exporter `postgres`.
    pub fn configure(&self, place: &mut Place) {
        let exporter = "ZEEBE_BROKER_EXPORTERS_POSTGRES";
        place.set(&format!("{exporter}_CLASSNAME"), "PostgresExporter");
        place.set(&format!("{exporter}_ARGS_URL"), &self.url());
    }

    /// Ends the server so that its next start runs crash recovery.
    pub fn kill(&mut self) {
        self.server.kill();
    }

    /// Starts the server again, with its data and its port.
    pub fn restart(&mut self) {
        self.server.start(|| psql(self.port, "SELECT 1").is_ok());
    }

    /// Runs statements; returns a line for each row, with `|` between the columns.
    pub fn try_sql(&self, statements: &str) -> Result<String, String> {
        psql(self.port, statements)
    }

    /// Like [`Postgres::try_sql`], for statements that must succeed.
    #[track_caller]
    pub fn sql(&self, statements: &str) -> String {
        self.try_sql(statements).unwrap()
    }

    /// The rows of a query, as JSON objects.
    pub fn rows(&self, query: &str) -> Result<Vec<Value>, String> {
        let text = self.try_sql(&format!("SELECT to_jsonb(r) FROM ({query}) r"))?;
        let parse = |line| serde_json::from_str(line).unwrap();
        Ok(text.lines().map(parse).collect())
    }

    /// Waits until a query has this result.
    #[track_caller]
    pub fn await_sql(&self, query: &str, expected: &str) {
        eventually(|| match self.try_sql(query)? {
            found if found == expected => Ok(()),
            found => Err(format!("{query}: {found:?} instead of {expected:?}")),
        });
    }
}

fn url_at(port: u16) -> String {
    let password = Postgres::PASSWORD;
    format!("postgresql://skep:{password}@127.0.0.1:{port}/postgres?sslmode=disable")
}

fn psql(port: u16, statements: &str) -> Result<String, String> {
    let mut script = tempfile::NamedTempFile::new().unwrap();
    script.write_all(statements.as_bytes()).unwrap();
    let output = Command::new(repository().join(".tools/postgresql/bin/psql"))
        .args(["-XAtq", "-vON_ERROR_STOP=1", "-d", &url_at(port), "-f"])
        .arg(script.path())
        .output()
        .expect("./test installs PostgreSQL");
    if !output.status.success() {
        return Err(text_of(&output));
    }
    let text = String::from_utf8(output.stdout).unwrap();
    Ok(text.trim_end().to_owned())
}

/// The kind of server that `SKEP_SEARCH_SERVER` names: `opensearch` or `elasticsearch`.
fn search_server() -> String {
    std::env::var("SKEP_SEARCH_SERVER").unwrap_or_else(|_| "opensearch".to_owned())
}

/// An OpenSearch server, and an index prefix that no other test uses.
pub struct OpenSearch {
    pub port: u16,
    pub prefix: String,
    server: Option<Server>,
}

impl OpenSearch {
    /// The server at `SKEP_OPENSEARCH_PORT`, or else a new one.
    pub fn start() -> OpenSearch {
        let shared = std::env::var("SKEP_OPENSEARCH_PORT").ok();
        let port = (shared.as_ref()).map_or_else(free_port, |port| port.parse().unwrap());
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        let mut search = OpenSearch {
            port,
            prefix: format!("t{:x}", now.as_nanos()),
            server: (shared.is_none()).then(|| Server::new(&search_server(), port, "KILL")),
        };
        search.restart();
        search
    }

    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    /// Adds the exporter `opensearch`.
    pub fn configure(&self, place: &mut Place) {
        let class = match &*search_server() {
            "elasticsearch" => "io.camunda.zeebe.exporter.ElasticsearchExporter",
            _ => "io.camunda.zeebe.exporter.opensearch.OpensearchExporter",
        };
        for (name, value) in [
            ("CLASSNAME", class),
            ("ARGS_URL", &self.url()),
            ("ARGS_BULK_DELAY", "1"),
            ("ARGS_INDEX_PREFIX", &self.prefix),
            ("ARGS_INDEX_NUMBEROFSHARDS", "1"),
            ("ARGS_INDEX_NUMBEROFREPLICAS", "0"),
        ] {
            place.set(&format!("ZEEBE_BROKER_EXPORTERS_OPENSEARCH_{name}"), value);
        }
    }

    /// Kills the server unless it is shared.
    pub fn kill(&mut self) {
        self.server.iter_mut().for_each(Server::kill);
    }

    /// Kills and starts the server unless it is shared, and waits until it is ready.
    pub fn restart(&mut self) {
        let path = "/_cluster/health?wait_for_status=yellow&timeout=1s";
        let is_ready = || matches!(try_request(self.port, "GET", path, ""), Ok((200, _)));
        match &mut self.server {
            Some(server) => server.start(is_ready),
            None => eventually(|| is_ready().then_some(()).ok_or("OpenSearch is down".into())),
        }
    }

    /// Sends a request; returns status and body.
    pub fn ask(&self, method: &str, path: &str, body: &str) -> (u16, Value) {
        // Elasticsearch answers in chunks, which `try_request` does not decode.
        let connector = Connector::new(None, Proxies::from_env(ProxyUse::Https), TIMEOUT);
        let request = http::Request::builder()
            .method(method)
            .uri(self.url() + path)
            .header("content-type", "application/json")
            .body(body.to_owned().into());
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build();
        let client = Client::new(connector, TIMEOUT);
        let response = runtime
            .unwrap()
            .block_on(client.fetch(request.unwrap(), usize::MAX))
            .unwrap();
        let text = String::from_utf8_lossy(response.body());
        let body = serde_json::from_str(&text).unwrap_or(json!(text));
        (response.status().as_u16(), body)
    }

    /// All hits in the record indices, with `_index`, `_id`, `_routing` and `_source`.
    pub fn documents(&self) -> Vec<Value> {
        let indices = format!("/{}_*", self.prefix);
        self.ask("POST", &format!("{indices}/_refresh"), "");
        let path = format!("{indices}/_search?scroll=1m&size=5000&sort=_doc");
        // The shards of an index that is being created cannot be searched yet.
        let mut page = eventually(|| match self.ask("GET", &path, "") {
            (200, page) => Ok(page),
            (_, error) => Err(error.to_string()),
        });
        let mut documents = Vec::new();
        loop {
            let id = page["_scroll_id"].take();
            let hits = page["hits"]["hits"].as_array_mut().unwrap();
            if hits.is_empty() {
                let scroll = json!({"scroll_id": id}).to_string();
                self.ask("DELETE", "/_search/scroll", &scroll);
                return documents;
            }
            documents.append(hits);
            let next = json!({"scroll": "1m", "scroll_id": id}).to_string();
            page = self.ask("POST", "/_search/scroll", &next).1;
        }
    }
}

impl Drop for OpenSearch {
    fn drop(&mut self) {
        // A shared server has a limited number of shards.
        let _ = try_request(self.port, "DELETE", &format!("/*{}*", self.prefix), "");
    }
}
