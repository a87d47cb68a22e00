apiVersion: v2
name: skep
description: A workflow engine for BPMN, DMN and FEEL that works with Zeebe's clients
type: application
# Both are the version in Cargo.toml, which a test checks. appVersion is the image's default tag.
# Whoever packages the chart with a published image also sets global.image.registry and
# global.image.repository in values.yaml.
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.25.0-0"
keywords: [bpmn, dmn, workflow, zeebe]
annotations:
  licenses: Apache-2.0
