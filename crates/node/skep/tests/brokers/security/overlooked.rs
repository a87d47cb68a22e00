//! Protective settings are read from all of Spring's sources, or stop the start.

use crate::common::Place;

/// Reads the configuration as a broker does, but exits either way.
const READ: [&str; 2] = ["backup", "check-store"];

#[test]
fn protection_in_any_of_springs_files_is_read() {
    let prod = ("SPRING_PROFILES_ACTIVE", "prod");
    for (file, (variable, value)) in [
        ("application.yaml", prod),
        ("application.properties", prod),
        ("config/application.yml", prod),
        ("config/mounted/application.yaml", prod),
        ("config/application-prod.properties", prod),
        ("config/application-broker.yaml", prod),
        (
            "config/application-safe.yaml",
            ("SPRING_PROFILES_GROUP_BROKER", "safe"),
        ),
        ("own.yaml", ("SPRING_CONFIG_LOCATION", "own.yaml")),
        (
            "own.yaml",
            ("SPRING_CONFIG_IMPORT", "optional:file:./own.yaml"),
        ),
    ] {
        let mut place = Place::new(1);
        place.set(variable, value);
        let root = place.directory.path();
        let distributed = skep_config::properties::application_yaml();
        std::fs::create_dir_all(root.join("config/mounted")).unwrap();
        std::fs::write(root.join("config/application.yaml"), distributed).unwrap();
        std::fs::write(root.join(file), "logging.level.root: info").unwrap();
        place.skep(&READ);
        std::fs::write(
            root.join(file),
            "camunda.security.authentication.method: oidc",
        )
        .unwrap();
        let (code, text) = place.fails(&READ);
        assert!(code == 2 && text.contains("issuerUri"), "{file}: {text}");
    }
}

#[test]
fn protection_in_a_configuration_tree_is_read() {
    for (import, file) in [
        ("configtree:tree/", "camunda.security.authentication.method"),
        (
            "optional:configtree:tree/*/",
            "one/camunda/security/authentication/method",
        ),
    ] {
        let mut place = Place::new(1);
        place.set("SPRING_CONFIG_IMPORT", import);
        let path = place.directory.path().join("tree").join(file);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        place.skep(&READ);
        std::fs::write(path, "oidc\n").unwrap();
        let (code, text) = place.fails(&READ);
        assert!(code == 2 && text.contains("issuerUri"), "{file}: {text}");
    }
}

#[test]
fn protection_in_a_replaced_file_is_refused() {
    let mut place = Place::new(1);
    place.set("SPRING_CONFIG_LOCATION", "optional:other/");
    let (root, file) = (place.directory.path(), "config/application.yaml");
    std::fs::create_dir(root.join("config")).unwrap();
    std::fs::write(
        root.join(file),
        "camunda.security.authentication.method: basic",
    )
    .unwrap();
    let (code, text) = place.fails(&READ);
    assert!(code == 2 && text.contains(file), "{text}");
}

#[test]
fn empty_or_half_given_protection_is_refused() {
    for (variable, value, named) in [
        (
            "ZEEBE_BROKER_DATA_BACKUP_ENCRYPTION_KEY",
            "",
            "encryption.key",
        ),
        (
            "CAMUNDA_SECURITY_AUTHENTICATION_METHOD",
            " ",
            "authentication.method",
        ),
        (
            "MANAGEMENT_SERVER_AUTHENTICATION_MODE",
            "",
            "authentication.mode",
        ),
        (
            "MANAGEMENT_AUTHENTICATION_MODE",
            "BASIC",
            "management.server.authentication.mode",
        ),
        (
            "ZEEBE_BROKER_DATA_BACKUP_S3_OBJECTLOCKMODE",
            "COMPLIANCE",
            "objectLockDays",
        ),
    ] {
        let mut place = Place::new(1);
        place.set(variable, value);
        let (code, text) = place.fails(&READ);
        assert!(code == 2 && text.contains(named), "{variable}: {text}");
    }
}
