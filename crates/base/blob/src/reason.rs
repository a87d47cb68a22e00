//! Interprets the errors of cloud stores, and selects what a message may contain.

use object_store::client::{HttpError, HttpErrorKind};
use quick_xml::escape::unescape;

use crate::BlobErrorKind;
use skep_http_client::{ProxyError, refused_certificate};

use crate::connect::NotInBundle;
use crate::credentials::NoCredentials;
use crate::provider::{Provider, is_full, wants_bucket_in_host};

/// Characters of a server's words in a message.
const SHOWN_MAX: usize = 200;

/// The parts of a response that a message may contain: the status and some elements of the error
/// document.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Answer {
    provider: Provider,
    code: Option<String>,
    message: Option<String>,
    /// The bucket's region, if the request was sent to another one.
    region: Option<String>,
    status: Option<u16>,
    connection: bool,
    /// There was no response to the last attempt.
    silence: bool,
    /// Why TLS rejects the certificate.
    certificate: Option<String>,
    /// The setting that decides which authorities are trusted.
    trust: &'static str,
    /// The problem with the proxy.
    proxy: Option<String>,
    /// Whether no credentials could be had, so that the store was not asked.
    no_credentials: bool,
    /// The innermost error of the client, if it quotes neither a URL nor a response.
    cause: Option<String>,
}

impl Answer {
    pub(crate) fn of(provider: Provider, e: &object_store::Error) -> Self {
        let mut text = e.to_string();
        let mut source = std::error::Error::source(e);
        let (mut connection, mut silence) = (false, false);
        let (mut certificate, mut proxy, mut no_credentials) = (None, None, false);
        let (mut cause, mut trust) = (None, "SSL_CERT_FILE");
        while let Some(inner) = source {
            cause = Some(inner.to_string()).filter(|it| {
                it.len() <= SHOWN_MAX
                    && it
                        .chars()
                        .all(|c| c.is_ascii_alphanumeric() || " -_.,:`".contains(c))
            });
            certificate = certificate.or_else(|| refused_certificate(inner));
            if let Some(refusal) = inner.downcast_ref::<NotInBundle>() {
                trust = refusal.setting;
            }
            proxy = proxy.or_else(|| inner.downcast_ref().map(ProxyError::to_string));
            if let Some(http) = inner.downcast_ref::<HttpError>() {
                connection = true;
                silence |= http.kind() == HttpErrorKind::Timeout;
            }
            no_credentials |= inner.is::<NoCredentials>();
            text.push_str(&inner.to_string());
            source = inner.source();
        }
        Self {
            provider,
            code: element(&text, "Code").or_else(|| code_of_deletion(&text)),
            // Google says in `Details` which permission is missing.
            message: element(&text, "Details")
                .or_else(|| element(&text, "Message"))
                .or_else(|| reason_of_deletion(&text)),
            region: region(&text),
            status: status(e),
            connection,
            silence,
            certificate,
            trust,
            proxy,
            no_credentials,
            cause,
        }
    }

    pub(crate) fn kind(&self, e: &object_store::Error) -> BlobErrorKind {
        use object_store::Error as E;
        let code = self.code.as_deref().unwrap_or_default();
        match e {
            // Retrying does not make the certificate trusted.
            _ if self.certificate.is_some() => BlobErrorKind::Other,
            // Who gives the credentials may answer later.
            _ if self.no_credentials && (self.connection || is_server_error(e)) => {
                BlobErrorKind::Unreachable
            }
            // STS could not reach the identity provider, and says so with status 400.
            _ if code == "IDPCommunicationError" => BlobErrorKind::Unreachable,
            _ if self.no_credentials => BlobErrorKind::Unauthorized,
            _ if self.is_locked() => BlobErrorKind::Locked,
            // The status is 403, as for a wrong key, or 409.
            _ if ["InvalidObjectState", "BlobArchived"].contains(&code) => BlobErrorKind::Archived,
            _ if is_full(code) => BlobErrorKind::Full,
            // Some servers use status 403 for these, although they have nothing to do with the
            // credentials.
            _ if is_of_request(code) => BlobErrorKind::Other,
            _ if code == "NotImplemented" => BlobErrorKind::NotSupported,
            E::NotSupported { .. } | E::NotImplemented { .. } => BlobErrorKind::NotSupported,
            E::NotFound { .. } => BlobErrorKind::NotFound,
            E::AlreadyExists { .. } => BlobErrorKind::AlreadyExists,
            E::Precondition { .. } | E::NotModified { .. } => BlobErrorKind::Changed,
            E::PermissionDenied { .. } | E::Unauthenticated { .. } => BlobErrorKind::Unauthorized,
            // A rejected listing becomes a generic error; only the code or status identifies it.
            _ if is_refusal(code) || matches!(self.status, Some(401 | 403)) => {
                BlobErrorKind::Unauthorized
            }
            // See `answers`: a 501 is converted to this status.
            _ if self.status == Some(405) => BlobErrorKind::NotSupported,
            _ if self.silence => BlobErrorKind::Timeout,
            _ if self.connection || is_server_error(e) => BlobErrorKind::Unreachable,
            _ => BlobErrorKind::Other,
        }
    }

