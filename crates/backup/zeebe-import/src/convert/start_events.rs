//! The subscriptions and timers of the start events of processes.
//!
//! Those of a refused definition are left out with it. Those without a definition, or without such
//! an event in it, stay orphans. A latest version that lacks one is reported.

use std::collections::BTreeSet;

use skep_bpmn::model::EventType;
use skep_engine::import::{self, StartEvent};
use skep_protocol::{Key, values};

use super::definitions::Definitions;
use super::{Conversion, check, entities};
use crate::error::Result;
use crate::format::{Row, RowKey, fields, tables};
use crate::output::Rows;
use crate::report::Subject;
use crate::source::Partition;

pub(super) fn convert(
    conversion: &mut Conversion<'_>,
    definitions: &mut Definitions<'_>,
    partition: &Partition,
) -> Result<()> {
    let mut open = BTreeSet::new();
    let mut add = |row: &Row, key: Key, event: StartEvent| {
        let (definition, id, event_type) = match &event {
            StartEvent::Message(it) => (
                it.process_definition_key,
                &it.start_event_id,
                EventType::Message,
            ),
            StartEvent::Signal(it) => (
                it.process_definition_key,
                &it.catch_event_id,
                EventType::Signal,
            ),
            StartEvent::Timer(it) => (
                it.process_definition_key,
                &it.target_element_id,
                EventType::Timer,
            ),
        };
        let Some((tenant, model)) = definitions.model(Key(definition))? else {
            if definitions.exists(Key(definition)) {
                partition.mark_taken(row);
            }
            return Ok(());
        };
        let process = model.process();
        let mut starts = process
            .scope()
            .start_events
            .iter()
            .map(|&it| process.element(it));
        if !starts.any(|start| *start.id == **id && start.event_type() == Some(event_type)) {
            return Ok(());
        }
        partition.mark_taken(row);
        conversion.check_key(partition.id, key)?;
        open.insert((definition, id.clone()));
        match event {
            StartEvent::Timer(_) => conversion.totals.timers += 1,
            _ => conversion.totals.subscriptions += 1,
        }
        let mut rows = Rows::default();
        import::start_event(&mut rows, &tenant, key, &event);
        conversion.write(partition.id, &rows)
    };
    for row in partition.scan(&RowKey::new(partition.moved.message_starts)) {
        let row = row?;
        let (key, subscription) = message_start(&row)?;
        add(&row, key, StartEvent::Message(subscription))?;
    }
    let signals = partition.moved.signals.map(RowKey::new);
    for row in signals.iter().flat_map(|table| partition.scan(table)) {
        let row = row?;
        let (key, subscription) = entities::signal_subscription(&row)?;
        if subscription.catch_event_instance_key < 0 {
            add(&row, key, StartEvent::Signal(subscription))?;
        }
    }
    if partition.id == 1 {
        for row in partition.scan(&RowKey::of(tables::TIMERS, Key::NONE)) {
            let row = row?;
            let (key, mut timer) = entities::timer(&row)?;
            // The next timer of a cycle names the instance that the last one has started.
            timer.process_instance_key = Key::NONE.0;
            add(&row, key, StartEvent::Timer(timer))?;
        }
    }
    refuse_missing(conversion, definitions, partition.id, &open)
}

fn refuse_missing(
    conversion: &mut Conversion<'_>,
    definitions: &mut Definitions<'_>,
    partition: u32,
    open: &BTreeSet<(i64, String)>,
) -> Result<()> {
    for key in definitions.latest.clone() {
        let Some((tenant, model)) = definitions.model(key)? else {
            continue;
        };
        let process = model.process();
        for start in process
            .scope()
            .start_events
            .iter()
            .map(|&it| process.element(it))
        {
            let is_expected = match start.event_type() {
                Some(EventType::Message | EventType::Signal) => {
                    partition <= conversion.cluster.message_partitions
                }
                _ => partition == 1 && check::is_endless_timer(start),
            };
            if is_expected && !open.contains(&(key.0, start.id.to_string())) {
                let reason = format!(
                    "the start event '{}' is not open on partition {partition}. Deploy a new version; --skip-refused imports this one as it is",
                    start.id
                );
                conversion.refuse(Subject::Definition, &tenant, &process.id, reason, key);
            }
        }
    }
    Ok(())
}

fn message_start(row: &Row) -> Result<(Key, values::MessageStartEventSubscription)> {
    const RECORD: &str = "messageStartEventSubscriptionRecord";
    let mut outer = row.record(&[RECORD, "key"])?;
    let record = outer.nested(RECORD, fields::MESSAGE_START)?;
    let subscription = values::MessageStartEventSubscription {
        process_definition_key: record.number("processDefinitionKey")?,
        bpmn_process_id: record.text("bpmnProcessId")?,
        start_event_id: record.text("startEventId")?,
        message_name: record.text("messageName")?,
        process_instance_key: Key::NONE.0,
        message_key: Key::NONE.0,
        ..Default::default()
    };
    Ok((outer.key("key")?, subscription))
}
