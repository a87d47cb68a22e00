//! Configures the connections of the command line, for gRPC and for HTTP, and explains their errors.

use std::error::Error;
use std::io;
use std::time::Duration;

use skep_http_client::{
    ClientIdentity, Connector, HandshakeError, Protocol, Proxies, ProxyUse, Tls, causes, chain,
};

use crate::connection::TlsArguments;
use crate::failure::{Code, Failure};

/// Leaves time for an attempt through a proxy within the timeout of a request.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);

/// Reads the certificates if TLS is used; blocking.
pub fn connector(
    tls: bool,
    arguments: &TlsArguments,
    protocol: Protocol,
) -> Result<Connector, Failure> {
    let wrong = |text: String| Failure::new(Code::Usage, text);
    let own = match (&arguments.certificate, &arguments.key) {
        (Some(certificate), Some(key)) => Some((certificate.clone(), key.clone())),
        (None, None) => None,
        _ => {
            let text = "a client certificate needs both --tls-certificate and --tls-key";
            return Err(wrong(text.to_owned()));
        }
    };
    let client = ClientIdentity {
        authorities: arguments.authorities.clone(),
        own,
    };
    let tls = tls.then(|| Tls::of_client(&client, protocol)).transpose();
    let tls = tls.map_err(|error| wrong(error.to_string()))?;
    // The proxy of an operator's shell leads to the internet, and often not to the brokers.
    let proxies = Proxies::from_env(ProxyUse::HttpsFallback);
    Ok(Connector::new(tls, proxies, CONNECT_TIMEOUT))
}

/// The text of an error; for a TLS error, with the options that can solve it.
pub fn explain(error: &(dyn Error + 'static)) -> String {
    let Some(HandshakeError(failed)) = chain(error).find_map(|cause| cause.downcast_ref()) else {
        return causes(error);
    };
    match skep_tls::explain(failed) {
        Some(reason) => format!(
            "{reason} (--tls-ca sets the trusted authorities, --tls-certificate and --tls-key the client's certificate)"
        ),
        None if failed.kind() == io::ErrorKind::UnexpectedEof => {
            "it does not speak TLS (--insecure connects without it)".to_owned()
        }
        None => causes(error),
    }
}
