//! Reads the parts of a server's certificate that a connection needs even if it verifies nothing.
//! Unlike rustls, this accepts X.509 version 1.

use ring::digest::{SHA256, SHA384, SHA512, digest};
use rustls::CertificateError;
use rustls::pki_types::{CertificateDer, SubjectPublicKeyInfoDer};

/// The key that must have signed the handshake.
pub fn public_key(
    certificate: &CertificateDer<'_>,
) -> Result<SubjectPublicKeyInfoDer<'static>, CertificateError> {
    // Only the parser for trust anchors reads every version. Nothing is trusted by this.
    let parsed = webpki::anchor_from_trusted_cert(certificate);
    Ok(webpki::spki_for_anchor(
        &parsed.map_err(|_| CertificateError::BadEncoding)?,
    ))
}

/// The channel binding `tls-server-end-point` of RFC 5929, for RSA PKCS #1 and ECDSA signatures.
pub fn end_point_hash(certificate: &[u8]) -> Option<Vec<u8>> {
    let signature_algorithm = yasna::parse_der(certificate, |reader| {
        reader.read_sequence(|fields| {
            fields.next().read_der()?;
            let id = fields.next().read_sequence(|algorithm| {
                let id = algorithm.next().read_oid()?;
                algorithm.read_optional(|parameters| parameters.read_der())?;
                Ok(id)
            })?;
            fields.next().read_der()?;
            Ok(id)
        })
    });
    let hash = match signature_algorithm.ok()?.components()[..] {
        // SHA-256 also stands in for MD5 and SHA-1.
        [1, 2, 840, 113_549, 1, 1, 4 | 5 | 11] | [1, 2, 840, 10_045, 4, 3, 2] => &SHA256,
        [1, 2, 840, 113_549, 1, 1, 12] | [1, 2, 840, 10_045, 4, 3, 3] => &SHA384,
        [1, 2, 840, 113_549, 1, 1, 13] | [1, 2, 840, 10_045, 4, 3, 4] => &SHA512,
        _ => return None,
    };
    Some(digest(hash, certificate).as_ref().to_vec())
}

/// How to replace a certificate that libpq may accept, but rustls does not.
pub fn advice(error: &rustls::Error) -> Option<&'static str> {
    use CertificateError::{NotValidForName, NotValidForNameContext, Other};
    let is_format = matches!(
        error,
        rustls::Error::InvalidCertificate(
            Other(_) | NotValidForName | NotValidForNameContext { .. }
        )
    );
    is_format.then_some(
        "To be verified, the server needs a certificate of X.509 version 3 with its host name as a subject alternative name: add -extfile <(echo subjectAltName=DNS:HOST) to 'openssl x509 -req'",
    )
}
