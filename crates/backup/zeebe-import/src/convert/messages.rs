//! Buffered messages, and the processes that have received each.

use skep_engine::import;
use skep_protocol::{Key, routing, values};

use super::Conversion;
use crate::error::{ImportError, Result};
use crate::format::{RowKey, fields, json, tables};
use crate::output::Rows;
use crate::report::Subject;
use crate::source::Partition;

/// Checks that Skep will look for a correlation key on the partition where Zeebe has it.
pub(super) fn check_routing(
    conversion: &Conversion<'_>,
    correlation_key: &str,
    found: u32,
) -> Result<()> {
    let count = conversion.cluster.message_partitions;
    let expected = routing::message_partition(correlation_key, count).0;
    match expected == found {
        true => Ok(()),
        false => Err(ImportError::Refused(format!(
            "a correlation key is on partition {found}, but belongs on partition {expected} of {count}. Check --partitions, and give the data directories of all brokers"
        ))),
    }
}

pub(super) fn convert(conversion: &mut Conversion<'_>, partition: &Partition) -> Result<()> {
    for row in partition.scan(&RowKey::new(tables::MESSAGES)) {
        let row = row?;
        partition.mark_taken(&row);
        let key = row.last_key()?;
        conversion.check_key(partition.id, key)?;
        let record = row
            .record(&["messageKey", "message"])?
            .nested("message", fields::MESSAGE)?;
        let tenant = record.tenant()?;
        let mut message = values::Message {
            name: record.text("name")?,
            correlation_key: record.text("correlationKey")?,
            message_id: record.text_or_empty("messageId")?,
            time_to_live: record.number("timeToLive")?,
            deadline: record.number("deadline")?,
            ..Default::default()
        };
        check_routing(conversion, &message.correlation_key, partition.id)?;
        partition.take(RowKey::of(tables::MESSAGE_DEADLINES, Key(message.deadline)).key(key))?;
        let mut receivers = Vec::new();
        for mark in partition.take_of(tables::MESSAGE_RECEIVERS, key)? {
            receivers.push(mark.key_texts::<1>(1)?[0].to_owned());
        }
        let mut rows = Rows::default();
        let problem = match json::document(record.bytes("variables")?) {
            Ok(variables) => {
                message.variables = variables;
                import::message(&mut rows, &tenant, key, &message, &receivers)?;
                (!rows.fit()).then(|| "its name, id and correlation key are too long".to_owned())
            }
            Err(problem) => Some(format!("its document cannot be converted: {problem}")),
        };
        match problem {
            Some(problem) => {
                let reason = format!("{problem}. Let it expire in Zeebe");
                conversion.refuse(Subject::Message, &tenant, &message.name, reason, key);
            }
            None => {
                conversion.totals.messages += 1;
                conversion.write(partition.id, &rows)?;
            }
        }
    }
    Ok(())
}
