//! A real OpenSearch: the one at `SKEP_OPENSEARCH_PORT`, or else a new one. With
//! `SKEP_SEARCH_SERVER=elasticsearch`, it is Elasticsearch.

use std::process::{Child, Command};
use std::time::{Duration, Instant, UNIX_EPOCH};

use serde_json::Value;
use skep_http_client::{Client, Connector, Proxies, ProxyUse};
use skep_opensearch::SearchExporter;

const TIMEOUT: Duration = Duration::from_secs(180);

pub struct Server {
    url: String,
    process: Option<(Child, tempfile::TempDir)>,
}

/// Indices with a prefix of their own; deleted when dropped.
pub struct Indices {
    pub url: String,
    prefix: String,
}

fn kind() -> String {
    std::env::var("SKEP_SEARCH_SERVER").unwrap_or_else(|_| "opensearch".to_owned())
}

pub fn class() -> &'static str {
    match &*kind() {
        "elasticsearch" => crate::ELASTICSEARCH,
        _ => crate::OPENSEARCH,
    }
}

fn request(method: &str, url: &str, body: String) -> Result<Value, String> {
    match send(method, url, body)? {
        (200..300, body) => Ok(body),
        (_, body) => Err(body.to_string()),
    }
}

/// Returns the status and the body.
pub fn send(method: &str, url: &str, body: String) -> Result<(u16, Value), String> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    let client = Client::new(
        Connector::new(None, Proxies::from_env(ProxyUse::Https), TIMEOUT),
        TIMEOUT,
    );
    let request = http::Request::builder()
        .method(method)
        .uri(url)
        .header("content-type", "application/json");
    let response = runtime
        .block_on(client.fetch(request.body(body.into()).unwrap(), usize::MAX))
        .map_err(|error| error.to_string())?;
    let body: Value = serde_json::from_slice(response.body()).unwrap();
    Ok((response.status().as_u16(), body))
}

impl Server {
    pub fn start() -> Server {
        let mut process = None;
        let port = std::env::var("SKEP_OPENSEARCH_PORT").unwrap_or_else(|_| {
            let (port, directory) = (
                skep_ports::free_port().unwrap().to_string(),
                tempfile::tempdir().unwrap(),
            );
            let mut command = Command::new(concat!(
                env!("CARGO_MANIFEST_DIR"),
                "/../../../tests/serve-sink"
            ));
            command.arg(kind()).arg(directory.path()).arg(&port);
            process = Some((command.spawn().unwrap(), directory));
            port
        });
        let mut server = Server {
            url: format!("http://127.0.0.1:{port}"),
            process,
        };
        let (health, start) = (
            format!("{}/_cluster/health?wait_for_status=yellow", server.url),
            Instant::now(),
        );
        while let Err(error) = request("GET", &health, String::new()) {
            let is_starting = server
                .process
                .as_mut()
                .is_some_and(|(child, _)| child.try_wait().unwrap().is_none());
            assert!(is_starting && start.elapsed() < TIMEOUT, "{error}");
            std::thread::sleep(Duration::from_millis(250));
        }
        server
    }

    pub fn indices(&self) -> Indices {
        Indices {
            url: self.url.clone(),
            prefix: format!("t{:x}", UNIX_EPOCH.elapsed().unwrap().as_nanos()),
        }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if let Some((child, _)) = &mut self.process {
            let _ = (child.kill(), child.wait());
        }
    }
}

impl Indices {
    pub fn arguments(&self, more: &str) -> String {
        format!(
            "index: {{prefix: {}, numberOfShards: 1, numberOfReplicas: 0}}, requestTimeoutMs: 180000, {more}",
            self.prefix
        )
    }

    pub fn open(&self, more: &str) -> SearchExporter {
        crate::open_as(class(), &self.url, &self.arguments(more)).unwrap()
    }

    /// Sends a request that must succeed. `PREFIX` stands for the prefix.
    pub fn ask(&self, method: &str, path: &str, body: impl ToString) -> Value {
        request(
            method,
            &format!("{}/{}", self.url, path.replace("PREFIX", &self.prefix)),
            body.to_string().replace("PREFIX", &self.prefix),
        )
        .unwrap()
    }

    /// The documents in `{prefix}{suffix}`, in order of sequence.
    pub fn hits(&self, suffix: &str) -> Vec<Value> {
        self.ask("POST", &format!("PREFIX{suffix}/_refresh"), "");
        let path = format!(
            "PREFIX{suffix}/_search?size=1000&sort=sequence&allow_partial_search_results=false"
        );
        serde_json::from_value(self.ask("GET", &path, "")["hits"]["hits"].take()).unwrap()
    }
}

impl Drop for Indices {
    fn drop(&mut self) {
        let Indices { url, prefix } = self;
        for path in [
            format!("{prefix}*?expand_wildcards=all"),
            format!("_index_template/{prefix}*"),
            format!("_snapshot/{prefix}"),
        ] {
            let _ = request("DELETE", &format!("{url}/{path}"), String::new());
        }
    }
}
