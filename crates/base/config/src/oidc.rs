//! An OpenID Connect provider: which of its tokens are accepted, and console sign-in.

use std::time::Duration;

use crate::names::{squashed, with_variable};
use crate::patterns::PARAMETERS;
use crate::source::Origin;
use crate::{ConfigError, Secret, Source, units};

pub(crate) const GROUPS_CLAIM: &str = "camunda.security.authentication.oidc.groupsClaim";
pub(crate) const REQUIRED_CLAIMS: &str = "camunda.security.authentication.oidc.requiredClaims";

/// Parameters of the authorization request on which the flow's security depends.
const OWN_PARAMETERS: [&str; 9] = [
    "client_id",
    "code_challenge",
    "code_challenge_method",
    "nonce",
    "redirect_uri",
    "response_mode",
    "response_type",
    "scope",
    "state",
];

/// The signature algorithms that `skep-auth` verifies.
const ALGORITHMS: [&str; 9] = [
    "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "EdDSA",
];

/// Covers a clock in the wrong time zone. More would only keep expired tokens valid.
const CLOCK_SKEW_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// An identity provider.
#[derive(Debug, Clone)]
pub struct OidcConfig {
    /// Issuers, separated by commas; a token must name one.
    pub issuer: String,
    /// Audiences, likewise.
    pub audience: String,
    /// Address or file of the provider's keys; `None` to find them through the first issuer.
    pub keys: Option<String>,
    /// Addresses or files of further keys.
    pub additional_keys: Vec<String>,
    /// The tolerated difference between clocks.
    pub clock_skew: Duration,
    /// As whom the cluster lets people sign in with a browser; `None` if they cannot.
    pub client: Option<OidcClientConfig>,
    /// The claim that names a user.
    pub username_claim: String,
    /// The claim that names a client.
    pub client_id_claim: Option<String>,
    /// Whether a token with both is a user's.
    pub prefers_username: bool,
    /// The claim that lists groups.
    pub groups_claim: Option<String>,
    /// Claims with values, of which a token needs one unless there are none.
    pub required_claims: Vec<(String, String)>,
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
    /// Further parameters of the authorization request.
    pub parameters: Vec<(String, String)>,
    /// Overrides the discovered authorization endpoint.
    pub authorization_endpoint: Option<String>,
    /// Overrides the discovered token endpoint.
    pub token_endpoint: Option<String>,
    /// Whether the secret is sent in the form instead of a header; `None` to discover it.
    pub posts_secret: Option<bool>,
    /// The required signature algorithm of ID tokens.
    pub id_token_algorithm: Option<String>,
    /// Whether sessions use the ID token instead of the access token.
    pub prefers_id_token: bool,
    /// Whether the first sign-in after a sign-out asks for credentials.
    pub reauthenticates: bool,
    /// How the provider's session is ended; `None` if it is kept.
    pub logout: Option<OidcLogoutConfig>,
}

/// Logout at the identity provider.
#[derive(Debug, Clone)]
pub struct OidcLogoutConfig {
    /// Overrides the discovered logout endpoint.
    pub endpoint: Option<String>,
    /// Where the provider redirects the browser afterwards.
    pub redirect: Option<String>,
}

/// A key that has only Camunda's name.
fn of_camunda(name: &str) -> String {
    format!("camunda.security.authentication.oidc.{name}")
}

impl OidcConfig {
    /// Reads the keys below `below`.
    pub(crate) fn from_source(source: &Source, below: &str) -> Result<OidcConfig, ConfigError> {
        let needed = |name: &str| {
            let key = format!("{below}.{name}");
            let missing = || format!("OIDC authentication needs {}.", with_variable(&key));
            let value = source.optional_text(&key)?;
            value.ok_or_else(|| ConfigError::Incomplete(missing()))
        };
        let claim = |key: &str| {
            let text = source.optional_text(key)?;
            text.map(|text| claim_name(source, key, &text)).transpose()
        };
        let required = |text: &String| match text.split_once('=') {
            Some((name, value)) if !value.is_empty() => Ok((
                claim_name(source, REQUIRED_CLAIMS, name)?,
                value.trim().to_owned(),
            )),
            _ => Err(source.wrong(
                REQUIRED_CLAIMS,
                text,
                "claims with values, such as roles=skep-user",
            )),
        };
        let required_claims = source.list(REQUIRED_CLAIMS)?;
        Ok(OidcConfig {
            issuer: needed("issuer")?,
            audience: needed("audience")?,
            keys: source.optional_text(&format!("{below}.jwkSet"))?,
            additional_keys: source.list(&of_camunda("additionalJwkSetUris"))?,
            clock_skew: clock_skew(source)?,
            client: client(source, below)?,
            username_claim: claim(&of_camunda("usernameClaim"))?
                .unwrap_or_else(|| "sub".to_owned()),
            client_id_claim: claim(&of_camunda("clientIdClaim"))?,
            prefers_username: source.boolean(&of_camunda("preferUsernameClaim"))?,
            groups_claim: claim(GROUPS_CLAIM)?,
            required_claims: required_claims
                .iter()
                .map(required)
                .collect::<Result<_, _>>()?,
        })
    }
}

