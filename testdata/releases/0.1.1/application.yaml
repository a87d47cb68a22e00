# Configuration of Skep. Every key stands here with its default; every key can also be set in the environment:
# dots become underscores, all letters upper-case, such as ZEEBE_BROKER_CLUSTER_NODEID.
zeebe:
  broker:
    cluster:
      # Number of this broker, from 0; each has its own. Of a name such as skep-2, which pods of Kubernetes have, the number at its end counts.
      nodeId: 0
      # Number of brokers; the same on all of them.
      clusterSize: 1
      # Number of partitions, 1 to 64; the same on all brokers. It cannot change later.
      partitionsCount: 1
      # Replicas of each partition, each on another broker; 3 outlive the loss of any one broker. The same on all brokers.
      replicationFactor: 1
      # Interval between heartbeats of a partition's leader, 10ms to 10s (Zeebe's default is 250ms). The same on all brokers.
      heartbeatInterval: 150ms
      # How long a leader may be silent before another broker starts an election; others wait up to twice as long. At least 5 heartbeats, at most 5m (Zeebe's default is 2500ms). Choose several times the time in which brokers answer each other. The same on all brokers.
      electionTimeout: 1s
      # Name of the cluster, the same on all brokers. Backups contain it. Clusters that share a bucket need different base paths.
      clusterName: zeebe-cluster
      # Internal addresses (host:port) of some brokers, separated by commas; the others are found through them. The list may be the same on all brokers. Required from two brokers on.
      initialContactPoints:
    network:
      # Address that the gateway listens on, unless the gateway has its own.
      host: 0.0.0.0
      # Address of this broker as Topology shows it to clients.
      advertisedHost: 127.0.0.1
      internalApi:
        # Address on which a broker of a cluster listens for other nodes; zeebe.broker.network.host if not given. docs/guides/cluster.md explains it.
        host:
        # Port on which a broker of a cluster listens for other nodes. Let only nodes of the cluster reach it, or protect it with certificates.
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
    flowControl:
      request:
        # Whether the number of waiting commands is limited as follows; otherwise 65536 may wait.
        enabled: true
        # How the limit is found. Only fixed is supported.
        algorithm: fixed
        fixed:
          # Commands of clients that may wait at each partition, 1 to 65536. More are refused, except those that make room.
          limit: 1024
      write:
        # Whether the records that a partition writes are limited as follows.
        enabled: false
        # Records that a partition may write in a second, 1 to 10000000. While it writes more, commands of clients are refused, except those that make room.
        limit: 0
    gateway:
      # Whether the broker serves clients itself.
      enable: true
      network:
        # Address that the gateway listens on; the broker's if not given.
        host:
        # Port of the gateway (gRPC).
        port: 26500
        # Largest message taken from and sent to clients.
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
            # OIDC: the audience that tokens must name, such as zeebe-api.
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
      # Size of one log file. Log files are allocated in advance.
      logSegmentSize: 16MB
      disk:
        freeSpace:
          # Free space below which commands are refused.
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
          # S3: storage class of new objects, such as STANDARD_IA; the bucket's default if not given. Archives are refused.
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
        # When a backup is taken: an interval such as PT1H, a cron expression of six fields such as 0 0 3 * * * (second, minute, hour, day of month, month, day of week; in the broker's time zone), or none.
        schedule:
        retention:
          # Keeps the scheduled backups of this time until now, such as P7D, and the one before them. Of the rules for retention, each keeps what it says; without any, all backups stay.
          window:
          # Keeps this number of the latest scheduled backups; 0 for no such rule.
          count: 0
          # Keeps the last scheduled backup of each hour, for this number of hours that have one.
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
        # How long the upload of one partition may take before its backup fails.
        uploadTimeout: 1h
        # Bandwidth of one partition's upload, such as 50MB; 0 for no limit.
        uploadBytesPerSecond: 0
        # Which replica of a partition uploads its state: LEADER, or FOLLOWER to spare the leader (which uploads it if no follower can).
        uploadFrom: LEADER
        # Whether the partitions' logs are stored all the time, so that every second since the first backup can be restored, and the loss of all brokers loses at most continuousInterval and checkpointInterval together.
        continuous: false
        # With the continuous backup: time between two moments that can be restored, from 100ms to 1h.
        checkpointInterval: 1s
        # With the continuous backup: how often what is new is stored, from 100ms to 1h. Shorter intervals cost more requests to the store.
        continuousInterval: 5s
        # With the continuous backup: bytes of a partition's log that are stored at once, even before the interval is over.
        continuousBytes: 4MB
    index:
      # Whether the broker keeps an index of what runs and has run, which searches need. docs/guides/searching.md explains it.
      enabled: true
      # Where the index is kept; index below the data directory if not given.
      directory:
      retention:
        # How long ended process instances can be found.
        minimumAge: 30d
        # Size of the index, such as 50GB, above which the oldest ended process instances are removed earlier. If not given: 10GB, or a tenth of a smaller disk.
        maximumSize:
        # Processes whose ended instances are removed earlier, such as order=7d,order:withoutIncident=1h,*:withoutIncident=1d.
        rules:
      # Patterns for names of variables whose values never reach the index, such as password,*Token.
      hiddenVariables:
      # Whether backups have the index. Without it, searches after a restore find nothing that had ended before.
      backup: true
    documents:
      # Where documents are kept that clients upload. If not given, documents below the data directory of a single broker. Several brokers need a directory that they share.
      directory:
    # Time zone in which cron timers and intervals of days, weeks, months and years are counted, such as Europe/Berlin; the same on all brokers. If not given, that of the machine: TZ, then /etc/localtime.
    timeZone:
    experimental:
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
  clock:
    # For test systems only: whether clients may stop, move and reset the clock of all partitions. Time may then go back. The same on all brokers.
    controlled: false
  gateway:
    network:
      # Standalone gateway (skep gateway; docs/guides/cluster.md): address on which it listens.
      host: 0.0.0.0
      # Standalone gateway: its port (gRPC).
      port: 26500
      # Largest message taken from and sent to clients.
      maxMessageSize: 4MB
    documents:
      # Directory of documents that clients upload, shared with the other gateways of the cluster.
      directory:
    cluster:
      # Internal addresses (host:port) of some brokers, separated by commas; the others are found through them.
      initialContactPoints: 127.0.0.1:26502
      # Name of the cluster, as its brokers have it.
      clusterName: zeebe-cluster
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
          # OIDC: the audience that tokens must name, such as zeebe-api.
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
  endpoints:
    web:
      exposure:
        # Endpoints that are served, separated by commas: backups, health, prometheus, partitions, exporting, rebalance, cluster, loggers, clock; * for all.
        include: "*"
  server:
    # Port of the management API (HTTP).
    port: 9600
    # Address that the management API listens on.
    address: 0.0.0.0
    ssl:
      # Whether the management API uses TLS if it has a certificate.
      enabled: true
      # PEM file with the certificate of the management API, and those of authorities between it and a root.
      certificate:
      # PEM file with the key of that certificate.
      certificatePrivateKey:
      # PEM file with the certificates of authorities. Clients must show a certificate that one of them has signed. If not given, they need none.
      trustCertificate:
