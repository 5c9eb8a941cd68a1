import { causeIn } from "#api/status/causes.ts";
import { StatusError } from "#kube/transport.ts";
import { ArtifactNotReadableError } from "#sdk/artifacts/artifacts.ts";
import type { Route } from "#sdk/client-deps.ts";
import { NoClusterError } from "#sdk/cluster/connection.ts";
import type { FunctionRoute } from "#sdk/functions/client.ts";
import { uploadThroughGateway } from "#sdk/source/upload.ts";
import { gatewayBackend } from "./function-api.ts";
import type { Gateway } from "./gateway.ts";
import type { TaskApi } from "./task-api.ts";

/** Uses the gateway's dedicated routes, which need fewer round trips than the paths of the API server. */
export function gatewayRoute(gateway: Gateway, tasks: TaskApi, namespace: string): Route & FunctionRoute {
  const { at } = tasks;
  return {
    submitTask: (spec, options) => tasks.create("task", spec, options),
    waitForTask: (name, signal) => tasks.until(at`/tasks/${name}`, () => false, signal),
    abandonTask: (name) => tasks.cancelQuietly(name),
    upload: (runtime) => uploadThroughGateway(gateway, namespace, runtime),
    download({ holder, job, name, ref }, to) {
      const path =
        job === undefined
          ? at`/tasks/${holder.name}/artifacts/${name}`
          : at`/workflowruns/${holder.name}/artifacts/${name}?job=${job}`;
      return tasks.download(path, ref, to).catch((error: unknown) => {
        const message = error instanceof StatusError && causeIn(error.status.details, "ArtifactNotReadable");
        throw message ? new ArtifactNotReadableError(message, { cause: error }) : error;
      });
    },
    requireApiServer(operation) {
      const message = `${operation} is not possible through the gateway; connect with a kubeconfig`;
      throw new NoClusterError(message, "Use a client from connect(), or `krt workflow deploy`.");
    },
    logContext() {
      const advice = "Read logs with a client from connect(), or with `krt logs`.";
      throw new NoClusterError(
        "logs are served by the API server, not by the gateway; connect with a kubeconfig",
        advice,
      );
    },
    functions: gatewayBackend(tasks),
    calls: gateway,
  };
}
