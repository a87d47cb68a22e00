//! Buffered messages.

use skep_protocol::{MessageIntent, MessageSubscriptionIntent, Record, values};
use skep_state::{Read, StateError};

use super::{Entry, event};
use crate::tables::{last_field, messages};

/// A message that a process has received has a second event. The state does not name the receiver.
pub(super) fn buffered(
    state: &dyn Read,
    entry: &Entry,
    records: &mut Vec<Record>,
) -> Result<(), StateError> {
    let key = last_field(&entry.key);
    let message: values::Message = entry.decode()?;
    records.push(event(key, MessageIntent::Published, message));
    if messages::has_receiver(state, key)? {
        let subscription = values::MessageSubscription {
            message_key: key.0,
            ..Default::default()
        };
        records.push(event(
            key,
            MessageSubscriptionIntent::Correlated,
            subscription,
        ));
    }
    Ok(())
}
