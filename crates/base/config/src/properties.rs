//! All keys with their defaults and meanings. `config/application.yaml` is generated from this
//! list.

mod backup_stores;
mod backups;
mod http;
mod load;
mod processes;
mod security;
mod yaml;

pub use yaml::application_yaml;

/// A configuration key.
#[derive(Clone, Copy, Debug)]
pub struct Property {
    /// Name of the key; as in Zeebe, if Zeebe has it.
    pub key: &'static str,
    /// Default as text; empty if there is none.
    pub default: &'static str,
    /// Description for users.
    pub meaning: &'static str,
    /// Whether its value must never be shown.
    pub secret: bool,
    /// Whether it is a list whose elements can be set one by one.
    pub list: bool,
    /// Further environment variables for the key.
    pub other_variables: &'static [&'static str],
}

const fn key(key: &'static str, default: &'static str, meaning: &'static str) -> Property {
    Property {
        key,
        default,
        meaning,
        secret: false,
        list: false,
        other_variables: &[],
    }
}

const fn secret(key: &'static str, meaning: &'static str) -> Property {
    Property {
        key,
        default: "",
        meaning,
        secret: true,
        list: false,
        other_variables: &[],
    }
}

const fn also(property: Property, other_variables: &'static [&'static str]) -> Property {
    Property {
        other_variables,
        ..property
    }
}

const fn list(property: Property) -> Property {
    Property {
        list: true,
        ..property
    }
}

/// All keys, in the order of the file.
pub const PROPERTIES: &[Property] = &joined::<{ count(PARTS) }>(PARTS);

const PARTS: &[&[Property]] = &[
    BEFORE_BACKUPS,
    backup_stores::PROPERTIES,
    backups::PROPERTIES,
    load::PROPERTIES,
    AFTER_BACKUPS,
    http::PROPERTIES,
    security::PROPERTIES,
    processes::PROPERTIES,
];

const fn count(parts: &[&[Property]]) -> usize {
    let (mut count, mut part) = (0, 0);
    while part < parts.len() {
        count += parts[part].len();
        part += 1;
    }
    count
}

const fn joined<const N: usize>(parts: &[&[Property]]) -> [Property; N] {
    let mut all = [parts[0][0]; N];
    let (mut at, mut part) = (0, 0);
    while part < parts.len() {
        let mut of_part = 0;
        while of_part < parts[part].len() {
            all[at] = parts[part][of_part];
            at += 1;
            of_part += 1;
        }
        part += 1;
    }
    all
}

