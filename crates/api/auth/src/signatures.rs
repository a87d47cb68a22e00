//! Verifies the signatures of tokens with `ring`, which TLS needs anyway. The providers that come
//! with `jsonwebtoken` would each add a second cryptographic library to the build.
//!
//! Absent on purpose: signing, and algorithms with a shared secret.

use jsonwebtoken::crypto::{CryptoProvider, JwtVerifier, KeyUtils};
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::signature::{Error, Verifier};
use jsonwebtoken::{Algorithm, DecodingKey, DecodingKeyKind};
use ring::signature::{
    self, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey, VerificationAlgorithm,
};

static PROVIDER: CryptoProvider = CryptoProvider {
    signer_factory: |_, _| Err(ErrorKind::InvalidAlgorithm.into()),
    verifier_factory: |algorithm, key| {
        if key.family() != algorithm.family() {
            return Err(ErrorKind::InvalidKeyFormat.into());
        }
        Ok(Box::new(PublicKey {
            algorithm: *algorithm,
            key: key.clone(),
        }))
    },
    key_utils: KeyUtils::new_unimplemented(),
};

/// Must be called before a token is decoded.
pub(crate) fn install() {
    // Fails only if it is installed already.
    let _ = PROVIDER.install_default();
}

struct PublicKey {
    algorithm: Algorithm,
    key: DecodingKey,
}

impl JwtVerifier for PublicKey {
    fn algorithm(&self) -> Algorithm {
        self.algorithm
    }
}

impl Verifier<Vec<u8>> for PublicKey {
    fn verify(&self, message: &[u8], signature: &Vec<u8>) -> Result<(), Error> {
        let verified = match self.key.kind() {
            DecodingKeyKind::RsaModulusExponent { n, e } => {
                let key = RsaPublicKeyComponents {
                    n: unpadded(n),
                    e: unpadded(e),
                };
                key.verify(rsa(self.algorithm)?, message, signature)
            }
            DecodingKeyKind::SecretOrDer(point) => {
                UnparsedPublicKey::new(curve(self.algorithm)?, point).verify(message, signature)
            }
        };
        verified.map_err(|_| Error::new())
    }
}

/// Whether this is an RSA key of fewer than 2,048 bits, which RFC 7518 forbids.
pub(crate) fn is_weak(key: &DecodingKey) -> bool {
    matches!(key.kind(), DecodingKeyKind::RsaModulusExponent { n, .. } if unpadded(n).len() < 2048 / 8)
}

fn rsa(algorithm: Algorithm) -> Result<&'static RsaParameters, Error> {
    Ok(match algorithm {
        Algorithm::RS256 => &signature::RSA_PKCS1_2048_8192_SHA256,
        Algorithm::RS384 => &signature::RSA_PKCS1_2048_8192_SHA384,
        Algorithm::RS512 => &signature::RSA_PKCS1_2048_8192_SHA512,
        Algorithm::PS256 => &signature::RSA_PSS_2048_8192_SHA256,
        Algorithm::PS384 => &signature::RSA_PSS_2048_8192_SHA384,
        Algorithm::PS512 => &signature::RSA_PSS_2048_8192_SHA512,
        _ => return Err(Error::new()),
    })
}

fn curve(algorithm: Algorithm) -> Result<&'static dyn VerificationAlgorithm, Error> {
    Ok(match algorithm {
        Algorithm::ES256 => &signature::ECDSA_P256_SHA256_FIXED,
        Algorithm::ES384 => &signature::ECDSA_P384_SHA384_FIXED,
        Algorithm::EdDSA => &signature::ED25519,
        _ => return Err(Error::new()),
    })
}

/// Providers written in Java publish a modulus with a leading zero, which `ring` refuses.
fn unpadded(number: &[u8]) -> &[u8] {
    &number[number.iter().take_while(|byte| **byte == 0).count()..]
}

#[cfg(test)]
mod tests {
    use jsonwebtoken::crypto::verify;
    use jsonwebtoken::jwk::Jwk;

    use super::*;

    /// Algorithm, public key and signature of the text `message`, made with Node.js (OpenSSL).
    fn vectors() -> Vec<(Algorithm, Jwk, String)> {
        let lines = include_str!("../tests/signatures.jsonl").lines();
        lines
            .map(|line| serde_json::from_str(line).unwrap())
            .collect()
    }

    fn is_valid(signature: &str, message: &str, key: &Jwk, algorithm: Algorithm) -> bool {
        install();
        let key = DecodingKey::from_jwk(key).unwrap();
        verify(signature, message.as_bytes(), &key, algorithm).unwrap_or(false)
    }

    #[test]
    fn signature_needs_its_message_key_and_algorithm() {
        let vectors = vectors();
        assert_eq!(vectors.len(), 11);
        for (algorithm, key, signature) in &vectors {
            let is_weak = is_weak(&DecodingKey::from_jwk(key).unwrap());
            assert_eq!(
                is_weak,
                *key == vectors[2].1,
                "the third key has 1,024 bits"
            );
            assert!(!is_valid(signature, "massage", key, *algorithm));
            assert!(!is_valid(signature, "message", key, Algorithm::HS256));
            for (other_algorithm, other_key, _) in &vectors {
                let valid = is_valid(signature, "message", other_key, *algorithm);
                assert_eq!(valid, other_key == key && !is_weak, "{algorithm:?}");
                let valid = is_valid(signature, "message", key, *other_algorithm);
                assert_eq!(
                    valid,
                    other_algorithm == algorithm && !is_weak,
                    "{algorithm:?}"
                );
            }
        }
    }
}
