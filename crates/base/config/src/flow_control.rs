//! Limits for the load on each partition.

use skep_system::memory::{BUDGET_BYTES_MIN, Budget};

use crate::{ConfigError, Source};

/// Highest possible number of waiting commands, which also applies without a configured limit: each
/// command costs memory.
const WAITING_MAX: u32 = 65_536;

/// Limits of each partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FlowControlConfig {
    /// Number of client commands that may wait.
    pub waiting_max: u32,
    /// Whether new work is also refused by its queueing delay.
    pub is_adaptive: bool,
    /// Records that may be written per second; `None` for no limit.
    pub records_per_second: Option<u32>,
}

impl FlowControlConfig {
    /// Reads the settings of a broker.
    pub(crate) fn from_source(source: &Source) -> Result<FlowControlConfig, ConfigError> {
        let fixed = fixed_limit(source)?;
        Ok(FlowControlConfig {
            waiting_max: fixed.unwrap_or(WAITING_MAX),
            is_adaptive: fixed.is_none(),
            records_per_second: records_per_second(source)?,
        })
    }
}

fn fixed_limit(source: &Source) -> Result<Option<u32>, ConfigError> {
    let key = |name: &str| format!("zeebe.broker.flowControl.request.{name}");
    if !source.boolean(&key("enabled"))? {
        return Ok(Some(WAITING_MAX));
    }
    let (algorithm_key, limit_key) = (key("algorithm"), key("fixed.limit"));
    let algorithm = source.text(&algorithm_key)?;
    let is_fixed = match &*algorithm
        .trim()
        .to_ascii_lowercase()
        .replace(['_', '-'], "")
    {
        "fixed" => true,
        "adaptive" => {
            source.is_chosen(&limit_key)? && !source.is_chosen(&algorithm_key)?
                || source.given(&limit_key)?.is_some() && source.given(&algorithm_key)?.is_none()
        }
        "aimd" | "vegas" | "legacyvegas" | "gradient" | "gradient2" => false,
        _ => return Err(source.wrong(&algorithm_key, &algorithm, "adaptive or fixed")),
    };
    let limit = source.number(&limit_key, 1, WAITING_MAX.into())?;
    Ok(is_fixed.then_some(limit as u32))
}

/// Reads the memory budget of a node.
pub(crate) fn memory_budget(source: &Source) -> Result<Budget, ConfigError> {
    let key = "zeebe.memory.budget";
    let Some(text) = source.optional_text(key)? else {
        return Ok(Budget::detect());
    };
    let limit = skep_system::process::container_bytes().unwrap_or(u64::MAX);
    match source.bytes(key)? {
        ..BUDGET_BYTES_MIN => Err(source.wrong(key, &text, "at least 256MB")),
        bytes if bytes > limit => Err(source.wrong(
            key,
            &text,
            &format!("at most the container's limit of {}MB", limit >> 20),
        )),
        bytes => Ok(Budget(bytes)),
    }
}

fn records_per_second(source: &Source) -> Result<Option<u32>, ConfigError> {
    if !source.boolean("zeebe.broker.flowControl.write.enabled")? {
        return Ok(None);
    }
    let limit = source.number("zeebe.broker.flowControl.write.limit", 1, 10_000_000)?;
    Ok(Some(limit as u32))
}
