//! The cluster that a command addresses. It is made once from the command line and the environment,
//! and passed to whatever connects.
//!
//! **Invariants**
//! - The options select the cluster; without any, `SKEP_ADDRESS`; without that, the variables of the
//!   APIs; and last the default ports of this machine.
//! - The options, or without any all variables, belong to one cluster, or no address is given out.
//! - A selecting address is used for its API as it is. No other address is used unless it has shown
//!   that it belongs to the same cluster.
//! - An API is looked for when it is first needed, so a missing one fails only its users.

pub mod address;
mod discovery;
mod named;

use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::Once;
use std::time::Duration;

use futures::future::join_all;
pub use skep_admin::introduction::ApiKind;
use skep_config::BrokerConfig;
use tokio::net::TcpStream;
use tokio::sync::OnceCell;
use tokio::time::timeout;

use self::address::{Schemes, endpoint, is_local, shown, spelling};
use self::named::{Named, Origin};
use crate::configuration;
use crate::connection::{ConnectionArguments, CredentialArguments, TlsArguments};
use crate::failure::{Code, Failure};

/// A stale variable must not delay every command. One that destroys something waits longer.
const COMPARISON_TIMEOUT: Duration = Duration::from_secs(1);
/// A closed port of this machine refuses at once.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
const INSECURE: &str = "ZEEBE_INSECURE_CONNECTION";
const APIS: [ApiKind; 3] = [ApiKind::Gateway, ApiKind::Rest, ApiKind::Management];

/// What the rest of the command line means for the choice of a cluster.
#[derive(Debug, Clone, Default)]
pub struct Intent {
    /// Whether the command destroys something.
    pub is_destructive: bool,
    /// The file of `--config` or `SKEP_CONFIG`.
    pub config: Option<PathBuf>,
}

/// A cluster, and how to connect to it.
pub struct Target {
    /// Whom to trust.
    pub tls: TlsArguments,
    /// Who calls the gRPC and REST APIs.
    pub credentials: CredentialArguments,
    /// In the order of precedence.
    named: Vec<Named>,
    schemes: Schemes,
    intent: Intent,
    compared: OnceCell<()>,
    /// By [`ApiKind`].
    urls: [OnceCell<String>; APIS.len()],
    announced: Once,
}

impl Target {
    /// Reads the options, and the environment through `variable`. It connects to nothing.
    pub fn new(
        given: ConnectionArguments,
        intent: Intent,
        variable: impl Fn(&str) -> Option<String>,
    ) -> Result<Target, Failure> {
        let variable = |name: &str| variable(name).filter(|value| !value.trim().is_empty());
        let insecure = match (given.insecure, variable(INSECURE)) {
            (None, Some(value)) => Some(skep_config::boolean(&value).ok_or_else(|| {
                let text = format!("{INSECURE} is '{value}'; expected true or false");
                Failure::new(Code::Usage, text)
            })?),
            (given, _) => given,
        };
        // Whoever names an authority wants TLS.
        let has_authority = given.tls.authorities.is_some();
        let schemes = Schemes {
            grpc_has_tls: insecure.map_or(has_authority, |insecure| !insecure),
            rest_has_tls: has_authority,
        };
        let named = named::all(&given, variable, schemes);
        let mut selecting = named.iter().filter(|it| it.origin == named[0].origin);
        if let Some(list) = selecting.find(|it| shown(&it.url).contains(',')) {
            let text = format!("{} takes one address, not a list", list.name);
            return Err(Failure::new(Code::Usage, text));
        }
        Ok(Target {
            named,
            tls: given.tls,
            credentials: given.credentials,
            schemes,
            intent,
            compared: OnceCell::new(),
            urls: Default::default(),
            announced: Once::new(),
        })
    }

    /// Whether an option or a variable selects the cluster.
    pub fn is_named(&self) -> bool {
        !self.named.is_empty()
    }

