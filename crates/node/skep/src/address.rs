//! Chooses the addresses of the APIs that a command uses, from whatever address the user has named.
//!
//! **Invariants**
//! - An address that was named for an API is used for it as it is.
//! - Once a cluster is named, no other address is used unless it is known to belong to that cluster.
//! - An address that cannot be found fails only the command that connects to it.

mod discovery;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::OnceLock;

use clap::parser::ValueSource;
use clap::{ArgMatches, FromArgMatches};
use futures::future::join_all;
use skep_admin::introduction::ApiKind;

use self::discovery::Seed;
use crate::cli::TlsArguments;
use crate::configuration;
use crate::failure::{Code, Failure};

/// The option that names a cluster by any of its ports.
pub const OPTION: &str = "address";
/// The same in the environment.
pub const VARIABLE: &str = "SKEP_ADDRESS";

/// How the address of one API is given.
#[derive(Clone, Copy)]
pub struct Api {
    kind: ApiKind,
    name: &'static str,
    /// The name of its option, which is also the id.
    pub option: &'static str,
    variable: &'static str,
    default: &'static str,
}

/// All APIs.
pub const APIS: [Api; 3] = [
    Api {
        kind: ApiKind::Rest,
        name: "REST API",
        option: "rest",
        variable: "CAMUNDA_REST_ADDRESS",
        default: "http://127.0.0.1:8080",
    },
    Api {
        kind: ApiKind::Gateway,
        name: "gRPC API",
        option: "gateway",
        variable: "ZEEBE_ADDRESS",
        default: "http://127.0.0.1:26500",
    },
    Api {
        kind: ApiKind::Management,
        name: "management API",
        option: "management",
        variable: "SKEP_MANAGEMENT",
        default: "http://127.0.0.1:9600",
    },
];

/// What Camunda's clients read. Each names a cluster if nothing else does.
const CLIENT_VARIABLES: [(&str, Api); 6] = [
    ("ZEEBE_REST_ADDRESS", APIS[0]),
    ("CAMUNDA_CLIENT_RESTADDRESS", APIS[0]),
    ("CAMUNDA_BASE_URL", APIS[0]),
    ("CAMUNDA_GRPC_ADDRESS", APIS[1]),
    ("ZEEBE_GRPC_ADDRESS", APIS[1]),
    ("CAMUNDA_CLIENT_GRPCADDRESS", APIS[1]),
];

/// See [`selection`].
static SELECTED: OnceLock<Selection> = OnceLock::new();

/// How a user has selected a cluster as a whole.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Selection {
    /// With `--address`.
    Option,
    /// With `SKEP_ADDRESS`.
    Variable,
    /// With the address of another API, which released scripts may have set for other commands.
    OtherApi,
}

/// Whether the user has selected a cluster with `--address` or `SKEP_ADDRESS`.
pub fn is_explicit() -> bool {
    selection().is_some_and(|it| it != Selection::OtherApi)
}

/// `None` if the command has the defaults, or the addresses of the very APIs that it uses.
pub fn selection() -> Option<Selection> {
    SELECTED.get().copied()
}

/// See [`has_management_option`].
static HAS_MANAGEMENT_OPTION: OnceLock<bool> = OnceLock::new();

/// Whether the command line itself has `--management`.
pub fn has_management_option() -> bool {
    HAS_MANAGEMENT_OPTION.get() == Some(&true)
}

/// Whether `SKEP_MANAGEMENT` is set.
pub fn has_management_variable() -> bool {
    variable(APIS[2].variable).is_some()
}

/// Why addresses were not found, by the text that stands in for each.
static UNKNOWN: OnceLock<BTreeMap<String, String>> = OnceLock::new();

/// Fails for an address that was not found.
pub fn require_known(address: &str) -> Result<(), Failure> {
    match UNKNOWN.get().and_then(|unknown| unknown.get(address)) {
        Some(reason) => Err(Failure::new(Code::Unreachable, reason)),
        None => Ok(()),
    }
}

/// The addresses that a user has named.
struct Named<'a> {
    matches: &'a ArgMatches,
    variable: fn(&str) -> Option<String>,
}

