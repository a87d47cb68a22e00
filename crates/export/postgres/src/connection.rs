//! A blocking connection on which every wait has a time limit.
//!
//! **Invariant**: settings and locks last for one transaction, and statements are unnamed, so
//! nothing depends on the session.

use std::time::Duration;

use skep_config::postgres::{ChannelBinding, PostgresConfig, PostgresUrl, SslMode};
use tokio::runtime::{Builder, Runtime};
use tokio_postgres::config::SslMode::{Disable, Prefer, Require};
use tokio_postgres::config::{self as driver, TargetSessionAttrs};
use tokio_postgres::error::SqlState;
use tokio_postgres::types::{FromSqlOwned, ToSql, Type};
use tokio_postgres::{Client, Config, Row};
use tracing::warn;

use crate::error::{Error, describe, tls_cause};
use crate::limits::{ANSWER_TIMEOUT, IDLE_TIMEOUT, LOCK_TIMEOUT, STATEMENT_TIMEOUT};
use crate::tls::Tls;

/// A parameter of a statement.
pub type Parameter<'a> = (&'a (dyn ToSql + Sync), Type);

/// The lock of the whole schema. Each partition has the lock with its id.
pub const SCHEMA_LOCK: i32 = 0;

/// A connection. Dropping it rolls back its transaction.
pub struct Connection {
    client: Client,
    executor: Executor,
    /// The schema of the tables.
    pub schema: String,
}

impl Connection {
    /// Connects to the first host that accepts writes.
    pub fn open(config: &PostgresConfig) -> Result<Connection, Error> {
        let runtime = Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|error| Error::Unusable(error.to_string()))?;
        let executor = Executor(Some(runtime));
        let url = &config.url;
        let tls = Tls::new(url)?;
        let mut failures = Vec::new();
        for (host, port) in &url.hosts {
            match executor.run(url.connect_timeout, connect(url, host, *port, &tls)) {
                Ok(client) => {
                    let schema = config.schema.clone();
                    return Ok(Connection {
                        client,
                        executor,
                        schema,
                    });
                }
                Err(error) => failures.push(format!("cannot connect to {host}:{port}: {error}")),
            }
        }
        Err(Error::Unusable(failures.join("; ")))
    }

    /// Commits what `work` does. After an error the transaction is still open.
    pub fn transaction<T>(&self, work: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
        self.script(&format!(
            "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL search_path = \"{}\"; \
             SET LOCAL jit = off; SET LOCAL statement_timeout = {}; SET LOCAL lock_timeout = {}; \
             SET LOCAL idle_in_transaction_session_timeout = {}",
            self.schema,
            STATEMENT_TIMEOUT.as_millis(),
            LOCK_TIMEOUT.as_millis(),
            IDLE_TIMEOUT.as_millis(),
        ))?;
        let result = work()?;
        self.script("COMMIT")?;
        Ok(result)
    }

    /// Takes an advisory lock until the end of the transaction.
    pub fn lock(&self, id: i32) -> Result<(), Error> {
        let name = format!("skep.{}", self.schema);
        let key: [Parameter; 2] = [(&name, Type::TEXT), (&id, Type::INT4)];
        if self.value("SELECT pg_try_advisory_xact_lock(hashtext($1), $2)", &key)? {
            return Ok(());
        }
        // None of the server's timeouts covers a client that froze while it sent a statement.
        let end_frozen = format!(
            "SELECT pg_terminate_backend(pid) FROM pg_locks JOIN pg_stat_activity USING (pid) \
             WHERE locktype = 'advisory' AND granted AND objsubid = 2 \
             AND classid = hashtext($1)::oid AND objid = $2::oid \
             AND datname = current_database() AND usename = session_user \
             AND wait_event_type = 'Client' AND state_change < now() - interval '{} s'",
            IDLE_TIMEOUT.as_secs()
        );
        self.query(&end_frozen, &key)?;
        self.query("SELECT pg_advisory_xact_lock(hashtext($1), $2)", &key)?;
        Ok(())
    }

    /// Runs statements without parameters.
    pub fn script(&self, sql: &str) -> Result<(), Error> {
        self.executor
            .run(ANSWER_TIMEOUT, self.client.batch_execute(sql))
    }

    /// Runs a statement, and returns the number of affected rows.
    pub fn execute(&self, sql: &str, parameters: &[Parameter]) -> Result<u64, Error> {
        self.executor
            .run(ANSWER_TIMEOUT, self.client.execute_typed(sql, parameters))
    }

    /// Runs a query.
    pub fn query(&self, sql: &str, parameters: &[Parameter]) -> Result<Vec<Row>, Error> {
        self.executor
            .run(ANSWER_TIMEOUT, self.client.query_typed(sql, parameters))
    }

    /// Runs a query that has one row and one column.
    pub fn value<T: FromSqlOwned>(&self, sql: &str, parameters: &[Parameter]) -> Result<T, Error> {
        let row = self.client.query_typed_one(sql, parameters);
        Ok(self.executor.run(ANSWER_TIMEOUT, row)?.try_get(0)?)
    }
}