    /// Fails if an option names a cluster, for a command that connects to none.
    pub fn refuse_options(&self, reason: &str) -> Result<(), Failure> {
        match self.named.first() {
            Some(Named {
                origin: Origin::CommandLine,
                name,
                ..
            }) => {
                let text = format!("{name} names a running cluster, but {reason}");
                Err(Failure::new(Code::Usage, text))
            }
            _ => Ok(()),
        }
    }

    /// The URL of an API. A command that destroys something prints the first one that it gets.
    pub async fn url(&self, api: ApiKind) -> Result<&str, Failure> {
        self.require_one_cluster().await?;
        let url = self.urls[api as usize]
            .get_or_try_init(|| self.find(api))
            .await?;
        if self.intent.is_destructive {
            self.announced
                .call_once(|| eprintln!("Cluster: {}", shown(url)));
        }
        Ok(url)
    }

    /// Fails unless the named addresses belong to one cluster.
    pub async fn require_one_cluster(&self) -> Result<(), Failure> {
        let compare = async || {
            let is_option = |it: &Named| it.origin == Origin::CommandLine;
            let has_options = self.named.iter().any(is_option);
            let all = Vec::from_iter(self.named.iter().filter(|it| is_option(it) == has_options));
            if all.len() < 2 {
                return Ok(());
            }
            let limit = match self.intent.is_destructive {
                true => discovery::TIMEOUT,
                false => COMPARISON_TIMEOUT,
            };
            let ask = all
                .iter()
                .map(|it| discovery::ask_any(&it.url, it.api, &self.tls));
            let answers = join_all(ask.map(|answer| timeout(limit, answer))).await;
            let answers = answers.into_iter().map(|it| it.ok()?.ok());
            let answers = Vec::from_iter(all.iter().copied().zip(answers));
            named::require_one_cluster(&answers, self.intent.is_destructive)
        };
        self.compared.get_or_try_init(compare).await.copied()
    }

    /// Whether the addresses are the ports that this configuration gives a broker on this machine.
    pub fn is_broker_of(&self, config: &BrokerConfig) -> bool {
        let is_own = |port| APIS.iter().any(|api| port_of(config, *api) == Some(port));
        let mut all = self.management_seeds().into_iter();
        all.all(|url| endpoint(&url).is_some_and(|(host, port)| is_local(&host) && is_own(port)))
    }

    /// Whether the addresses refuse connections.
    pub async fn is_stopped(&self) -> bool {
        for url in self.management_seeds() {
            let Some((host, port)) = endpoint(&url) else {
                return false;
            };
            let tried = timeout(PROBE_TIMEOUT, TcpStream::connect(format!("{host}:{port}"))).await;
            if !matches!(tried, Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused) {
                return false;
            }
        }
        true
    }

    fn selecting(&self) -> impl Iterator<Item = &Named> {
        (self.named.iter()).filter(|it| it.origin == self.named[0].origin)
    }

    /// The selecting address of an API, or else all from which it can be found.
    fn seeds(&self, api: ApiKind) -> Vec<&Named> {
        match self.selecting().find(|it| it.api == Some(api)) {
            Some(own) => vec![own],
            None => self.selecting().collect(),
        }
    }

    fn management_seeds(&self) -> Vec<String> {
        let seeds = self.seeds(ApiKind::Management);
        match seeds.is_empty() {
            true => vec![self.default_url(ApiKind::Management)],
            false => seeds.iter().map(|it| it.url.clone()).collect(),
        }
    }

    async fn find(&self, api: ApiKind) -> Result<String, Failure> {
        let mut first_reason = None;
        for seed in self.seeds(api) {
            if seed.api == Some(api) {
                return Ok(seed.url.clone());
            }
            // An overridden variable may still be the way to this API, such as a port-forward.
            let overridden = self.named.iter().filter(|it| it.api == Some(api));
            let candidates = overridden.map(|it| it.url.clone()).collect();
            match discovery::find(seed, api, candidates, &self.tls).await {
                Ok(url) => return Ok(url),
                Err(reason) => _ = first_reason.get_or_insert(reason),
            }
        }
        match first_reason {
            Some(reason) => Err(Failure::new(Code::Unreachable, reason)),
            None => self.checked_default(api).await,
        }
    }

