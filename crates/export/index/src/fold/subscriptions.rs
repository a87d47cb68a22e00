//! Subscriptions for messages, signals, timers and conditions, and the messages that were correlated.

use skep_protocol::{
    ConditionalSubscriptionIntent, MessageStartEventSubscriptionIntent, Need, PartitionId,
    ProcessMessageSubscriptionIntent, SignalSubscriptionIntent, TimerIntent, values,
};
use skep_query::{
    CorrelatedMessageSubscriptionColumn as Correlated, Entity, MessageSubscriptionColumn as Column,
    enums,
};

use super::choices::choice;
use super::waits::{self, Kind, Wait};
use super::{Fold, Result, set_or_clear};
use skep_exporter::hidden::HIDDEN_TEXT;

const CREATED: i64 = choice(enums::MESSAGE_SUBSCRIPTION_STATE, "CREATED");
const CORRELATED: i64 = choice(enums::MESSAGE_SUBSCRIPTION_STATE, "CORRELATED");
const DELETED: i64 = choice(enums::MESSAGE_SUBSCRIPTION_STATE, "DELETED");
const MIGRATED: i64 = choice(enums::MESSAGE_SUBSCRIPTION_STATE, "MIGRATED");
const PROCESS_EVENT: i64 = choice(enums::MESSAGE_SUBSCRIPTION_TYPE, "PROCESS_EVENT");
const START_EVENT: i64 = choice(enums::MESSAGE_SUBSCRIPTION_TYPE, "START_EVENT");

/// Every partition has all message start events. This one's are shown.
const SHOWN_STARTS: PartitionId = PartitionId(1);

/// How much of an event is needed.
pub(super) const fn needs_message(intent: ProcessMessageSubscriptionIntent) -> Need {
    use ProcessMessageSubscriptionIntent as Intent;
    match intent {
        // Before it is created, the message's partition does not know the subscription.
        Intent::Created | Intent::Correlated | Intent::Migrated => Need::All,
        Intent::Deleting | Intent::Deleted => Need::Header,
        _ => Need::Nothing,
    }
}

/// Folds an event of an element's subscription for a message.
pub(super) fn message(
    fold: &mut Fold,
    intent: ProcessMessageSubscriptionIntent,
    value: &values::ProcessMessageSubscription,
) -> Result<()> {
    use ProcessMessageSubscriptionIntent as Intent;
    let key = fold.key();
    let secret = with_secret_key(fold, value)?;
    let value = secret.as_ref().unwrap_or(value);
    match intent {
        Intent::Created => {
            fold.rows.insert(Entity::MessageSubscription, key);
            set_message(fold, value, CREATED)?;
            wait_for_message(fold, value)
        }
        Intent::Migrated => {
            set_message(fold, value, MIGRATED)?;
            wait_for_message(fold, value)
        }
        Intent::Correlated => {
            set_state(fold, CORRELATED)?;
            correlated(fold, value)?;
            match value.interrupting {
                true => waits::end(fold, key),
                false => Ok(()),
            }
        }
        Intent::Deleting => waits::end(fold, key),
        Intent::Deleted => set_state(fold, DELETED),
        _ => Ok(()),
    }
}

/// The subscription with its correlation key hidden, if that comes from a hidden variable.
fn with_secret_key(
    fold: &mut Fold,
    value: &values::ProcessMessageSubscription,
) -> Result<Option<values::ProcessMessageSubscription>> {
    if fold.known.hidden.is_empty() || value.correlation_key.is_empty() {
        return Ok(None);
    }
    let instance = fold.instance(value.process_instance_key)?;
    let Some(definition) = instance.definition else {
        return Ok(None);
    };
    let definition = fold.definition(definition)?;
    let expression = definition.variable_of(&value.element_id);
    Ok(fold
        .hides(expression)
        .then(|| values::ProcessMessageSubscription {
            correlation_key: HIDDEN_TEXT.to_owned(),
            ..value.clone()
        }))
}

fn set_state(fold: &mut Fold, state: i64) -> Result<()> {
    let (key, time) = (fold.key(), fold.time());
    if let Some(mut row) = fold.rows.get(Entity::MessageSubscription, key)? {
        row.set(Column::State, state)
            .set(Column::LastUpdatedDate, time);
    }
    Ok(())
}

