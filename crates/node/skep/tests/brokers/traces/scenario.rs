//! Two traced instances that a fault interrupts, and the spans that they must have.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use serde_json::{Value, json};
use skep_bpmn::builder::ProcessBuilder;
use skep_gateway::proto::CreateProcessInstanceRequest;
use skep_gateway::proto::gateway_client::GatewayClient;

use crate::common::{PAUSE, Place, TIMEOUT};

const OVER_GRPC: &str = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
const OVER_REST: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
const PUBLISHER: &str = "00-11111111111111112222222222222222-3333333333333333-01";
/// The value of a variable. It becomes a job type, a message's name and key, and an error message.
const SECRET: &str = "top-secret";

/// A span, with its ids in hexadecimal.
#[derive(Debug, Clone, PartialEq)]
pub struct Span {
    pub trace: String,
    pub id: String,
    pub parent: String,
    pub name: String,
    pub start: u64,
    pub end: u64,
    pub error: Option<String>,
    pub link: Option<String>,
    /// All of it.
    pub text: String,
}

#[track_caller]
pub fn eventually(what: &str, mut is_met: impl FnMut() -> bool) {
    let end = Instant::now() + TIMEOUT;
    while !is_met() {
        assert!(Instant::now() < end, "waited in vain until {what}");
        std::thread::sleep(PAUSE);
    }
}

fn trace_id(traceparent: &str) -> &str {
    &traceparent[3..35]
}

fn span_id(traceparent: &str) -> &str {
    &traceparent[36..52]
}

/// Sends a REST request, again while there is no leader.
fn post(place: &Place, path: &str, traceparent: &str, body: &Value) -> Value {
    let (address, body) = (place.variable("CAMUNDA_REST_ADDRESS"), body.to_string());
    let request = format!(
        "POST /v2/{path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ntraceparent: {traceparent}\r\n\
         content-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    let mut answer = String::new();
    eventually("a leader answers", || {
        let mut connection = TcpStream::connect(address.trim_start_matches("http://")).unwrap();
        connection.write_all(request.as_bytes()).unwrap();
        answer.clear();
        connection.read_to_string(&mut answer).unwrap();
        !answer.starts_with("HTTP/1.1 503")
    });
    assert!(answer.starts_with("HTTP/1.1 20"), "{path}: {answer}");
    serde_json::from_str(answer.split_once("\r\n\r\n").unwrap().1).unwrap_or_default()
}

fn deploy(place: &Place) {
    let called = ProcessBuilder::new("called").start();
    let called = called.service_task("pay", "=card");
    let called = called.message_catch("wait", "=card", "=card");
    let caller = ProcessBuilder::new("caller").start();
    let caller = caller.element("callActivity", "call", "");
    let caller = caller.extension(r#"<zeebe:calledElement processId="called"/>"#);
    for process in [called, caller] {
        let path = place.directory.path().join("process.bpmn");
        std::fs::write(&path, process.end().xml()).unwrap();
        place.insist(&["deploy", path.to_str().unwrap()]);
    }
}

fn create_over_grpc(place: &Place, variables: &Value) {
    let mut request = tonic::Request::new(CreateProcessInstanceRequest {
        bpmn_process_id: "caller".to_owned(),
        version: -1,
        variables: variables.to_string(),
        ..Default::default()
    });
    let metadata = request.metadata_mut();
    metadata.insert("traceparent", OVER_GRPC.parse().unwrap());
    let address = format!("http://{}", place.variable("ZEEBE_ADDRESS"));
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    runtime.enable_all().build().unwrap().block_on(async {
        let mut client = GatewayClient::connect(address).await.unwrap();
        client.create_process_instance(request).await.unwrap();
    });
}

/// A job that a worker holds.
struct Job {
    key: String,
    traceparent: String,
}

/// The jobs of the instances that were created over gRPC and over REST.
pub struct Scenario {
    jobs: [Job; 2],
    /// A time after their activation and before the fault, in nanoseconds.
    activated: u64,
}

impl Scenario {
    /// Creates the instances and activates their jobs. Other requests have an invalid `traceparent`.
    pub fn begin(place: &Place) -> Scenario {
        deploy(place);
        let variables = json!({"card": SECRET});
        create_over_grpc(place, &variables);
        let creation = json!({"processDefinitionId": "caller", "variables": variables});
        post(place, "process-instances", OVER_REST, &creation);
        let other = json!({"processDefinitionId": "caller", "variables": {"card": "other"}});
        post(place, "process-instances", "00-ä", &other);
        let activation = json!({"type": SECRET, "timeout": 600_000, "maxJobsToActivate": 1});
        let jobs = [OVER_GRPC, OVER_REST].map(|caller| {
            let job = &post(place, "jobs/activation", "", &activation)["jobs"][0];
            let text = |value: &Value| value.as_str().unwrap().to_owned();
            let traceparent = text(&job["customHeaders"]["traceparent"]);
            assert_eq!(trace_id(&traceparent), trace_id(caller));
            let key = text(&job["jobKey"]);
            Job { key, traceparent }
        });
        let activated = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        let activated = activated.as_nanos() as u64;
        Scenario { jobs, activated }
    }

    /// Lets the first job fail and the second instance complete, and checks the received spans.
    pub fn finish(&self, place: &Place, received: impl Fn() -> Vec<Span>) {
        let [failing, succeeding] = &self.jobs;
        let failure = json!({"retries": 0, "errorMessage": SECRET});
        let path = format!("jobs/{}/failure", failing.key);
        post(place, &path, "", &failure);
        let path = format!("jobs/{}/completion", succeeding.key);
        post(place, &path, "", &json!({}));
        let message = json!({"name": SECRET, "correlationKey": SECRET, "timeToLive": 600_000});
        post(place, "messages/publication", PUBLISHER, &message);
        let has_ended = || received().iter().any(|span| span.name == "process caller");
        eventually("the instance has its span", has_ended);

        let spans = received();
        let by_id = |id: &str| spans.iter().find(|span| span.id == id);
        let by_name = |name: &str| spans.iter().find(|span| span.name == name).unwrap();
        for span in &spans {
            assert!(!span.text.contains(SECRET), "{span:?}");
            assert_eq!(by_id(&span.id), Some(span), "a repeated span is the same");
        }
        let attempt = by_id(span_id(&succeeding.traceparent));
        let chain = Vec::from_iter(std::iter::successors(attempt, |span| by_id(&span.parent)));
        let names = Vec::from_iter(chain.iter().map(|span| span.name.as_str())).join(" < ");
        let expected = "job pay < pay < process called < call < process caller < start caller";
        assert_eq!(names, expected);
        assert_eq!(chain[5].parent, span_id(OVER_REST));
        for span in &chain[..5] {
            assert_eq!((&*span.trace, &span.error), (trace_id(OVER_REST), &None));
            assert!((span.start..span.end).contains(&self.activated), "{span:?}");
            assert!(span.start >= chain[5].start);
        }

        let failed = by_id(span_id(&failing.traceparent)).unwrap();
        assert_eq!(failed.error.as_deref(), Some("FAILED"));
        let incident = by_name("incident pay");
        assert_eq!(incident.error.as_deref(), Some("JOB_NO_RETRIES"));
        assert_eq!(incident.trace, trace_id(OVER_GRPC));
        assert_eq!(incident.parent, failed.parent);
        let message = by_name("message wait");
        assert_eq!(message.link.as_deref(), Some(span_id(PUBLISHER)));
        assert_eq!(message.parent, by_name("wait").id);
    }
}
