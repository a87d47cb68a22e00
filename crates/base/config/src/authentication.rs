//! Authentication of the gateway's clients and of the management API.

use skep_identity::{Checks, Initialization};

use crate::names::{other_role, with_variable};
use crate::patterns::INITIAL_USERS;
use crate::properties::PROPERTIES;
use crate::{ConfigError, OidcConfig, Source, UserConfig, initialization, users};

pub(crate) const METHOD: &str = "camunda.security.authentication.method";
pub(crate) const UNPROTECTED: &str = "camunda.security.authentication.unprotectedApi";
pub(crate) const AUTHORIZATIONS: &str = "camunda.security.authorizations.enabled";
pub(crate) const MANAGEMENT_MODE: &str = "management.server.authentication.mode";
pub(crate) const TENANT_CHECKS: &str = "camunda.security.multiTenancy.checksEnabled";

/// Spring profiles with which Camunda requires authentication.
const PROFILES: [&str; 4] = [
    "consolidated-auth",
    "identity-auth",
    "auth-basic",
    "auth-oidc",
];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    None,
    Basic,
    Oidc,
}

/// Who may use the management API.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ManagementMode {
    /// Everybody, as in Camunda. Without any mode, clients' sign-in applies.
    None,
    /// Everybody may read; changes need permissions.
    Permissions,
    /// Operators, and callers with permissions.
    Basic,
}

/// How clients authenticate.
#[derive(Debug, Clone)]
pub enum AuthenticationConfig {
    /// By password: these users, and for clients also those stored in the cluster.
    Basic(Vec<UserConfig>),
    /// By tokens of an identity provider.
    Oidc(OidcConfig),
}

impl AuthenticationConfig {
    /// Reads the settings of the gateway whose keys are below `below`; `None` if clients need no
    /// authentication.
    pub(crate) fn from_source(
        source: &Source,
        below: &str,
    ) -> Result<Option<AuthenticationConfig>, ConfigError> {
        let key = |name: &str| format!("{below}.security.authentication.{name}");
        let has_own_mode = mode(source, &key("mode"))?.is_some();
        match client_mode(source, below)? {
            Mode::None => Ok(None),
            Mode::Basic => {
                let key = key("basic.users");
                let all = match source.given(&key)? {
                    Some(_) => users::listed(source, &key)?,
                    None => Vec::new(),
                };
                if has_own_mode && all.is_empty() && initialization::read(source)?.users.is_empty()
                {
                    return Err(ConfigError::Incomplete(format!(
                        "Basic authentication needs users: set {}, or {} to a list such as demo:secret,worker:other.",
                        INITIAL_USERS,
                        with_variable(&key)
                    )));
                }
                Ok(Some(AuthenticationConfig::Basic(all)))
            }
            Mode::Oidc => {
                let oidc = OidcConfig::from_source(source, &key("oidc"))?;
                Ok(Some(AuthenticationConfig::Oidc(oidc)))
            }
        }
    }

    /// Reads the settings of the management API; `None` if it needs no credentials.
    pub(crate) fn of_management(
        source: &Source,
    ) -> Result<Option<AuthenticationConfig>, ConfigError> {
        let users_key = "management.server.authentication.basic.users";
        match (management_mode(source)?, source.given(users_key)?) {
            (Some(ManagementMode::Basic), Some(_)) => Ok(Some(AuthenticationConfig::Basic(
                users::listed(source, users_key)?,
            ))),
            (Some(ManagementMode::Basic), None) => Err(ConfigError::Incomplete(format!(
                "{MANAGEMENT_MODE} is BASIC, but there are no users: set {} to NAME:PASSWORD.",
                with_variable(users_key)
            ))),
            (Some(ManagementMode::None), _) | (_, None) => Ok(None),
            (_, Some(_)) => Err(without_mode(
                &with_variable(users_key),
                MANAGEMENT_MODE,
                "BASIC",
            )),
        }
    }
}

/// The mode that the user has set for the management API.
pub(crate) fn management_mode(source: &Source) -> Result<Option<ManagementMode>, ConfigError> {
    if !source.is_explicit(MANAGEMENT_MODE)? {
        return Ok(None);
    }
    let text = source.text(MANAGEMENT_MODE)?;
    match text.trim().to_ascii_uppercase().as_str() {
        "NONE" => Ok(Some(ManagementMode::None)),
        "PERMISSIONS" => Ok(Some(ManagementMode::Permissions)),
        "BASIC" => Ok(Some(ManagementMode::Basic)),
        _ => Err(source.wrong(MANAGEMENT_MODE, &text, "PERMISSIONS, NONE or BASIC")),
    }
}

/// Whether a setting, and not the absence of all, lets clients in without credentials.
pub(crate) fn is_explicitly_open(source: &Source, below: &str) -> bool {
    let keys = [
        &format!("{below}.security.authentication.mode"),
        METHOD,
        UNPROTECTED,
    ];
    client_mode(source, below) == Ok(Mode::None)
        && keys.iter().any(|key| source.is_explicit(key) == Ok(true))
}

/// Whether the settings ask clients to sign in. They may be incomplete on a broker without a gateway.
pub(crate) fn has_sign_in(source: &Source, below: &str) -> bool {
    client_mode(source, below) != Ok(Mode::None)
}

