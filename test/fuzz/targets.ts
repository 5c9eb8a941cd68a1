import "#test/setup/add-ons.ts";
import type { Target } from "./target.ts";
import { affinity } from "./targets/affinity.ts";
import { amounts } from "./targets/amounts.ts";
import { archiveFiles } from "./targets/archives.ts";
import { batchResults } from "./targets/batch-results.ts";
import { bodies } from "./targets/bodies.ts";
import { cursors, logQueries } from "./targets/cursors.ts";
import { deliveries } from "./targets/deliveries.ts";
import { dependencyFiles } from "./targets/dependency-files.ts";
import { e2bRequests } from "./targets/e2b.ts";
import { expressions } from "./targets/expressions.ts";
import { gatewayRequests } from "./targets/gateway.ts";
import { githubFiles } from "./targets/github-files.ts";
import { kubeconfigs } from "./targets/kubeconfigs.ts";
import { printedOutput, recordLines } from "./targets/log-records.ts";
import { manifestFiles } from "./targets/manifests.ts";
import { nodeDependencyFiles } from "./targets/node-dependency-files.ts";
import { outputs } from "./targets/outputs.ts";
import { patches } from "./targets/patches.ts";
import { requests } from "./targets/requests.ts";
import { scripts } from "./targets/scripts.ts";
import { fieldSelectors, labelSelectors } from "./targets/selectors.ts";
import { sessionMessages } from "./targets/session-messages.ts";
import { snapshots } from "./targets/snapshots.ts";
import { statuses } from "./targets/statuses.ts";
import { webhookBodies } from "./targets/webhook.ts";
import { wire } from "./targets/wire.ts";
import { workflowCommands } from "./targets/workflow-commands.ts";
import { workflowSpecs } from "./targets/workflows.ts";

/** All targets of `npm run fuzz`. */
export const targets: readonly Target[] = [
  wire(),
  sessionMessages(),
  webhookBodies(),
  bodies(),
  requests(),
  gatewayRequests(),
  deliveries(),
  e2bRequests(),
  patches(),
  labelSelectors(),
  fieldSelectors(),
  affinity(),
  outputs(),
  workflowCommands(),
  expressions(),
  workflowSpecs(),
  githubFiles(),
  scripts(),
  archiveFiles(),
  snapshots(),
  batchResults(),
  dependencyFiles(),
  nodeDependencyFiles(),
  recordLines(),
  printedOutput(),
  cursors(),
  logQueries(),
  statuses(),
  manifestFiles(),
  kubeconfigs(),
  amounts(),
];
