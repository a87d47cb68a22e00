//! Keeps the logger names of earlier releases working for modules that have moved.

/// Earlier and present prefixes of log targets.
const MOVED: &[(&str, &str)] = &[
    // Most modules have kept their names in another crate.
    ("skep_broker", "skep_admin"),
    ("skep_broker", "skep_backup_service"),
    ("skep_broker", "skep_cluster"),
    ("skep_broker", "skep_consumers"),
    ("skep_broker", "skep_data_dir"),
    ("skep_broker", "skep_recovery"),
    ("skep_broker", "skep_system"),
    ("skep_broker::backup_parts", "skep_cluster::backups::parts"),
    ("skep_broker::blob", "skep_backup_service::store"),
    (
        "skep_broker::cluster::local_partitions",
        "skep_cluster::local_partitions",
    ),
    (
        "skep_broker::cluster::peer_identity",
        "skep_cluster::record::handshake",
    ),
    ("skep_broker::cluster::peers", "skep_cluster::peers"),
    ("skep_broker::cluster::requests", "skep_cluster::requests"),
    ("skep_broker::cluster::roll_call", "skep_cluster::roll_call"),
    ("skep_broker::cluster::router", "skep_cluster::router"),
    ("skep_broker::cluster::topology", "skep_cluster::topology"),
    ("skep_broker::data_dir", "skep_data_dir"),
    ("skep_broker::data_dir::disk", "skep_broker::disk"),
    ("skep_broker::journal", "skep_backup_service::archive"),
    ("skep_broker::keeper", "skep_backup_service::scheduler"),
    ("skep_broker::local", "skep_cluster::local_partitions"),
    ("skep_broker::nodes", "skep_cluster::peers"),
    ("skep_broker::transfer", "skep_cluster::catch_up"),
    ("skep_cluster::disk", "skep_broker::disk"),
    (
        "skep_cluster::global_listeners",
        "skep_broker::global_listeners",
    ),
    ("skep_cluster::monitor", "skep_broker::monitor"),
    ("skep_cluster::protection", "skep_broker::protection"),
    ("skep_cluster::scaling", "skep_broker::scaling"),
    ("skep_cluster::standby", "skep_broker::standby"),
    ("skep_gateway::rest", "skep_rest"),
];

/// Adds directives for the present names. A directive that itself uses a present name comes later,
/// and so takes precedence.
pub fn expand(directives: &str) -> String {
    let mut parsed: Vec<(&str, &str)> = directives
        .split(',')
        .map(str::trim)
        .map(|one| one.split_at(one.find(['[', '=']).unwrap_or(one.len())))
        .collect();
    // If two names lead to the same module, the narrower one decides.
    parsed.sort_by_key(|(target, _)| target.len());
    let mut expanded = Vec::new();
    for (target, rest) in parsed {
        expanded.extend(present_names(target).into_iter().map(|name| name + rest));
    }
    expanded.push(directives.to_owned());
    expanded.join(",")
}

/// The present names of the modules that `target` used to cover and no longer does.
fn present_names(target: &str) -> Vec<String> {
    let mut names: Vec<String> = Vec::new();
    for (earlier, present) in MOVED {
        let name = match target.strip_prefix(earlier) {
            Some(rest) => format!("{present}{rest}"),
            None if earlier.starts_with(target) => (*present).to_owned(),
            None => continue,
        };
        // A redundant narrow directive would override one that the user gives for the whole crate.
        if !name.starts_with(target) && !names.iter().any(|wider| name.starts_with(wider)) {
            names.push(name);
        }
    }
    names
}