server:
  # Port of the REST API. If it is given and management.server.port is not, the management API is served there as well, as in Zeebe 8.1.
  port: 8080
  # Address that the REST API listens on.
  address: 0.0.0.0
  ssl:
    # Whether the REST API uses TLS if it has a certificate.
    enabled: true
    # PEM file with the certificate of the REST API, and those of authorities between it and a root.
    certificate:
    # PEM file with the key of that certificate.
    certificatePrivateKey:
    # PEM file with the certificates of authorities. Clients must show a certificate that one of them has signed. If not given, they need none.
    trustCertificate:
camunda:
  rest:
    # Whether the gateway serves the REST API. If the default port is taken, the broker starts without it.
    enabled: true
    console:
      # Whether the port of the REST API serves the web console, too. docs/guides/console.md explains it.
      enabled: true
  processing:
    # Whether the correlation key of a boundary event is evaluated with the input mappings of its activity. false as up to Zeebe 8.9. The same on all brokers.
    evaluateBoundaryEventCorrelationKeyInActivityScope: true
    engine:
      job:
        # Whether the record JOB COMPLETED has the variables of the worker, as up to Zeebe 8.9. The record of the command always has them.
        includeVariablesInJobCompletedEvent: false
  processInstanceCreation:
    # Whether a process instance is refused whose business id another active instance of the process has. The same on all brokers.
    businessIdUniquenessEnabled: false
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
