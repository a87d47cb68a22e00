//! `skep publish` and `skep signal`.

use serde_json::json;
use skep_gateway::proto;

use super::{PublishArguments, SignalArguments, connect, hints, refused};
use crate::addressing::Target;
use crate::failure::{Code, Failure};
use crate::text;

/// Publishes a message. It is sent once, since a retry could correlate it twice.
pub async fn publish(target: &Target, arguments: PublishArguments) -> Result<(), Failure> {
    let request = proto::PublishMessageRequest {
        business_id: None,
        name: arguments.name.clone(),
        correlation_key: arguments.correlation_key.clone().unwrap_or_default(),
        time_to_live: i64::try_from(arguments.ttl.as_millis())
            .map_err(|_| Failure::new(Code::Usage, "--ttl is too long"))?,
        message_id: arguments.message_id.clone().unwrap_or_default(),
        variables: hints::checked_variables(target, &arguments.variables).await?,
        tenant_id: arguments.tenant.id.clone(),
    };
    let mut gateway = connect(target).await?;
    let answer = gateway.publish_message(request).await.map_err(refused)?;
    let (name, key) = (text::line(&arguments.name), answer.into_inner().key);
    let correlation = match &arguments.correlation_key {
        Some(key) => format!("with correlation key {}", text::line(key)),
        None => "without a correlation key".to_owned(),
    };
    arguments.output.print_line(format_args!(
        "Published message {name} (key {key}) {correlation}"
    ))?;
    arguments
        .output
        .result(&json!({"messageKey": key.to_string()}))?;
    // Scripts read the single line of standard output.
    if let Some(delivery) = hints::message_delivery(target, key).await {
        eprint!("{delivery}");
    }
    Ok(())
}

/// Broadcasts a signal. It is sent once, since a retry could trigger its events twice.
pub async fn signal(target: &Target, arguments: SignalArguments) -> Result<(), Failure> {
    let request = proto::BroadcastSignalRequest {
        signal_name: arguments.name.clone(),
        variables: hints::checked_variables(target, &arguments.variables).await?,
        tenant_id: arguments.tenant.id.clone(),
    };
    let mut gateway = connect(target).await?;
    let answer = gateway.broadcast_signal(request).await.map_err(refused)?;
    let (name, key) = (text::line(&arguments.name), answer.into_inner().key);
    arguments
        .output
        .result(&json!({"signalKey": key.to_string()}))?;
    arguments
        .output
        .print_line(format_args!("Broadcast signal {name} (key {key})"))
}
