//! The committed code of the gRPC messages is what their definitions generate.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::fs;
use std::path::Path;

#[test]
fn generated_code_matches_the_definitions() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../api/gateway/proto");
    let fresh = tempfile::tempdir().unwrap();
    tonic_prost_build::configure()
        .build_server(false)
        .client_mod_attribute(".", "#[cfg(feature = \"client\")]")
        .out_dir(fresh.path())
        .compile_fds(protox::compile(["gateway.proto", "health.proto"], [&folder]).unwrap())
        .unwrap();
    for name in ["gateway_protocol.rs", "grpc.health.v1.rs"] {
        let expected = fs::read(fresh.path().join(name)).unwrap();
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            fs::write(folder.join(name), &expected).unwrap();
        }
        assert!(
            fs::read(folder.join(name)).unwrap() == expected,
            "{name} is outdated: run this test with UPDATE_GOLDEN=1"
        );
    }
}
