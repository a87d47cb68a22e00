//! Errors about PEM files.

use skep_tls::testkit::Authority;
use skep_tls::{ClientIdentity, Connector, Protocol};

#[test]
fn error_does_not_quote_a_key_without_line_breaks() {
    let directory = tempfile::tempdir().unwrap();
    let authority = Authority::new("clients");
    let files = authority.sign(directory.path(), "client");
    let key = std::fs::read_to_string(&files.key).unwrap();
    std::fs::write(&files.key, key.replace('\n', " ")).unwrap();
    let identity = ClientIdentity {
        authorities: Some(authority.file(directory.path(), "authority")),
        own: Some((files.certificate, files.key)),
    };
    let error = Connector::of_client(&identity, Protocol::Http1).err();
    let text = error.unwrap().to_string();
    assert!(text.contains("client.key: it is malformed. It"), "{text}");
}
