import { describeStore } from "#api/artifacts/store-location.ts";
import { agentUploadPath, UploadRequest, type UploadResponse } from "#api/artifacts/upload-api.ts";
import { runtimes } from "#api/resources.ts";
import { checkSchema } from "#api/schema/check.ts";
import { maxInlineArchiveBytes } from "#api/sources/folder.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { callStoreAgent, type StoreAgentDeps } from "../store-agents.ts";

/**
 * Passes an authorized request of the Upload API to an agent of the Runtime's store.
 *
 * @throws StatusError
 */
export async function relayUpload(
  deps: StoreAgentDeps,
  { namespace, name }: { readonly namespace: string; readonly name: string },
  body: unknown,
): Promise<UploadResponse> {
  const problem = checkSchema(UploadRequest, body);
  if (problem !== undefined) {
    throw new StatusError(failure(400, "BadRequest", `${problem.field || "the request body"}: ${problem.message}`));
  }

  const { spec } = await deps.client.of(runtimes).get({ namespace, name });
  if (spec.artifactStore === undefined) {
    const message =
      `Runtime "${name}" has no artifact store, so it cannot accept an upload; set spec.artifactStore in the Runtime. ` +
      `For source code, you can also use a Git repository, or reduce the folder to ${maxInlineArchiveBytes / 1024} KiB compressed by listing files in .gitignore`;
    throw new StatusError(failure(409, "Conflict", message));
  }

  const store = describeStore(spec.artifactStore);
  return callStoreAgent(deps, {
    namespace,
    runtime: name,
    store,
    path: agentUploadPath,
    body,
    problem: "could not store the upload",
  });
}
