// The views that are loaded on demand: all but Home, Incidents, Instances and signing in.

import type { View } from "./app.tsx";
import { backupsView } from "./views/backups/index.tsx";
import { clusterView } from "./views/cluster.tsx";
import { decisionViews } from "./views/decisions/index.tsx";
import { deployView } from "./views/deploy/index.tsx";
import { expressionsView } from "./views/expressions.tsx";
import { identityView } from "./views/identity/index.tsx";
import { instanceView } from "./views/instance/index.tsx";
import { operationViews } from "./views/operations/index.tsx";
import { processesView } from "./views/processes/index.tsx";
import { searchView } from "./views/search.tsx";
import { taskViews } from "./views/tasks/index.tsx";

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
};

export { deployStarter } from "./views/deploy/starter.ts";
