//! Fails closed: a setting in a protective namespace is read, is known to ask for no protection,
//! or is an error.
//!
//! Names are compared by their letters and digits, so the rule holds in every spelling. Error
//! messages never contain a value, since that of an unknown key may be a password.
//!
//! **Absent on purpose**: incomplete combinations of known keys, which their readers refuse.

use strsim::damerau_levenshtein;

use crate::authentication::{AUTHORIZATIONS, METHOD, TENANT_CHECKS, UNPROTECTED};
use crate::names::{relaxed, squashed, with_variable};
use crate::oidc::REQUIRED_CLAIMS;
use crate::patterns::is_read_by_pattern;
use crate::properties::Property;
use crate::source::{Origin, Setting};
use crate::{ConfigError, Source, endpoints, ignored, placeholders, units};

const AUTHENTICATION: &str =
    "Authentication is configured with camunda.security.authentication.method (basic or oidc)";
const TENANTS: &str = "Tenants are enforced with camunda.security.multiTenancy.checksEnabled";
const PLUGINS: &str = "Skep runs no Java interceptors or filters; authentication is configured with camunda.security.authentication.method";
const BACKUPS: &str =
    "Backups are encrypted with zeebe.broker.data.backup.encryption.key, .keyFile or .keyCommand";
const RETENTION: &str = "Backups are kept by zeebe.broker.data.backup.retention.window, .count, .hourly, .daily, .weekly and .monthly";
const SECRET: &str = "The secret between nodes is set with zeebe.broker.cluster.secret";
const EXPORTERS: &str =
    "An exporter is configured with camunda.data.exporters.<id>.className and .args";

/// The protective namespaces, each with what to use there. The first match applies.
#[rustfmt::skip]
const NAMESPACES: &[(&str, &str)] = &[
    ("camunda.security.authorizations", "Authorizations are enforced with camunda.security.authorizations.enabled"),
    ("camunda.security.initialization", "Initial users and roles are listed below camunda.security.initialization"),
    ("camunda.security.idValidationPattern", "The characters of ids are fixed: remove this setting"),
    ("camunda.security.multiTenancy", TENANTS),
    ("camunda.security.httpHeaders", "Skep's response headers are fixed: set others in a reverse proxy"),
    ("camunda.security.transportLayerSecurity", "TLS uses PEM files: camunda.security.transportLayerSecurity.cluster.certificateChainPath and .certificatePrivateKeyPath"),
    ("camunda.security.authentication.oidc.assertion", "Skep signs no client assertions: use camunda.security.authentication.oidc.clientSecret"),
    ("camunda.security.authentication.oidc.organizationId", "Tokens are restricted with camunda.security.authentication.oidc.requiredClaims"),
    ("camunda.security.authentication.oidc.userInfoAugmentation", "Skep reads claims only from tokens: have the provider add them there, and remove this setting"),
    ("camunda.security.authentication.providers", "One provider is configured below camunda.security.authentication.oidc"),
    ("camunda.security.authentication.oidc", "OIDC is configured with camunda.security.authentication.oidc.issuerUri, .audiences and .jwkSetUri"),
    ("camunda.security", AUTHENTICATION),
    ("camunda.identity", AUTHENTICATION),
    ("spring.security", AUTHENTICATION),
    ("camunda.api.grpc.ssl", "TLS uses PEM files: camunda.api.grpc.ssl.certificate and .certificatePrivateKey"),
    ("camunda.api.rest.ssl", "TLS uses PEM files: server.ssl.certificate and .certificatePrivateKey"),
    ("server.ssl", "TLS uses PEM files: server.ssl.certificate, .certificatePrivateKey and .trustCertificate"),
    ("server.allowedHosts", "Host names are listed in server.allowedHosts"),
    ("management.server.ssl", "TLS uses PEM files: management.server.ssl.certificate, .certificatePrivateKey and .trustCertificate"),
    ("management.server.auth", "Credentials are required with management.server.authentication.mode and .basic.users"),
    ("management.authentication", "Credentials are required with management.server.authentication.mode and .basic.users"),
    ("management.security", "Credentials are required with management.server.authentication.mode and .basic.users"),
    ("management.endpoint", "Endpoints are restricted with management.endpoints.web.exposure.exclude or management.endpoint.<id>.access"),
    ("zeebe.broker.gateway.security.authentication", AUTHENTICATION),
    ("zeebe.gateway.security.authentication", AUTHENTICATION),
    ("zeebe.broker.gateway.security", "TLS uses PEM files: zeebe.broker.gateway.security.certificateChainPath and .privateKeyPath"),
    ("zeebe.broker.network.security", "TLS uses PEM files: zeebe.broker.network.security.certificateChainPath and .privateKeyPath"),
    ("zeebe.gateway.security", "TLS uses PEM files: zeebe.gateway.security.certificateChainPath and .privateKeyPath"),
    ("zeebe.gateway.cluster.security", "TLS uses PEM files: zeebe.gateway.cluster.security.certificateChainPath and .privateKeyPath"),
    ("zeebe.broker.cluster.secret", SECRET),
    ("zeebe.gateway.cluster.secret", SECRET),
    ("zeebe.broker.gateway.multiTenancy", TENANTS),
    ("zeebe.gateway.multiTenancy", TENANTS),
    ("zeebe.broker.gateway.interceptors", PLUGINS),
    ("zeebe.broker.gateway.filters", PLUGINS),
    ("zeebe.gateway.interceptors", PLUGINS),
    ("zeebe.gateway.filters", PLUGINS),
    ("camunda.api.grpc.interceptors", PLUGINS),
    ("camunda.api.rest.filters", PLUGINS),
    ("zeebe.broker.index.hiddenVariables", "Variables are hidden with zeebe.broker.index.hiddenVariables"),
    ("zeebe.broker.index.retention", "History is kept by zeebe.broker.index.retention.minimumAge, .auditAge, .maximumSize and .rules"),
    ("zeebe.broker.data.backup.retention", RETENTION),
    ("camunda.data.primaryStorage.backup.retention", RETENTION),
    ("zeebe.broker.exporters", EXPORTERS),
    ("camunda.data.exporters", EXPORTERS),
];

