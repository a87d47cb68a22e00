//! The hashes of S3's signatures. A signature covers the whole body, which takes milliseconds for a
//! chunk. The client's own hashes would not give way to commands meanwhile.

use object_store::client::{
    CryptoProvider, DigestAlgorithm, DigestContext, HmacContext, Signer, SigningAlgorithm,
};
use object_store::{Error, Result};
use ring::{digest, hmac};
use skep_governor::{PIECE_BYTES, pieces, step_aside};

/// SHA-256 that gives way to commands, and HMAC with it.
#[derive(Debug)]
pub(crate) struct PacedHashes;

impl CryptoProvider for PacedHashes {
    fn digest(&self, algorithm: DigestAlgorithm) -> Result<Box<dyn DigestContext>> {
        require_sha256(&algorithm)?;
        Ok(Box::new(Hash {
            context: digest::Context::new(&digest::SHA256),
            result: None,
        }))
    }

    fn hmac(&self, algorithm: DigestAlgorithm, secret: &[u8]) -> Result<Box<dyn HmacContext>> {
        require_sha256(&algorithm)?;
        Ok(Box::new(Hmac {
            context: hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, secret)),
            result: None,
        }))
    }

    fn sign(&self, algorithm: SigningAlgorithm, _: &[u8]) -> Result<Box<dyn Signer>> {
        Err(not_for_s3(&algorithm))
    }
}

fn require_sha256(algorithm: &DigestAlgorithm) -> Result<()> {
    match algorithm {
        DigestAlgorithm::Sha256 => Ok(()),
        other => Err(not_for_s3(other)),
    }
}

fn not_for_s3(algorithm: &dyn std::fmt::Debug) -> Error {
    let source = format!("signatures for S3 do not use {algorithm:?}").into();
    Error::NotSupported { source }
}

struct Hash {
    context: digest::Context,
    result: Option<digest::Digest>,
}

impl DigestContext for Hash {
    fn update(&mut self, data: &[u8]) {
        match data.len() > PIECE_BYTES {
            true => step_aside(|| pieces(data).for_each(|piece| self.context.update(piece))),
            // Every request has its headers hashed, which is not worth a thread.
            false => self.context.update(data),
        }
    }

    fn finish(&mut self) -> Result<&[u8]> {
        let result: &digest::Digest = self.result.insert(self.context.clone().finish());
        Ok(result.as_ref())
    }
}

struct Hmac {
    context: hmac::Context,
    result: Option<hmac::Tag>,
}

impl HmacContext for Hmac {
    fn update(&mut self, data: &[u8]) {
        self.context.update(data);
    }

    fn finish(&mut self) -> Result<&[u8]> {
        let result: &hmac::Tag = self.result.insert(self.context.clone().sign());
        Ok(result.as_ref())
    }
}
