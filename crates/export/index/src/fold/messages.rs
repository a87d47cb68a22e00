//! Published messages, without their variables.
//!
//! **Invariant**: a message is CORRELATED once any process has accepted it. It is EXPIRED only if
//! none has, although the engine lets every message expire, even one that is still in flight.

use skep_protocol::{
    Intent, MessageIntent, MessageStartEventSubscriptionIntent as Start,
    MessageStartProcessInstanceRequestIntent as RemoteStart,
    MessageSubscriptionIntent as Subscription, RecordType, RecordValue, values,
};
use skep_query::{Entity, MessageColumn as Column, enums};

use super::choices::choice;
use super::{Fold, Result, get_or_insert, hidden_messages, set_or_clear};

const BUFFERED: i64 = choice(enums::MESSAGE_STATE, "BUFFERED");
const CORRELATING: i64 = choice(enums::MESSAGE_STATE, "CORRELATING");
const CORRELATED: i64 = choice(enums::MESSAGE_STATE, "CORRELATED");
const EXPIRED: i64 = choice(enums::MESSAGE_STATE, "EXPIRED");

#[derive(Clone, Copy)]
enum Change {
    Sent,
    Accepted,
    Refused,
    Expired,
}

/// Whether the value of a record is needed. Not every refusal has an event, so its command counts.
pub(super) const fn needs(record_type: RecordType, intent: Intent) -> bool {
    matches!(
        (record_type, intent),
        (
            RecordType::Command,
            Intent::MessageSubscription(Subscription::Reject)
        ) | (
            RecordType::CommandRejection,
            Intent::MessageSubscription(Subscription::Correlate)
        ) | (
            RecordType::Event,
            Intent::Message(MessageIntent::Published)
                | Intent::MessageSubscription(Subscription::Correlating | Subscription::Correlated)
                | Intent::MessageStartEventSubscription(Start::Correlated)
                | Intent::MessageStartProcessInstanceRequest(RemoteStart::Started)
        )
    )
}

/// Folds any record.
pub(super) fn record(fold: &mut Fold) -> Result<()> {
    let record = fold.exported.record;
    let (key, change) = match (record.intent, &record.value) {
        (Intent::Message(MessageIntent::Expired), _) => (fold.key(), Change::Expired),
        (intent, RecordValue::Process(process)) if intent.is_event() => {
            return hidden_messages::deployed(fold, process.process_definition_key);
        }
        (intent, _) if !needs(record.record_type, intent) => return Ok(()),
        (_, RecordValue::Message(message)) => return published(fold, message),
        (Intent::MessageSubscription(intent), RecordValue::MessageSubscription(it)) => match intent
        {
            Subscription::Correlating => (it.message_key, Change::Sent),
            Subscription::Reject => (it.message_key, Change::Refused),
            // An acceptance is rejected if the subscription was closed meanwhile.
            _ => (it.message_key, Change::Accepted),
        },
        (_, RecordValue::MessageStartEventSubscription(it)) => (it.message_key, Change::Accepted),
        (_, RecordValue::MessageStartProcessInstanceRequest(it)) => {
            (it.message_key, Change::Accepted)
        }
        _ => return Ok(()),
    };
    apply(fold, key, change)
}

fn published(fold: &mut Fold, message: &values::Message) -> Result<()> {
    let (key, time) = (fold.key(), fold.time());
    let correlation_key = hidden_messages::correlation_key(fold, message)?;
    // A seeded record has the time of the seeding.
    let publication = match message.deadline.checked_sub(message.time_to_live) {
        Some(date) if message.time_to_live > 0 && message.deadline < i64::MAX => date,
        _ => time,
    };
    let state = if message.is_consumed {
        CORRELATED
    } else {
        BUFFERED
    };
    let mut row = get_or_insert(fold.rows, Entity::Message, key)?;
    row.set(Column::State, state)
        .set(Column::PublicationDate, publication)
        .set(Column::ExpirationDate, message.deadline.max(publication))
        .clear(Column::EndDate)
        .set_text(Column::Name, &message.name)
        .set_text(Column::TenantId, fold.exported.record.tenant.id());
    set_or_clear(&mut row, Column::CorrelationKey, correlation_key);
    set_or_clear(&mut row, Column::MessageId, &message.message_id);
    set_or_clear(&mut row, Column::BusinessId, &message.business_id);
    Ok(())
}

fn apply(fold: &mut Fold, key: i64, change: Change) -> Result<()> {
    let mut number = |column: Column| fold.rows.peek_number(Entity::Message, key, column.into());
    // Its expiry, often hours later, must not take the row out of its segment.
    if number(Column::State)? == Some(CORRELATED) && number(Column::EndDate)?.is_some() {
        return Ok(());
    }
    let time = fold.time();
    let Some(mut row) = fold.rows.get(Entity::Message, key)? else {
        return Ok(());
    };
    let has_ended = row.number(Column::EndDate).is_some();
    let state = match (change, row.number(Column::State)) {
        (Change::Accepted, _) | (_, Some(CORRELATED)) => CORRELATED,
        (Change::Sent, _) | (Change::Expired, Some(CORRELATING)) => CORRELATING,
        (Change::Refused, _) if !has_ended => BUFFERED,
        (Change::Refused | Change::Expired, _) => EXPIRED,
    };
    row.set(Column::State, state);
    if !has_ended && matches!(change, Change::Accepted | Change::Expired) {
        row.set(Column::EndDate, time);
    }
    Ok(())
}