/// The checks of the gateway whose keys are below `below`.
pub(crate) fn checks(source: &Source, below: &str) -> Result<Checks, ConfigError> {
    let is_open = client_mode(source, below)? == Mode::None;
    let mode_key = format!("{below}.security.authentication.mode");
    for key in [AUTHORIZATIONS, TENANT_CHECKS] {
        if is_open && source.switch(key)? == Some(true) {
            return Err(ConfigError::Incomplete(format!(
                "{} is true, but callers cannot be checked without authentication: set it to false, or remove {UNPROTECTED}=true, {METHOD}=none and {mode_key}=NONE.",
                with_variable(key)
            )));
        }
    }
    let by_default = !is_open && mode(source, &mode_key)?.is_none();
    Ok(Checks {
        authorizations: source.switch(AUTHORIZATIONS)?.unwrap_or(by_default),
        tenants: source.boolean(TENANT_CHECKS)?,
    })
}

/// The checks of a broker. Without an embedded gateway its authentication settings may be
/// incomplete, and then only the switches count.
pub(crate) fn broker_checks(source: &Source) -> Result<Checks, ConfigError> {
    checks(source, "zeebe.broker.gateway").or_else(|_| {
        Ok(Checks {
            authorizations: source.switch(AUTHORIZATIONS)? == Some(true),
            tenants: source.boolean(TENANT_CHECKS)?,
        })
    })
}

/// The mode that the user has set with a key.
fn mode(source: &Source, key: &str) -> Result<Option<Mode>, ConfigError> {
    if !source.is_explicit(key)? {
        return Ok(None);
    }
    let text = source.text(key)?;
    match text.trim().to_ascii_uppercase().as_str() {
        "NONE" => Ok(Some(Mode::None)),
        "BASIC" => Ok(Some(Mode::Basic)),
        "OIDC" => Ok(Some(Mode::Oidc)),
        _ => Err(source.wrong(key, &text, "NONE, BASIC or OIDC")),
    }
}

/// Combines the gateway's own mode with Camunda's settings. Neither switches off what the other
/// asks for.
fn client_mode(source: &Source, below: &str) -> Result<Mode, ConfigError> {
    let key = format!("{below}.security.authentication.mode");
    let (method, unprotected) = (mode(source, METHOD)?, source.switch(UNPROTECTED)?);
    let method = if unprotected == Some(true) {
        Some(Mode::None)
    } else {
        method
    };
    let contradiction = |a: &str, b: &str| {
        let (a, b) = (with_variable(a), with_variable(b));
        Err(ConfigError::Incomplete(format!(
            "{a} contradicts {b}: remove one of them."
        )))
    };
    match (mode(source, &key)?, method) {
        (Some(own), Some(method)) if method != Mode::None && method != own => {
            contradiction(&key, METHOD)
        }
        (Some(Mode::None), _) if unprotected == Some(false) => contradiction(&key, UNPROTECTED),
        (None, Some(Mode::None)) if unprotected == Some(false) => {
            contradiction(METHOD, UNPROTECTED)
        }
        (Some(mode), _) | (None, Some(mode)) => Ok(mode),
        (None, None) => {
            if let Some(given) = [below]
                .into_iter()
                .chain(other_role(below))
                .find_map(|role| asking(source, role))
            {
                return Err(without_mode(&with_variable(given), &key, "BASIC or OIDC"));
            }
            if let Some(given) = chosen_below(source, "camunda.security.authentication.oidc.") {
                return Err(without_mode(&with_variable(given), METHOD, "OIDC"));
            }
            // Camunda's default method.
            if unprotected == Some(false)
                || source.switch(AUTHORIZATIONS)? == Some(true)
                || source.boolean(TENANT_CHECKS)?
                || initialization::read(source)? != Initialization::default()
            {
                return Ok(Mode::Basic);
            }
            match source
                .profiles()
                .iter()
                .find(|name| PROFILES.contains(&name.as_str()))
            {
                Some(profile) => Err(without_mode(
                    &format!("The profile {profile}"),
                    METHOD,
                    "BASIC or OIDC",
                )),
                None => Ok(Mode::None),
            }
        }
    }
}

/// The first key of a role that is set and asks for authentication.
fn asking(source: &Source, role: &str) -> Option<&'static str> {
    let section = format!("{role}.security.authentication.");
    if mode(source, &format!("{section}mode")) == Ok(Some(Mode::None)) {
        return None;
    }
    chosen_below(source, &section)
}

fn chosen_below(source: &Source, section: &str) -> Option<&'static str> {
    let mut keys = PROPERTIES.iter().map(|property| property.key);
    let is_disabled = |key: &str| key.ends_with("Enabled") && source.switch(key) == Ok(Some(false));
    keys.find(|key| {
        key.starts_with(section) && !is_disabled(key) && source.is_chosen(key) != Ok(false)
    })
}

fn without_mode(given: &str, mode_key: &str, modes: &str) -> ConfigError {
    ConfigError::Incomplete(format!(
        "{given} is set, but this node would not require credentials: set {} to {modes}. To run without authentication, set that variable to NONE.",
        with_variable(mode_key)
    ))
}
