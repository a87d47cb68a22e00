//! Which endpoints of the management API are served, by Spring's rules for exposure and access.

use std::collections::BTreeMap;

use crate::names::squashed;
use crate::patterns::{ENDPOINTS, below_endpoints, endpoint, switched_by};
use crate::source::Setting;
use crate::{ConfigError, Source, units};

/// Endpoints of Spring and Camunda that Skep lacks, so that restricting them needs nothing. Any
/// other name may be a typing error.
const ABSENT: &str = "auditevents backuphistory banning beans caches conditions configprops env \
    flowcontrol flyway heapdump httpexchanges httptrace info integrationgraph \
    jolokia liquibase logfile mappings metrics quartz refresh restart sbom scheduledtasks sessions \
    shutdown startup threaddump usagemetrics";

/// Sections below `management.endpoint` and `management.endpoints` that restrict no access.
const UNRELATED: &str = "jmx webbasepath webpathmapping webcors webdiscovery migratelegacyids \
    healthprobes healthgroup healthstatus healthlogging healthcache healthshowcomponents \
    healthvalidate loggerscache prometheuscache";

const EXCLUDE: &str = "management.endpoints.web.exposure.exclude";
const LEVELS: &str = "none, read-only or unrestricted";

/// What an endpoint permits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Access {
    /// It is not served.
    None,
    /// Only requests that change nothing.
    ReadOnly,
    /// Every request.
    Unrestricted,
}

impl Access {
    /// Parses a level, or the value of an `enabled` switch.
    fn parse(text: &str) -> Option<Access> {
        match (squashed(text).as_str(), units::boolean(text)) {
            ("none", _) | (_, Some(false)) => Some(Access::None),
            ("readonly", _) => Some(Access::ReadOnly),
            ("unrestricted", _) | (_, Some(true)) => Some(Access::Unrestricted),
            _ => None,
        }
    }
}

/// The endpoints of the management API.
#[derive(Debug, Clone)]
pub struct EndpointsConfig {
    access: BTreeMap<&'static str, Access>,
    included: Vec<String>,
    /// Whether health responses list the node's problems.
    pub health_details: bool,
}

impl EndpointsConfig {
    /// What the endpoint with this name permits.
    pub fn access(&self, endpoint: &str) -> Access {
        match self
            .included
            .iter()
            .any(|one| one == "*" || one == endpoint)
        {
            true => self.access_if_included(endpoint),
            false => Access::None,
        }
    }

    /// The same without regard to the list of included endpoints.
    pub fn access_if_included(&self, endpoint: &str) -> Access {
        self.access.get(endpoint).copied().unwrap_or(Access::None)
    }

    pub(crate) fn from_source(source: &Source) -> Result<EndpointsConfig, ConfigError> {
        let level = |key: &str| {
            let text = source.text(key)?;
            Access::parse(&text).ok_or_else(|| source.wrong(key, &text, LEVELS))
        };
        let default = level("management.endpoints.access.default")?
            .min(level("management.endpoints.enabledByDefault")?);
        let max = level("management.endpoints.access.maxPermitted")?;
        let included = source.list("management.endpoints.web.exposure.include")?;
        let (excluded, individual) = (excluded(source)?, individual(source)?);
        let access = ENDPOINTS.map(|name| {
            let is_exposed = !excluded.contains(&name);
            let access = individual.get(name).copied().unwrap_or(default).min(max);
            (name, if is_exposed { access } else { Access::None })
        });
        let key = "management.endpoint.health.showDetails";
        let details = source.text(key)?;
        let health_details = match squashed(&details).as_str() {
            "always" => true,
            "never" | "whenauthorized" => false,
            _ => return Err(source.wrong(key, &details, "always, never or when-authorized")),
        };
        Ok(EndpointsConfig {
            included,
            access: access.into(),
            health_details,
        })
    }
}

fn excluded(source: &Source) -> Result<Vec<&'static str>, ConfigError> {
    let mut excluded = Vec::new();
    for name in source.list(EXCLUDE)? {
        let id = squashed(&name);
        match endpoint(&id) {
            Some(own) => excluded.push(own),
            None if name == "*" => excluded.extend(ENDPOINTS),
            None if ABSENT.split(' ').any(|absent| absent == id) => {}
            None => {
                return Err(source.wrong(
                    EXCLUDE,
                    &name,
                    &format!("* or some of {}", ENDPOINTS.join(", ")),
                ));
            }
        }
    }
    Ok(excluded)
}

/// The levels of single endpoints. If several settings name one, the strictest applies.
fn individual(source: &Source) -> Result<BTreeMap<&'static str, Access>, ConfigError> {
    let mut levels = BTreeMap::new();
    for setting in source.settings() {
        let Some(endpoint) = switched_by(&setting.id) else {
            continue;
        };
        if setting
            .property()
            .is_some_and(|known| source.origin(known.key) != setting.origin)
        {
            continue;
        }
        let Setting {
            name, value, id, ..
        } = &setting;
        let expected = if id.ends_with("access") {
            LEVELS
        } else {
            "true or false"
        };
        let invalid =
            || ConfigError::Incomplete(format!("{name} is '{value}', but must be {expected}"));
        let access = Access::parse(value).ok_or_else(invalid)?;
        let level = levels.entry(endpoint).or_insert(access);
        *level = access.min(*level);
    }
    Ok(levels)
}

/// Whether a setting about endpoints can be ignored without exposing anything.
pub(crate) fn restricts_nothing(setting: &Setting) -> bool {
    let mut sections = ABSENT.split(' ').chain(UNRELATED.split(' '));
    let is_switch = setting.id.ends_with("enabled") || setting.id.ends_with("access");
    is_switch && Access::parse(&setting.value) == Some(Access::Unrestricted)
        // A script's own variable, such as MANAGEMENT_ENDPOINT_URL.
        || setting.value.contains("://")
        || sections.any(|section| below_endpoints(&setting.id).any(|rest| rest.starts_with(section)))
}
