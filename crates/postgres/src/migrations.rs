//! Creates and upgrades the schema.
//!
//! **Invariants**
//! - One broker migrates at a time, in one transaction.
//! - A schema that is up to date needs no privilege to create anything.
//! - Nothing is written to a schema of another version.

use tokio_postgres::types::Type;

use crate::connection::{Connection, Parameter, SCHEMA_LOCK};
use crate::error::Error;

/// The script for each version, from 1.
pub const MIGRATIONS: [&str; 1] = [include_str!("../migrations/1.sql")];

/// Brings the schema to the newest version; within a transaction.
pub fn migrate(db: &Connection) -> Result<(), Error> {
    let encoding: String = db.value("SELECT current_setting('server_encoding')", &[])?;
    if encoding != "UTF8" {
        return Err(Error::Unusable(format!(
            "the database has the encoding {encoding}, which cannot store every text. \
             Use one that was created with ENCODING 'UTF8'"
        )));
    }
    db.lock(SCHEMA_LOCK)?;
    let name: [Parameter; 1] = [(&db.schema, Type::TEXT)];
    let exists = |rows: &str| db.value::<bool>(&format!("SELECT EXISTS (SELECT {rows})"), &name);
    if !exists("FROM pg_namespace WHERE nspname = $1")? {
        db.script(&format!("CREATE SCHEMA \"{}\"", db.schema))?;
    }
    let has_tables =
        exists("FROM pg_tables WHERE schemaname = $1 AND tablename = 'schema_version'")?;
    let found = if has_tables { version(db)? } else { 0 };
    for (version, script) in (1..)
        .zip(MIGRATIONS)
        .filter(|(version, _)| *version > found)
    {
        db.script(script)?;
        db.script(&format!("INSERT INTO schema_version VALUES ({version})"))?;
    }
    check(db)
}

/// Refuses a schema of another version. Every write checks it, since a newer broker can migrate at
/// any time; a migration that locks `schema_version` waits for the writes that have passed.
pub fn check(db: &Connection) -> Result<(), Error> {
    let (found, known) = (version(db)?, MIGRATIONS.len() as i32);
    if found == known {
        return Ok(());
    }
    Err(Error::Unusable(format!(
        "the schema '{}' has version {found}, but this release writes version {known}. \
         Upgrade the broker, or set another schema",
        db.schema
    )))
}

fn version(db: &Connection) -> Result<i32, Error> {
    db.value("SELECT coalesce(max(version), 0) FROM schema_version", &[])
}
