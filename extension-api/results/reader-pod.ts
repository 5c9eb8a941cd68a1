import type { ApiStatus } from "#api/meta.ts";
import { runtimes } from "#api/resources.ts";
import { failure, StatusError } from "#kube/transport.ts";
import type { StoreAgentDeps } from "../store-agents.ts";
import { requestTemporaryPod } from "../temporary-pod.ts";

/**
 * Requests a temporary Pod for a download, on behalf of a user who may not change the Runtime. Other Pods do not
 * matter, because port forwarding cannot reach a sandbox.
 *
 * @throws StatusError
 */
export async function requestReader(
  deps: Pick<StoreAgentDeps, "client" | "clock">,
  { namespace, name }: { readonly namespace: string; readonly name: string },
): Promise<Pick<ApiStatus, "kind" | "apiVersion" | "status" | "message">> {
  const runtime = await deps.client.of(runtimes).get({ namespace, name });
  if (runtime.spec.artifactStore === undefined) {
    throw new StatusError(failure(409, "Conflict", `Runtime "${name}" has no artifact store to read`));
  }

  await requestTemporaryPod(deps, runtime);
  return { kind: "Status", apiVersion: "v1", status: "Success", message: `requested a Pod of Runtime "${name}"` };
}
