//! A caller's trace context in commands.

use skep_protocol::RecordValue;

use crate::support::rest::Rest;

const PARENT: &str = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

#[tokio::test]
async fn context_is_sent_only_if_valid() {
    let rest = Rest::echoing().await;
    let requests = [
        ("/v2/process-instances", r#"{"processDefinitionId":"p"}"#),
        ("/v2/messages/publication", r#"{"name":"m"}"#),
        ("/v2/messages/correlation", r#"{"name":"m"}"#),
    ];
    for (header, expected) in [(PARENT, Some(PARENT)), (&PARENT[1..], None)] {
        for (path, body) in requests {
            let headers = format!("traceparent: {header}");
            let answer = rest.call_with(&headers, "POST", path, body).await;
            assert_eq!(answer.status, 200, "{path}: {}", answer.body);
            let (_, command) = rest.brokers.seen().pop().unwrap();
            let sent = match command.value {
                RecordValue::ProcessInstanceCreation(value) => value.trace_parent,
                RecordValue::Message(value) => value.trace_parent,
                RecordValue::MessageCorrelation(value) => value.trace_parent,
                other => panic!("{other:?}"),
            };
            assert_eq!(sent.map(|it| it.traceparent()).as_deref(), expected);
        }
    }
}