impl Named<'_> {
    fn option(&self, id: &str) -> Option<String> {
        let value = self.matches.try_get_one::<String>(id).ok()??;
        (self.matches.value_source(id) == Some(ValueSource::CommandLine)).then(|| value.clone())
    }

    /// The address from which that of an API has to be found, if any.
    fn seed(&self, api: Api) -> Option<Seed> {
        let any = |address| Seed { address, api: None };
        let first = |given: &dyn Fn(Api) -> Option<String>| {
            APIS.into_iter().find_map(|api| {
                let (address, api) = (given(api)?, Some(api));
                Some(Seed { address, api })
            })
        };
        let general = (self.variable)(VARIABLE);
        if self.option(api.option).is_some() {
            return None;
        }
        if let Some(address) = self.option(OPTION) {
            return Some(any(address));
        }
        if general.is_none() && (self.variable)(api.variable).is_some() {
            return None;
        }
        first(&|other| self.option(other.option))
            .or(general.map(any))
            .or_else(|| first(&|other| (self.variable)(other.variable)))
            .or_else(|| {
                CLIENT_VARIABLES.into_iter().find_map(|(name, api)| {
                    let (address, api) = ((self.variable)(name)?, Some(api));
                    Some(Seed { address, api })
                })
            })
    }

    /// The addresses that count, each with the option or variable that has it. Only `--address`
    /// is sure to be meant to override the variables of the APIs.
    fn all(&self) -> Vec<(String, Seed)> {
        let seed = |name, address: Option<String>, api| {
            let address = address?;
            Some((name, Seed { address, api }))
        };
        let option = |id, api| seed(format!("--{id}"), self.option(id), api);
        let variable = |name: &str, api| seed(name.to_owned(), (self.variable)(name), api);
        let general = option(OPTION, None).or_else(|| variable(VARIABLE, None));
        let (counts, has_general) = (self.option(OPTION).is_none(), general.is_some());
        let own = APIS.map(|api| {
            option(api.option, Some(api))
                .or_else(|| variable(api.variable, Some(api)).filter(|_| counts))
        });
        let clients = CLIENT_VARIABLES.map(|(name, api)| variable(name, Some(api)));
        let clients = clients.into_iter().filter(|_| !has_general);
        Vec::from_iter([general].into_iter().chain(own).chain(clients).flatten())
    }

    /// Why the default address is not that of the broker whose file is named.
    async fn contradiction(&self, tls: &TlsArguments, insecure: Option<bool>) -> Option<String> {
        let typed = self.matches.try_get_one::<PathBuf>("config").ok().flatten();
        let file =
            (typed.cloned()).or_else(|| (self.variable)("SKEP_CONFIG").map(PathBuf::from))?;
        if !self.all().is_empty() {
            return None;
        }
        let broker = configuration::of_broker(Some(&file)).ok()?.read;
        let (port, api) = (broker.management.address.port(), Some(APIS[2]));
        let [named, default] = [
            format!("http://127.0.0.1:{port}"),
            APIS[2].default.to_owned(),
        ]
        .map(|address| Seed { address, api });
        if named.address == default.address {
            return None;
        }
        // Several brokers of one cluster may share this machine.
        if let Some(cluster) = named.cluster(tls, insecure).await
            && default.cluster(tls, insecure).await == Some(cluster)
        {
            return None;
        }
        Some(format!(
            "the file of --config or SKEP_CONFIG does not select a cluster, and its management port {port} is not the default one. Add --address HOST:{port}"
        ))
    }

    /// Refuses addresses that lead to different clusters. An option decides against the variables
    /// of the APIs that the command does not use.
    async fn require_one_cluster(
        &self,
        command: &clap::Command,
        tls: &TlsArguments,
        insecure: Option<bool>,
    ) -> Result<(), Failure> {
        let uses = |api: &Api| command.get_arguments().any(|it| it.get_id() == api.option);
        let mut all = self.all();
        if all.iter().any(|(name, _)| name.starts_with("--")) {
            let is_used = |name: &str| APIS.iter().any(|api| api.variable == name && uses(api));
            all.retain(|(name, _)| name.starts_with("--") || is_used(name));
        }
        if all.len() < 2 || !APIS.iter().any(uses) {
            return Ok(());
        }
        let clusters = join_all(all.iter().map(|it| it.1.cluster(tls, insecure))).await;
        let mut known = (all.iter().zip(clusters)).filter_map(|(it, cluster)| Some((it, cluster?)));
        if let Some((first, cluster)) = known.next()
            && let Some((other, _)) = known.find(|it| it.1 != cluster)
        {
            let [first, other] = [first, other]
                .map(|(name, seed)| crate::text::line(&format!("{name}={}", seed.address)));
            let text = format!(
                "{first} and {other} lead to different clusters. Remove one of them, or select a cluster with --address"
            );
            return Err(Failure::new(Code::Usage, text));
        }
        Ok(())
    }
}