const BEFORE_BACKUPS: &[Property] = &[
    key(
        "zeebe.broker.cluster.nodeId",
        "0",
        "Number of this broker, from 0; each has its own. Of a name such as skep-2, which pods of Kubernetes have, the number at its end counts. From clusterSize on, the broker waits until it is added.",
    ),
    key(
        "zeebe.broker.cluster.clusterSize",
        "1",
        "Number of brokers of a new or restored cluster; the same on all of them. Later, 'skep cluster scale' changes it.",
    ),
    key(
        "zeebe.broker.cluster.partitionsCount",
        "1",
        "Number of partitions, 1 to 128, of a new or restored cluster; the same on all brokers. It can grow later.",
    ),
    key(
        "zeebe.broker.cluster.replicationFactor",
        "1",
        "Replicas of each partition, each on another broker; 3 outlive the loss of any one broker. The same on all brokers.",
    ),
    key(
        "zeebe.broker.cluster.heartbeatInterval",
        "150ms",
        "Interval between heartbeats of a partition's leader, 10ms to 10s (Zeebe's default is 250ms). The same on all brokers.",
    ),
    key(
        "zeebe.broker.cluster.autoRebalance",
        "true",
        "Whether leaderships return to their preferred brokers, and are spread evenly while one is away.",
    ),
    key(
        "zeebe.broker.cluster.electionTimeout",
        "1s",
        "How long a leader may be silent before another broker starts an election; others wait up to twice as long. At least 5 heartbeats, at most 5m (Zeebe's default is 2500ms). Choose several times the time in which brokers answer each other. The same on all brokers.",
    ),
    key(
        "zeebe.broker.cluster.maxFeatureLevel",
        "",
        "Highest feature level that the cluster may rise to, at least 5. Set it to the current level before an upgrade to keep a rollback possible. By default the level rises when all brokers are upgraded. docs/guides/upgrade.md explains it.",
    ),
    key(
        "zeebe.broker.cluster.zone",
        "",
        "This broker's failure domain, such as an availability zone. A change of the cluster spreads each partition's replicas over the zones.",
    ),
    key(
        "zeebe.broker.cluster.clusterName",
        "zeebe-cluster",
        "Name of the cluster, the same on all brokers. Backups contain it. Clusters that share a bucket need different base paths.",
    ),
    list(secret(
        "zeebe.broker.cluster.secret",
        "Secret of at least 16 characters by which brokers and gateways prove their membership; during a rotation two, separated by a comma. With sign-in, a cluster needs it or mTLS. docs/guides/security.md explains it.",
    )),
    key(
        "zeebe.broker.cluster.trustNetwork",
        "false",
        "Whether nodes without a secret may connect: while the secret is introduced, or if a firewall protects the internal port.",
    ),
    list(key(
        "zeebe.broker.cluster.initialContactPoints",
        "",
        "Internal addresses (host:port) of some brokers, separated by commas; the others are found through them. The list may be the same on all brokers. Required from two brokers on.",
    )),
    key(
        "zeebe.broker.network.host",
        "",
        "Address that the gateway and the internal port listen on, unless they have their own. If not given, all addresses if the port requires credentials, otherwise 127.0.0.1.",
    ),
    key(
        "zeebe.broker.network.advertisedHost",
        "127.0.0.1",
        "Address of this broker as Topology shows it to clients.",
    ),
    key(
        "zeebe.broker.network.internalApi.host",
        "",
        "Address on which a broker of a cluster listens for other nodes; zeebe.broker.network.host if not given. docs/guides/cluster.md explains it.",
    ),
    key(
        "zeebe.broker.network.internalApi.port",
        "26502",
        "Port on which a broker of a cluster listens for other nodes. Protect it with zeebe.broker.cluster.secret or certificates.",
    ),
    key(
        "zeebe.broker.network.internalApi.advertisedHost",
        "",
        "Address at which other nodes reach this broker; zeebe.broker.network.advertisedHost if not given.",
    ),
    key(
        "zeebe.broker.network.internalApi.advertisedPort",
        "",
        "Port at which other nodes reach this broker; the port that it listens on if not given.",
    ),
    key(
        "zeebe.broker.network.security.enabled",
        "false",
        "Whether the nodes of the cluster use TLS with each other; the same on all of them. Each then needs a certificate and a key. docs/guides/security.md explains it.",
    ),
    key(
        "zeebe.broker.network.security.certificateChainPath",
        "",
        "PEM file with the certificate of this node, for the host at which others reach it, and those of authorities between it and a root.",
    ),
    key(
        "zeebe.broker.network.security.privateKeyPath",
        "",
        "PEM file with the key of that certificate.",
    ),
    key(
        "zeebe.broker.network.security.clientAuthoritiesPath",
        "",
        "PEM file with the certificates of authorities. Every node must show a certificate that one of them has signed. If not given, the authorities of the chain file are trusted, and nodes that open a connection need no certificate.",
    ),
    key(
        "zeebe.broker.gateway.enable",
        "true",
        "Whether the broker serves clients itself.",
    ),
    key(
        "zeebe.broker.gateway.network.host",
        "",
        "Address that the gateway listens on; the broker's if not given.",
    ),
    key(
        "zeebe.broker.gateway.network.port",
        "26500",
        "Port of the gateway (gRPC).",
    ),
    key(
        "zeebe.broker.gateway.network.maxMessageSize",
        "4MB",
        "Largest message taken from and sent to clients, at least 64KB. More than 4MB counts as 4MB, with a warning.",
    ),
    key(
        "zeebe.broker.gateway.cluster.requestTimeout",
        "15s",
        "How long a request may take.",
    ),
    key(
        "zeebe.broker.gateway.longPolling.enabled",
        "true",
        "Whether requests for jobs wait until there are jobs.",
    ),
    key(
        "zeebe.broker.gateway.longPolling.timeout",
        "10000",
        "How long they wait unless the client sets a time, in milliseconds.",
    ),
    key(
        "zeebe.broker.gateway.longPolling.probeTimeout",
        "10000",
        "How often a waiting request looks for jobs even if no partition has announced any, in milliseconds.",
    ),
    key(
        "zeebe.broker.gateway.longPolling.minEmptyResponses",
        "3",
        "How many times a request finds no jobs before it waits for an announcement.",
    ),
    key(
        "zeebe.broker.gateway.jobStream.initialWindow",
        "0",
        "How many unfinished jobs a new job stream may hold, up to 10000. 0 means one for every 5 seconds of the job timeout, from 16 to 100.",
    ),
    key(
        "zeebe.broker.gateway.security.enabled",
        "false",
        "Whether the gateway uses TLS. It then needs a certificate and a key. docs/guides/security.md explains it.",
    ),
    key(
        "zeebe.broker.gateway.security.certificateChainPath",
        "",
        "PEM file with the certificate of the gateway, and those of authorities between it and a root.",
    ),
    key(
        "zeebe.broker.gateway.security.privateKeyPath",
        "",
        "PEM file with the key of that certificate.",
    ),
    key(
        "zeebe.broker.gateway.security.clientAuthoritiesPath",
        "",
        "PEM file with the certificates of authorities. Clients must show a certificate that one of them has signed. If not given, they need none.",
    ),
    key(
        "zeebe.broker.gateway.security.authentication.mode",
        "NONE",
        "How clients of the gateway and of the REST API authenticate: NONE, BASIC (user and password) or OIDC (a token). docs/guides/security.md explains it.",
    ),
    list(secret(
        "zeebe.broker.gateway.security.authentication.basic.users",
        "BASIC: the users with their passwords, such as demo:secret,worker:other.",
    )),
    key(
        "zeebe.broker.gateway.security.authentication.oidc.issuer",
        "",
        "OIDC: the issuer that tokens must name, such as https://id.example.com/realms/camunda.",
    ),
    list(key(
        "zeebe.broker.gateway.security.authentication.oidc.audience",
        "",
        "OIDC: the audience that tokens must name, such as zeebe-api. Of several, separated by commas, one is enough.",
    )),
    key(
        "zeebe.broker.gateway.security.authentication.oidc.jwkSet",
        "",
        "OIDC: address or file of the issuer's keys (a JWK set). If not given, the issuer is asked where they are.",
    ),
    key(
        "zeebe.broker.gateway.security.authentication.oidc.clientId",
        "",
        "OIDC: id by which the issuer knows the web console. If not given, nobody can sign in there.",
    ),
    secret(
        "zeebe.broker.gateway.security.authentication.oidc.clientSecret",
        "OIDC: the secret of that client, unless it is a public one.",
    ),
    key(
        "zeebe.broker.gateway.security.authentication.oidc.redirectUri",
        "",
        "OIDC: where the issuer sends people back to, such as https://skep.example.com/sign-in/back. The issuer has to know it.",
    ),
    list(key(
        "zeebe.broker.gateway.security.authentication.oidc.scope",
        "openid",
        "OIDC: what the console asks for, separated by spaces.",
    )),
    key(
        "zeebe.broker.data.directory",
        "data",
        "Where the broker keeps its log and state.",
    ),
    key(
        "zeebe.broker.data.keysAbove",
        "",
        "A key of a former cluster. Every partition generates only keys with a higher counter, which is the key modulo 2^51. Set it on all brokers.",
    ),
    key(
        "zeebe.broker.data.logSegmentSize",
        "16MB",
        "Size of one log file. Log files are allocated in advance.",
    ),
    key(
        "zeebe.broker.data.disk.freeSpace.processing",
        "512MB",
        "Free space below which only commands that finish or delete work are accepted.",
    ),
];