/// Roots below which one of these words makes a name protective, wherever it stands.
#[rustfmt::skip]
const WORDS: &[(&[&str], &[&str], &str)] = &[
    (
        &["zeebebroker", "zeebegateway", "zeebesecurity", "camundacluster", "camundaapi"],
        &["security", "authentication", "authorization"],
        "Clients are configured below zeebe.broker.gateway.security, and connections between nodes below zeebe.broker.network.security",
    ),
    (
        &["zeebebrokerdatabackup", "camundadatabackup", "camundadataprimarystoragebackup"],
        &["encrypt", "sseckey", "kmskey", "objectlock", "appendonly"],
        BACKUPS,
    ),
];

/// Keys that restrict nothing, or ask for what Skep always does.
const HARMLESS: &[&str] = &[
    "camunda.security.authentication.oidc.clientName",
    "camunda.security.authentication.oidc.registrationId",
    "camunda.security.authentication.oidc.userInfoEnabled",
    "camunda.security.authentication.oidc.userInfoUri",
    "camunda.security.authentication.oidc.diagnostics.enabled",
    "camunda.security.csrf.enabled",
    "camunda.security.authentication.authenticationRefreshInterval",
];

/// Camunda's defaults of `idValidationPattern`.
const ID_PATTERNS: [&str; 2] = ["^[a-zA-Z0-9_@.+-]+$", "^[a-zA-Z0-9_~@.+-]+$"];

/// Groups of keys of which any one switches a protection on. An empty value, as a missing secret
/// leaves it, would switch it off without a word.
const SWITCHES: [&[&str]; 10] = [
    &["zeebe.broker.index.retention.minimumAge"],
    &["zeebe.broker.data.backup.retention.window"],
    &crate::membership::SECRET,
    &[AUTHORIZATIONS],
    &[TENANT_CHECKS],
    &[REQUIRED_CLAIMS],
    &[
        "zeebe.broker.data.backup.encryption.key",
        "zeebe.broker.data.backup.encryption.keyFile",
        "zeebe.broker.data.backup.encryption.keyCommand",
    ],
    &[
        METHOD,
        UNPROTECTED,
        "zeebe.broker.gateway.security.authentication.mode",
        "zeebe.gateway.security.authentication.mode",
    ],
    &["management.server.authentication.mode"],
    &["management.endpoints.web.exposure.include"],
];