fn variable(name: &str) -> Option<String> {
    let value = std::env::var(name).ok();
    value.filter(|value| !value.trim().is_empty())
}

/// The values for those options of a command that the user has left to be found.
pub async fn choose(
    command: &clap::Command,
    matches: &ArgMatches,
) -> Result<Vec<(&'static str, String)>, Failure> {
    let named = Named { matches, variable };
    let (mut chosen, mut unknown) = (Vec::new(), BTreeMap::new());
    let tls = TlsArguments::from_arg_matches(matches).unwrap_or_default();
    let insecure = match matches.try_get_one::<bool>("insecure") {
        Ok(given) => given.copied(),
        Err(_) => variable("ZEEBE_INSECURE_CONNECTION").and_then(|it| it.parse().ok()),
    };
    let find = |id: &str| command.get_arguments().find(|it| it.get_id() == id);
    named.require_one_cluster(command, &tls, insecure).await?;
    let management = APIS[2].option;
    HAS_MANAGEMENT_OPTION.get_or_init(|| named.option(management).is_some());
    if find("yes").and(find(management)).is_some()
        && let Some(reason) = named.contradiction(&tls, insecure).await
    {
        let placeholder = format!("unknown://{management}");
        unknown.insert(placeholder.clone(), reason);
        chosen.push((management, placeholder));
    }
    for api in APIS {
        let Some((option, seed)) = find(api.option).zip(named.seed(api)) else {
            continue;
        };
        // Without a default, it only serves for hints, which a released spelling has not printed.
        if option.get_default_values().is_empty() && seed.api.is_some() {
            continue;
        }
        SELECTED.get_or_init(|| match named.option(OPTION) {
            Some(_) => Selection::Option,
            None if seed.api.is_none() => Selection::Variable,
            None => Selection::OtherApi,
        });
        let found = seed.find(api, variable(api.variable), &tls, insecure).await;
        let address = found.unwrap_or_else(|reason| {
            let placeholder = format!("unknown://{}", api.option);
            unknown.insert(placeholder.clone(), reason);
            placeholder
        });
        chosen.push((api.option, address));
    }
    UNKNOWN.get_or_init(|| unknown);
    Ok(chosen)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    /// The address from which `skep start` finds its gateway.
    fn seed(options: &str, variable: fn(&str) -> Option<String>) -> Option<String> {
        let words = ["skep", "start", "order"].into_iter();
        let all =
            crate::grammar::command().get_matches_from(words.chain(options.split_whitespace()));
        let matches = all.subcommand().unwrap().1;
        Named { matches, variable }
            .seed(APIS[1])
            .map(|it| it.address)
    }

    #[test]
    fn options_come_before_variables_and_released_spellings_keep_their_meaning() {
        let none = |_: &str| None;
        let all = |name: &str| Some(name.to_owned());
        let released = |name: &str| (name != VARIABLE).then(|| name.to_owned());
        let other = |name: &str| (name == "SKEP_MANAGEMENT").then(|| name.to_owned());
        assert_eq!(seed("", none), None);
        assert_eq!(seed("--gateway a --address b", all), None);
        assert_eq!(seed("--rest a --address b", all).unwrap(), "b");
        assert_eq!(seed("--rest a", all).unwrap(), "a");
        assert_eq!(seed("--rest a", none).unwrap(), "a");
        assert_eq!(seed("--rest a", released), None);
        assert_eq!(seed("", all).unwrap(), VARIABLE);
        assert_eq!(seed("", other).unwrap(), "SKEP_MANAGEMENT");
        let client = |name: &str| name.contains("_GRPC_").then(|| name.to_owned());
        assert_eq!(seed("", client).unwrap(), "CAMUNDA_GRPC_ADDRESS");
    }
}
