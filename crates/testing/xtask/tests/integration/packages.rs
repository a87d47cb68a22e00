//! Runs `./release` around a small stand-in program, and reads the packages that it writes.
#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use std::path::Path;
use std::process::Command;

/// Runs a shell command in the repository, and returns its output.
fn shell(dist: &Path, command: &str) -> String {
    let output = Command::new("bash")
        .args(["-euo", "pipefail", "-c", command])
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../.."))
        .env("SKEP_DIST", dist)
        .env("SKEP_XTASK", env!("CARGO_BIN_EXE_xtask"))
        .env("SOURCE_DATE_EPOCH", "1700000000")
        .env_remove("SKEP_PROGRAM_ARM64")
        .output()
        .unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command}\n{errors}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn every_package_has_the_notices_of_what_is_linked() {
    let dist = Path::new(env!("CARGO_TARGET_TMPDIR")).join("packages with a space");
    let release = r#"rm -rf "$SKEP_DIST" && mkdir -p "$SKEP_DIST"
        export SKEP_PROGRAM="$SKEP_DIST/program"
        echo 'int main(void) { return 0; }' | cc -x c -o "$SKEP_PROGRAM" -
        ./release"#;
    shell(&dist, release);
    let run = |command: &str| shell(&dist, &format!("cd \"$SKEP_DIST\"; {command}"));
    let notices_in = |tar| {
        run(&format!(
            "{tar} | tar -xO --wildcards '*/THIRD-PARTY-NOTICES'"
        ))
    };
    run("sha256sum --check SHA256SUMS");
    // A later run with another umask writes the same bytes.
    let again = r#"cp "$SKEP_DIST/SHA256SUMS" "$SKEP_DIST/first" && umask 077
        SKEP_PROGRAM="$SKEP_DIST/program" ./release
        diff "$SKEP_DIST/first" "$SKEP_DIST/SHA256SUMS" >&2"#;
    shell(&dist, again);

    let notices = notices_in("gzip -dc skep-distribution-*.tar.gz");
    let section = |name: &str| {
        let (_, rest) = notices.split_once(&format!("==\n{name} "))?;
        rest.split(&"=".repeat(80)).nth(1)
    };
    for (name, text) in [
        ("tokio", "Tokio Contributors"),
        ("object_store", "--- NOTICE"),
        ("zstd-sys", "For Zstandard software"),
        ("ring", "--- third_party/fiat/LICENSE"),
        ("openraft", "Apache License"),
        ("tonic-prost", "Permission is hereby granted"),
    ] {
        assert!(section(name).unwrap().contains(text), "{name}: {text}");
    }
    assert!(notices.ends_with(include_str!("../../../../api/console/dist/licenses.txt")));
    for name in ["proptest", "protox", "serde_derive", "skep-engine"] {
        assert!(section(name).is_none(), "{name} is listed");
    }

    assert!(notices_in("gzip -dc skep-image-*.tar.gz") == notices);
    // Other distributions cannot build this package.
    if Path::new("/usr/bin/dpkg-shlibdeps").exists() {
        assert!(notices_in("dpkg-deb --fsys-tarfile skep_*.deb") == notices);
        assert!(run("dpkg-deb --field skep_*.deb Depends").contains("libc6 (>= "));
    }

    // Without pip, the wheel cannot be installed.
    if run("python3 -m pip --version || true").starts_with("pip ") {
        let wheel = r"python3 -m pip install --quiet --no-index --target wheel skep_broker-*.whl
            wheel/bin/skep
            cat wheel/*.dist-info/licenses/THIRD-PARTY-NOTICES";
        assert!(run(wheel) == notices);
        let needed = run(r"objdump -T program | grep -oP 'GLIBC_2\.\K\d+' | sort -n | tail -1");
        let minor = needed.trim().parse::<u32>().unwrap().max(17);
        let tag = format!("-py3-none-manylinux_2_{minor}_");
        assert!(run("cat SHA256SUMS").contains(&tag), "{tag}");
    }
}