fn set_message(
    fold: &mut Fold,
    value: &values::ProcessMessageSubscription,
    state: i64,
) -> Result<()> {
    let instance = fold.instance(value.process_instance_key)?;
    let business_id = fold.business_id(value.process_instance_key)?;
    let key = fold.key();
    if let Some(mut row) = fold.rows.get(Entity::MessageSubscription, key)? {
        set_or_clear(&mut row, Column::BusinessId, &business_id);
        row.set(Column::ProcessInstanceKey, value.process_instance_key)
            .set(Column::RootProcessInstanceKey, instance.root)
            .set(Column::ElementInstanceKey, value.element_instance_key)
            .set(Column::Type, PROCESS_EVENT)
            .set_text(Column::ElementId, &value.element_id)
            .set_text(Column::MessageName, &value.message_name)
            .set_text(Column::TenantId, fold.exported.record.tenant.id());
        set_or_clear(&mut row, Column::CorrelationKey, &value.correlation_key);
    }
    set_definition(fold, instance.definition, &value.element_id)?;
    set_state(fold, state)
}

/// Sets what a subscription has from its process definition.
fn set_definition(fold: &mut Fold, definition: Option<i64>, element: &str) -> Result<()> {
    let Some(definition_key) = definition else {
        return Ok(());
    };
    let definition = fold.definition(definition_key)?;
    let key = fold.key();
    if let Some(mut row) = fold.rows.get(Entity::MessageSubscription, key)? {
        row.set(Column::DefinitionKey, definition_key)
            .set(Column::DefinitionVersion, definition.version)
            .set_text(Column::DefinitionId, &definition.id);
        let name = definition.model.name.as_deref().unwrap_or_default();
        set_or_clear(&mut row, Column::DefinitionName, name);
        let properties = definition
            .model
            .properties
            .get(element)
            .cloned()
            .unwrap_or_default();
        let tool = serde_json::Value::Object(properties.tool);
        let tool_name = tool["io.camunda.tool:name"].as_str().unwrap_or_default();
        set_or_clear(&mut row, Column::ToolName, tool_name);
        set_or_clear(
            &mut row,
            Column::InboundConnectorType,
            &properties.inbound_type,
        );
        row.set_text(Column::ToolProperties, &tool.to_string());
    }
    Ok(())
}

fn wait_for_message(fold: &mut Fold, value: &values::ProcessMessageSubscription) -> Result<()> {
    let wait = Wait {
        key: fold.key(),
        element_instance: value.element_instance_key,
        process_instance: value.process_instance_key,
        element_id: None,
        event_id: Some(&value.element_id),
    };
    waits::set(fold, wait, Kind::MESSAGE, |details| {
        details
            .text("messageName", &value.message_name)
            .text_or_null("correlationKey", &value.correlation_key);
    })
}

fn correlated(fold: &mut Fold, value: &values::ProcessMessageSubscription) -> Result<()> {
    let event = CorrelatedMessage {
        process_instance: value.process_instance_key,
        element_instance: Some(value.element_instance_key),
        element_id: &value.element_id,
        message_key: value.message_key,
        message_name: &value.message_name,
        correlation_key: &value.correlation_key,
        process_id: &value.bpmn_process_id,
        definition: None,
    };
    event.add(fold)
}

/// A message that a subscription got.
struct CorrelatedMessage<'a> {
    process_instance: i64,
    element_instance: Option<i64>,
    element_id: &'a str,
    message_key: i64,
    message_name: &'a str,
    correlation_key: &'a str,
    process_id: &'a str,
    /// The process definition, if its instance does not exist yet.
    definition: Option<i64>,
}

impl CorrelatedMessage<'_> {
    fn add(&self, fold: &mut Fold) -> Result<()> {
        let instance = fold.instance(self.process_instance)?;
        let business_id = fold.business_id(self.process_instance)?;
        let (subscription, time) = (fold.key(), fold.time());
        let partition = i64::from(fold.exported.partition.0);
        let Some(key) = fold.row_key() else {
            return Ok(());
        };
        let mut row = fold.rows.insert(Entity::CorrelatedMessageSubscription, key);
        row.set(Correlated::CorrelationTime, time)
            .set(Correlated::MessageKey, self.message_key)
            .set(Correlated::PartitionId, partition)
            .set(Correlated::ProcessInstanceKey, self.process_instance)
            .set(Correlated::RootProcessInstanceKey, instance.root)
            .set(Correlated::SubscriptionKey, subscription)
            .set_text(Correlated::ElementId, self.element_id)
            .set_text(Correlated::MessageName, self.message_name)
            .set_text(Correlated::DefinitionId, self.process_id)
            .set_text(Correlated::TenantId, fold.exported.record.tenant.id());
        set_or_clear(&mut row, Correlated::CorrelationKey, self.correlation_key);
        set_or_clear(&mut row, Correlated::BusinessId, &business_id);
        if let Some(element_instance) = self.element_instance {
            row.set(Correlated::ElementInstanceKey, element_instance);
        }
        if let Some(definition) = self.definition.or(instance.definition) {
            row.set(Correlated::DefinitionKey, definition);
        }
        Ok(())
    }
}

