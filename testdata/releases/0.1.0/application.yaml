# Configuration of Skep. Every key stands here with its default; every key can also be set in the environment:
# dots become underscores, all letters upper-case, such as ZEEBE_BROKER_CLUSTER_NODEID.
zeebe:
  broker:
    cluster:
      # Number of this broker, from 0; each has its own.
      nodeId: 0
      # Number of brokers; the same on all of them.
      clusterSize: 1
      # Number of partitions, 1 to 64; the same on all brokers. It cannot change later.
      partitionsCount: 1
      # Replicas of each partition, each on another broker; 3 outlive the loss of any one broker. The same on all brokers.
      replicationFactor: 1
      # Between two signs of life of a partition's leader, 10ms to 10s (Zeebe's default is 250ms). The same on all brokers.
      heartbeatInterval: 150ms
      # Silence of a leader after which another broker stands for election, others up to twice as late; at least 5 heartbeats, at most 5m (Zeebe's default is 2500ms). It has to be several times as long as an answer of another broker takes. The same on all brokers.
      electionTimeout: 1s
      # Name of the cluster, the same on all brokers. Backups carry it; clusters that share a bucket need different base paths.
      clusterName: zeebe-cluster
      # Internal addresses (host:port) of some brokers, separated by commas; they tell of the others. The list may be the same on all brokers. Needed from two brokers on.
      initialContactPoints:
    network:
      # Address that the gateway listens on, unless the gateway has its own.
      host: 0.0.0.0
      # Address of this broker as Topology shows it to clients.
      advertisedHost: 127.0.0.1
      internalApi:
        # Address that a broker of several listens on for the others; the broker's if not given. docs/cluster.md explains it.
        host:
        # Port that a broker of several listens on for the others. Let only nodes of the cluster reach it, or protect it as follows.
        port: 26502
        # Address at which other nodes reach this broker; the advertisedHost above if not given.
        advertisedHost:
        # Port at which other nodes reach this broker; the one that it listens on if not given.
        advertisedPort:
      security:
        # Whether the nodes of the cluster speak TLS with each other, the same on all of them; then each needs a certificate and a key. docs/security.md explains it.
        enabled: false
        # PEM file with the certificate of this node, for the host at which others reach it, and those of authorities between it and a root.
        certificateChainPath:
        # PEM file with the key of that certificate.
        privateKeyPath:
        # PEM file with authorities' certificates: every node must show a certificate that one of them has signed, also one that dials. If not given, those of the chain file are trusted, and nodes that dial need none.
        clientAuthoritiesPath:
    flowControl:
      request:
        # Whether the limit below holds for commands of clients that wait at a partition; without it, 65536 may.
        enabled: true
        # How many may wait: fixed, the only way that there is.
        algorithm: fixed
        fixed:
          # Commands of clients that may wait at a partition, 1 to 65536. More are refused, but for those that make room.
          limit: 1024
      write:
        # Whether the limit below holds for what a partition writes.
        enabled: false
        # Records that a partition may write in a second, 1 to 10000000. While more are written, commands of clients are refused, but for those that make room.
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
        # Whether requests for jobs wait until there are some.
        enabled: true
        # How long they wait if the client does not say, in milliseconds.
        timeout: 10000
        # How often a waiting request looks for jobs although none was announced, in milliseconds.
        probeTimeout: 10000
        # How often a request looks for jobs in vain before it waits for an announcement.
        minEmptyResponses: 3
      security:
        # Whether the gateway speaks TLS; then it needs a certificate and a key. docs/security.md explains it.
        enabled: false
        # PEM file with the certificate of the gateway, and those of authorities between it and a root.
        certificateChainPath:
        # PEM file with the key of that certificate.
        privateKeyPath:
        # PEM file with authorities' certificates: clients must show one that one of them has signed. If not given, they need none.
        clientAuthoritiesPath:
        authentication:
          # How clients of the gateway and of the REST API show who they are: NONE, BASIC (user and password) or OIDC (a token). docs/security.md explains it.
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
    data:
      # Where the broker keeps its log and state.
      directory: data
      # Size of one log file. Log files are written in advance.
      logSegmentSize: 16MB
      disk:
        freeSpace:
          # Free space below which commands are refused.
          processing: 512MB
      backup:
        # Where backups go: NONE, S3 or FILESYSTEM.
        store: NONE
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
          # S3: how long one call may take, repetitions included.
          apiCallTimeout: PT180S
          # S3: whether the bucket stands in the path (else before the endpoint's host name, unless that is an IP address).
          forcePathStyleAccess: true
          # S3: prefix of all keys, without slash at its ends.
          basePath:
          # S3: how many calls may be under way at once.
          maxConcurrentConnections: 16
        # How long the upload of one partition may take before its backup fails.
        uploadTimeout: 1h
        # Bandwidth of one partition's upload, such as 50MB; 0 for no limit.
        uploadBytesPerSecond: 0
        # Which replica of a partition uploads its content: LEADER, or FOLLOWER to spare the leader (which does so where no follower can).
        uploadFrom: LEADER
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
        # Log entries that are kept for a replica that lacks them; one that lacks more is given the leader's content. 0 for no limit besides 512 MB of log (Zeebe's default is 100).
        preferSnapshotReplicationThreshold: 0
    # Exporters of the record stream, each under an id of your choice; none is configured. docs/exporters.md explains them.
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
  gateway:
    network:
      # Of a gateway of its own (skep gateway; docs/cluster.md): address that it listens on.
      host: 0.0.0.0
      # Its port (gRPC).
      port: 26500
      # Largest message taken from and sent to clients.
      maxMessageSize: 4MB
    cluster:
      # Internal addresses (host:port) of some brokers, separated by commas; they tell of the others.
      initialContactPoints: 127.0.0.1:26502
      # Name of the cluster, as its brokers have it.
      clusterName: zeebe-cluster
      security:
        # Whether the brokers speak TLS with their nodes; then the gateway needs a certificate and a key, too. docs/security.md explains it.
        enabled: false
        # PEM file with the certificate of this node, and those of authorities between it and a root.
        certificateChainPath:
        # PEM file with the key of that certificate.
        privateKeyPath:
        # PEM file with authorities' certificates: every node must show a certificate that one of them has signed, also one that dials. If not given, those of the chain file are trusted, and nodes that dial need none.
        clientAuthoritiesPath:
      # How long a request may take.
      requestTimeout: 15s
    longPolling:
      # Whether requests for jobs wait until there are some.
      enabled: true
      # How long they wait if the client does not say, in milliseconds.
      timeout: 10000
      # How often a waiting request looks for jobs although none was announced, in milliseconds.
      probeTimeout: 10000
      # How often a request looks for jobs in vain before it waits for an announcement.
      minEmptyResponses: 3
    security:
      # Whether the gateway speaks TLS; then it needs a certificate and a key. docs/security.md explains it.
      enabled: false
      # PEM file with the certificate of the gateway, and those of authorities between it and a root.
      certificateChainPath:
      # PEM file with the key of that certificate.
      privateKeyPath:
      # PEM file with authorities' certificates: clients must show one that one of them has signed. If not given, they need none.
      clientAuthoritiesPath:
      authentication:
        # How clients of the gateway and of the REST API show who they are: NONE, BASIC (user and password) or OIDC (a token). docs/security.md explains it.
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
  restore:
    # Whether restore refuses a backup of another partition count.
    validateConfig: true
