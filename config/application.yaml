# Configuration of Skep. Every key stands here with its default; every key can also be set in the environment:
# dots become underscores, all letters upper-case, such as ZEEBE_BROKER_CLUSTER_NODEID.
zeebe:
  broker:
    cluster:
      # Number of this broker, from 0; each has its own. Of a name such as skep-2, which pods of Kubernetes have, the number at its end counts. From clusterSize on, the broker waits until it is added.
      nodeId: 0
      # Number of brokers of a new or restored cluster; the same on all of them. Later, 'skep cluster scale' changes it.
      clusterSize: 1
      # Number of partitions, 1 to 128, of a new or restored cluster; the same on all brokers. It can grow later.
      partitionsCount: 1
      # Replicas of each partition, each on another broker; 3 outlive the loss of any one broker. The same on all brokers.
      replicationFactor: 1
      # Interval between heartbeats of a partition's leader, 10ms to 10s (Zeebe's default is 250ms). The same on all brokers.
      heartbeatInterval: 150ms
      # Whether leaderships return to their preferred brokers, and are spread evenly while one is away.
      autoRebalance: true
      # How long a leader may be silent before another broker starts an election; others wait up to twice as long. At least 5 heartbeats, at most 5m (Zeebe's default is 2500ms). Choose several times the time in which brokers answer each other. The same on all brokers.
      electionTimeout: 1s
      # Highest feature level that the cluster may rise to, at least 5. Set it to the current level before an upgrade to keep a rollback possible. By default the level rises when all brokers are upgraded. docs/guides/upgrade.md explains it.
      maxFeatureLevel:
      # This broker's failure domain, such as an availability zone. A change of the cluster spreads each partition's replicas over the zones.
      zone:
      # Name of the cluster, the same on all brokers. Backups contain it. Clusters that share a bucket need different base paths.
      clusterName: zeebe-cluster
      # Secret of at least 16 characters by which brokers and gateways prove their membership; during a rotation two, separated by a comma. With sign-in, a cluster needs it or mTLS. docs/guides/security.md explains it.
      secret:
      # Whether nodes without a secret may connect: while the secret is introduced, or if a firewall protects the internal port.
      trustNetwork: false
      # Internal addresses (host:port) of some brokers, separated by commas; the others are found through them. The list may be the same on all brokers. Required from two brokers on.
      initialContactPoints:
    network:
      # Address that the gateway and the internal port listen on, unless they have their own. If not given, all addresses if the port requires credentials, otherwise 127.0.0.1.
      host:
      # Address of this broker as Topology shows it to clients.
      advertisedHost: 127.0.0.1
      internalApi:
        # Address on which a broker of a cluster listens for other nodes; zeebe.broker.network.host if not given. docs/guides/cluster.md explains it.
        host:
        # Port on which a broker of a cluster listens for other nodes. Protect it with zeebe.broker.cluster.secret or certificates.
        port: 26502
        # Address at which other nodes reach this broker; zeebe.broker.network.advertisedHost if not given.
        advertisedHost:
        # Port at which other nodes reach this broker; the port that it listens on if not given.
        advertisedPort:
      security:
        # Whether the nodes of the cluster use TLS with each other; the same on all of them. Each then needs a certificate and a key. docs/guides/security.md explains it.
        enabled: false
        # PEM file with the certificate of this node, for the host at which others reach it, and those of authorities between it and a root.
        certificateChainPath:
        # PEM file with the key of that certificate.
        privateKeyPath:
        # PEM file with the certificates of authorities. Every node must show a certificate that one of them has signed. If not given, the authorities of the chain file are trusted, and nodes that open a connection need no certificate.
        clientAuthoritiesPath:
    gateway:
      # Whether the broker serves clients itself.
      enable: true
      network:
        # Address that the gateway listens on; the broker's if not given.
        host:
        # Port of the gateway (gRPC).
        port: 26500
        # Largest message taken from and sent to clients, at least 64KB. More than 4MB counts as 4MB, with a warning.
        maxMessageSize: 4MB
      cluster:
        # How long a request may take.
        requestTimeout: 15s
      longPolling:
        # Whether requests for jobs wait until there are jobs.
        enabled: true
        # How long they wait unless the client sets a time, in milliseconds.
        timeout: 10000
        # How often a waiting request looks for jobs even if no partition has announced any, in milliseconds.
        probeTimeout: 10000
        # How many times a request finds no jobs before it waits for an announcement.
        minEmptyResponses: 3
      jobStream:
        # How many unfinished jobs a new job stream may hold, up to 10000. 0 means one for every 5 seconds of the job timeout, from 16 to 100.
        initialWindow: 0
      security:
        # Whether the gateway uses TLS. It then needs a certificate and a key. docs/guides/security.md explains it.
        enabled: false
        # PEM file with the certificate of the gateway, and those of authorities between it and a root.
        certificateChainPath:
        # PEM file with the key of that certificate.
        privateKeyPath:
        # PEM file with the certificates of authorities. Clients must show a certificate that one of them has signed. If not given, they need none.
        clientAuthoritiesPath:
        authentication:
          # How clients of the gateway and of the REST API authenticate: NONE, BASIC (user and password) or OIDC (a token). docs/guides/security.md explains it.
          mode: NONE
          basic:
            # BASIC: the users with their passwords, such as demo:secret,worker:other.
            users:
          oidc:
            # OIDC: the issuer that tokens must name, such as https://id.example.com/realms/camunda.
            issuer:
            # OIDC: the audience that tokens must name, such as zeebe-api. Of several, separated by commas, one is enough.
            audience:
            # OIDC: address or file of the issuer's keys (a JWK set). If not given, the issuer is asked where they are.
            jwkSet:
            # OIDC: id by which the issuer knows the web console. If not given, nobody can sign in there.
            clientId:
            # OIDC: the secret of that client, unless it is a public one.
            clientSecret:
            # OIDC: where the issuer sends people back to, such as https://skep.example.com/sign-in/back. The issuer has to know it.
            redirectUri:
            # OIDC: what the console asks for, separated by spaces.
            scope: openid
    data:
      # Where the broker keeps its log and state.
      directory: data
      # A key of a former cluster. Every partition generates only keys with a higher counter, which is the key modulo 2^51. Set it on all brokers.
      keysAbove:
      # Size of one log file. Log files are allocated in advance.
      logSegmentSize: 16MB
      disk:
        freeSpace:
          # Free space below which only commands that finish or delete work are accepted.
          processing: 512MB
      backup:
        # Where backups go: NONE, S3, GCS, AZURE or FILESYSTEM.
        store: NONE
        # Whether brokers only add to the store and delete nothing there, for keys that may not delete. Old backups are then deleted by somebody else.
        appendOnly: false
        filesystem:
          # FILESYSTEM: directory of the backups; it must exist.
          basePath:
        s3:
          # S3: the bucket; it must exist.
          bucketName:
          # S3: address of the server, such as https://s3.example.com; derived from the region if not given.
          endpoint:
          # S3: region; AWS_REGION or AWS_DEFAULT_REGION if not given.
          region:
          # S3: access key; the environment's AWS credentials if not both keys are given.
          accessKey:
          # S3: secret key.
          secretKey:
          # S3: how long one call may take, retries included.
          apiCallTimeout: PT180S
          # S3: whether the bucket is part of the path. Otherwise it is part of the host name, unless that is an IP address.
          forcePathStyleAccess: true
          # S3: prefix of all keys, without a slash at either end.
          basePath:
          # S3: how many calls may run at the same time.
          maxConcurrentConnections: 16
          # S3: how the server encrypts objects: AES256 (SSE-S3), aws:kms (SSE-KMS) or aws:kms:dsse; the bucket's own rule if not given.
          serverSideEncryption:
          # S3: id or ARN of the key for SSE-KMS; the account's own key if not given.
          kmsKeyId:
          # S3: key for SSE-C, 256 bits as Base64. Without it nobody can read the backups, a restore neither.
          ssecKey:
          # S3: storage class of backup chunks, such as STANDARD_IA. Other objects, and chunks below the minimum billable size of the class, get the bucket's default. Archives are refused.
          storageClass:
          # S3: how many days Object Lock keeps each new object; 0 for the bucket's own retention.
          objectLockDays: 0
          # S3: who may end that retention early: with GOVERNANCE accounts that have a special permission, with COMPLIANCE nobody.
          objectLockMode: GOVERNANCE
        gcs:
          # GCS: the bucket; it must exist.
          bucketName:
          # GCS: prefix of all objects.
          basePath:
          # GCS: address of the server, for private endpoints and emulators; Google's if not given.
          host:
          # GCS: AUTO for the credentials in GOOGLE_APPLICATION_CREDENTIALS or of this machine, NONE for an emulator.
          auth: AUTO
        azure:
          # AZURE: the container. All of it belongs to the backups of one cluster.
          basePath:
          # AZURE: whether brokers create the container if it is missing.
          createContainer: true
          # AZURE: connection string of the account; endpoint, name, key and token are then not read.
          connectionString:
          # AZURE: address of the account's blob storage, such as https://account.blob.core.windows.net; derived from the account's name if not given.
          endpoint:
          # AZURE: name of the account; the first part of the endpoint's name if not given.
          accountName:
          # AZURE: key of the account; the environment's identity if there is neither key nor token.
          accountKey:
          sasToken:
            # AZURE: shared access signature instead of a key.
            value:
            # AZURE: kind of that signature: delegation, service or account. All are used alike.
            type:
        encryption:
          # Key with which backups are encrypted before they leave the broker, as 'openssl rand -base64 32' prints; not encrypted if not given.
          key:
          # File with that key.
          keyFile:
          # Command that prints that key, run by sh at the start.
          keyCommand:
          # Whether a broker without a key may write to a store that has encrypted backups.
          allowUnencrypted: false
        # When a backup is taken: an interval such as PT1H, a cron expression of six fields such as 0 0 3 * * * (second, minute, hour, day of month, month, day of week; in the broker's time zone), or none.
        schedule:
        retention:
          # Keeps the restore points, base backups and scheduled backups of this period, such as 7d, and the backup before it; none for no such rule. Each retention rule keeps what it says. Without any, restore points and base backups are kept for 30 days, and all other backups stay.
          window:
          # Keeps this number of the latest base and scheduled backups; 0 for no such rule.
          count: 0
          # Keeps the last base or scheduled backup of each hour, for this number of hours that have one.
          hourly: 0
          # The same for days, in the broker's time zone.
          daily: 0
          # The same for weeks, which begin on Monday.
          weekly: 0
          # The same for months.
          monthly: 0
          # Whether the rules are also for backups that somebody has taken by hand. Otherwise these stay until somebody deletes them.
          manual: false
          # When backups are deleted that no rule keeps: an interval, a cron expression, or none.
          cleanupSchedule: PT1H
        # Within which time all stored backups are read back and checked, part by part; none to leave that to skep backup verify.
        verifyWithin: P7D
        # When a broker rehearses the restore of the latest backup in its TMPDIR: an interval, a cron expression, or none.
        rehearsalSchedule: none
        # How long the upload of one partition may make no progress before its backup fails.
        uploadTimeout: 1h
        # Bandwidth of one partition's upload, such as 50MB; 0 for no limit.
        uploadBytesPerSecond: 0
        # Which replica of a partition uploads its state: LEADER, or FOLLOWER to spare the leader (which uploads it if no follower can).
        uploadFrom: LEADER
        # What a cluster without data does if the store has backups, until a restore or 'skep cluster accept-empty': wait (it serves nothing, also while the store cannot be read) or report (it serves, and health reports it).
        onEmptyStart: wait
        # With a backup store, and in test mode only if it is set: whether the partitions' logs are archived all the time, so that every second of the retention window can be restored, and the loss of all brokers loses at most continuousInterval and checkpointInterval together.
        continuous: true
        # With the continuous backup: time between two moments that can be restored, from 100ms to 1h.
        checkpointInterval: 1s
        # With the continuous backup: how often what is new is stored, from 100ms to 1h. Shorter intervals cost more requests to the store.
        continuousInterval: 5s
        # With the continuous backup: bytes of a partition's log that are stored at once, even before the interval is over.
        continuousBytes: 4MB
    standby:
      # Whether a broker without data starts as a standby of the cluster in the backup store. Needs the continuous backup. Afterwards the data directory determines the role, so the setting can stay after a promotion.
      enabled: false
      # How far a standby stays behind the primary, from 1s to 365d; 0 for no delay. It can be promoted to any point since.
      delay: 0
      # Strict fencing: a primary stops taking commands this long after it last read the backup store, and a promotion waits as long. From 2s to 1h; with 0, an outage of the store never stops the primary.
      lease: 0
      # With the continuous backup: how often an idle primary writes a heartbeat to the store, so that a standby can tell it from a failed one. From 100ms to 1h; 0 for none.
      heartbeatInterval: 10s
    flowControl:
      request:
        # Whether commands are refused under overload; otherwise 65536 may wait at each partition, within the memory budget.
        enabled: true
        # adaptive refuses new work by its queueing delay, and fixed by the following limit. Zeebe's aimd, vegas, gradient, gradient2 and legacy_vegas mean adaptive, which needs none of their parameters.
        algorithm: adaptive
        fixed:
          # Commands of clients that may wait at each partition, 1 to 65536. More are refused, except those that make room. Setting it selects fixed, unless another algorithm is chosen.
          limit: 1024
      write:
        # Whether the records that a partition writes are limited as follows.
        enabled: false
        # Records that a partition may write in a second, 1 to 10000000. While it writes more, commands of clients are refused, except those that make room.
        limit: 0
    processing:
      # Order in which newly deployed processes take flows and boundary events: DOCUMENT from first to last, or ZEEBE from last to first. The cluster records it: without a value, the recorded one stays, at first DOCUMENT with a warning at each deployment where it matters, or ZEEBE after an import.
      flowOrder:
      # Elements that a process instance may activate without waiting before a loop in it gets an incident; at least 100.
      maxStepsWithoutWait: 1000000
    exporting:
      # What happens when an exporter falls far behind and the log archive lacks its log: backpressure keeps its records, and refuses commands once the disk is full; gap releases them and reports the gap.
      whenBehind: backpressure
      # Size of the log that is kept for an exporter with the continuous backup, or with whenBehind set to gap. By default it follows from the size of the disk.
      maxLogSize:
    index:
      # Whether the broker keeps an index of what runs and has run, which searches need. docs/guides/searching.md explains it.
      enabled: true
      # Where the index is kept; index below the data directory if not given.
      directory:
      retention:
        # How long ended process instances can be found, such as 365d or 30min; none for no limit. Camunda's retention settings are read too.
        minimumAge: 30d
        # How long audit entries are kept, such as 3650d, or none for no limit; minimumAge if not given, and never less. An entry also stays as long as its process instance.
        auditAge:
        # Size of the index, such as 50GB, above which the oldest ended process instances are removed earlier. If not given, none is removed earlier.
        maximumSize:
        # Processes whose ended instances are kept for another time, such as order=7d,order:withoutIncident=1h,*:withoutIncident=1d.
        rules:
      # Patterns for names of variables whose values reach neither the index nor exporters, such as password,*Token.
      hiddenVariables:
      # Whether backups have the index. Without it, searches after a restore find nothing that had ended before.
      backup: true
      # Gives up history that a restore or a running broker cannot get from another replica or the backup store. Remove it afterwards.
      discardMissingHistory: false
    documents:
      # Document directory of an earlier release, which is imported. If not given, documents below the data directory of a single broker.
      directory:
      # With tenant checks: whether documents that were stored below feature level 4, and so have no tenant, can be read and deleted only with their contentHash.
      requireHashWithoutTenant: true
      # Largest document that clients may upload, from 1KB to 16GB.
      maxSize: 100MB
    # Run or restore as a drill: the backup store is only read, exporters and standby settings are off, and only other drill brokers are joined. The data directory is marked as a drill's.
    drill: false
    # Start a data directory that has run as a drill as an ordinary broker, with everything that the drill did. Set it for one start only.
    acceptDrillData: false
    # Time zone in which cron timers and intervals of days, weeks, months and years are counted, such as Europe/Berlin. The cluster records it: without a value, the recorded one stays, at first that of the machine: TZ, then /etc/localtime.
    timeZone:
    experimental:
      engine:
        caches:
          # Whether a candidate group of a new user task that is the name of a group, and no group's id, is stored as that group's id. The cluster records it: without a value, the recorded one stays, at first true.
          candidateGroupNameResolution:
        expression:
          # The name of camunda.expression.timeout in Zeebe 8.6 and 8.7.
          timeout:
      features:
        # Whether backups can be taken (Zeebe 8.1's switch; there its default is false).
        enableBackup: true
      partitioning:
        # Which broker keeps which partitions: ROUND_ROBIN, or FIXED as listed next.
        scheme: ROUND_ROBIN
        # FIXED: a list such as [{partitionId: 1, nodes: [{nodeId: 0, priority: 2}, {nodeId: 1, priority: 1}]}]; the node of the highest priority should lead.
        fixed:
      raft:
        # Log entries that are kept for a replica that lacks them. One that lacks more gets the leader's state instead. 0 for no limit besides 512 MB of log (Zeebe's default is 100).
        preferSnapshotReplicationThreshold: 0
    # Exporters of the record stream, each under an id of your choice; none is configured. docs/guides/exporters.md explains them.
    # In the environment: ZEEBE_BROKER_EXPORTERS_FILE_CLASSNAME, ZEEBE_BROKER_EXPORTERS_FILE_ARGS_DIRECTORY and so on.
    # exporters:
    #   file:
    #     className: JsonLinesExporter
    #     args:
    #       # Directory of the files; made if it does not exist. There is no default.
    #       directory: exports
    #       # Size after which another file is begun.
    #       maxFileSize: 16MB
    #       # Files kept for each partition, the latest ones; 0 for all.
    #       maxFiles: 0
    #       # How often what was exported is made durable, after which the log may let it go.
    #       flushInterval: 1s
    #       # Record types and value types that are exported, separated by commas, such as EVENT and JOB,INCIDENT; all if not given.
    #       recordTypes:
    #       valueTypes:
  memory:
    # Memory of a broker or gateway, at least 256MB. If empty, the limit of its container, or else half of the machine's memory. docs/guides/capacity.md explains it.
    budget:
  clock:
    # For test systems only: whether clients may stop, move and reset the clock of all partitions, and whether the management API may purge all data. Time may then go back. The same on all brokers.
    controlled: false
  gateway:
    network:
      # Standalone gateway (skep gateway; docs/guides/cluster.md): address on which it listens. If not given, all addresses if the port requires credentials, otherwise 127.0.0.1.
      host:
      # Standalone gateway: its port (gRPC).
      port: 26500
      # Largest message taken from and sent to clients, at least 64KB. More than 4MB counts as 4MB, with a warning.
      maxMessageSize: 4MB
    documents:
      # Document directory of an earlier release, which is imported.
      directory:
      # With tenant checks: whether documents that were stored below feature level 4, and so have no tenant, can be read and deleted only with their contentHash.
      requireHashWithoutTenant: true
      # Largest document that clients may upload, from 1KB to 16GB.
      maxSize: 100MB
    cluster:
      # Internal addresses (host:port) of some brokers, separated by commas; the others are found through them.
      initialContactPoints: 127.0.0.1:26502
      # Name of the cluster, as its brokers have it.
      clusterName: zeebe-cluster
      # The brokers' secret; zeebe.broker.cluster.secret if not given.
      secret:
      # Whether brokers without a secret are accepted; zeebe.broker.cluster.trustNetwork if not given.
      trustNetwork: false
      security:
        # Whether the nodes of the cluster use TLS with each other. The gateway then needs a certificate and a key as well. docs/guides/security.md explains it.
        enabled: false
        # PEM file with the certificate of this node, and those of authorities between it and a root.
        certificateChainPath:
        # PEM file with the key of that certificate.
        privateKeyPath:
        # PEM file with the certificates of authorities. Every node must show a certificate that one of them has signed. If not given, the authorities of the chain file are trusted, and nodes that open a connection need no certificate.
        clientAuthoritiesPath:
      # How long a request may take.
      requestTimeout: 15s
    longPolling:
      # Whether requests for jobs wait until there are jobs.
      enabled: true
      # How long they wait unless the client sets a time, in milliseconds.
      timeout: 10000
      # How often a waiting request looks for jobs even if no partition has announced any, in milliseconds.
      probeTimeout: 10000
      # How many times a request finds no jobs before it waits for an announcement.
      minEmptyResponses: 3
    jobStream:
      # How many unfinished jobs a new job stream may hold, up to 10000. 0 means one for every 5 seconds of the job timeout, from 16 to 100.
      initialWindow: 0
    security:
      # Whether the gateway uses TLS. It then needs a certificate and a key. docs/guides/security.md explains it.
      enabled: false
      # PEM file with the certificate of the gateway, and those of authorities between it and a root.
      certificateChainPath:
      # PEM file with the key of that certificate.
      privateKeyPath:
      # PEM file with the certificates of authorities. Clients must show a certificate that one of them has signed. If not given, they need none.
      clientAuthoritiesPath:
      authentication:
        # How clients of the gateway and of the REST API authenticate: NONE, BASIC (user and password) or OIDC (a token). docs/guides/security.md explains it.
        mode: NONE
        basic:
          # BASIC: the users with their passwords, such as demo:secret,worker:other.
          users:
        oidc:
          # OIDC: the issuer that tokens must name, such as https://id.example.com/realms/camunda.
          issuer:
          # OIDC: the audience that tokens must name, such as zeebe-api. Of several, separated by commas, one is enough.
          audience:
          # OIDC: address or file of the issuer's keys (a JWK set). If not given, the issuer is asked where they are.
          jwkSet:
          # OIDC: id by which the issuer knows the web console. If not given, nobody can sign in there.
          clientId:
          # OIDC: the secret of that client, unless it is a public one.
          clientSecret:
          # OIDC: where the issuer sends people back to, such as https://skep.example.com/sign-in/back. The issuer has to know it.
          redirectUri:
          # OIDC: what the console asks for, separated by spaces.
          scope: openid
  restore:
    # Whether a restore refuses a backup with partitions that the cluster lacks.
    validateConfig: true
