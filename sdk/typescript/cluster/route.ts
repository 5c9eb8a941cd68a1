import { nameForKey } from "#api/gateway/api.ts";
import { runs } from "#api/resources.ts";
import { createArtifacts } from "#sdk/artifacts/artifacts.ts";
import { systemDownloadFiles } from "#sdk/artifacts/download-files.ts";
import type { Route } from "#sdk/client-deps.ts";
import type { ClientContext } from "#sdk/context.ts";
import type { FunctionRoute } from "#sdk/functions/client.ts";
import { apiServerBackend } from "#sdk/functions/client.ts";
import type { CallRoute } from "#sdk/functions/functions.ts";
import { cancelRun, createRun } from "#sdk/runs/runs.ts";
import { uploadThroughApi } from "#sdk/source/upload.ts";
import { taskOf } from "#sdk/tasks/task.ts";
import { createOnce } from "./create-once.ts";
import { waitFor } from "./wait.ts";

/** Does through the API server what the gateway has dedicated routes for. @param once a context without retries */
export function apiServerRoute(context: ClientContext, once: ClientContext, calls: CallRoute): Route & FunctionRoute {
  return {
    async submitTask(spec, options) {
      const submission = { ...options, spec, defaultName: nameForKey("task", options.key) };
      return taskOf((await createOnce(runs, submission, (run) => createRun(run, context), context)).object);
    },
    waitForTask: async (name, signal) => taskOf(await waitFor(runs, name, (run) => taskOf(run).done, signal, context)),
    abandonTask: async (name) => void (await cancelRun(name, "aborted by its creator", once).catch(() => {})),
    // An upload retries its requests itself.
    upload: (runtime) => uploadThroughApi(once, runtime),
    download: (entry, path) =>
      createArtifacts({ ...once, files: systemDownloadFiles }).download(entry, path, { overwrite: true }),
    // A log resumes automatically, so it needs no retries.
    logContext: () => once,
    requireApiServer() {},
    functions: apiServerBackend(context),
    calls,
  };
}
