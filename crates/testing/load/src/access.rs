//! Brokers that check access, and the credentials of their clients.

use base64::Engine as _;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use clap::ValueEnum;
use rcgen::{KeyPair, PKCS_ED25519, SigningKey};
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tonic::metadata::AsciiMetadataValue;
use tonic::service::Interceptor;
use tonic::{Request, Status};

use crate::broker::Place;
use crate::content::TASK;
use crate::failure::Failure;
use crate::rest::Rest;

const TENANTS: usize = 1_000;
const AUTHORIZATIONS: usize = 10_000;
const ADMINISTRATOR: &str = "administrator";
const WORKER: &str = "worker";
const PASSWORD: &str = "benchmark";
/// Only a name: the keys are in a file.
const ISSUER: &str = "http://127.0.0.1/benchmark";

/// How clients authenticate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Access {
    /// Not at all, and nothing is checked
    Open,
    /// With Basic authentication
    Passwords,
    /// With OIDC tokens
    Tokens,
}

/// What a client sends with every call.
#[derive(Clone, Default)]
pub struct Credentials {
    /// The header's value.
    pub authorization: Option<AsciiMetadataValue>,
    /// Empty for the default tenant.
    pub tenant: &'static str,
}

impl Interceptor for Credentials {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        if let Some(value) = &self.authorization {
            request
                .metadata_mut()
                .insert("authorization", value.clone());
        }
        Ok(request)
    }
}

/// Brokers that are configured to check authorizations and tenants.
pub struct Protected {
    administrator: Rest,
    /// The `authorization` header of the measured client.
    worker: String,
}

impl Protected {
    /// Configures the brokers, unless access is open.
    pub fn configure(access: Access, place: &mut Place) -> Result<Option<Protected>, Failure> {
        let [administrator, worker] = match access {
            Access::Open => return Ok(None),
            Access::Passwords => passwords(place),
            Access::Tokens => tokens(place)?,
        };
        place.set("CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED", "true");
        // The measurement manages its brokers without credentials.
        place.set("MANAGEMENT_SERVER_AUTHENTICATION_MODE", "NONE");
        place.set("ZEEBE_BROKER_CLUSTER_SECRET", "known to all brokers");
        place.set(
            "CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0",
            ADMINISTRATOR,
        );
        let administrator = Rest::new(place.serve_rest()?).authorized(administrator);
        Ok(Some(Protected {
            administrator,
            worker,
        }))
    }

    /// Creates tenants and authorizations. All belong to the measured client, which is the most
    /// expensive case.
    pub async fn populate(self) -> Result<Credentials, Failure> {
        let rest = std::sync::Arc::new(self.administrator);
        let grant = |resource_type: &str, id: &str, permissions: &[&str]| json!({"ownerType": "USER", "ownerId": WORKER, "resourceType": resource_type, "resourceId": id, "permissionTypes": permissions});
        let permissions = [
            "CREATE_PROCESS_INSTANCE",
            "UPDATE_PROCESS_INSTANCE",
            "CANCEL_PROCESS_INSTANCE",
        ];
        let processes = (2..AUTHORIZATIONS).map(|number| format!("process-{number}"));
        let grants = processes
            .chain([TASK.to_owned()])
            .map(|id| grant("PROCESS_DEFINITION", &id, &permissions));
        let mut calls = JoinSet::new();
        for body in grants.chain([grant("RESOURCE", "*", &["CREATE"])]) {
            let rest = rest.clone();
            calls.spawn(async move { rest.call("/authorizations", body.to_string()).await });
        }
        for id in (0..TENANTS).map(|number| format!("tenant-{number}")) {
            let rest = rest.clone();
            calls.spawn(async move {
                rest.call("/tenants", json!({"tenantId": id, "name": id}).to_string())
                    .await?;
                rest.put(&format!("/tenants/{id}/users/{WORKER}")).await
            });
        }
        for result in calls.join_all().await {
            result.map_err(Failure::call("create tenants and authorizations"))?;
        }
        Ok(Credentials {
            authorization: Some(self.worker.parse().expect("Base64 is ASCII")),
            tenant: "tenant-500",
        })
    }
}

fn passwords(place: &mut Place) -> [String; 2] {
    place.set("CAMUNDA_SECURITY_AUTHENTICATION_METHOD", "basic");
    place.set(
        "CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME",
        ADMINISTRATOR,
    );
    place.set("CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD", PASSWORD);
    place.set("CAMUNDA_SECURITY_INITIALIZATION_USERS_1_USERNAME", WORKER);
    place.set("CAMUNDA_SECURITY_INITIALIZATION_USERS_1_PASSWORD", PASSWORD);
    let encoded = |user| BASE64_STANDARD.encode(format!("{user}:{PASSWORD}"));
    [ADMINISTRATOR, WORKER].map(|user| format!("Basic {}", encoded(user)))
}

fn tokens(place: &mut Place) -> Result<[String; 2], Failure> {
    let failed = |error| Failure::Program(format!("sign a token: {error}"));
    let key = KeyPair::generate_for(&PKCS_ED25519).map_err(failed)?;
    let public = BASE64_URL_SAFE_NO_PAD.encode(key.public_key_raw());
    let keys = json!({"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "1", "x": public}]});
    let file = place.file("keys.json");
    std::fs::write(&file, keys.to_string())
        .map_err(|error| Failure::io("write the keys", error))?;
    place.set("CAMUNDA_SECURITY_AUTHENTICATION_METHOD", "oidc");
    place.set("CAMUNDA_SECURITY_AUTHENTICATION_OIDC_ISSUERURI", ISSUER);
    place.set("CAMUNDA_SECURITY_AUTHENTICATION_OIDC_AUDIENCES", "skep");
    place.set(
        "CAMUNDA_SECURITY_AUTHENTICATION_OIDC_JWKSETURI",
        &file.to_string_lossy(),
    );
    let part = |value: Value| BASE64_URL_SAFE_NO_PAD.encode(value.to_string());
    let token = |user| {
        // The padding gives it the usual size of a token, about a kilobyte.
        let claims = json!({"iss": ISSUER, "aud": "skep", "sub": user, "exp": u32::MAX, "padding": "x".repeat(600)});
        let signed = [json!({"alg": "EdDSA", "kid": "1"}), claims]
            .map(part)
            .join(".");
        let signature = key.sign(signed.as_bytes()).map_err(failed)?;
        Ok::<_, Failure>(format!(
            "Bearer {signed}.{}",
            BASE64_URL_SAFE_NO_PAD.encode(signature)
        ))
    };
    Ok([token(ADMINISTRATOR)?, token(WORKER)?])
}