management:
  endpoint:
    backups:
      # Whether /actuator/backups is served (Zeebe 8.1's switch; there its default is false).
      enabled: true
  endpoints:
    web:
      exposure:
        # Endpoints that are served, separated by commas: backups, health, prometheus, partitions, exporting, rebalance, cluster, loggers; * for all.
        include: "*"
  server:
    # Port of the management API (HTTP).
    port: 9600
    # Address that the management API listens on.
    address: 0.0.0.0
    ssl:
      # Whether the management API speaks TLS if it has a certificate.
      enabled: true
      # PEM file with the certificate of the management API, and those of authorities between it and a root.
      certificate:
      # PEM file with the key of that certificate.
      certificatePrivateKey:
      # PEM file with authorities' certificates: clients must show one that one of them has signed. If not given, they need none.
      trustCertificate:
server:
  # Port of the REST API. Without a management.server.port it is the management API's instead, as in Zeebe 8.1.
  port: 8080
  # Address that the REST API listens on.
  address: 0.0.0.0
  ssl:
    # Whether the REST API speaks TLS if it has a certificate.
    enabled: true
    # PEM file with the certificate of the REST API, and those of authorities between it and a root.
    certificate:
    # PEM file with the key of that certificate.
    certificatePrivateKey:
    # PEM file with authorities' certificates: clients must show one that one of them has signed. If not given, they need none.
    trustCertificate:
camunda:
  rest:
    # Whether the gateway serves the REST API (user tasks). If its port is the default and taken, the broker starts without it.
    enabled: true
