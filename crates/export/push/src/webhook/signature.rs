//! The `v1` signature of Standard Webhooks: HMAC-SHA256 of `id.timestamp.body`.

use crate::ArgumentError;
use base64::Engine as _;
use base64::prelude::{BASE64_STANDARD, BASE64_STANDARD_NO_PAD};
use ring::hmac;
use skep_config::Secret;

use crate::webhook::limits::{SECRET_BYTES, SECRETS_MAX};

pub(crate) struct Signer(Vec<hmac::Key>);

impl Signer {
    pub fn new(secrets: &[Secret]) -> Result<Signer, ArgumentError> {
        let key = |secret: &Secret| {
            let encoded = secret.reveal().strip_prefix("whsec_")?;
            let bytes = BASE64_STANDARD_NO_PAD.decode(encoded.trim_end_matches('='));
            let bytes = bytes.ok().filter(|it| SECRET_BYTES.contains(&it.len()))?;
            Some(hmac::Key::new(hmac::HMAC_SHA256, &bytes))
        };
        let keys: Option<Vec<_>> = secrets.iter().map(key).collect();
        let keys = keys.filter(|keys| (1..=SECRETS_MAX).contains(&keys.len()));
        keys.map(Signer).ok_or_else(|| ArgumentError {
            argument: "secret",
            reason: format!(
                "it must be whsec_ and 24 to 64 random bytes in base64, or up to {SECRETS_MAX} of these with commas. Create one with: echo whsec_$(openssl rand -base64 32)"
            ),
        })
    }

    /// The value of `webhook-signature`, with a signature for each secret.
    pub fn sign(&self, id: &str, seconds: u64, body: &[u8]) -> String {
        let prefix = format!("{id}.{seconds}.");
        let signatures = self.0.iter().map(|key| {
            let mut context = hmac::Context::with_key(key);
            context.update(prefix.as_bytes());
            context.update(body);
            format!("v1,{}", BASE64_STANDARD.encode(context.sign()))
        });
        Vec::from_iter(signatures).join(" ")
    }
}
