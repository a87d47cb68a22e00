// What the views of processes ask of the API.

export interface Definition {
  processDefinitionKey: string;
  processDefinitionId: string;
  name: string | null;
  resourceName: string;
  version: number;
  versionTag: string | null;
  state?: string;
}

/** Numbers of running instances, of a process or of a version. */
export interface Running {
  processDefinitionId: string;
  processDefinitionKey: string;
  activeInstancesWithIncidentCount: number;
  activeInstancesWithoutIncidentCount: number;
  suspendedInstancesCount: number;
}

export function nameOf(definition: Definition): string {
  return definition.name || definition.processDefinitionId;
}
