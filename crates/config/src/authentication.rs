//! Authentication of the gateway's clients and of the management API.

use crate::names::{other_role, with_variable};
use crate::patterns::INITIAL_USERS;
use crate::properties::PROPERTIES;
use crate::{ConfigError, Secret, Source, UserConfig, users};

pub(crate) const METHOD: &str = "camunda.security.authentication.method";
pub(crate) const UNPROTECTED: &str = "camunda.security.authentication.unprotectedApi";
pub(crate) const AUTHORIZATIONS: &str = "camunda.security.authorizations.enabled";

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

/// How clients authenticate.
#[derive(Debug, Clone)]
pub enum AuthenticationConfig {
    /// By user and password.
    Basic(Vec<UserConfig>),
    /// By tokens of an identity provider.
    Oidc {
        /// Required issuer of the tokens.
        issuer: String,
        /// Audiences, separated by commas; a token must name one.
        audience: String,
        /// Address or file of the provider's keys; `None` to find them through the issuer.
        keys: Option<String>,
        /// As whom the cluster lets people sign in with a browser; `None` if they cannot.
        client: Option<OidcClientConfig>,
    },
}

/// The cluster as a client of the identity provider.
#[derive(Debug, Clone)]
pub struct OidcClientConfig {
    /// The client's id.
    pub id: String,
    /// Its secret; `None` for a public client.
    pub secret: Option<Secret>,
    /// What to ask the provider for.
    pub scope: String,
    /// Where the provider sends people back to.
    pub redirect: String,
}

impl AuthenticationConfig {
    /// Reads the settings of the gateway whose keys are below `below`; `None` if clients need no
    /// authentication.
    pub(crate) fn from_source(
        source: &Source,
        below: &str,
    ) -> Result<Option<AuthenticationConfig>, ConfigError> {
        let key = |name: &str| format!("{below}.security.authentication.{name}");
        let needed = |name: &str| {
            let key = key(name);
            let value = source.optional_text(&key)?;
            value.ok_or_else(|| {
                ConfigError::Incomplete(format!(
                    "OIDC authentication needs {}.",
                    with_variable(&key)
                ))
            })
        };
        match client_mode(source, below)? {
            Mode::None => Ok(None),
            Mode::Basic => {
                let (mut all, key) = (users::initial(source)?, key("basic.users"));
                if source.given(&key)?.is_some() {
                    all.extend(users::listed(source, &key)?);
                }
                if all.is_empty() {
                    return Err(ConfigError::Incomplete(format!(
                        "Basic authentication needs users: set {}, or {} to a list such as demo:secret,worker:other.",
                        INITIAL_USERS,
                        with_variable(&key)
                    )));
                }
                Ok(Some(AuthenticationConfig::Basic(all)))
            }
            Mode::Oidc => Ok(Some(AuthenticationConfig::Oidc {
                issuer: needed("oidc.issuer")?,
                audience: needed("oidc.audience")?,
                keys: source.optional_text(&key("oidc.jwkSet"))?,
                client: client(source, &key("oidc"))?,
            })),
        }
    }

    /// Reads the settings of the management API; `None` if it needs no credentials.
    pub(crate) fn of_management(
        source: &Source,
    ) -> Result<Option<AuthenticationConfig>, ConfigError> {
        let mode_key = "management.server.authentication.mode";
        let users_key = "management.server.authentication.basic.users";
        let text = source.text(mode_key)?;
        match (mode(source, mode_key), source.given(users_key)?) {
            (Ok(Some(Mode::None)), _) | (Ok(None), None) => Ok(None),
            (Ok(None), Some(_)) => Err(without_mode(&with_variable(users_key), mode_key, "BASIC")),
            (Ok(Some(Mode::Basic)), Some(_)) => Ok(Some(AuthenticationConfig::Basic(
                users::listed(source, users_key)?,
            ))),
            (Ok(Some(Mode::Basic)), None) => Err(ConfigError::Incomplete(format!(
                "{mode_key} is BASIC, but there are no users: set {} to NAME:PASSWORD.",
                with_variable(users_key)
            ))),
            (Ok(Some(Mode::Oidc)) | Err(_), _) => {
                Err(source.wrong(mode_key, &text, "NONE or BASIC"))
            }
        }
    }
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
            // Camunda's default method.
            if unprotected == Some(false) || !users::initial(source)?.is_empty() {
                return Ok(Mode::Basic);
            }
            let active = source.profiles("")?;
            match PROFILES.iter().find(|profile| active.contains(**profile)) {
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
    let mut keys = PROPERTIES.iter().map(|property| property.key);
    keys.find(|key| key.starts_with(&section) && source.is_chosen(key) != Ok(false))
}

fn without_mode(given: &str, mode_key: &str, modes: &str) -> ConfigError {
    ConfigError::Incomplete(format!(
        "{given} is set, but this node would not require credentials: set {} to {modes}. To run without authentication, set that variable to NONE.",
        with_variable(mode_key)
    ))
}

/// The paths to which an identity provider sends people back: Skep's and Camunda's.
const BACK: [&str; 2] = ["/sign-in/back", "/sso-callback"];

fn client(source: &Source, below: &str) -> Result<Option<OidcClientConfig>, ConfigError> {
    let key = |name: &str| format!("{below}.{name}");
    let (id_key, redirect_key) = (key("clientId"), key("redirectUri"));
    let Some(id) = source.optional_text(&id_key)? else {
        return Ok(None);
    };
    let redirect = source.optional_text(&redirect_key)?.ok_or_else(|| {
        let text = format!("{id_key} is given, so {redirect_key} must be given, too.");
        ConfigError::Incomplete(text)
    })?;
    let is_address = redirect.starts_with("https://") || redirect.starts_with("http://");
    if !is_address || !BACK.iter().any(|path| redirect.ends_with(path)) {
        let expected = "the console's address with the path /sign-in/back, such as https://skep.example.com/sign-in/back";
        return Err(source.wrong(&redirect_key, &redirect, expected));
    }
    let scope_key = key("scope");
    let scope = source.text(&scope_key)?.replace(',', " ");
    if !scope.split(' ').any(|one| one == "openid") {
        return Err(source.wrong(&scope_key, &scope, "scopes with openid among them"));
    }
    let secret = source.optional_text(&key("clientSecret"))?;
    Ok(Some(OidcClientConfig {
        id,
        secret: secret.as_deref().map(Secret::new),
        scope,
        redirect,
    }))
}