fn driver_config(url: &PostgresUrl, host: &str, port: u16) -> Config {
    let mut config = Config::new();
    config
        .host(host)
        .port(port)
        .application_name(&url.application_name)
        .keepalives(url.tcp.keepalives)
        .keepalives_idle(url.tcp.idle.unwrap_or(ANSWER_TIMEOUT))
        .channel_binding(match url.channel_binding {
            ChannelBinding::Disable => driver::ChannelBinding::Disable,
            ChannelBinding::Prefer => driver::ChannelBinding::Prefer,
            ChannelBinding::Require => driver::ChannelBinding::Require,
        })
        .target_session_attrs(TargetSessionAttrs::ReadWrite);
    if let Some(user) = &url.user {
        config.user(user);
    }
    if let Some(password) = &url.password {
        config.password(password.reveal());
    }
    if let Some(database) = &url.database {
        config.dbname(database);
    }
    if let Some(options) = &url.options {
        config.options(options);
    }
    if let Some(interval) = url.tcp.interval {
        config.keepalives_interval(interval);
    }
    if let Some(count) = url.tcp.count {
        config.keepalives_retries(count);
    }
    if let Some(timeout) = url.tcp.user_timeout {
        config.tcp_user_timeout(timeout);
    }
    config
}

async fn connect(
    url: &PostgresUrl,
    host: &str,
    port: u16,
    tls: &Tls,
) -> Result<Client, tokio_postgres::Error> {
    let mut config = driver_config(url, host, port);
    let mut reason = "the server does not offer it".to_owned();
    let (first, second) = match url.ssl_mode {
        SslMode::Disable => (Disable, None),
        SslMode::Allow => (Disable, Some(Require)),
        SslMode::Prefer => (Prefer, Some(Disable)),
        SslMode::Require | SslMode::VerifyCa | SslMode::VerifyFull => (Require, None),
    };
    let (client, connection) = match (config.ssl_mode(first).connect(tls.clone()).await, second) {
        (Err(error), Some(second)) if depends_on_tls(&error) => {
            reason = describe(&error);
            config
                .ssl_mode(second)
                .connect(tls.clone())
                .await
                .map_err(|_| error)?
        }
        (result, _) => result?,
    };
    // A Unix socket never has TLS.
    if url.ssl_mode == SslMode::Prefer && !tls.is_established() && !host.starts_with('/') {
        warn!(
            "the connection to PostgreSQL at {host}:{port} falls back to plain text without TLS: {reason}. Set sslmode=require to forbid this, or sslmode=disable to accept it"
        );
    }
    tokio::spawn(connection);
    Ok(client)
}

/// Whether the handshake has failed, or `pg_hba.conf` refuses this kind of connection.
fn depends_on_tls(error: &tokio_postgres::Error) -> bool {
    tls_cause(error).is_some()
        || error.code() == Some(&SqlState::INVALID_AUTHORIZATION_SPECIFICATION)
}

/// Runs the driver on the calling thread.
struct Executor(Option<Runtime>);

impl Executor {
    fn run<T>(
        &self,
        limit: Duration,
        work: impl Future<Output = Result<T, tokio_postgres::Error>>,
    ) -> Result<T, Error> {
        let runtime = self.0.as_ref().expect("only drop takes the runtime");
        let result = runtime.block_on(async { tokio::time::timeout(limit, work).await });
        Ok(result.map_err(|_| Error::Timeout(limit))??)
    }
}

impl Drop for Executor {
    fn drop(&mut self) {
        // A plain drop would wait for a name lookup that hangs.
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}