const AFTER_BACKUPS: &[Property] = &[
    key(
        "zeebe.broker.exporting.whenBehind",
        "backpressure",
        "What happens when an exporter falls far behind and the log archive lacks its log: backpressure keeps its records, and refuses commands once the disk is full; gap releases them and reports the gap.",
    ),
    key(
        "zeebe.broker.exporting.maxLogSize",
        "",
        "Size of the log that is kept for an exporter with the continuous backup, or with whenBehind set to gap. By default it follows from the size of the disk.",
    ),
    key(
        "zeebe.broker.index.enabled",
        "true",
        "Whether the broker keeps an index of what runs and has run, which searches need. docs/guides/searching.md explains it.",
    ),
    key(
        "zeebe.broker.index.directory",
        "",
        "Where the index is kept; index below the data directory if not given.",
    ),
    key(
        "zeebe.broker.index.retention.minimumAge",
        "30d",
        "How long ended process instances can be found, such as 365d or 30min; none for no limit. Camunda's retention settings are read too.",
    ),
    key(
        "zeebe.broker.index.retention.auditAge",
        "",
        "How long audit entries are kept, such as 3650d, or none for no limit; minimumAge if not given, and never less. An entry also stays as long as its process instance.",
    ),
    key(
        "zeebe.broker.index.retention.maximumSize",
        "",
        "Size of the index, such as 50GB, above which the oldest ended process instances are removed earlier. If not given, none is removed earlier.",
    ),
    list(key(
        "zeebe.broker.index.retention.rules",
        "",
        "Processes whose ended instances are kept for another time, such as order=7d,order:withoutIncident=1h,*:withoutIncident=1d.",
    )),
    list(key(
        "zeebe.broker.index.hiddenVariables",
        "",
        "Patterns for names of variables whose values reach neither the index nor exporters, such as password,*Token.",
    )),
    key(
        "zeebe.broker.index.backup",
        "true",
        "Whether backups have the index. Without it, searches after a restore find nothing that had ended before.",
    ),
    key(
        "zeebe.broker.index.discardMissingHistory",
        "false",
        "Gives up history that a restore or a running broker cannot get from another replica or the backup store. Remove it afterwards.",
    ),
    key(
        "zeebe.broker.documents.directory",
        "",
        "Document directory of an earlier release, which is imported. If not given, documents below the data directory of a single broker.",
    ),
    key(
        "zeebe.broker.documents.requireHashWithoutTenant",
        "true",
        "With tenant checks: whether documents that were stored below feature level 4, and so have no tenant, can be read and deleted only with their contentHash.",
    ),
    key(
        "zeebe.broker.documents.maxSize",
        "100MB",
        "Largest document that clients may upload, from 1KB to 16GB.",
    ),
    key(
        "zeebe.broker.drill",
        "false",
        "Run or restore as a drill: the backup store is only read, exporters and standby settings are off, and only other drill brokers are joined. The data directory is marked as a drill's.",
    ),
    key(
        "zeebe.broker.acceptDrillData",
        "false",
        "Start a data directory that has run as a drill as an ordinary broker, with everything that the drill did. Set it for one start only.",
    ),
    key(
        "zeebe.broker.timeZone",
        "",
        "Time zone in which cron timers and intervals of days, weeks, months and years are counted, such as Europe/Berlin. The cluster records it: without a value, the recorded one stays, at first that of the machine: TZ, then /etc/localtime.",
    ),
    key(
        "zeebe.broker.experimental.engine.caches.candidateGroupNameResolution",
        "",
        "Whether a candidate group of a new user task that is the name of a group, and no group's id, is stored as that group's id. The cluster records it: without a value, the recorded one stays, at first true.",
    ),
    key(
        "zeebe.broker.experimental.engine.expression.timeout",
        "",
        "The name of camunda.expression.timeout in Zeebe 8.6 and 8.7.",
    ),
    key(
        "zeebe.broker.experimental.features.enableBackup",
        "true",
        "Whether backups can be taken (Zeebe 8.1's switch; there its default is false).",
    ),
    key(
        "zeebe.broker.experimental.partitioning.scheme",
        "ROUND_ROBIN",
        "Which broker keeps which partitions: ROUND_ROBIN, or FIXED as listed next.",
    ),
    list(key(
        "zeebe.broker.experimental.partitioning.fixed",
        "",
        "FIXED: a list such as [{partitionId: 1, nodes: [{nodeId: 0, priority: 2}, {nodeId: 1, priority: 1}]}]; the node of the highest priority should lead.",
    )),
    key(
        "zeebe.broker.experimental.raft.preferSnapshotReplicationThreshold",
        "0",
        "Log entries that are kept for a replica that lacks them. One that lacks more gets the leader's state instead. 0 for no limit besides 512 MB of log (Zeebe's default is 100).",
    ),
    key(
        "zeebe.memory.budget",
        "",
        "Memory of a broker or gateway, at least 256MB. If empty, the limit of its container, or else half of the machine's memory. docs/guides/capacity.md explains it.",
    ),
    also(
        key(
            "zeebe.clock.controlled",
            "false",
            "For test systems only: whether clients may stop, move and reset the clock of all partitions, and whether the management API may purge all data. Time may then go back. The same on all brokers.",
        ),
        // Its name in Camunda 8.8 and later.
        &["CAMUNDA_SYSTEM_CLOCKCONTROLLED"],
    ),
    key(
        "zeebe.gateway.network.host",
        "",
        "Standalone gateway (skep gateway; docs/guides/cluster.md): address on which it listens. If not given, all addresses if the port requires credentials, otherwise 127.0.0.1.",
    ),
    key(
        "zeebe.gateway.network.port",
        "26500",
        "Standalone gateway: its port (gRPC).",
    ),
    key(
        "zeebe.gateway.network.maxMessageSize",
        "4MB",
        "Largest message taken from and sent to clients, at least 64KB. More than 4MB counts as 4MB, with a warning.",
    ),
    key(
        "zeebe.gateway.documents.directory",
        "",
        "Document directory of an earlier release, which is imported.",
    ),
    key(
        "zeebe.gateway.documents.requireHashWithoutTenant",
        "true",
        "With tenant checks: whether documents that were stored below feature level 4, and so have no tenant, can be read and deleted only with their contentHash.",
    ),
    key(
        "zeebe.gateway.documents.maxSize",
        "100MB",
        "Largest document that clients may upload, from 1KB to 16GB.",
    ),
    also(
        list(key(
            "zeebe.gateway.cluster.initialContactPoints",
            "127.0.0.1:26502",
            "Internal addresses (host:port) of some brokers, separated by commas; the others are found through them.",
        )),
        &["ZEEBE_GATEWAY_CLUSTER_CONTACTPOINT"],
    ),
    key(
        "zeebe.gateway.cluster.clusterName",
        "zeebe-cluster",
        "Name of the cluster, as its brokers have it.",
    ),
    list(secret(
        "zeebe.gateway.cluster.secret",
        "The brokers' secret; zeebe.broker.cluster.secret if not given.",
    )),
    key(
        "zeebe.gateway.cluster.trustNetwork",
        "false",
        "Whether brokers without a secret are accepted; zeebe.broker.cluster.trustNetwork if not given.",
    ),
    key(
        "zeebe.gateway.cluster.security.enabled",
        "false",
        "Whether the nodes of the cluster use TLS with each other. The gateway then needs a certificate and a key as well. docs/guides/security.md explains it.",
    ),
    key(
        "zeebe.gateway.cluster.security.certificateChainPath",
        "",
        "PEM file with the certificate of this node, and those of authorities between it and a root.",
    ),
    key(
        "zeebe.gateway.cluster.security.privateKeyPath",
        "",
        "PEM file with the key of that certificate.",
    ),
    key(
        "zeebe.gateway.cluster.security.clientAuthoritiesPath",
        "",
        "PEM file with the certificates of authorities. Every node must show a certificate that one of them has signed. If not given, the authorities of the chain file are trusted, and nodes that open a connection need no certificate.",
    ),
    key(
        "zeebe.gateway.cluster.requestTimeout",
        "15s",
        "How long a request may take.",
    ),
    key(
        "zeebe.gateway.longPolling.enabled",
        "true",
        "Whether requests for jobs wait until there are jobs.",
    ),
    key(
        "zeebe.gateway.longPolling.timeout",
        "10000",
        "How long they wait unless the client sets a time, in milliseconds.",
    ),
    key(
        "zeebe.gateway.longPolling.probeTimeout",
        "10000",
        "How often a waiting request looks for jobs even if no partition has announced any, in milliseconds.",
    ),
    key(
        "zeebe.gateway.longPolling.minEmptyResponses",
        "3",
        "How many times a request finds no jobs before it waits for an announcement.",
    ),
    key(
        "zeebe.gateway.jobStream.initialWindow",
        "0",
        "How many unfinished jobs a new job stream may hold, up to 10000. 0 means one for every 5 seconds of the job timeout, from 16 to 100.",
    ),
    key(
        "zeebe.gateway.security.enabled",
        "false",
        "Whether the gateway uses TLS. It then needs a certificate and a key. docs/guides/security.md explains it.",
    ),
    key(
        "zeebe.gateway.security.certificateChainPath",
        "",
        "PEM file with the certificate of the gateway, and those of authorities between it and a root.",
    ),
    key(
        "zeebe.gateway.security.privateKeyPath",
        "",
        "PEM file with the key of that certificate.",
    ),
    key(
        "zeebe.gateway.security.clientAuthoritiesPath",
        "",
        "PEM file with the certificates of authorities. Clients must show a certificate that one of them has signed. If not given, they need none.",
    ),
    key(
        "zeebe.gateway.security.authentication.mode",
        "NONE",
        "How clients of the gateway and of the REST API authenticate: NONE, BASIC (user and password) or OIDC (a token). docs/guides/security.md explains it.",
    ),
    list(secret(
        "zeebe.gateway.security.authentication.basic.users",
        "BASIC: the users with their passwords, such as demo:secret,worker:other.",
    )),
    key(
        "zeebe.gateway.security.authentication.oidc.issuer",
        "",
        "OIDC: the issuer that tokens must name, such as https://id.example.com/realms/camunda.",
    ),
    list(key(
        "zeebe.gateway.security.authentication.oidc.audience",
        "",
        "OIDC: the audience that tokens must name, such as zeebe-api. Of several, separated by commas, one is enough.",
    )),
    key(
        "zeebe.gateway.security.authentication.oidc.jwkSet",
        "",
        "OIDC: address or file of the issuer's keys (a JWK set). If not given, the issuer is asked where they are.",
    ),
    key(
        "zeebe.gateway.security.authentication.oidc.clientId",
        "",
        "OIDC: id by which the issuer knows the web console. If not given, nobody can sign in there.",
    ),
    secret(
        "zeebe.gateway.security.authentication.oidc.clientSecret",
        "OIDC: the secret of that client, unless it is a public one.",
    ),
    key(
        "zeebe.gateway.security.authentication.oidc.redirectUri",
        "",
        "OIDC: where the issuer sends people back to, such as https://skep.example.com/sign-in/back. The issuer has to know it.",
    ),
    list(key(
        "zeebe.gateway.security.authentication.oidc.scope",
        "openid",
        "OIDC: what the console asks for, separated by spaces.",
    )),
    key(
        "zeebe.restore.validateConfig",
        "true",
        "Whether a restore refuses a backup with partitions that the cluster lacks.",
    ),
];