    /// Whether a retention forbids the change. S3 has no code of its own for that.
    fn is_locked(&self) -> bool {
        let code = self.code.as_deref().unwrap_or_default();
        let message = self.message.as_deref().unwrap_or_default();
        let message = message.to_ascii_lowercase();
        // A request or bucket that lacks something for Object Lock will not succeed later.
        if message.contains("is missing") || message.contains("is required") {
            return false;
        }
        let by_code = ["Immutable", "RetentionPolicy", "ObjectUnderActiveHold"];
        by_code.iter().any(|part| code.contains(part))
            || [
                "object lock",
                "object is locked",
                "retention policy",
                "immutable",
            ]
            .iter()
            .any(|words| message.contains(words))
    }

    /// Whether the error will persist until the configuration is changed.
    pub(crate) fn blames_configuration(&self) -> bool {
        let code = self.code.as_deref().unwrap_or_default();
        let unknown = [
            "NoSuchBucket",
            "ContainerNotFound",
            "InvalidAccessKeyId",
            "SignatureDoesNotMatch",
            "AuthenticationFailed",
            "PermanentRedirect",
        ];
        self.certificate.is_some() || unknown.contains(&code)
    }

    fn advice(&self) -> String {
        let code = self.code.as_deref().unwrap_or_default();
        match &self.region {
            Some(region) => {
                format!("the bucket is in the region '{region}'; set s3.region to it")
            }
            None => self.provider.advice(code).to_owned(),
        }
    }

    pub(crate) fn text(&self) -> String {
        if let Some(certificate) = &self.certificate {
            let (key, trust) = (self.provider.endpoint_key(), self.trust);
            return format!(
                "its certificate is not accepted: {certificate}; set {trust} to a file with the certificate of the store or of the authority that issued it, or correct {key}"
            );
        }
        if let Some(proxy) = &self.proxy {
            return proxy.clone();
        }
        let said = match (&self.code, &self.message) {
            (Some(code), Some(message)) => format!("{code}: {message}"),
            (Some(code), None) => code.clone(),
            _ if self.silence => self.provider.slow().to_owned(),
            _ if self.connection => "the connection failed or was lost".to_owned(),
            _ => match self.status {
                Some(status) => format!("HTTP status {status}"),
                None => match &self.cause {
                    Some(cause) => format!("its answer was not understood ({cause})"),
                    None => "its answer was not understood".to_owned(),
                },
            },
        };
        let advice = match self.no_credentials {
            true => self.provider.missing_credentials().to_owned(),
            false => self.advice(),
        };
        match (said.is_empty(), advice.is_empty()) {
            (_, true) => said,
            (true, false) => advice,
            (false, false) => format!("{said}: {advice}"),
        }
    }
}

/// Whether a code concerns the request and not the client's identity, whatever its status is.
fn is_of_request(code: &str) -> bool {
    ["NoSuchBucket", "ContainerNotFound"].contains(&code) || wants_bucket_in_host(code)
}

/// Whether a code stands for missing or insufficient credentials.
fn is_refusal(code: &str) -> bool {
    let refusals = [
        "AccessDenied",
        "InvalidAccessKeyId",
        "SignatureDoesNotMatch",
        // S3 answers these with status 400.
        "ExpiredToken",
        "InvalidToken",
        "TokenRefreshRequired",
        "AuthenticationFailed",
        "AuthenticationRequired",
        "AuthorizationFailure",
        "AuthorizationPermissionMismatch",
        // Azure has only the status for one object of several.
        "401",
        "403",
    ];
    refusals.contains(&code)
}

/// What the server said of one object of a deletion request that was not deleted.
fn reason_of_deletion(text: &str) -> Option<String> {
    let (before, _) = text.split_once(" (code: ")?;
    let (_, reason) = before.rsplit_once(": ")?;
    let reason = reason.chars().filter(|c| !c.is_control());
    Some(reason.take(SHOWN_MAX).collect())
}