    fn default_url(&self, api: ApiKind) -> String {
        let scheme = if api == ApiKind::Gateway {
            ""
        } else {
            "http://"
        };
        let address = format!("{scheme}127.0.0.1:{}", spelling(api).default_port);
        self.schemes.url(&address, Some(api))
    }

    /// The default address, unless the command would destroy something in another cluster than that
    /// of its configuration file.
    async fn checked_default(&self, api: ApiKind) -> Result<String, Failure> {
        let default = self.default_url(api);
        let file = self
            .intent
            .config
            .as_deref()
            .filter(|_| self.intent.is_destructive);
        let config = file.and_then(|file| configuration::of_broker(Some(file)).ok());
        let port = config.and_then(|it| port_of(&it.read, api));
        let Some(port) = port.filter(|port| *port != spelling(api).default_port) else {
            return Ok(default);
        };
        // Several brokers of one cluster may share this machine.
        let own = format!("http://127.0.0.1:{port}");
        if let Ok(own) = discovery::ask_any(&own, Some(api), &self.tls).await
            && let Ok(other) = discovery::ask_any(&default, Some(api), &self.tls).await
            && own.is_of_same_cluster(&other)
        {
            return Ok(default);
        }
        let text = format!(
            "the file of --config or SKEP_CONFIG does not select a cluster, and the port {port} of its {} is not the default one. Add --address HOST:{port}",
            spelling(api).name
        );
        Err(Failure::new(Code::Unreachable, text))
    }
}

fn port_of(config: &BrokerConfig, api: ApiKind) -> Option<u16> {
    let address = match api {
        ApiKind::Management => config.management.address,
        ApiKind::Gateway => config.gateway.as_ref()?.address,
        ApiKind::Rest => config.gateway.as_ref()?.rest.as_ref()?.address,
    };
    Some(address.port())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The names of the addresses from which the gRPC API is found.
    fn seeds(options: &str, variables: &str) -> String {
        let option = |name: &str| options.contains(name).then(|| name.to_owned());
        let given = ConnectionArguments {
            address: option("address"),
            gateway: option("gateway"),
            rest: option("rest"),
            ..ConnectionArguments::default()
        };
        let variable = |name: &str| {
            variables
                .split(' ')
                .find(|it| *it == name)
                .map(str::to_owned)
        };
        let target = Target::new(given, Intent::default(), variable).unwrap();
        Vec::from_iter(target.seeds(ApiKind::Gateway).iter().map(|it| it.name)).join(" ")
    }

    #[test]
    fn options_precede_skep_address_and_that_other_variables() {
        for (options, variables, expected) in [
            ("", "", ""),
            ("gateway address", "SKEP_ADDRESS ZEEBE_ADDRESS", "--gateway"),
            ("rest address", "ZEEBE_ADDRESS", "--address --rest"),
            ("rest", "SKEP_ADDRESS ZEEBE_ADDRESS", "--rest"),
            ("", "SKEP_ADDRESS ZEEBE_ADDRESS", "SKEP_ADDRESS"),
            ("", "SKEP_MANAGEMENT ZEEBE_ADDRESS", "ZEEBE_ADDRESS"),
            ("", "SKEP_MANAGEMENT", "SKEP_MANAGEMENT"),
            ("", "CAMUNDA_GRPC_ADDRESS", "CAMUNDA_GRPC_ADDRESS"),
        ] {
            assert_eq!(seeds(options, variables), expected, "{options} {variables}");
        }
    }

    #[test]
    fn a_list_of_addresses_is_a_usage_error() {
        let given = ConnectionArguments {
            address: Some("a:1,b:1".to_owned()),
            ..ConnectionArguments::default()
        };
        let failure = Target::new(given, Intent::default(), |_| None).err();
        assert_eq!(failure.map(|it| it.code()), Some(Code::Usage));
    }
}
