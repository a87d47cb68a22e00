//! Spring's own keys, which select files and profiles, by their relaxed names.

use crate::names::squashed;

pub const ACTIVE: &str = "spring.profiles.active";
pub const INCLUDE: &str = "spring.profiles.include";
pub const DEFAULT: &str = "spring.profiles.default";
pub const GROUP: &str = "spring.profiles.group";
pub const IMPORT: &str = "spring.config.import";
pub const PLATFORM: &str = "spring.main.cloudplatform";
pub const NAME: &str = "spring.config.name";
pub const LOCATION: &str = "spring.config.location";
pub const ADDITIONAL_LOCATION: &str = "spring.config.additionallocation";
pub const ON_NOT_FOUND: &str = "spring.config.onnotfound";
pub const JSON: &str = "spring.application.json";

/// Whether a key or variable is one of these.
pub fn is_read(name: &str) -> bool {
    let keys = [NAME, LOCATION, ADDITIONAL_LOCATION, ON_NOT_FOUND, JSON];
    is_read_in_files(name) || keys.map(squashed).contains(&squashed(name))
}

/// Whether it is one that a file can set.
pub fn is_read_in_files(name: &str) -> bool {
    let (id, keys) = (squashed(name), [ACTIVE, INCLUDE, DEFAULT, IMPORT, PLATFORM]);
    id.starts_with(&squashed(GROUP)) || keys.map(squashed).contains(&id)
}
