//! Requests that the gateway rejects itself, so that they do not affect other clients.

use crate::support::*;
use skep_gateway::proto::*;
use skep_protocol::*;
use tonic::Code;
#[tokio::test]
async fn requests_too_large_for_any_partition_are_refused_early() {
    let brokers = Fake::new(1, |_, command| echo(command));
    let mut client = start(brokers.clone()).await.client;
    let activate = modify_process_instance_request::ActivateInstruction {
        element_id: "task".to_owned(),
        ..Default::default()
    };
    let modify = ModifyProcessInstanceRequest {
        process_instance_key: key(1, 7),
        activate_instructions: vec![activate; 50_001],
        ..Default::default()
    };
    let of_elements = client.modify_process_instance(modify).await;
    let names = (0..390_000).map(|name| format!("\"{name:x}\":0"));
    let create = CreateProcessInstanceRequest {
        bpmn_process_id: "p".to_owned(),
        variables: format!("{{{}}}", names.collect::<Vec<_>>().join(",")),
        ..Default::default()
    };
    let of_variables = client.create_process_instance(create).await;
    for (status, limit) in [
        (of_elements.unwrap_err(), "50000"),
        (of_variables.unwrap_err(), "150000"),
    ] {
        assert_eq!(status.code(), Code::InvalidArgument);
        assert!(status.message().contains(limit), "{status}");
    }
    assert!(brokers.seen().is_empty());
}

#[tokio::test]
async fn too_much_metadata_ends_the_call_and_no_other() {
    let (finish, finished) = tokio::sync::watch::channel(false);
    let brokers = Fake::slow(1, move |_, command| {
        let RecordValue::ProcessInstanceCreation(wish) = command.value.clone() else {
            panic!("{command:?}")
        };
        let mut finished = finished.clone();
        Box::pin(async move {
            finished.wait_for(|finished| *finished).await.unwrap();
            event(key(1, 9), ProcessInstanceCreationIntent::Created, wish)
        })
    });
    let served = start(brokers.clone()).await;
    let mut other = served.client.clone();
    let under_way = tokio::spawn(async move {
        let request = CreateProcessInstanceRequest::default();
        other.create_process_instance(request).await
    });
    while brokers.seen().is_empty() {
        tokio::task::yield_now().await;
    }
    let mut client = served.client.clone();
    for sizes in [&[20_000][..], &[40_000, 40_000], &[100_000], &[900_000]] {
        let mut request = tonic::Request::new(TopologyRequest {});
        for (number, size) in sizes.iter().enumerate() {
            let name = format!("x-{number}").parse::<tonic::metadata::AsciiMetadataKey>();
            let value = "a".repeat(*size).parse().unwrap();
            request.metadata_mut().insert(name.unwrap(), value);
        }
        let status = client.topology(request).await.unwrap_err();
        assert_eq!(
            status.code(),
            Code::ResourceExhausted,
            "{sizes:?}: {status}"
        );
        assert!(status.message().contains("metadata"), "{status}");
    }
    assert!(client.topology(TopologyRequest {}).await.is_ok());
    finish.send_replace(true);
    under_way.await.unwrap().unwrap();
}