/// Spring's other ways to switch endpoints off, as squashed names.
const OFF_SWITCHES: [&str; 3] = [
    "springmainwebapplicationtype",
    "managementprometheusmetricsexportenabled",
    "managementmetricsexportprometheusenabled",
];

const LOCK_MODE: &str = "zeebe.broker.data.backup.s3.objectLockMode";
const LOCK_DAYS: &str = "zeebe.broker.data.backup.s3.objectLockDays";

/// Shorter prefixes with a typing error would match variables of other programs.
const FUZZY_PREFIX_MIN: usize = 12;

impl Source {
    /// Refuses the settings that ask for protection and would have no effect.
    pub fn check_protection(&self) -> Result<(), ConfigError> {
        let mut all = self.settings();
        all.extend(self.unsupported_settings());
        let mut problems = Vec::new();
        for setting in &all {
            let is_off = setting.value.eq_ignore_ascii_case("none")
                || units::boolean(&setting.value) == Some(false);
            if is_off && OFF_SWITCHES.contains(&setting.id.as_str()) {
                problems.push(format!("{} is not supported. Use management.endpoints.web.exposure.exclude, and camunda.rest.enabled for the REST API.", setting.name));
            }
            if let Some(advice) = advice(&setting.id) {
                problems.extend(problem(self, &all, setting, advice)?);
            }
        }
        let is_set = |key: &str| self.is_explicit(key) != Ok(false);
        for group in SWITCHES {
            if let Some(key) = group.iter().find(|key| self.is_blank(key))
                && !group.iter().copied().any(is_set)
            {
                problems.push(format!(
                    "{} is empty: give it a value, or remove it.",
                    with_variable(key)
                ));
            }
        }
        if is_set(LOCK_MODE) && !is_set(LOCK_DAYS) {
            problems.push(format!(
                "{LOCK_MODE} locks nothing without {}.",
                with_variable(LOCK_DAYS)
            ));
        }
        match problems.is_empty() {
            true => Ok(()),
            false => Err(ConfigError::Unprotected(problems)),
        }
    }
}

/// What to use in the namespace of a name; `None` if the name is in no protective one.
fn advice(id: &str) -> Option<&'static str> {
    let by_prefix = NAMESPACES.iter().find(|(prefix, _)| {
        let prefix = squashed(prefix);
        id.starts_with(&prefix) || prefix.len() >= FUZZY_PREFIX_MIN && starts_nearly(id, &prefix)
    });
    let by_word = || {
        let has = |word: &&str| {
            id.char_indices()
                .any(|(at, _)| starts_nearly(&id[at..], word))
        };
        let found = WORDS.iter().find(|(roots, words, _)| {
            roots.iter().any(|root| id.starts_with(root)) && words.iter().any(has)
        });
        found.map(|(_, _, advice)| *advice)
    };
    by_prefix.map(|(_, advice)| *advice).or_else(by_word)
}

/// Whether a text starts with a prefix, allowing one typing error after the first letter.
fn starts_nearly(text: &str, prefix: &str) -> bool {
    // Cheap first: one error leaves the last third intact, or all but one letter before it.
    let third = prefix.len() / 3;
    if !text.starts_with(&prefix[..prefix.len() - third - 1])
        && !text.contains(&prefix[prefix.len() - third..])
    {
        return false;
    }
    let mut starts = (prefix.len() - 1..=prefix.len() + 1).filter_map(|end| text.get(..end));
    text.get(..1) == prefix.get(..1) && starts.any(|start| damerau_levenshtein(start, prefix) <= 1)
}

