//! The keys below `camunda.security`, apart from those that are newer names of Zeebe's.

use super::{Property, key, list, secret};

pub(super) const PROPERTIES: &[Property] = &[
    key(
        "camunda.security.authentication.method",
        "",
        "How clients of brokers and standalone gateways authenticate: basic, oidc or none. It is basic if only checks or initial entities are configured. docs/guides/sign-in.md explains it.",
    ),
    key(
        "camunda.security.authentication.unprotectedApi",
        "",
        "true serves clients without credentials whatever the method; false requires them.",
    ),
    key(
        "camunda.security.authentication.oidc.usernameClaim",
        "",
        "The claim that names a user, by name or as a JSONPath. If not given, sub.",
    ),
    key(
        "camunda.security.authentication.oidc.clientIdClaim",
        "",
        "The claim that names a client. If not given, every caller is a user.",
    ),
    key(
        "camunda.security.authentication.oidc.preferUsernameClaim",
        "false",
        "Whether a token with both claims stands for the user instead of the client.",
    ),
    key(
        "camunda.security.authentication.oidc.groupsClaim",
        "",
        "The claim that lists a caller's groups. If not given, groups are managed in the cluster.",
    ),
    list(key(
        "camunda.security.authentication.oidc.requiredClaims",
        "",
        "A token is refused unless it has one of these claims with its value, such as roles=skep-user,azp=worker.",
    )),
    key(
        "camunda.security.authentication.oidc.authorizationUri",
        "",
        "The identity provider's authorization endpoint. If not given, it is found through the issuer.",
    ),
    key(
        "camunda.security.authentication.oidc.tokenUri",
        "",
        "The identity provider's token endpoint. If not given, it is found through the issuer.",
    ),
    key(
        "camunda.security.authentication.oidc.idpLogoutEnabled",
        "",
        "Whether signing out ends the session at the identity provider. If not given, it does only with endSessionEndpointUri or postLogoutRedirectUri. Unless it is false, the next sign-in asks for credentials.",
    ),
    key(
        "camunda.security.authentication.oidc.endSessionEndpointUri",
        "",
        "The identity provider's logout endpoint. If not given, it is found through the issuer.",
    ),
    key(
        "camunda.security.authentication.oidc.postLogoutRedirectEnabled",
        "true",
        "Whether the identity provider redirects the browser after a logout.",
    ),
    key(
        "camunda.security.authentication.oidc.postLogoutRedirectUri",
        "",
        "The URL or console path of that redirect, which must be registered at the provider. If not given, /post-logout.",
    ),
    key(
        "camunda.security.authentication.oidc.clockSkew",
        "60s",
        "How far the clocks of a gateway and the identity provider may differ, up to one day.",
    ),
    list(key(
        "camunda.security.authentication.oidc.additionalJwkSetUris",
        "",
        "URLs or files with further signing keys of the identity provider.",
    )),
    key(
        "camunda.security.authentication.oidc.clientAuthenticationMethod",
        "",
        "How the client secret is sent: client_secret_basic, client_secret_post, or none for a public client. If not given, the provider's metadata decides.",
    ),
    key(
        "camunda.security.authentication.oidc.idTokenAlgorithm",
        "",
        "The signature algorithm that ID tokens must have at sign-in, such as RS256. If not given, any supported one.",
    ),
    key(
        "camunda.security.authentication.oidc.preferIdTokenClaims",
        "false",
        "Whether console sessions use the ID token instead of the access token. The client id must then be one of the audiences.",
    ),
    key(
        "camunda.security.authentication.oidc.grantType",
        "authorization_code",
        "The flow of console sign-in; no other is supported.",
    ),
    list(key(
        "camunda.security.authentication.oidc.resource",
        "",
        "Resource indicators (RFC 8707) that console sign-in requests. Any other parameter is set as authorizeRequest.additionalParameters.NAME beside this key.",
    )),
    key(
        "camunda.security.authorizations.enabled",
        "",
        "Whether callers need permissions. If not given, they do, unless authentication is off or is set with Zeebe's security.authentication.mode.",
    ),
    key(
        "camunda.security.multiTenancy.checksEnabled",
        "false",
        "Whether data belongs to tenants, and callers reach only those of which they are members. Needs authentication.",
    ),
    key(
        "camunda.security.multiTenancy.apiEnabled",
        "true",
        "Whether tenants can be managed over the REST API.",
    ),
    key(
        "camunda.security.multiTenancy.rateLimit",
        "0",
        "Requests per second that each tenant may make at each gateway; 0 for no limit.",
    ),
    secret(
        "camunda.security.initialization.users",
        "Users that are created at the start, such as [{username: demo, password: secret}]. docs/guides/sign-in.md lists the keys for roles, groups, tenants, mapping rules and authorizations.",
    ),
];
