//! Resolution of incidents.

use skep_protocol::values::Incident;
use skep_protocol::{Command, IncidentIntent, Key};

use super::{Gateway, Terms};
use crate::failure::Failure;

/// Resolves an incident.
pub async fn resolve(gateway: &Gateway, key: i64, terms: Terms) -> Result<(), Failure> {
    gateway.on_referred(resolution(key), terms).await.map(drop)
}

/// The command that resolves an incident.
pub fn resolution(key: i64) -> Command {
    let incident = Incident {
        job_key: -1,
        ..Incident::default()
    };
    Command::new(Key(key), IncidentIntent::Resolve, incident)
}
