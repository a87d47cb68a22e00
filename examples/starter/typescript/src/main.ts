// Pays expense claims until Ctrl-C.

import { createCamundaClient } from "@camunda8/orchestration-cluster-api";
import { startWorker } from "./worker.js";

// CAMUNDA_REST_ADDRESS names the broker; without it, that is http://localhost:8080.
startWorker(createCamundaClient());
