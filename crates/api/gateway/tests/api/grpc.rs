//! The gRPC server as a whole: its methods, and what a call allocates.

use std::thread;

use skep_gateway::proto::gateway_client::GatewayClient;
use skep_gateway::proto::{ActivateJobsRequest, CompleteJobRequest, CreateProcessInstanceRequest};
use tokio::runtime::Builder;
use tokio::sync::oneshot;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Request};

use crate::support::{Fake, batch, echo, job, key, start, wanted};

const VARIABLES: &str = r#"{"total":12.5,"items":[1,2,3]}"#;

#[tokio::test]
async fn every_method_of_the_protocol_is_served() {
    let served = start(Fake::new(1, |_, command| echo(command))).await;
    let endpoint = Endpoint::from_shared(served.address).unwrap();
    let mut client = tonic::client::Grpc::new(endpoint.connect().await.unwrap());
    let lines = include_str!("../../proto/gateway.proto").lines();
    let methods = lines.filter_map(|line| line.trim().strip_prefix("rpc ")?.split('(').next());
    let methods: Vec<&str> = methods.collect();
    assert!(methods.contains(&"Topology"));
    for method in methods {
        client.ready().await.unwrap();
        let path = format!("/gateway_protocol.Gateway/{method}")
            .parse()
            .unwrap();
        let codec = tonic_prost::ProstCodec::<(), ()>::default();
        let response = client.server_streaming(Request::new(()), path, codec).await;
        let code = response.err().map(|status| status.code());
        assert_ne!(code, Some(Code::Unimplemented), "{method}");
    }
}

/// Allocations per call on the server's thread, including those of the scripted brokers.
fn allocations(call: impl AsyncFn(&mut GatewayClient<Channel>) + Send + 'static) -> u64 {
    const CALLS: u64 = 200;
    let runtime = || Builder::new_current_thread().enable_all().build().unwrap();
    let server = runtime();
    let served = server.block_on(start(Fake::new(1, |_, command| match wanted(command) {
        Some(_) => batch(vec![job(key(1, 7), 3, VARIABLES)]),
        None => echo(command),
    })));
    let address = served.address.clone();
    let (finish, finished) = oneshot::channel();
    thread::spawn(move || {
        runtime().block_on(async {
            let mut client = GatewayClient::connect(address).await.unwrap();
            for _ in 0..CALLS {
                call(&mut client).await;
            }
            finish.send(()).unwrap();
        });
    });
    let counted = allocation_counter::measure(|| server.block_on(finished).unwrap());
    counted.count_total / CALLS
}

#[test]
fn creation_stays_within_its_allocations() {
    let count = allocations(async |client| {
        let request = CreateProcessInstanceRequest {
            bpmn_process_id: "order".to_owned(),
            variables: VARIABLES.to_owned(),
            ..Default::default()
        };
        client.create_process_instance(request).await.unwrap();
    });
    assert!(count <= 20, "{count}");
}

#[test]
fn activation_stays_within_its_allocations() {
    let count = allocations(async |client| {
        let request = ActivateJobsRequest {
            r#type: "pay".to_owned(),
            timeout: 1_000,
            max_jobs_to_activate: 1,
            ..Default::default()
        };
        let mut jobs = client.activate_jobs(request).await.unwrap().into_inner();
        assert!(jobs.message().await.unwrap().is_some());
        assert!(jobs.message().await.unwrap().is_none());
    });
    assert!(count <= 36, "{count}");
}

#[test]
fn completion_stays_within_its_allocations() {
    let count = allocations(async |client| {
        let request = CompleteJobRequest {
            job_key: key(1, 7),
            variables: VARIABLES.to_owned(),
            ..Default::default()
        };
        client.complete_job(request).await.unwrap();
    });
    assert!(count <= 17, "{count}");
}
