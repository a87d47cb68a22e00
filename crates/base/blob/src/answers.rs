//! Translates server responses into those that the client understands.
//!
//! The client decides by the status alone whether to retry, and ignores the content of
//! redirections. S3 uses other means for some errors: the code in the error document is decisive.

use http::{HeaderMap, Method, StatusCode};

use crate::reason::element;

/// The header with the region of a bucket, if the request was sent to another region.
const REGION: &str = "x-amz-bucket-region";

/// Whether the body of a response must be read to know its meaning.
pub(crate) fn is_to_be_read(status: StatusCode) -> bool {
    let redirects = status.is_redirection() && status != StatusCode::NOT_MODIFIED;
    redirects || matches!(status, StatusCode::BAD_REQUEST | StatusCode::CONFLICT)
}

/// The status that makes the client react correctly.
pub(crate) fn meaning(method: &Method, status: StatusCode, document: &str) -> StatusCode {
    let code = element(document, "Code").unwrap_or_default();
    match status {
        // The client retries every 5xx for minutes, but neither of these will change by then.
        StatusCode::NOT_IMPLEMENTED => StatusCode::METHOD_NOT_ALLOWED,
        StatusCode::INSUFFICIENT_STORAGE => StatusCode::BAD_REQUEST,
        // The server has given up on a stalled request.
        StatusCode::BAD_REQUEST if code == "RequestTimeout" => StatusCode::SERVICE_UNAVAILABLE,
        // Of two concurrent writers, the one that receives this must retry. If the object exists,
        // the status of S3 is 412.
        StatusCode::CONFLICT if method == Method::PUT && !is_final(&code) => {
            StatusCode::SERVICE_UNAVAILABLE
        }
        StatusCode::TEMPORARY_REDIRECT => StatusCode::SERVICE_UNAVAILABLE,
        status if status.is_redirection() && status != StatusCode::NOT_MODIFIED => {
            StatusCode::BAD_REQUEST
        }
        status => status,
    }
}

/// Whether a conflict stays: the object exists, or cannot be changed (Azure).
fn is_final(code: &str) -> bool {
    let lasting = ["AlreadyExists", "Immutable", "Archived", "InvalidBlobType"];
    lasting.iter().any(|part| code.contains(part))
}

/// The error document, supplemented with information from the response's headers.
pub(crate) fn completed(status: StatusCode, headers: &HeaderMap, document: String) -> String {
    let mut document = document;
    if status.is_redirection() && element(&document, "Code").is_none() {
        document.push_str("<Code>PermanentRedirect</Code>");
    }
    let region = headers.get(REGION).and_then(|region| region.to_str().ok());
    if let Some(region) = region.filter(|_| element(&document, "Region").is_none()) {
        document.push_str(&format!("<Region>{region}</Region>"));
    }
    document
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn s3_conflicts_and_timeouts_are_retried() {
        let document = |code: &str| format!("<Error><Code>{code}</Code></Error>");
        for (method, status, code, repeated) in [
            (Method::PUT, 409, "ConditionalRequestConflict", true),
            (Method::PUT, 409, "OperationAborted", true),
            (Method::PUT, 409, "", true),
            (Method::PUT, 409, "FileAlreadyExists", false),
            (Method::PUT, 409, "BlobImmutableDueToPolicy", false),
            (Method::PUT, 412, "PreconditionFailed", false),
            (Method::PUT, 400, "RequestTimeout", true),
            (Method::PUT, 400, "InvalidRequest", false),
            (Method::PUT, 507, "XMinioStorageFull", false),
            (Method::POST, 501, "NotImplemented", false),
            (Method::GET, 301, "PermanentRedirect", false),
            (Method::GET, 304, "", false),
        ] {
            let status = StatusCode::from_u16(status).unwrap();
            let meaning = meaning(&method, status, &document(code));
            assert_eq!(meaning.is_server_error(), repeated, "{status} {code}");
        }
    }

    #[test]
    fn the_region_of_a_bucket_is_taken_from_the_head() {
        let mut headers = HeaderMap::new();
        headers.insert(REGION, "eu-north-1".parse().unwrap());
        let document = completed(StatusCode::MOVED_PERMANENTLY, &headers, String::new());
        assert_eq!(element(&document, "Region").unwrap(), "eu-north-1");
        assert_eq!(element(&document, "Code").unwrap(), "PermanentRedirect");
    }
}
