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

/// The same for the tables of rows that are set aside. Earlier releases do not look at their
/// version, so they continue during a rolling upgrade.
const SET_ASIDE_MIGRATIONS: [&str; 1] = [include_str!("../migrations/set-aside-1.sql")];

/// Tables that have a version together.
#[derive(Clone, Copy)]
struct Part {
    /// The table of the applied versions.
    versions: &'static str,
    scripts: &'static [&'static str],
}

const MAIN: Part = Part {
    versions: "schema_version",
    scripts: &MIGRATIONS,
};
const SET_ASIDE: Part = Part {
    versions: "set_aside_version",
    scripts: &SET_ASIDE_MIGRATIONS,
};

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
    let sql = "SELECT EXISTS (SELECT FROM pg_namespace WHERE nspname = $1)";
    if !db.value::<bool>(sql, &name)? {
        db.script(&format!("CREATE SCHEMA \"{}\"", db.schema))?;
    }
    MAIN.migrate(db)?;
    // An upgrade must not stop an export whose role only reads and writes.
    let sql = "SELECT has_schema_privilege($1, 'CREATE')";
    if SET_ASIDE.exists(db)? || db.value(sql, &name)? {
        return SET_ASIDE.migrate(db);
    }
    Ok(())
}

/// Refuses a schema of another version. Every write checks it, since a newer broker can migrate at
/// any time; a migration that locks `schema_version` waits for the writes that have passed.
pub fn check(db: &Connection) -> Result<(), Error> {
    MAIN.check(db)
}

/// Whether the tables for rows that are set aside exist. Refuses those of another version.
pub fn has_set_aside(db: &Connection) -> Result<bool, Error> {
    Ok(SET_ASIDE.exists(db)? && SET_ASIDE.check(db).map(|()| true)?)
}

impl Part {
    fn exists(self, db: &Connection) -> Result<bool, Error> {
        db.value(
            "SELECT EXISTS (SELECT FROM pg_tables WHERE schemaname = $1 AND tablename = $2)",
            &[(&db.schema, Type::TEXT), (&self.versions, Type::TEXT)],
        )
    }

    fn version(self, db: &Connection) -> Result<i32, Error> {
        let sql = format!("SELECT coalesce(max(version), 0) FROM {}", self.versions);
        db.value(&sql, &[])
    }

    fn migrate(self, db: &Connection) -> Result<(), Error> {
        let found = if self.exists(db)? {
            self.version(db)?
        } else {
            0
        };
        for (version, script) in (1..)
            .zip(self.scripts)
            .filter(|(version, _)| *version > found)
        {
            db.script(script)?;
            db.script(&format!("INSERT INTO {} VALUES ({version})", self.versions))?;
        }
        self.check(db)
    }

    fn check(self, db: &Connection) -> Result<(), Error> {
        let (found, known) = (self.version(db)?, self.scripts.len() as i32);
        if found == known {
            return Ok(());
        }
        Err(Error::Unusable(format!(
            "the schema '{}' has version {found} in {}, but this release writes version {known}. \
             Upgrade the broker, or set another schema",
            db.schema, self.versions
        )))
    }
}
