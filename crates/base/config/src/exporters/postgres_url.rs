//! Connection URLs of PostgreSQL, in the forms of libpq and of JDBC.
//!
//! **Invariants**
//! - A parameter takes effect, changes nothing that the exporter does, or is refused.
//! - No error quotes the URL: an unescaped password can end up in any of its parts.
//!
//! **Absent on purpose**: the `PG*` variables and the files in the home directory.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use crate::{Secret, units};

const PARAMETERS: [&str; 21] = [
    "host",
    "port",
    "dbname",
    "user",
    "password",
    "ssl",
    "sslmode",
    "sslrootcert",
    "sslcert",
    "sslkey",
    "connect_timeout",
    "application_name",
    "options",
    "target_session_attrs",
    "fallback_application_name",
    "channel_binding",
    "keepalives",
    "keepalives_idle",
    "keepalives_interval",
    "keepalives_count",
    "tcp_user_timeout",
];

/// Parameters that need no action with the listed values, or with any if none is listed.
const HARMLESS: &[(&str, &[&str])] = &[
    ("client_encoding", &["UTF8", "UTF-8", "auto"]),
    ("gssencmode", &["disable", "prefer"]),
    ("gssEncMode", &["disable", "allow", "prefer"]),
    ("load_balance_hosts", &[]),
    ("loadBalanceHosts", &[]),
    ("prepareThreshold", &[]),
    ("reWriteBatchedInserts", &[]),
    ("ssl_max_protocol_version", &["TLSv1.3"]),
    ("ssl_min_protocol_version", &["TLSv1", "TLSv1.1", "TLSv1.2"]),
    ("sslcertmode", &["allow"]),
    ("sslcompression", &[]),
    ("sslnegotiation", &["postgres"]),
    ("sslsni", &["1"]),
];

/// Whether SCRAM authentication is bound to the server's certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChannelBinding {
    /// Never.
    Disable,
    /// If the server offers it.
    Prefer,
    /// Always.
    Require,
}

/// How TCP detects a dead connection; `None` for a default.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TcpOptions {
    /// `keepalives`.
    pub keepalives: bool,
    /// `keepalives_idle`.
    pub idle: Option<Duration>,
    /// `keepalives_interval`.
    pub interval: Option<Duration>,
    /// `keepalives_count`.
    pub count: Option<u32>,
    /// `tcp_user_timeout`.
    pub user_timeout: Option<Duration>,
}

/// Whether a connection is encrypted, and how the server is verified.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SslMode {
    /// No TLS.
    Disable,
    /// TLS if the server insists.
    Allow,
    /// TLS if it works.
    Prefer,
    /// TLS; the issuer is verified if authorities are given.
    Require,
    /// TLS with a verified issuer.
    VerifyCa,
    /// TLS with a verified issuer and host name.
    VerifyFull,
}

/// The trusted certificate authorities.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Authorities {
    /// Those in a PEM file.
    File(PathBuf),
    /// Those of the operating system.
    System,
}

/// Where a database is, and how to connect to it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PostgresUrl {
    /// Host names or socket directories with their ports. The first that accepts writes is used.
    pub hosts: Vec<(String, u16)>,
    /// The database; by default it has the user's name.
    pub database: Option<String>,
    /// The role.
    pub user: Option<String>,
    /// Its password.
    pub password: Option<Secret>,
    /// `sslmode`.
    pub ssl_mode: SslMode,
    /// `sslrootcert`; always set for the modes that verify.
    pub authorities: Option<Authorities>,
    /// `sslcert` and `sslkey`.
    pub client_certificate: Option<(PathBuf, PathBuf)>,
    /// `channel_binding`.
    pub channel_binding: ChannelBinding,
    /// Options of the socket.
    pub tcp: TcpOptions,
    /// Time limit for connecting to one host.
    pub connect_timeout: Duration,
    /// The name in `pg_stat_activity`.
    pub application_name: String,
    /// Command-line options for the session.
    pub options: Option<String>,
}

type Parameters = BTreeMap<&'static str, String>;

