# What becomes of the values of Camunda's chart that files/defaults.yaml lacks. Patterns match whole
# paths. A value that is in neither file is refused.

# Other names of the chart's values, applied in this order.
aliases:
  - {from: 'zeebe\.service\.(annotations|type)', to: 'orchestration.service.headless.${1}'}
  - {from: 'orchestration\.service\.httpPort', to: orchestration.service.restPort}
  - {from: 'zeebe(Gateway|-gateway)\.service\.httpPort', to: orchestration.service.managementPort}
  - {from: 'zeebe(Gateway|-gateway)\.service\.gatewayPort', to: orchestration.service.grpcPort}
  - {from: 'zeebe(?:Gateway|-gateway)\.((?:service|ingress)(?:\..*)?)', to: 'orchestration.${1}'}
  - {from: 'zeebe(\..*)?', to: 'orchestration${1}'}
  - {from: 'zeebe-gateway(\..*)?', to: 'zeebeGateway${1}'}
  - from: 'orchestration\.ingress\.((?:enabled|className|annotations|host|path|pathType|tls)(?:\..*)?)'
    to: 'orchestration.ingress.grpc.${1}'
  - {from: '(orchestration|zeebeGateway)\.extraInitContainers', to: '${1}.initContainers'}
  - {from: 'global\.security\.authentication\.method', to: orchestration.security.authentication.method}
  - {from: '(orchestration\.security\.authentication\.oidc)\.(existingSecret(?:Key)?)', to: '${1}.secret.${2}'}
  - {from: 'global\.zeebePort', to: orchestration.service.grpcPort}
  - {from: 'global\.multitenancy\.enabled', to: orchestration.multitenancy.checks.enabled}

# The labels of Zeebe's pods in Camunda's chart.
labels:
  app: [camunda-platform, zeebe, zeebe-gateway]
  app.kubernetes.io/name: [camunda-platform, zeebe, zeebe-gateway, zeebe-cluster-helm]
  app.kubernetes.io/part-of: [camunda-platform]
  app.kubernetes.io/component: [zeebe, zeebe-broker, zeebe-gateway, orchestration]

# The exporter classes with which a broker starts.
exporters:
  - JsonLinesExporter
  - PostgresExporter
  - WebhookExporter
  - io.camunda.exporter.CamundaExporter
  - io.camunda.exporter.rdbms.RdbmsExporter
  - io.camunda.zeebe.exporter.ElasticsearchExporter
  - io.camunda.zeebe.exporter.opensearch.OpensearchExporter
  - io.zeebe.exporters.kafka.KafkaExporter

