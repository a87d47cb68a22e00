//! An OpenID Connect provider: which of its tokens are accepted, and console sign-in.

use crate::names::{squashed, with_variable};
use crate::patterns::PARAMETERS;
use crate::source::Origin;
use crate::{ConfigError, Secret, Source};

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

/// An identity provider.
#[derive(Debug, Clone)]
pub struct OidcConfig {
    /// Issuers, separated by commas; a token must name one.
    pub issuer: String,
    /// Audiences, likewise.
    pub audience: String,
    /// Address or file of the provider's keys; `None` to find them through the first issuer.
    pub keys: Option<String>,
    /// As whom the cluster lets people sign in with a browser; `None` if they cannot.
    pub client: Option<OidcClientConfig>,
    /// The claim that names a user; `None` if callers are named for the audit log only.
    pub username_claim: Option<String>,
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
    /// The authorization and token endpoints; `None` to find them through the issuer.
    pub endpoints: Option<(String, String)>,
}

/// A key that has only Camunda's name.
fn of_camunda(name: &str) -> String {
    format!("camunda.security.authentication.oidc.{name}")
}

impl OidcConfig {
    /// Reads the keys below `below`. If `is_legacy`, the defaults are those of the first release.
    pub(crate) fn from_source(
        source: &Source,
        below: &str,
        is_legacy: bool,
    ) -> Result<OidcConfig, ConfigError> {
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
        let client_id_claim = claim(&of_camunda("clientIdClaim"))?;
        let subject = (!is_legacy || client_id_claim.is_some()).then(|| "sub".to_owned());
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
            client: client(source, below)?,
            username_claim: claim(&of_camunda("usernameClaim"))?.or(subject),
            client_id_claim,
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
    if !is_address(&redirect) || !BACK.iter().any(|path| redirect.ends_with(path)) {
        let expected = "the console's address with the path /sign-in/back, such as https://skep.example.com/sign-in/back";
        return Err(source.wrong(&redirect_key, &redirect, expected));
    }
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
    let grant_key = of_camunda("grantType");
    let grant = source.text(&grant_key)?;
    if grant.trim() != "authorization_code" {
        return Err(source.wrong(&grant_key, &grant, "authorization_code"));
    }
    let secret = source.optional_text(&key("clientSecret"))?;
    Ok(Some(OidcClientConfig {
        id,
        secret: secret.as_deref().map(Secret::new),
        scope,
        redirect,
        parameters: parameters(source)?,
        endpoints: endpoints(source)?,
    }))
}

fn endpoints(source: &Source) -> Result<Option<(String, String)>, ConfigError> {
    let [first, second] = ["authorizationUri", "tokenUri"].map(of_camunda);
    let address = |key: &str| match source.optional_text(key)? {
        Some(text) if !is_address(&text) => Err(source.wrong(key, &text, "an http or https URL")),
        text => Ok(text),
    };
    match (address(&first)?, address(&second)?) {
        (Some(authorization), Some(token)) => Ok(Some((authorization, token))),
        (None, None) => Ok(None),
        _ => Err(ConfigError::Incomplete(format!(
            "Set both {first} and {second}, or neither."
        ))),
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