management:
  endpoint:
    backups:
      # Whether /actuator/backups is served (Zeebe 8.1's switch; there its default is false).
      enabled: true
    health:
      # Whether health responses list the node's problems: always or never. when-authorized means never.
      showDetails: always
  endpoints:
    # false serves only the endpoints that have management.endpoint.ID.enabled or .access.
    enabledByDefault: true
    access:
      # Access to endpoints without management.endpoint.ID.access: none, read-only or unrestricted.
      default: unrestricted
      # Upper limit for the access to every endpoint.
      maxPermitted: unrestricted
    web:
      exposure:
        # Endpoints that are served, separated by commas: backups, health, prometheus, partitions, exporting, exporters, rebalance, cluster, loggers, clock, jobstreams; * for all.
        include: "*"
        # Endpoints that are not served even if they are included; * for all.
        exclude:
  server:
    # Port of the management API (HTTP).
    port: 9600
    # Address that the management API listens on. If not given, all addresses if the port requires credentials, otherwise 127.0.0.1.
    address:
    authentication:
      # With sign-in, the management API requires the credentials of a user or client, except for health probes and metrics, unless NONE is set explicitly, outside the distributed file. PERMISSIONS requires them only for changes. BASIC requires those of an operator, also without sign-in. Set it on every broker and gateway.
      mode: NONE
      basic:
        # BASIC: the operators with their passwords, such as admin:secret,cron:other.
        users:
    ssl:
      # Whether the management API uses TLS if it has a certificate.
      enabled: true
      # PEM file with the certificate of the management API, and those of authorities between it and a root.
      certificate:
      # PEM file with the key of that certificate.
      certificatePrivateKey:
      # PEM file with the certificates of authorities. Clients must show a certificate that one of them has signed. If not given, they need none.
      trustCertificate:
      # need or want makes trustCertificate mandatory. With trustCertificate, client certificates are always required.
      clientAuth:
server:
  # Port of the REST API. If it is given and management.server.port is not, the management API is served there as well, as in Zeebe 8.1, unless authentication is on.
  port: 8080
  # Address that the REST API listens on. If not given, all addresses if the port requires credentials, otherwise 127.0.0.1.
  address:
  # Host names that the REST API and the management API accept besides localhost and IP addresses, such as skep.example.com or *.example.com; * for all. If not given, the Host header is checked only on loopback connections without TLS.
  allowedHosts:
  # Addresses or networks of reverse proxies, such as 10.1.0.0/16, for the gRPC, REST and management APIs. Failed logins are counted by their X-Forwarded-For header, and their new connections are not rate-limited.
  trustedProxies:
  ssl:
    # Whether the REST API uses TLS if it has a certificate.
    enabled: true
    # PEM file with the certificate of the REST API, and those of authorities between it and a root.
    certificate:
    # PEM file with the key of that certificate.
    certificatePrivateKey:
    # PEM file with the certificates of authorities. Clients must show a certificate that one of them has signed. If not given, they need none.
    trustCertificate:
    # need or want makes trustCertificate mandatory. With trustCertificate, client certificates are always required.
    clientAuth:
camunda:
  rest:
    # Whether the gateway serves the REST API. If the default port is taken, the broker starts without it.
    enabled: true
    console:
      # Whether the port of the REST API serves the web console, too. docs/guides/console.md explains it.
      enabled: true
  mcp:
    # Whether the port of the REST API serves tools for AI agents at /mcp/cluster and /mcp/processes. docs/guides/mcp.md explains it.
    enabled: false
  security:
    authentication:
      # How clients of brokers and standalone gateways authenticate: basic, oidc or none. It is basic if only checks or initial entities are configured. docs/guides/sign-in.md explains it.
      method:
      # true serves clients without credentials whatever the method; false requires them.
      unprotectedApi:
      oidc:
        # The claim that names a user, by name or as a JSONPath. If not given, sub.
        usernameClaim:
        # The claim that names a client. If not given, every caller is a user.
        clientIdClaim:
        # Whether a token with both claims stands for the user instead of the client.
        preferUsernameClaim: false
        # The claim that lists a caller's groups. If not given, groups are managed in the cluster.
        groupsClaim:
        # A token is refused unless it has one of these claims with its value, such as roles=skep-user,azp=worker.
        requiredClaims:
        # The identity provider's authorization endpoint. If not given, it is found through the issuer.
        authorizationUri:
        # The identity provider's token endpoint. If not given, it is found through the issuer.
        tokenUri:
        # Whether signing out ends the session at the identity provider. If not given, it does only with endSessionEndpointUri or postLogoutRedirectUri. Unless it is false, the next sign-in asks for credentials.
        idpLogoutEnabled:
        # The identity provider's logout endpoint. If not given, it is found through the issuer.
        endSessionEndpointUri:
        # Whether the identity provider redirects the browser after a logout.
        postLogoutRedirectEnabled: true
        # The URL or console path of that redirect, which must be registered at the provider. If not given, /post-logout.
        postLogoutRedirectUri:
        # How far the clocks of a gateway and the identity provider may differ, up to one day.
        clockSkew: 60s
        # URLs or files with further signing keys of the identity provider.
        additionalJwkSetUris:
        # How the client secret is sent: client_secret_basic, client_secret_post, or none for a public client. If not given, the provider's metadata decides.
        clientAuthenticationMethod:
        # The signature algorithm that ID tokens must have at sign-in, such as RS256. If not given, any supported one.
        idTokenAlgorithm:
        # Whether console sessions use the ID token instead of the access token. The client id must then be one of the audiences.
        preferIdTokenClaims: false
        # The flow of console sign-in; no other is supported.
        grantType: authorization_code
        # Resource indicators (RFC 8707) that console sign-in requests. Any other parameter is set as authorizeRequest.additionalParameters.NAME beside this key.
        resource:
    authorizations:
      # Whether callers need permissions. If not given, they do, unless authentication is off or is set with Zeebe's security.authentication.mode.
      enabled:
    multiTenancy:
      # Whether data belongs to tenants, and callers reach only those of which they are members. Needs authentication.
      checksEnabled: false
      # Whether tenants can be managed over the REST API.
      apiEnabled: true
      # Requests per second that each tenant may make at each gateway; 0 for no limit.
      rateLimit: 0
    initialization:
      # Users that are created at the start, such as [{username: demo, password: secret}]. docs/guides/sign-in.md lists the keys for roles, groups, tenants, mapping rules and authorizations.
      users:
  expression:
    # Steps after which the evaluation of an expression or decision fails, at least 10000. If the timeout is given too, the lower limit applies. The cluster records it: without a value, the recorded one stays, at first 50000000.
    maxSteps:
    # The same limit as a duration, as in Zeebe: each millisecond allows 10000 steps, so Zeebe's default of 5s equals Skep's default. No time is measured, so a result never depends on the load.
    timeout:
  processing:
    # Whether the correlation key of a boundary event is evaluated with the input mappings of its activity. false as up to Zeebe 8.9. The cluster records it: without a value, the recorded one stays, at first true, or false after an import.
    evaluateBoundaryEventCorrelationKeyInActivityScope:
    engine:
      job:
        # Whether the record JOB COMPLETED has the variables of the worker, as up to Zeebe 8.9. The record of the command always has them.
        includeVariablesInJobCompletedEvent: false
      mappings:
        # COMBINED evaluates the input mappings of an element as one context, and ORDERED one after the other. The cluster records it: without a value, the recorded one stays, at first COMBINED.
        inputMode:
        # The same for output mappings.
        outputMode:
  processInstanceCreation:
    # Whether a process instance is refused whose business id another active instance of the process has. The cluster records it: without a value, the recorded one stays, at first false.
    businessIdUniquenessEnabled:
  secrets:
    stores:
      file:
        default:
          # Directory with a file for each secret that jobs can get, as Kubernetes mounts them; the same on all nodes with a gateway. docs/guides/secrets.md explains it.
          path:
      env:
        default:
          # Instead of a directory: how the environment variables begin that have secrets, such as APP_SECRET_.
          prefix:
  cluster:
    globalListeners:
      # Listeners of all user tasks: a list such as [{id: audit, type: audit-task, eventTypes: [creating, completing]}]. An event type is also all; retries (3), priority (50, from 0 to 100, the highest runs first) and afterNonGlobal (false; whether it runs after the listeners of the model) may be left out. The same on all brokers.
      userTask:
