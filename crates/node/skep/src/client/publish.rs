//! `skep publish` and `skep signal`.

use serde_json::json;
use skep_gateway::proto;

use super::{PublishArguments, SignalArguments, connect, hints, refused};
use crate::failure::{Code, Failure};
use crate::{output, text};

/// Publishes a message. It is sent once, since a retry could correlate it twice.
pub async fn publish(arguments: &PublishArguments) -> Result<(), Failure> {
    let request = proto::PublishMessageRequest {
        business_id: None,
        name: arguments.name.clone(),
        correlation_key: arguments.correlation_key.clone().unwrap_or_default(),
        time_to_live: i64::try_from(arguments.ttl.as_millis())
            .map_err(|_| Failure::new(Code::Usage, "--ttl is too long"))?,
        message_id: arguments.message_id.clone().unwrap_or_default(),
        variables: hints::checked_variables(
            &arguments.variables,
            &arguments.hints,
            &arguments.gateway,
        )
        .await?,
        tenant_id: arguments.tenant.id.clone(),
    };
    let mut gateway = connect(&arguments.gateway).await?;
    let answer = gateway.publish_message(request).await.map_err(refused)?;
    let (name, key) = (text::line(&arguments.name), answer.into_inner().key);
    let correlation = match &arguments.correlation_key {
        Some(key) => format!("with correlation key {}", text::line(key)),
        None => "without a correlation key".to_owned(),
    };
    output::print_line(format_args!(
        "Published message {name} (key {key}) {correlation}"
    ))?;
    output::result(&json!({"messageKey": key.to_string()}))?;
    // Scripts read the single line of standard output.
    if let Some(delivery) = hints::message_delivery(arguments, key).await {
        eprint!("{delivery}");
    }
    Ok(())
}

/// Broadcasts a signal. It is sent once, since a retry could trigger its events twice.
pub async fn signal(arguments: &SignalArguments) -> Result<(), Failure> {
    let request = proto::BroadcastSignalRequest {
        signal_name: arguments.name.clone(),
        variables: hints::checked_variables(
            &arguments.variables,
            &arguments.hints,
            &arguments.gateway,
        )
        .await?,
        tenant_id: arguments.tenant.id.clone(),
    };
    let mut gateway = connect(&arguments.gateway).await?;
    let answer = gateway.broadcast_signal(request).await.map_err(refused)?;
    let (name, key) = (text::line(&arguments.name), answer.into_inner().key);
    output::result(&json!({"signalKey": key.to_string()}))?;
    output::print_line(format_args!("Broadcast signal {name} (key {key})"))
}