/// The code for one object of a deletion request that was not deleted; the client has its own
/// format for it.
fn code_of_deletion(text: &str) -> Option<String> {
    let (_, rest) = text.split_once("(code: ")?;
    let (code, _) = rest.split_once(')')?;
    let known = code.len() <= 100 && code.bytes().all(|byte| byte.is_ascii_alphanumeric());
    known.then(|| code.to_owned())
}

/// The region in the response or, if missing, in the bucket's endpoint.
fn region(text: &str) -> Option<String> {
    element(text, "Region").or_else(|| {
        let endpoint = element(text, "Endpoint")?;
        let (_, rest) = endpoint.rsplit_once("s3")?;
        let region = rest.strip_suffix(".amazonaws.com")?.get(1..)?;
        (!region.is_empty()).then(|| region.to_owned())
    })
}

/// The status in the text of an error; the client provides no other access to it.
pub(crate) fn status(e: &object_store::Error) -> Option<u16> {
    let text = e.to_string();
    text.split("status code: ").nth(1)?.get(..3)?.parse().ok()
}

/// After its retries, the client reports a 5xx as a generic error.
fn is_server_error(e: &object_store::Error) -> bool {
    let text = e.to_string();
    status(e).is_some_and(|status| status >= 500 || status == 429)
        || text.contains("<Code>InternalError</Code>")
        || text.contains("<Code>SlowDown</Code>")
}

