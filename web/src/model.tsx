// The views that are loaded on demand: all but Home, Incidents, Instances and signing in.

import type { View } from "./app.tsx";
import { auditView } from "./views/audit.tsx";
import { backupsView } from "./views/backups/index.tsx";
import { clusterView } from "./views/cluster/index.tsx";
import { clusterVariablesView } from "./views/cluster-variables.tsx";
import { decisionViews } from "./views/decisions/index.tsx";
import { deployView } from "./views/deploy/index.tsx";
import { expressionsView } from "./views/expressions.tsx";
import { formsView } from "./views/forms.tsx";
import { identityView } from "./views/identity/index.tsx";
import { instanceView } from "./views/instance/index.tsx";
import { messagesView } from "./views/messages/index.tsx";
import { operationViews } from "./views/operations/index.tsx";
import { processesView } from "./views/processes/index.tsx";
import { searchView } from "./views/search.tsx";
import { taskViews } from "./views/tasks/index.tsx";
import { timersView } from "./views/timers/index.tsx";
import { workersView } from "./views/workers/index.tsx";

export const views: Record<string, View> = {
  ...backupsView,
  ...clusterView,
  ...identityView,
  ...operationViews,
  ...searchView,
  ...instanceView,
  ...processesView,
  ...deployView,
  ...decisionViews,
  ...expressionsView,
  ...taskViews,
  ...workersView,
  ...messagesView,
  ...timersView,
  ...auditView,
  ...formsView,
  ...clusterVariablesView,
};

export { deployStarter } from "./views/deploy/starter.ts";
export { FilterDiagram } from "./views/instances/diagram.tsx";
export { RewindDialog } from "./views/rewind/index.tsx";
