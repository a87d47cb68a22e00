//! Compares the access checks of nodes (docs/internals/formats/node-message.md). Gateways enforce
//! them, so a single one without them would open the whole cluster.
//!
//! **Invariant**: a node that has declared nothing on its connection counts as checking nothing.

use std::collections::BTreeMap;

use antidote::{Mutex, MutexGuard};
use bytes::Bytes;
use skep_config::{BrokerConfig, ChecksConfig};
use skep_protocol::NodeId;
use skep_protocol::values::check;
use skep_transport::GATEWAY_MIN;
use tracing::{error, warn};

use crate::request_kind::RequestKind;

/// The bit and the setting of each check.
const SETTINGS: [(u8, &str); 2] = [
    (
        check::AUTHORIZATIONS,
        "camunda.security.authorizations.enabled=true",
    ),
    (
        check::TENANTS,
        "camunda.security.multiTenancy.checksEnabled=true",
    ),
];

/// The bit of a node that serves clients without credentials. An operator may choose that for some
/// nodes, so a difference is only logged.
const IS_OPEN: u8 = 8;
/// Always declared: release 0.3.0 reports a gateway without this bit as outdated.
const FOLLOWS_RECORD: u8 = 32;

/// The checks of this node and of the connected ones.
pub struct AccessChecks {
    node: NodeId,
    own: u8,
    peers: Mutex<BTreeMap<NodeId, u8>>,
}

/// The settings that are in `required` but not in `actual`.
fn missing(required: u8, actual: u8) -> Option<String> {
    let missing = SETTINGS
        .iter()
        .filter(|(bit, _)| required & !actual & bit != 0);
    let missing: Vec<&str> = missing.map(|(_, setting)| *setting).collect();
    (!missing.is_empty()).then(|| missing.join(" and "))
}

/// The settings that a standby broker lacks of the checks that its primary has recorded.
pub(crate) fn missing_protection(primary: u8, config: &BrokerConfig) -> Option<String> {
    let own = config.checks;
    let is_exposed = primary & !own.enabled & check::AUTHENTICATION != 0 && own.serves_clients;
    let method = is_exposed.then(|| "camunda.security.authentication.method".to_owned());
    let lacks_operators = own.missing(primary & check::OPERATORS) != 0;
    method
        .into_iter()
        .chain(missing(primary, own.enabled))
        .chain(lacks_operators.then(|| "management.server.authentication.mode".to_owned()))
        .reduce(|a, b| format!("{a} and {b}"))
}

fn refusal(settings: &str) -> String {
    format!("the broker refuses the gateway, which checks less: start the gateway with {settings}")
}

/// The checks in a declaration; `None` for any other payload.
pub(crate) fn declared_in(payload: &[u8]) -> Option<u8> {
    match RequestKind::decode(payload)? {
        (RequestKind::AccessChecks, body) => body.first().copied(),
        _ => None,
    }
}

impl AccessChecks {
    /// For a node that is configured with these checks.
    pub fn new(node: NodeId, checks: ChecksConfig) -> AccessChecks {
        let is_open = checks.serves_clients && checks.enabled & check::AUTHENTICATION == 0;
        AccessChecks {
            node,
            own: checks.enabled | if is_open { IS_OPEN } else { 0 },
            peers: Mutex::default(),
        }
    }

    /// The checks that any connected broker makes.
    pub fn of_brokers(&self) -> u8 {
        self.peers()
            .range(..GATEWAY_MIN)
            .fold(0, |all, (_, checks)| all | checks)
            & !(IS_OPEN | FOLLOWS_RECORD)
    }

    /// Why a connected broker refuses this standalone gateway, if one does.
    pub fn own_refusal(&self) -> Option<String> {
        let settings = self
            .peers()
            .values()
            .find_map(|&theirs| missing(theirs, self.own));
        Some(refusal(&settings?))
    }

    fn differs_in_authentication(&self, checks: u8) -> bool {
        let both = check::AUTHENTICATION | IS_OPEN;
        (self.own | checks) & both == both
    }

