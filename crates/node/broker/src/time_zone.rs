//! This broker's time zone: for its backup schedule, and for a cluster that has recorded none.

use skep_engine::TimeZone;
use tracing::{info, warn};

/// Selects the configured time zone, or else the machine's in the order of Zeebe's JVM: `TZ`,
/// /etc/localtime, UTC.
pub fn choose(configured: Option<&str>) -> TimeZone {
    let zone = match configured {
        Some(name) => TimeZone::get(name),
        None => TimeZone::try_system(),
    };
    let zone = zone.unwrap_or_else(|error| {
        warn!(%error, "the time zone of this machine is unknown, so UTC is used; set zeebe.broker.timeZone, for example to Europe/Berlin");
        TimeZone::UTC
    });
    info!(
        time_zone = zone.iana_name().unwrap_or("of the machine"),
        "this broker has this time zone"
    );
    zone
}
