//! The addresses that a user has named, and whether they belong to one cluster.

use skep_admin::introduction::{ApiKind, Introduction};

use super::address::{Schemes, endpoint, is_local, shown, spelling};
use crate::connection::ConnectionArguments;
use crate::failure::{Code, Failure};

/// What Camunda's clients read, besides the variable of each API.
const CLIENT_VARIABLES: [(&str, ApiKind); 6] = [
    ("ZEEBE_REST_ADDRESS", ApiKind::Rest),
    ("CAMUNDA_CLIENT_RESTADDRESS", ApiKind::Rest),
    ("CAMUNDA_BASE_URL", ApiKind::Rest),
    ("CAMUNDA_GRPC_ADDRESS", ApiKind::Gateway),
    ("ZEEBE_GRPC_ADDRESS", ApiKind::Gateway),
    ("CAMUNDA_CLIENT_GRPCADDRESS", ApiKind::Gateway),
];

/// Where an address was named, in the order of precedence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    CommandLine,
    ClusterVariable,
    ApiVariable,
}

/// An address that the user has named.
#[derive(Debug)]
pub struct Named {
    pub origin: Origin,
    /// Its option or variable.
    pub name: &'static str,
    pub url: String,
    /// Its API, if the user has said that.
    pub api: Option<ApiKind>,
}

/// All named addresses, in the order of precedence.
pub fn all(
    given: &ConnectionArguments,
    variable: impl Fn(&str) -> Option<String>,
    schemes: Schemes,
) -> Vec<Named> {
    let apis = [
        (ApiKind::Rest, &given.rest),
        (ApiKind::Gateway, &given.gateway),
        (ApiKind::Management, &given.management),
    ];
    let mut all = Vec::new();
    let mut add = |origin, name, api, address: Option<String>| {
        all.extend(address.map(|address| Named {
            origin,
            name,
            url: schemes.url(&address, api),
            api,
        }));
    };
    add(
        Origin::CommandLine,
        "--address",
        None,
        given.address.clone(),
    );
    for (api, address) in apis {
        add(
            Origin::CommandLine,
            spelling(api).option,
            Some(api),
            address.clone(),
        );
    }
    add(
        Origin::ClusterVariable,
        "SKEP_ADDRESS",
        None,
        variable("SKEP_ADDRESS"),
    );
    let own = apis.map(|(api, _)| (spelling(api).variable, api));
    for (name, api) in own.into_iter().chain(CLIENT_VARIABLES) {
        add(Origin::ApiVariable, name, Some(api), variable(name));
    }
    all
}

impl Named {
    fn shown(&self) -> String {
        format!("{}={}", self.name, shown(&self.url))
    }

    /// Whether the node at `other` accounts for the silence of this address: it is on the same host,
    /// and one of the node's own ports, or meant for an API that the node does not serve.
    fn is_explained_by(&self, other: &Named, node: &Introduction) -> bool {
        let Some(((host, port), (other, _))) = endpoint(&self.url).zip(endpoint(&other.url)) else {
            return false;
        };
        (host == other || is_local(&host) && is_local(&other))
            && (node.ports.values().any(|it| it.port == port)
                || self.api.is_some_and(|api| !node.ports.contains_key(&api)))
    }
}

/// Refuses addresses whose answers show different clusters. If `needs_proof`, it also refuses one
/// whose cluster is unknown beside one that answers.
pub fn require_one_cluster(
    answers: &[(&Named, Option<Introduction>)],
    needs_proof: bool,
) -> Result<(), Failure> {
    let known = Vec::from_iter(
        answers
            .iter()
            .filter_map(|(it, node)| Some((*it, node.as_ref()?))),
    );
    let Some((first, reference)) = known.iter().min_by_key(|it| it.1.cluster.is_none()) else {
        return Ok(());
    };
    let remedy = "Remove one of them, or select a cluster with --address alone";
    let differs =
        |node: &Introduction| node.cluster.is_some() && !node.is_of_same_cluster(reference);
    if let Some((other, _)) = known.iter().find(|it| differs(it.1)) {
        let (first, other) = (first.shown(), other.shown());
        let text = format!("{first} and {other} lead to different clusters. {remedy}");
        return Err(Failure::new(Code::Usage, text));
    }
    let is_confirmed = |named: &Named, node: Option<&Introduction>| match node {
        Some(node) => node.is_of_same_cluster(reference),
        None => known.iter().any(|it| named.is_explained_by(it.0, it.1)),
    };
    match answers.iter().find(|it| !is_confirmed(it.0, it.1.as_ref())) {
        Some((other, _)) if needs_proof => {
            let (first, other) = (first.shown(), other.shown());
            let text = format!(
                "{other} does not tell its cluster, which may be another than that of {first}. {remedy}"
            );
            Err(Failure::new(Code::Unreachable, text))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use skep_admin::introduction::Port;

    use super::*;

    fn node(name: &str, cluster: Option<&str>) -> Introduction {
        let port = |port| Port { port, tls: false };
        Introduction {
            api: ApiKind::Rest,
            ports: [(ApiKind::Rest, port(1)), (ApiKind::Gateway, port(2))].into(),
            node: name.to_owned(),
            cluster: cluster.map(str::to_owned),
        }
    }

    #[test]
    fn a_destructive_command_needs_proof_of_one_cluster() {
        let named = |api, url: &str| Named {
            origin: Origin::ApiVariable,
            name: "VARIABLE",
            url: format!("http://{url}"),
            api: Some(api),
        };
        let (differ, unknown) = (Some(Code::Usage), Some(Code::Unreachable));
        let (gateway, management) = (ApiKind::Gateway, ApiKind::Management);
        let first = named(ApiKind::Rest, "a:1");
        for (api, url, answer, expected) in [
            (gateway, "b:2", Some(node("b", Some("one"))), [None, None]),
            (
                gateway,
                "b:2",
                Some(node("b", Some("two"))),
                [differ, differ],
            ),
            (gateway, "b:2", Some(node("b", None)), [None, unknown]),
            (gateway, "b:2", None, [None, unknown]),
            (gateway, "a:3", None, [None, unknown]),
            (gateway, "a:2", None, [None, None]),
            (management, "a:3", None, [None, None]),
            (management, "b:3", None, [None, unknown]),
        ] {
            let second = named(api, url);
            let answers = [(&second, answer), (&first, Some(node("a", Some("one"))))];
            let code = |needs_proof| {
                require_one_cluster(&answers, needs_proof)
                    .err()
                    .map(|it| it.code())
            };
            assert_eq!([false, true].map(code), expected, "{answers:?}");
        }
    }
}