fn problem(
    source: &Source,
    all: &[Setting],
    setting: &Setting,
    advice: &str,
) -> Result<Option<String>, ConfigError> {
    let Setting {
        name, id, origin, ..
    } = setting;
    if asks_for_nothing(setting) {
        return Ok(None);
    }
    if let Some(property) = setting.property() {
        return Ok(overridden(source, setting, property));
    }
    if is_switched_off(source, all, setting)? {
        return Ok(None);
    }
    if let Origin::Unsupported(place) = origin {
        return Ok(Some(not_read(name, place)));
    }
    let is_read = |one: &Setting| is_read_by_pattern(&one.name) || one.property().is_some();
    let refers_to_it = |other: &Setting| {
        placeholders::names(&other.raw).any(|referred| squashed(referred) == *id) && is_read(other)
    };
    if is_read(setting) || all.iter().any(refers_to_it) {
        return Ok(None);
    }
    let words: Vec<String> = name.split(['.', '_']).map(relaxed).collect();
    Ok(Some(match ignored::likely(&words) {
        Some(key) => format!(
            "{name} is not supported; the nearest setting is {}. {advice}.",
            with_variable(key)
        ),
        None => format!("{name} is not supported. {advice}."),
    }))
}

fn not_read(name: &str, place: &str) -> String {
    format!(
        "{name} is set in {place}, which Skep does not read: remove it, or add the file to SPRING_CONFIG_ADDITIONALLOCATION."
    )
}

/// The problem of a known key whose value is not the effective one.
fn overridden(source: &Source, setting: &Setting, property: &Property) -> Option<String> {
    // If this role needs the key, its reader reports an unresolved placeholder.
    let effective = source.text(property.key).ok()?;
    let effective = effective.trim();
    let value = &setting.value;
    let is_effective = effective.eq_ignore_ascii_case(value)
        || property.list && effective.contains(value)
        || units::boolean(value).is_some_and(|value| units::boolean(effective) == Some(value));
    let is_replaced = setting.origin != source.origin(property.key)
        && !effective.is_empty()
        && units::boolean(effective) != Some(false);
    match &setting.origin {
        Origin::Unsupported(_) if is_effective && source.is_explicit(property.key) == Ok(true) => {
            None
        }
        Origin::Unsupported(place) => Some(not_read(&setting.name, place)),
        _ if is_effective || is_replaced || value == property.default => None,
        _ => Some(format!(
            "{} is overridden by another name of the same setting: set only {}.",
            setting.name,
            with_variable(property.key)
        )),
    }
}

fn asks_for_nothing(setting: &Setting) -> bool {
    // For endpoints, "off" is the protective value.
    if starts_nearly(&setting.id, "managementendpoint") {
        return endpoints::restricts_nothing(setting);
    }
    disabled_section(setting).is_some()
        || HARMLESS.iter().any(|key| squashed(key) == setting.id)
        || setting.id == "camundasecurityidvalidationpattern"
            && ID_PATTERNS.contains(&&*setting.value)
}

/// The section that a setting switches off, if it is such a switch.
fn disabled_section(setting: &Setting) -> Option<&str> {
    let switches: &[&str] = match units::boolean(&setting.value) {
        Some(false) => &["enabled", "enable", "enableauthorization"],
        Some(true) => &["disabled", "unprotectedapi"],
        None if setting.value.eq_ignore_ascii_case("none") => &["mode", "method"],
        None => &[],
    };
    switches
        .iter()
        .find_map(|switch| setting.id.strip_suffix(switch))
}

/// Whether the user has switched off the feature that a setting belongs to.
fn is_switched_off(
    source: &Source,
    all: &[Setting],
    setting: &Setting,
) -> Result<bool, ConfigError> {
    let id = &setting.id;
    // Zeebe's switch is redundant beside Camunda's.
    if id.ends_with("gatewaymultitenancyenabled") {
        return source.boolean(TENANT_CHECKS);
    }
    if id.starts_with("camundaidentity") {
        // Only the mode `identity` uses these, and it is refused.
        let has_mode = all
            .iter()
            .any(|one| one.id.ends_with("securityauthenticationmode"));
        return Ok(has_mode || source.is_explicit(METHOD)? || source.is_explicit(UNPROTECTED)?);
    }
    let mut sections = all.iter().filter_map(disabled_section);
    Ok(sections.any(|section| {
        // Zeebe's `security.enabled` is the switch of TLS only, not of authentication.
        let covers = |rest: &str| !section.ends_with("security") || rest.starts_with("keystore");
        id.strip_prefix(section).is_some_and(covers)
            && advice(section).is_some()
            && !section.starts_with("managementendpoint")
    }))
}