impl PostgresUrl {
    /// Parses a URL. The error says what to correct.
    pub fn parse(url: &str) -> Result<PostgresUrl, String> {
        let mut given = parameters(url.trim())?;
        let (ssl_mode, authorities) = verification(&mut given)?;
        let client_certificate = match (given.remove("sslcert"), given.remove("sslkey")) {
            (None, None) => None,
            (Some(certificate), Some(key)) if ssl_mode != SslMode::Disable => {
                Some((certificate.into(), key.into()))
            }
            _ => return Err("sslcert and sslkey need each other, and TLS".into()),
        };
        let target = given.remove("target_session_attrs");
        if !matches!(
            target.as_deref(),
            None | Some("any" | "read-write" | "primary")
        ) {
            return Err("target_session_attrs must be any, read-write or primary".into());
        }
        let seconds = given
            .remove("connect_timeout")
            .map_or(Ok(10), |text| text.parse());
        let Ok(seconds @ 1..=60) = seconds else {
            return Err("connect_timeout must be 1 to 60 seconds".into());
        };
        let channel_binding = match given.remove("channel_binding").as_deref() {
            None | Some("disable") => ChannelBinding::Disable,
            Some("prefer") => ChannelBinding::Prefer,
            Some("require") if ssl_mode >= SslMode::Prefer => ChannelBinding::Require,
            _ => {
                return Err("channel_binding must be disable, prefer or, with TLS, require".into());
            }
        };
        let name = given
            .remove("application_name")
            .or(given.remove("fallback_application_name"));
        Ok(PostgresUrl {
            channel_binding,
            tcp: tcp_options(&given)?,
            hosts: hosts(&given)?,
            database: given.remove("dbname"),
            user: given.remove("user"),
            password: given.remove("password").as_deref().map(Secret::new),
            ssl_mode,
            authorities,
            client_certificate,
            connect_timeout: Duration::from_secs(seconds),
            application_name: name.unwrap_or("skep".into()),
            options: given.remove("options"),
        })
    }
}

fn tcp_options(given: &Parameters) -> Result<TcpOptions, String> {
    let number = |name: &str| match given.get(name).map(|text| text.parse::<u32>()) {
        None | Some(Ok(0)) => Ok(None),
        Some(Ok(number)) => Ok(Some(number)),
        Some(Err(_)) => Err(format!("{name} must be a whole number")),
    };
    let keepalives = given
        .get("keepalives")
        .map_or(Some(true), |text| units::boolean(text));
    let seconds = |count: u32| Duration::from_secs(count.into());
    Ok(TcpOptions {
        keepalives: keepalives.ok_or("keepalives must be 0 or 1")?,
        idle: number("keepalives_idle")?.map(seconds),
        interval: number("keepalives_interval")?.map(seconds),
        count: number("keepalives_count")?,
        user_timeout: number("tcp_user_timeout")?
            .map(|millis| Duration::from_millis(millis.into())),
    })
}

/// All parts of the URL under libpq's names.
fn parameters(url: &str) -> Result<Parameters, String> {
    let Some((scheme @ ("postgresql" | "postgres" | "jdbc:postgresql"), rest)) =
        url.split_once("://")
    else {
        return Err("it must begin with postgresql:// or jdbc:postgresql://".into());
    };
    let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (authority, database) = rest.split_once('/').unwrap_or((rest, ""));
    if database.contains('@') {
        return Err("write / in a password as %2F, and @ in a database name as %40".into());
    }
    let (login, addresses) = authority.rsplit_once('@').unwrap_or(("", authority));
    let (user, password) = login.split_once(':').unwrap_or((login, ""));
    let (hosts, ports): (Vec<_>, Vec<_>) = addresses
        .split(',')
        .map(|address| {
            let split = address.rsplit_once(':').filter(|_| !address.ends_with(']'));
            let (host, port) = split.unwrap_or((address, ""));
            (host.trim_matches(['[', ']']), port)
        })
        .unzip();
    let (hosts, ports) = (hosts.join(","), ports.join(","));
    let mut given = Parameters::new();
    let parts = [
        ("user", user),
        ("password", password),
        ("host", &hosts),
        ("port", &ports),
        ("dbname", database),
    ];
    for (name, value) in parts.into_iter().filter(|(_, value)| !value.is_empty()) {
        given.insert(name, decode(value)?);
    }
    let plus = if scheme.starts_with("jdbc") { " " } else { "+" };
    for (number, pair) in (1..).zip(query.split('&').filter(|pair| !pair.is_empty())) {
        let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
        if let Some((_, values)) = HARMLESS.iter().find(|(known, _)| *known == name) {
            if values.is_empty() || values.iter().any(|one| one.eq_ignore_ascii_case(value)) {
                continue;
            }
            return Err(format!("{name} can only be {}", values.join(" or ")));
        }
        let name = parameter(name, number)?;
        if given
            .insert(name, decode(&value.replace('+', plus))?)
            .is_some()
        {
            return Err(format!("{name} is given twice"));
        }
    }
    Ok(given)
}

fn parameter(name: &str, number: usize) -> Result<&'static str, String> {
    match name {
        "ApplicationName" => Ok("application_name"),
        "connectTimeout" => Ok("connect_timeout"),
        "targetServerType" => Ok("target_session_attrs"),
        "channelBinding" => Ok("channel_binding"),
        "tcpKeepAlive" => Ok("keepalives"),
        "hostaddr" | "passfile" | "require_auth" | "requirepeer" | "service" | "socketTimeout"
        | "sslcrl" | "sslcrldir" | "sslfactory" | "sslpassword" => {
            Err(format!("{name} is not supported; remove it"))
        }
        "currentSchema" => Err("replace currentSchema with the argument schema".into()),
        _ => PARAMETERS
            .into_iter()
            .find(|known| *known == name)
            .ok_or_else(|| {
                let known = PARAMETERS.join(", ");
                format!("parameter number {number} after the ? is not supported; use only {known}")
            }),
    }
}

