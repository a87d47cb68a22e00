//! Requests about messages and signals.

use skep_gateway::commands::{messages, signals};
use skep_gateway::trace_context;
use skep_protocol::values::{Message, MessageCorrelation, Signal};

use super::asked::{Asked, Json};
use super::problem::Problem;
use super::shape::{Document, Key, answers, requests};

requests! {
    /// A message for the instances that wait for it.
    NewMessage {
        name: String,
        /// Decides which instances get it.
        correlation_key: Option<String>,
        /// How long it waits for instances, in milliseconds.
        time_to_live: i64,
        /// While it waits, no other one with the same id is accepted.
        message_id: Option<String>,
        variables: Document,
        tenant_id: Option<String>,
        /// Only instances with this business id get it, and those that it starts have it.
        business_id: Option<String>,
    }
    /// A message for one instance that waits for it now.
    MessageToCorrelate {
        name: String,
        /// Decides which instance gets it.
        correlation_key: Option<String>,
        variables: Document,
        tenant_id: Option<String>,
        /// Only an instance with this business id gets it, or one that it starts.
        business_id: Option<String>,
    }
    /// A signal for everybody who waits for it.
    NewSignal {
        signal_name: String,
        variables: Document,
        tenant_id: Option<String>,
    }
}

answers! {
    /// A published message.
    PublishedMessage { message_key: Key, tenant_id: String }
    /// A message that an instance has got.
    CorrelatedMessage { message_key: Key, process_instance_key: Key, tenant_id: String }
    /// A signal that was broadcast.
    BroadcastSignal { signal_key: Key, tenant_id: String }
}

/// Publishes a message.
pub async fn publish(asked: Asked, sent: NewMessage) -> Result<Json<PublishedMessage>, Problem> {
    let tenant = asked.enter_tenant(sent.tenant_id.as_deref())?;
    let terms = asked.terms().in_tenant(tenant.clone());
    if sent.name.is_empty() {
        return Err(Problem::invalid_argument("No name provided."));
    }
    let message = Message {
        name: sent.name,
        correlation_key: sent.correlation_key.unwrap_or_default(),
        message_id: sent.message_id.unwrap_or_default(),
        time_to_live: sent.time_to_live,
        variables: sent.variables.text(),
        business_id: sent.business_id.unwrap_or_default(),
        trace_parent: trace_context::read(&asked.headers),
        ..Message::default()
    };
    let key = messages::publish(&asked.gateway, message, terms).await?;
    Ok(Json(PublishedMessage {
        message_key: Key(key.0),
        tenant_id: tenant.id().to_owned(),
    }))
}

/// Gives a message to an instance, and answers which one has it.
pub async fn correlate(
    asked: Asked,
    sent: MessageToCorrelate,
) -> Result<Json<CorrelatedMessage>, Problem> {
    let tenant = asked.enter_tenant(sent.tenant_id.as_deref())?;
    let terms = asked.terms().in_tenant(tenant.clone());
    if sent.name.is_empty() {
        return Err(Problem::invalid_argument("No name provided."));
    }
    let message = MessageCorrelation {
        name: sent.name,
        correlation_key: sent.correlation_key.unwrap_or_default(),
        variables: sent.variables.text(),
        business_id: sent.business_id.unwrap_or_default(),
        trace_parent: trace_context::read(&asked.headers),
        ..MessageCorrelation::default()
    };
    let correlated = messages::correlate(&asked.gateway, message, terms).await?;
    Ok(Json(CorrelatedMessage {
        message_key: Key(correlated.message_key),
        process_instance_key: Key(correlated.process_instance_key),
        tenant_id: tenant.id().to_owned(),
    }))
}

/// Broadcasts a signal.
pub async fn broadcast(asked: Asked, sent: NewSignal) -> Result<Json<BroadcastSignal>, Problem> {
    let tenant = asked.enter_tenant(sent.tenant_id.as_deref())?;
    let terms = asked.terms().in_tenant(tenant.clone());
    if sent.signal_name.is_empty() {
        return Err(Problem::invalid_argument("No signalName provided."));
    }
    let signal = Signal {
        signal_name: sent.signal_name,
        variables: sent.variables.text(),
        ..Signal::default()
    };
    let key = signals::broadcast(&asked.gateway, signal, terms).await?;
    Ok(Json(BroadcastSignal {
        signal_key: Key(key.0),
        tenant_id: tenant.id().to_owned(),
    }))
}
