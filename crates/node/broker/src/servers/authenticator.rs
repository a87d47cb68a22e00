//! Builds an authenticator from its settings.

use std::sync::Arc;

use skep_auth::{
    AuthError, Authenticator, ClaimMapping, ClientOptions, KeySource, LogoutOptions, NameClaims,
    OidcOptions, User,
};
use skep_config::{AuthenticationConfig, OidcConfig, UserConfig};
use skep_tls::IpNet;

use crate::audit::AuditQueue;

/// Authenticates the clients of the gateway, or operators.
pub async fn authenticator(
    config: Option<&AuthenticationConfig>,
    proxies: &[IpNet],
    audit: &Arc<AuditQueue>,
) -> Result<Option<Arc<Authenticator>>, AuthError> {
    let authenticator = match config {
        None => return Ok(None),
        Some(AuthenticationConfig::Basic(users)) => {
            let user = |user: &UserConfig| User {
                name: user.name.clone(),
                password: user.password.reveal().to_owned(),
            };
            Authenticator::basic(&users.iter().map(user).collect::<Vec<_>>())
        }
        Some(AuthenticationConfig::Oidc(oidc)) => {
            Authenticator::oidc(options(oidc.clone())).await?
        }
    };
    let audit = Arc::clone(audit);
    let authenticator = authenticator.reporting(move |failure| audit.failed_sign_in(failure));
    Ok(Some(Arc::new(authenticator.behind(proxies))))
}

fn options(config: OidcConfig) -> OidcOptions {
    OidcOptions {
        issuer: config.issuer,
        audience: config.audience,
        keys: config.keys.map(key_source),
        additional_keys: config.additional_keys.into_iter().map(key_source).collect(),
        clock_skew: config.clock_skew,
        client: config.client.map(|client| ClientOptions {
            id: client.id,
            secret: client.secret.map(|secret| secret.reveal().to_owned()),
            scope: client.scope,
            redirect: client.redirect,
            parameters: client.parameters,
            authorization_endpoint: client.authorization_endpoint,
            token_endpoint: client.token_endpoint,
            posts_secret: client.posts_secret,
            id_token_algorithm: client.id_token_algorithm,
            prefers_id_token: client.prefers_id_token,
            reauthenticates: client.reauthenticates,
            logout: client.logout.map(|logout| LogoutOptions {
                endpoint: logout.endpoint,
                redirect: logout.redirect,
            }),
        }),
        claims: ClaimMapping {
            names: NameClaims {
                username: config.username_claim,
                client_id: config.client_id_claim,
                prefers_username: config.prefers_username,
            },
            groups: config.groups_claim,
            required: config.required_claims,
        },
    }
}

fn key_source(place: String) -> KeySource {
    match place.contains("://") {
        true => KeySource::Address(place),
        false => KeySource::File(place.into()),
    }
}