/// Folds an event of a message start event.
pub(super) fn message_start(
    fold: &mut Fold,
    intent: MessageStartEventSubscriptionIntent,
    value: &values::MessageStartEventSubscription,
) -> Result<()> {
    use MessageStartEventSubscriptionIntent as Intent;
    match intent {
        Intent::Created => {
            let key = fold.key();
            if fold.exported.partition != SHOWN_STARTS {
                return Ok(());
            }
            fold.rows
                .insert(Entity::MessageSubscription, key)
                .set(Column::Type, START_EVENT)
                .set_text(Column::ElementId, &value.start_event_id)
                .set_text(Column::MessageName, &value.message_name)
                .set_text(Column::TenantId, fold.exported.record.tenant.id());
            set_definition(
                fold,
                Some(value.process_definition_key),
                &value.start_event_id,
            )?;
            set_state(fold, CREATED)
        }
        Intent::Correlated => {
            set_state(fold, CORRELATED)?;
            let event = CorrelatedMessage {
                process_instance: value.process_instance_key,
                element_instance: None,
                element_id: &value.start_event_id,
                message_key: value.message_key,
                message_name: &value.message_name,
                correlation_key: &value.correlation_key,
                process_id: &value.bpmn_process_id,
                definition: Some(value.process_definition_key),
            };
            event.add(fold)
        }
        Intent::Deleted => set_state(fold, DELETED),
    }
}

/// How much of an event is needed.
pub(super) const fn needs_timer(intent: TimerIntent) -> Need {
    match intent {
        TimerIntent::Created | TimerIntent::Migrated => Need::All,
        TimerIntent::Triggered | TimerIntent::Canceled => Need::Header,
        TimerIntent::Trigger
        | TimerIntent::Cancel
        | TimerIntent::Suspended
        | TimerIntent::Resumed => Need::Nothing,
    }
}

/// Folds an event of a timer. Nobody waits for those of start events.
pub(super) fn timer(fold: &mut Fold, intent: TimerIntent, value: &values::Timer) -> Result<()> {
    let key = fold.key();
    match intent {
        TimerIntent::Created | TimerIntent::Migrated if value.element_instance_key > 0 => {
            let wait = Wait {
                key,
                element_instance: value.element_instance_key,
                process_instance: value.process_instance_key,
                element_id: None,
                event_id: Some(&value.target_element_id),
            };
            waits::set(fold, wait, Kind::TIMER, |details| {
                details
                    .number("dueDate", value.due_date)
                    .number("repetitions", i64::from(value.repetitions));
            })
        }
        TimerIntent::Triggered | TimerIntent::Canceled => waits::end(fold, key),
        _ => Ok(()),
    }
}

/// Folds an event of a subscription for a signal. Nobody waits for those of start events.
pub(super) fn signal(
    fold: &mut Fold,
    intent: SignalSubscriptionIntent,
    value: &values::SignalSubscription,
) -> Result<()> {
    let key = fold.key();
    let element_instance = value.catch_event_instance_key;
    if intent == SignalSubscriptionIntent::Deleted {
        return waits::end(fold, key);
    }
    if element_instance <= 0 {
        return Ok(());
    }
    let process_instance = fold.process_instance_of(element_instance)?;
    let wait = Wait {
        key,
        element_instance,
        process_instance,
        element_id: None,
        event_id: Some(&value.catch_event_id),
    };
    waits::set(fold, wait, Kind::SIGNAL, |details| {
        details.text("signalName", &value.signal_name);
    })
}

/// Folds an event of a subscription for a condition. Nobody waits for those of start events.
pub(super) fn condition(
    fold: &mut Fold,
    intent: ConditionalSubscriptionIntent,
    value: &values::ConditionalSubscription,
) -> Result<()> {
    use ConditionalSubscriptionIntent as Intent;
    let key = fold.key();
    match intent {
        Intent::Created | Intent::Migrated if value.element_instance_key > 0 => {
            let wait = Wait {
                key,
                element_instance: value.element_instance_key,
                process_instance: value.process_instance_key,
                element_id: None,
                event_id: Some(&value.catch_event_id),
            };
            waits::set(fold, wait, Kind::CONDITION, |details| {
                details
                    .text("expression", &value.condition)
                    .texts("events", &value.variable_events);
            })
        }
        Intent::Deleted => waits::end(fold, key),
        Intent::Triggered if value.interrupting => waits::end(fold, key),
        _ => Ok(()),
    }
}