fn verification(given: &mut Parameters) -> Result<(SslMode, Option<Authorities>), String> {
    let authorities = given.remove("sslrootcert").map(|path| match path.as_str() {
        "system" => Authorities::System,
        _ => Authorities::File(path.into()),
    });
    let is_system = authorities == Some(Authorities::System);
    let wants_tls = match given.remove("ssl").as_deref() {
        None | Some("false") => false,
        Some("true" | "") => true,
        Some(_) => return Err("ssl can only be true or false; use sslmode".into()),
    };
    let mode = match given.remove("sslmode").as_deref() {
        // libpq and JDBC disagree about ssl=true; this is the stricter meaning.
        None if is_system || wants_tls => SslMode::VerifyFull,
        None | Some("prefer") => SslMode::Prefer,
        Some("disable") => SslMode::Disable,
        Some("allow") => SslMode::Allow,
        Some("require") => SslMode::Require,
        Some("verify-ca") => SslMode::VerifyCa,
        Some("verify-full") => SslMode::VerifyFull,
        Some(_) => {
            let modes = "disable, allow, prefer, require, verify-ca or verify-full";
            return Err(format!("sslmode must be {modes}"));
        }
    };
    if is_system && mode != SslMode::VerifyFull {
        Err("sslrootcert=system needs sslmode=verify-full".into())
    } else if (authorities.is_some() || wants_tls) && mode < SslMode::Require {
        Err("ssl and sslrootcert need sslmode require, verify-ca or verify-full".into())
    } else if authorities.is_none() && mode >= SslMode::VerifyCa {
        Err("to verify the server, set sslrootcert to a PEM file or to system".into())
    } else {
        Ok((mode, authorities))
    }
}

fn hosts(given: &Parameters) -> Result<Vec<(String, u16)>, String> {
    let list = |name: &str| Vec::from_iter(given.get(name).map_or("", String::as_str).split(','));
    let (hosts, ports) = (list("host"), list("port"));
    if ports.len() != 1 && ports.len() != hosts.len() {
        return Err("it needs one port, or one for each host".into());
    }
    let addresses = hosts.into_iter().zip(ports.into_iter().cycle());
    addresses
        .map(|(host, port)| match port.parse::<u16>() {
            _ if host.is_empty() => Err("it needs a host".into()),
            _ if port.is_empty() => Ok((host.to_owned(), 5432)),
            Ok(port @ 1..) => Ok((host.to_owned(), port)),
            _ => Err("a port must be a number from 1 to 65535".into()),
        })
        .collect()
}

pub(super) fn decode(text: &str) -> Result<String, String> {
    let invalid = || "it has an invalid escape; write % as %25".to_owned();
    let decoded = percent_encoding::percent_decode_str(text).decode_utf8();
    let decoded = decoded.map_err(|_| invalid())?;
    // The library keeps an invalid escape, where libpq refuses it. A valid one is two bytes longer.
    let is_valid = decoded.len() + 2 * text.matches('%').count() == text.len();
    match is_valid && !decoded.contains('\0') {
        true => Ok(decoded.into_owned()),
        false => Err(invalid()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_name_the_same_database() {
        let libpq = "postgres://me:a%2F%20b@one:7,[::1]/db?sslrootcert=system";
        let jdbc =
            "jdbc:postgresql://one:7,[::1]/db?user=me&password=a/+b&ssl=true&sslrootcert=system";
        let url = PostgresUrl::parse(libpq).unwrap();
        assert_eq!(url.hosts, [("one".into(), 7), ("::1".into(), 5432)]);
        assert_eq!(url.password, Some(Secret::new("a/ b")));
        assert_eq!(url.ssl_mode, SslMode::VerifyFull);
        assert_eq!(PostgresUrl::parse(jdbc), Ok(url));
    }

    #[test]
    fn mistakes_are_refused_without_showing_the_password() {
        for (rest, reason) in [
            ("me:1/hush@host/db", "%2F"),
            ("me:hush?hush@host/db", "number 1"),
            ("me:hush%@host/db", "%25"),
            ("me:hush", "port"),
            ("me:hush@/db", "needs a host"),
            ("me:hush@host?password=hush", "twice"),
            ("host?password=a&hush", "number 2"),
            ("host?sslmode=verify", "sslmode must be"),
            ("host?sslmode=verify-ca", "set sslrootcert"),
            ("host?sslrootcert=ca.pem", "need sslmode"),
            ("host?sslrootcert=system&sslmode=require", "verify-full"),
            ("host?channel_binding=require&sslmode=disable", "with TLS"),
            ("host?sslcrl=hush", "sslcrl is not supported"),
            ("host?gssencmode=require", "disable or prefer"),
            ("host?keepalives_idle=hush", "whole number"),
            ("host?sslcert=me.pem", "sslkey"),
        ] {
            let error = PostgresUrl::parse(&format!("postgresql://{rest}")).unwrap_err();
            assert!(
                error.contains(reason) && !error.contains("hush"),
                "{rest}: {error}"
            );
        }
    }
}