    fn peers(&self) -> MutexGuard<'_, BTreeMap<NodeId, u8>> {
        self.peers.lock()
    }

    pub(crate) fn declaration(&self) -> Bytes {
        RequestKind::AccessChecks.encode(&[self.own | FOLLOWS_RECORD])
    }

    /// Records the checks of a node, and logs a difference once per connection.
    pub(crate) fn record(&self, peer: NodeId, checks: u8) {
        if self.peers().insert(peer, checks) == Some(checks) {
            return;
        }
        if self.differs_in_authentication(checks) {
            warn!(
                peer = peer.0,
                "only one of this node and its peer requires credentials; clients of the other have full access unless it is refused. Configure authentication on every node"
            );
        }
        if self.node >= GATEWAY_MIN {
            if let Some(settings) = missing(checks, self.own) {
                error!(broker = peer.0, "{}", refusal(&settings));
            }
        } else if let Some(settings) = missing(self.own, checks) {
            if peer >= GATEWAY_MIN {
                warn!(gateway = peer.0, "{}", refusal(&settings));
            } else {
                warn!(
                    broker = peer.0,
                    "another broker checks less, and clients can bypass the checks through it until it runs this release with {settings}"
                );
            }
        }
    }

    pub(crate) fn forget(&self, peer: NodeId) {
        self.peers().remove(&peer);
    }

    /// Why the requests of a node are refused, if they are. Brokers are always served, because they
    /// differ during a rolling restart.
    pub(crate) fn refusal_of(&self, peer: NodeId) -> Option<String> {
        if self.own & (check::AUTHORIZATIONS | check::TENANTS) == 0 || peer < GATEWAY_MIN {
            return None;
        }
        let checks = self.peers().get(&peer).copied().unwrap_or(0);
        let settings = missing(self.own, checks)?;
        self.record(peer, checks);
        Some(refusal(&settings))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(id: NodeId, enabled: u8) -> AccessChecks {
        AccessChecks::new(
            id,
            ChecksConfig {
                enabled,
                serves_clients: true,
                ..ChecksConfig::default()
            },
        )
    }

    #[test]
    fn open_gateway_is_reported_but_refused_only_for_a_missing_check() {
        for has_checks in [false, true] {
            let broker = node(NodeId(0), u8::from(has_checks) | check::AUTHENTICATION);
            let gateway = node(GATEWAY_MIN, 0);
            broker.record(GATEWAY_MIN, gateway.own);
            gateway.record(NodeId(0), broker.own);
            assert!(broker.differs_in_authentication(gateway.own));
            assert!(!broker.differs_in_authentication(broker.own));
            assert_eq!(gateway.own_refusal(), broker.refusal_of(GATEWAY_MIN));
            assert_eq!(gateway.own_refusal().is_some(), has_checks);
        }
    }

    #[test]
    fn only_checks_count_in_the_declaration_of_a_broker() {
        let broker = node(NodeId(0), check::TENANTS);
        let current = declared_in(&broker.declaration()).unwrap();
        broker.record(NodeId(1), current);
        assert_eq!(broker.of_brokers(), check::TENANTS);
    }

    #[test]
    fn gateway_is_served_only_while_it_declares_all_checks_of_the_broker() {
        let all = [(false, false), (true, false), (false, true), (true, true)];
        for (required, actual) in all.into_iter().flat_map(|a| all.map(|b| (a, b))) {
            let broker = node(NodeId(0), u8::from(required.0) + 2 * u8::from(required.1));
            let undeclared = broker.refusal_of(GATEWAY_MIN);
            assert_eq!(undeclared.is_some(), required.0 || required.1);
            assert_eq!(broker.refusal_of(NodeId(1)), None);

            let declaration =
                node(GATEWAY_MIN, u8::from(actual.0) + 2 * u8::from(actual.1)).declaration();
            // No other request may take this kind.
            assert!(skep_protocol::node_message::NodeRequest::decode(&declaration).is_err());
            broker.record(GATEWAY_MIN, declared_in(&declaration).unwrap());
            let reason = broker.refusal_of(GATEWAY_MIN).unwrap_or_default();
            let lacks = [required.0 && !actual.0, required.1 && !actual.1];
            assert_eq!(SETTINGS.map(|(_, key)| reason.contains(key)), lacks);
            assert_eq!(reason.is_empty(), lacks == [false; 2]);

            broker.forget(GATEWAY_MIN);
            assert_eq!(broker.refusal_of(GATEWAY_MIN), undeclared);
        }
    }
}
