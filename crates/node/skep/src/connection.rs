//! The options of all commands that connect to a cluster. `skep help connection` describes them, so
//! the help of each command shows only `--address`.

use std::path::PathBuf;

use clap::{Arg, Args, Command};

/// Which cluster, and how to connect to it.
#[derive(Debug, Default, Args)]
pub struct ConnectionArguments {
    /// The cluster, by any of its ports; variable SKEP_ADDRESS. See 'skep help connection'
    #[arg(long, global = true, value_name = "URL")]
    pub address: Option<String>,
    /// Address of the gRPC API, with port 26500 unless given, and with https:// to use TLS; variable
    /// ZEEBE_ADDRESS
    #[arg(long, global = true, hide = true, value_name = "HOST[:PORT]")]
    pub gateway: Option<String>,
    /// Address of the REST API; variable CAMUNDA_REST_ADDRESS
    #[arg(long, global = true, hide = true, value_name = "URL")]
    pub rest: Option<String>,
    /// Address of the management API; variable SKEP_MANAGEMENT
    #[arg(long, global = true, hide = true, value_name = "URL")]
    pub management: Option<String>,
    /// Use gRPC without TLS if the address has neither http:// nor https://; variable
    /// ZEEBE_INSECURE_CONNECTION [default: true unless --tls-ca is given]
    #[arg(long, global = true, hide = true, value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    pub insecure: Option<bool>,
    #[command(flatten)]
    pub tls: TlsArguments,
    #[command(flatten)]
    pub credentials: CredentialArguments,
}

impl ConnectionArguments {
    /// All options, for the help topic.
    pub fn described() -> Vec<Arg> {
        let all = Self::augment_args(Command::new("connection"));
        let shown = |option: &Arg| option.clone().hide(false);
        all.get_arguments().map(shown).collect()
    }
}

/// The arguments of a command that connects to a cluster.
#[derive(Debug, Args)]
pub struct Connected<A: Args> {
    #[command(flatten)]
    pub arguments: A,
    #[command(flatten)]
    pub connection: ConnectionArguments,
}

/// Whom to trust, and what to show to whoever asks for a certificate.
#[derive(Debug, Clone, Default, Args)]
pub struct TlsArguments {
    /// PEM file with the certificate authorities to trust [default: the system's]
    #[arg(
        long = "tls-ca",
        global = true,
        hide = true,
        value_name = "FILE",
        env = "ZEEBE_CA_CERTIFICATE_PATH"
    )]
    pub authorities: Option<PathBuf>,
    /// PEM file with the client's certificate
    #[arg(
        long = "tls-certificate",
        global = true,
        hide = true,
        value_name = "FILE",
        env = "SKEP_TLS_CERTIFICATE"
    )]
    pub certificate: Option<PathBuf>,
    /// PEM file with the client's private key
    #[arg(
        id = "tls_key",
        long = "tls-key",
        global = true,
        hide = true,
        value_name = "FILE",
        env = "SKEP_TLS_KEY"
    )]
    pub key: Option<PathBuf>,
}

/// Who calls. Secrets are better given by the environment, which other users do not see.
#[derive(Debug, Clone, Default, Args)]
pub struct CredentialArguments {
    /// User name, if the gateway requires one with a password
    #[arg(
        long,
        global = true,
        hide = true,
        value_name = "NAME",
        env = "CAMUNDA_BASIC_AUTH_USERNAME"
    )]
    pub username: Option<String>,
    /// The user's password
    #[arg(
        long,
        global = true,
        hide = true,
        value_name = "PASSWORD",
        env = "CAMUNDA_BASIC_AUTH_PASSWORD",
        hide_env_values = true
    )]
    pub password: Option<String>,
    /// Token, if the gateway requires one
    #[arg(
        long,
        global = true,
        hide = true,
        value_name = "TOKEN",
        env = "CAMUNDA_OAUTH_TOKEN",
        hide_env_values = true
    )]
    pub token: Option<String>,
    /// Client id, to get a token from an identity provider
    #[arg(
        long,
        global = true,
        hide = true,
        value_name = "ID",
        env = "ZEEBE_CLIENT_ID"
    )]
    pub client_id: Option<String>,
    /// The client's secret
    #[arg(
        long,
        global = true,
        hide = true,
        value_name = "SECRET",
        env = "ZEEBE_CLIENT_SECRET",
        hide_env_values = true
    )]
    pub client_secret: Option<String>,
    /// Address at which the identity provider issues tokens
    #[arg(
        long,
        global = true,
        hide = true,
        value_name = "URL",
        env = "ZEEBE_AUTHORIZATION_SERVER_URL"
    )]
    pub authorization_server: Option<String>,
    /// Audience of the token
    #[arg(
        long,
        global = true,
        hide = true,
        value_name = "NAME",
        env = "ZEEBE_TOKEN_AUDIENCE"
    )]
    pub audience: Option<String>,
    /// Scope of the token
    #[arg(
        long,
        global = true,
        hide = true,
        value_name = "NAME",
        env = "ZEEBE_TOKEN_SCOPE"
    )]
    pub scope: Option<String>,
}
