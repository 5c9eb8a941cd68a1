/** The clients that components and users get. They return each WorkflowRun with all of its jobs. */

import type { KubeObject } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { createSummaryClient } from "#kube/client.ts";
import type { Client, ResourceClient, ResourceType } from "#kube/resource.ts";
import { userWatchSeconds } from "#kube/silence.ts";
import type { Transport } from "#kube/transport.ts";
import { withJobDetails } from "./job-details.ts";

/**
 * Creates a typed client for all kinds over a transport. Clients are cheap, so you can create one for each transport
 * that you wrap.
 */
export function createClient(transport: Transport): Client {
  return loadingClient(transport);
}

/**
 * Creates a client for krt or the SDK. A user may lack the permission to read the pages of a large WorkflowRun, and
 * such a run must not break the user's lists and watches. Watches that the caller renews are kept short, so that a dead
 * connection is detected soon.
 */
export function createUserClient(transport: Transport, onWarning: (text: string) => void = () => {}): Client {
  const client = loadingClient(transport, onWarning);
  return { transport, of: (resource) => withShortWatches(client.of(resource)) };
}

function withShortWatches<T extends KubeObject>(client: ResourceClient<T>): ResourceClient<T> {
  return {
    ...client,
    watch({ timeoutSeconds, ...options } = {}) {
      return client.watch({ ...options, timeoutSeconds: timeoutSeconds && Math.min(timeoutSeconds, userWatchSeconds) });
    },
  };
}

function loadingClient(transport: Transport, onSummary?: (warning: string) => void): Client {
  const stored = createSummaryClient(transport);
  return {
    transport,
    of<T extends KubeObject>(resource: ResourceType<T>) {
      if (resource.plural !== workflowRuns.plural || resource.group !== workflowRuns.group) return stored.of(resource);

      const complete = withJobDetails(stored.of(workflowRuns), stored.of(controllerRevisions), onSummary);
      return complete as unknown as ResourceClient<T>;
    },
  };
}