fn claim_name(source: &Source, key: &str, text: &str) -> Result<String, ConfigError> {
    let expected = "the name of a claim, or a JSONPath such as $.realm_access.roles";
    match skep_identity::check_claim(text.trim()).is_ok() {
        true => Ok(text.trim().to_owned()),
        false => Err(source.wrong(key, text, expected)),
    }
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
    let base = BACK.iter().find_map(|path| redirect.strip_suffix(path));
    let Some(base) = base.filter(|base| is_address(base)) else {
        let expected = "the console's address with the path /sign-in/back, such as https://skep.example.com/sign-in/back";
        return Err(source.wrong(&redirect_key, &redirect, expected));
    };
    let scope_key = key("scope");
    let scope = match source.is_explicit("camunda.security.authentication.method")?
        && !source.is_explicit(&scope_key)?
    {
        true => "openid profile".to_owned(),
        false => source.text(&scope_key)?.replace(',', " "),
    };
    if !scope.split(' ').any(|one| one == "openid") {
        return Err(source.wrong(&scope_key, &scope, "scopes with openid among them"));
    }
    choice(source, "grantType", &["authorization_code"])?;
    let secret = source.optional_text(&key("clientSecret"))?;
    Ok(Some(OidcClientConfig {
        parameters: parameters(source)?,
        authorization_endpoint: endpoint(source, "authorizationUri")?,
        token_endpoint: endpoint(source, "tokenUri")?,
        posts_secret: posts_secret(source)?,
        id_token_algorithm: choice(source, "idTokenAlgorithm", &ALGORITHMS)?.map(str::to_owned),
        prefers_id_token: prefers_id_token(source, &key("audience"), &id)?,
        reauthenticates: source.switch(&of_camunda("idpLogoutEnabled"))? != Some(false),
        logout: logout(source, base)?,
        id,
        secret: secret.as_deref().map(Secret::new),
        scope,
        redirect,
    }))
}

fn clock_skew(source: &Source) -> Result<Duration, ConfigError> {
    let key = of_camunda("clockSkew");
    let text = source.text(&key)?;
    let skew = units::duration(&text).filter(|skew| *skew <= CLOCK_SKEW_MAX);
    skew.ok_or_else(|| source.wrong(&key, &text, "a duration of at most one day, such as 60s"))
}

fn choice(
    source: &Source,
    name: &str,
    choices: &[&'static str],
) -> Result<Option<&'static str>, ConfigError> {
    let key = of_camunda(name);
    let find = |text: String| {
        let found = choices
            .iter()
            .find(|it| it.eq_ignore_ascii_case(text.trim()));
        found
            .copied()
            .ok_or_else(|| source.wrong(&key, &text, &choices.join(" or ")))
    };
    source.optional_text(&key)?.map(find).transpose()
}

fn posts_secret(source: &Source) -> Result<Option<bool>, ConfigError> {
    let methods = ["client_secret_basic", "client_secret_post", "none"];
    let method = choice(source, "clientAuthenticationMethod", &methods)?;
    Ok(method
        .filter(|it| *it != "none")
        .map(|it| it == "client_secret_post"))
}

fn prefers_id_token(source: &Source, audience_key: &str, id: &str) -> Result<bool, ConfigError> {
    let key = of_camunda("preferIdTokenClaims");
    let prefers = source.boolean(&key)?;
    if prefers && !source.list(audience_key)?.iter().any(|it| it == id) {
        return Err(ConfigError::Incomplete(format!(
            "{key} is true, but ID tokens would be refused: add the client id '{id}' to {}.",
            of_camunda("audiences")
        )));
    }
    Ok(prefers)
}

/// Off by default, unlike in Camunda: a provider refuses the logout until its redirect is
/// registered. `base` is the console's address.
fn logout(source: &Source, base: &str) -> Result<Option<OidcLogoutConfig>, ConfigError> {
    let endpoint = endpoint(source, "endSessionEndpointUri")?;
    let key = of_camunda("postLogoutRedirectUri");
    let given = source.optional_text(&key)?;
    let is_enabled = source.switch(&of_camunda("idpLogoutEnabled"))?;
    if !is_enabled.unwrap_or(endpoint.is_some() || given.is_some()) {
        return Ok(None);
    }
    let text = given.as_deref().unwrap_or("/post-logout");
    let redirect = match text.starts_with('/') {
        true => format!("{base}{text}"),
        false => text.replace("{baseUrl}", base),
    };
    if !is_address(&redirect) || redirect.contains('{') {
        return Err(source.wrong(
            &key,
            text,
            "a URL or a path, with no placeholder except {baseUrl}",
        ));
    }
    let redirect = source
        .boolean(&of_camunda("postLogoutRedirectEnabled"))?
        .then_some(redirect);
    Ok(Some(OidcLogoutConfig { endpoint, redirect }))
}

fn endpoint(source: &Source, name: &str) -> Result<Option<String>, ConfigError> {
    let key = of_camunda(name);
    match source.optional_text(&key)? {
        Some(text) if !is_address(&text) => Err(source.wrong(&key, &text, "an http or https URL")),
        text => Ok(text),
    }
}

fn is_address(text: &str) -> bool {
    text.starts_with("https://") || text.starts_with("http://")
}

fn parameters(source: &Source) -> Result<Vec<(String, String)>, ConfigError> {
    let resources = source.list(&of_camunda("resource"))?.into_iter();
    let mut parameters: Vec<_> = resources.map(|one| ("resource".to_owned(), one)).collect();
    let prefix = squashed(PARAMETERS);
    for setting in source
        .settings()
        .iter()
        .filter(|one| one.id.starts_with(&prefix))
    {
        let key = match setting.origin {
            Origin::Environment => setting.name.to_ascii_lowercase(),
            _ => setting.name.clone(),
        };
        let name = key
            .split_once("parameters")
            .and_then(|(_, rest)| rest.strip_prefix(['.', '_']));
        let Some(name) = name.filter(|name| !OWN_PARAMETERS.contains(name)) else {
            return Err(ConfigError::Incomplete(format!(
                "{} is invalid: write {PARAMETERS}.NAME, with a name other than {}.",
                setting.name,
                OWN_PARAMETERS.join(", ")
            )));
        };
        parameters.push((
            name.to_owned(),
            source.resolve(&setting.name, &setting.raw)?,
        ));
    }
    Ok(parameters)
}
