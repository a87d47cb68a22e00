//! Tokens that wait at joining gateways: their number by flow scope, gateway and incoming flow.
//!
//! **Invariant**: a stored number is above zero; a missing entry means zero.

use prost::Message;
use skep_protocol::Key;
use skep_state::{KeyBytes, KeyReader, Read, StateError, TableKey, Txn, Visit};

use super::{decode, delete as delete_value, insert, prefix, put, read, scan, scan_range};

#[derive(Clone, Copy, PartialEq, Message)]
struct Count {
    #[prost(uint32, tag = "1")]
    taken: u32,
}

fn key(flow_scope: Key, gateway: &str, flow: &str) -> TableKey {
    TableKey::new(prefix::TAKEN_SEQUENCE_FLOWS)
        .i64(flow_scope.0)
        .text(gateway)
        .text(flow)
}

/// Number of tokens on a flow.
pub fn taken(
    state: &dyn Read,
    flow_scope: Key,
    gateway: &str,
    flow: &str,
) -> Result<u32, StateError> {
    let count: Option<Count> = read(state, &key(flow_scope, gateway, flow))?;
    Ok(count.map_or(0, |count| count.taken))
}

fn of_scope(flow_scope: Key) -> TableKey {
    TableKey::new(prefix::TAKEN_SEQUENCE_FLOWS).i64(flow_scope.0)
}

/// Waiting tokens, on the way into another state.
#[derive(Clone, PartialEq, Message)]
pub struct TakenFlow {
    /// Id of the gateway.
    #[prost(string, tag = "1")]
    pub gateway: String,
    /// Id of the sequence flow.
    #[prost(string, tag = "2")]
    pub flow: String,
    /// Number of tokens.
    #[prost(uint32, tag = "3")]
    pub taken: u32,
}

/// The waiting tokens of a scope.
pub(crate) fn of(state: &dyn Read, flow_scope: Key) -> Result<Vec<TakenFlow>, StateError> {
    let mut found = Vec::new();
    scan(state, &of_scope(flow_scope), |key, value| {
        let Count { taken } = decode(key, value)?;
        let mut fields = KeyReader::new(key);
        fields.i64();
        found.push(TakenFlow {
            gateway: fields.text(),
            flow: fields.text(),
            taken,
        });
        Ok(Visit::Next)
    })?;
    Ok(found)
}

/// Stores the waiting tokens of a flow that has none.
pub(crate) fn create(txn: &mut dyn Txn, flow_scope: Key, flow: &TakenFlow) {
    let key = key(flow_scope, &flow.gateway, &flow.flow);
    insert(txn, &key, &Count { taken: flow.taken });
}

/// Number of waiting tokens in a scope.
pub(crate) fn count(state: &dyn Read, flow_scope: Key) -> Result<u32, StateError> {
    let mut tokens = 0;
    scan(state, &of_scope(flow_scope), |key, value| {
        let Count { taken } = decode(key, value)?;
        tokens += taken;
        Ok(Visit::Next)
    })?;
    Ok(tokens)
}

/// Whether a token waits at a gateway.
pub(crate) fn is_any(state: &dyn Read, flow_scope: Key, gateway: &str) -> Result<bool, StateError> {
    let mut any = false;
    scan(state, &of_scope(flow_scope).text(gateway), |_, _| {
        any = true;
        Ok(Visit::Stop)
    })?;
    Ok(any)
}

/// The flows with waiting tokens of a gateway.
pub(crate) fn flows(
    state: &dyn Read,
    flow_scope: Key,
    gateway: &str,
) -> Result<Vec<String>, StateError> {
    let mut found = Vec::new();
    scan(state, &of_scope(flow_scope).text(gateway), |key, _| {
        let mut reader = KeyReader::new(key);
        reader.i64();
        reader.text();
        found.push(reader.text());
        Ok(Visit::Next)
    })?;
    Ok(found)
}

/// The gateways of a scope with waiting tokens. This takes one read per gateway, however many
/// tokens there are.
pub(crate) fn gateways(state: &dyn Read, flow_scope: Key) -> Result<Vec<String>, StateError> {
    let scope = of_scope(flow_scope);
    let (mut from, to) = (KeyBytes::from(scope.as_bytes()), scope.end());
    let mut found = Vec::new();
    loop {
        let mut first = None;
        scan_range(state, &from, &to, |key, _| {
            let mut reader = KeyReader::new(key);
            reader.i64();
            first = Some(reader.text());
            Ok(Visit::Stop)
        })?;
        let Some(gateway) = first else {
            return Ok(found);
        };
        from = scope.clone().text(&gateway).end();
        found.push(gateway);
    }
}

/// Adds a token to a flow.
pub(crate) fn take(
    txn: &mut dyn Txn,
    flow_scope: Key,
    gateway: &str,
    flow: &str,
) -> Result<(), StateError> {
    let key = key(flow_scope, gateway, flow);
    match taken(txn, flow_scope, gateway, flow)? {
        0 => insert(txn, &key, &Count { taken: 1 }),
        taken => put(txn, &key, &Count { taken: taken + 1 }),
    }
    Ok(())
}

/// Removes a token from a flow.
pub(crate) fn consume(
    txn: &mut dyn Txn,
    flow_scope: Key,
    gateway: &str,
    flow: &str,
) -> Result<(), StateError> {
    let key = key(flow_scope, gateway, flow);
    match taken(txn, flow_scope, gateway, flow)? {
        0 => panic!("flow {flow} was not taken"),
        1 => delete_value(txn, &key),
        taken => put(txn, &key, &Count { taken: taken - 1 }),
    }
    Ok(())
}

/// Deletes the waiting tokens of a scope.
pub(crate) fn delete_scope(txn: &mut dyn Txn, flow_scope: Key) -> Result<(), StateError> {
    for key in super::keys_with_prefix(txn, &of_scope(flow_scope))? {
        txn.delete(&key);
    }
    Ok(())
}