/// The text of the first element with this name, shortened; these elements have no children.
pub(crate) fn element(text: &str, name: &str) -> Option<String> {
    let (_, rest) = text.split_once(&format!("<{name}>"))?;
    let (content, _) = rest.split_once("</")?;
    // Not every server escapes what it should.
    let content = unescape(content).unwrap_or(content.into());
    Some(
        content
            .chars()
            .filter(|c| !c.is_control())
            .take(SHOWN_MAX)
            .collect(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn generic(text: &str) -> object_store::Error {
        object_store::Error::Generic {
            store: "S3",
            source: text.to_owned().into(),
        }
    }

    #[test]
    fn error_shows_only_code_and_message_of_the_answer() {
        let e = generic(
            "<Error><Code>SignatureDoesNotMatch</Code><Message>Not yours.</Message><AWSAccessKeyId>AKIA</AWSAccessKeyId>\
             <StringToSign>secret</StringToSign></Error>",
        );
        assert_eq!(
            Answer::of(Provider::S3, &e).text(),
            "SignatureDoesNotMatch: Not yours."
        );
    }

    #[test]
    fn escaped_characters_are_shown_as_such_and_control_nothing() {
        for (sent, shown) in [
            ("not &#34;a&#34; or &apos;b&apos;", "not \"a\" or 'b'"),
            ("&lt;/b&gt; &amp;amp;", "</b> &amp;"),
            ("a&#x1b;[2J&#10;b", "a[2Jb"),
            ("this & that", "this & that"),
        ] {
            let text = format!("<Error><Message>{sent}</Message></Error>");
            assert_eq!(element(&text, "Message").as_deref(), Some(shown));
        }
    }

    #[test]
    fn a_refused_listing_is_unauthorized() {
        for code in [
            "AccessDenied",
            "InvalidAccessKeyId",
            "SignatureDoesNotMatch",
            "ExpiredToken",
        ] {
            let e = generic(&format!("<Error><Code>{code}</Code></Error>"));
            assert_eq!(
                Answer::of(Provider::S3, &e).kind(&e),
                BlobErrorKind::Unauthorized,
                "{code}"
            );
        }
    }

    #[test]
    fn server_errors_are_transient_and_a_missing_bucket_is_not() {
        let kind = |text| {
            let e = generic(text);
            Answer::of(Provider::S3, &e).kind(&e)
        };
        assert_eq!(
            kind("Server returned non-2xx status code: 503: "),
            BlobErrorKind::Unreachable
        );
        assert_eq!(kind("<Code>SlowDown</Code>"), BlobErrorKind::Unreachable);
        assert_eq!(
            kind("status code: 404: <Code>NoSuchBucket</Code>"),
            BlobErrorKind::Other
        );
        assert_eq!(
            kind("status code: 501: <Code>NotImplemented</Code>"),
            BlobErrorKind::NotSupported
        );
        assert_eq!(kind("something else"), BlobErrorKind::Other);
    }

    #[test]
    fn error_without_a_document_shows_its_http_status() {
        let e = generic("Server returned non-2xx status code: 500 Internal Server Error: ");
        assert_eq!(Answer::of(Provider::S3, &e).text(), "HTTP status 500");
    }

    #[test]
    fn untrusted_certificate_is_not_retried() {
        let why = rustls::Error::InvalidCertificate(rustls::CertificateError::UnknownIssuer);
        let io = std::io::Error::other(why);
        let e = object_store::Error::Generic {
            store: "S3",
            source: Box::new(HttpError::new(HttpErrorKind::Connect, io)),
        };
        let answer = Answer::of(Provider::S3, &e);
        assert_eq!(answer.kind(&e), BlobErrorKind::Other);
        assert!(answer.text().contains("SSL_CERT_FILE"), "{answer:?}");
    }

    #[test]
    fn refusals_not_caused_by_credentials_give_specific_advice() {
        let denied = |code: &str| object_store::Error::PermissionDenied {
            path: "a".to_owned(),
            source: format!("status code: 403: <Code>{code}</Code>").into(),
        };
        for (code, kind, advice) in [
            ("QuotaExceeded", BlobErrorKind::Full, "delete backups"),
            ("XMinioStorageFull", BlobErrorKind::Full, "delete backups"),
            (
                "SecondLevelDomainForbidden",
                BlobErrorKind::Other,
                "forcePathStyleAccess",
            ),
        ] {
            let e = denied(code);
            let answer = Answer::of(Provider::S3, &e);
            assert_eq!(answer.kind(&e), kind, "{code}");
            assert!(answer.text().contains(advice), "{answer:?}");
        }
        let elsewhere =
            "<Code>PermanentRedirect</Code><Endpoint>b.s3.eu-north-1.amazonaws.com</Endpoint>";
        for document in [
            elsewhere,
            "<Code>AuthorizationHeaderMalformed</Code><Region>eu-north-1</Region>",
        ] {
            let text = Answer::of(Provider::S3, &generic(document)).text();
            assert!(
                text.contains("set s3.region") && text.contains("'eu-north-1'"),
                "{text}"
            );
        }
    }

    #[test]
    fn a_bucket_without_object_lock_is_not_reported_as_locked() {
        let e = generic(
            "<Code>InvalidRequest</Code><Message>Bucket is missing Object Lock Configuration</Message>",
        );
        assert_eq!(Answer::of(Provider::S3, &e).kind(&e), BlobErrorKind::Other);
    }

    #[test]
    fn a_lock_is_told_from_missing_permissions() {
        for text in [
            "<Code>AccessDenied</Code><Message>Access Denied because object protected by object lock.</Message>",
            "DeleteObjects request failed for key a/b: Access Denied because object protected by object lock. (code: AccessDenied)",
            "<Code>RetentionPolicyNotMet</Code><Message>Too early.</Message>",
            "<Code>BlobImmutableDueToPolicy</Code>",
        ] {
            let e = generic(text);
            assert_eq!(
                Answer::of(Provider::S3, &e).kind(&e),
                BlobErrorKind::Locked,
                "{text}"
            );
        }
    }

    #[test]
    fn who_gives_no_credentials_is_not_the_store() {
        let refused = |status| {
            let refused = generic(&format!(
                "status code: {status}: <Code>invalid_grant</Code>"
            ));
            object_store::Error::Generic {
                store: "credentials",
                source: Box::new(NoCredentials(refused)),
            }
        };
        for (provider, advice) in [
            (Provider::S3, "s3.accessKey"),
            (Provider::Gcs, "GOOGLE_APPLICATION_CREDENTIALS"),
            (Provider::Azure, "azure.accountKey"),
        ] {
            let e = refused(400);
            let answer = Answer::of(provider, &e);
            assert_eq!(answer.kind(&e), BlobErrorKind::Unauthorized);
            assert!(answer.text().contains(advice), "{answer:?}");
        }
    }

    #[test]
    fn an_unreachable_identity_provider_is_no_refusal() {
        let source = generic("status code: 400: <Code>IDPCommunicationError</Code>");
        let e = object_store::Error::Generic {
            store: "credentials",
            source: Box::new(NoCredentials(source)),
        };
        assert_eq!(
            Answer::of(Provider::S3, &e).kind(&e),
            BlobErrorKind::Unreachable
        );
    }

    #[test]
    fn error_code_of_a_failed_bulk_deletion_is_recognised() {
        let e =
            generic("DeleteObjects request failed for key a/b: Access Denied (code: AccessDenied)");
        assert_eq!(
            Answer::of(Provider::S3, &e).kind(&e),
            BlobErrorKind::Unauthorized
        );
    }
}