# The first rule that matches applies. With `unused`, any value is accepted, and the release's notes
# say why it has no effect. With `advice`, the value must be empty, switched off, or among `accept`.
# With both, `advice` applies if the key that `unless` names is set.
rules:
  - path: '(orchestration|zeebeGateway)\.(javaOpts|log4j2|cpuThreadCount|ioThreadCount|debug)'
    unused: Skep has no Java virtual machine, and sizes its threads itself
  - path: '(orchestration|zeebeGateway)\.configMap'
    unused: there is no start script
  - path: 'orchestration\.service\.(http|management|grpc|gateway|rest|command|internal)Name'
    unused: the ports are called gateway, rest, management and internal
  - path: 'orchestration\.service\.commandPort'
    unused: commands use the internal port
  - path: 'orchestration\.data\.(snapshotPeriod|disk\.freeSpace\.replication)'
    unused: Skep has no such setting
  - path: 'orchestration\.(data\.secondaryStorage|exporters\.(camunda|rdbms)|index|history)|global\.noSecondaryStorage'
    unused: the embedded index answers searches, and only the retention of history applies to it
  - path: 'orchestration\.(profiles|profilesOverride)'
    unused: every broker has the web console, and there is no Operate or Tasklist
  - path: 'orchestration\.security\.authentication\.(authenticationRefreshInterval|oidc\.type)'
    unused: Skep has no such setting
  - path: 'global\.documentStore'
    unused: the brokers store documents themselves
  - path: 'global\.labels'
    unused: the chart chooses its selectors; add labels with global.commonLabels
  - path: 'global\.(license|topology|compatibility\.orchestration|createReleaseInfo|testDeprecationFlags|secrets|security\.allowInsecureImages|config|host|postgresql|identity\.(image|service|keycloak))|orchestration\.(upgrade|migration|importer)'
    unused: it concerns only Camunda's components

  - path: 'enabled|orchestration\.enabled'
    accept: ["true"]
    strict: true
    advice: the chart always installs brokers
  - path: '(orchestration|zeebeGateway)\.image\..*'
    advice: remove it, and name Skep's image in global.image
  - path: '(orchestration|zeebeGateway)\.command'
    advice: remove it; the image needs no script, and `restore` restores a backup
  - path: 'orchestration\.service\.(httpPort|internalPort|headless\.type)'
    accept: ["9600", "26502", ClusterIP]
    advice: remove it; the brokers' Service is headless, with the ports 9600 and 26502
  - path: 'orchestration\.service\.extraPorts'
    advice: add a Service of your own in global.extraManifests
  - path: 'orchestration\.extraVolumeClaimTemplates'
    advice: mount an existing claim with extraVolumes, or for backups with backup.filesystem
  - path: 'orchestration\.hostNetwork'
    advice: remove it; the host's network is not supported
  - path: '(orchestration|zeebeGateway)\.contextPath'
    accept: [/]
    advice: remove it; the REST API and the console are served at /
  - path: '(orchestration|zeebeGateway)\.metrics\.prometheus'
    accept: [/actuator/prometheus]
    advice: remove it; metrics are served at /actuator/prometheus
  - path: 'orchestration\.ingress\.(grpc|rest)\.external'
    advice: switch this ingress off instead
  - path: 'global\.(ingress|gateway)|orchestration\.gateway\.grpc'
    advice: switch it off, and use orchestration.ingress.rest and orchestration.ingress.grpc
  - path: 'global\.elasticsearch'
    unused: searches need no database, and no records are exported (docs/guides/opensearch.md)
    # Others may read the records in a server that Camunda's chart does not install.
    unless: external
    advice: >-
      set enabled to false. To export records to this server, configure the exporter in env
      (docs/guides/opensearch.md)
  - path: 'global\.opensearch|orchestration\.(retention|exporters\.zeebe)'
    advice: >-
      set enabled to false. Searches need no database. To export records, configure the exporter in
      env (docs/guides/opensearch.md)
  - path: 'global\.identity\.auth'
    advice: >-
      set enabled to false, and configure your OIDC provider in orchestration.security.authentication
      (docs/guides/sign-in.md)
  - path: 'orchestration\.security\.authentication\.oidc\.secret\.inlineSecret'
    advice: put it into a Secret, and set existingSecret and existingSecretKey
  - path: 'global\.tls\.caBundle\.secret\.existingSecret'
    advice: mount the authorities with extraVolumes, and name the file in SSL_CERT_FILE
  - path: 'global\.tls\.caBundle\.(secret\.existingSecretKey|autoRollout|image|imagePullPolicy|containerSecurityContext)'
    unused: it concerns only Camunda's components
  - path: 'global\.multiregion\.(regions|regionId|installationType)'
    accept: ["1", normal]
    advice: remove it, and run a standby in the second region (docs/guides/standby.md)
  - path: 'orchestration\.(hub|exporters\.appIntegrations)'
    unused: Skep has no such component
  - path: 'operate|tasklist|optimize|console|camundaHub|identity[A-Za-z]*|executionIdentity|webModeler[A-Za-z]*|postgresql|elasticsearch'
    unused: the chart installs only Skep, with its web console
  - path: connectors
    unused: deploy the connector runtime yourself (docs/guides/connectors.md)
