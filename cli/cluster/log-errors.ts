import { causeIn } from "#api/causes.ts";
import { StatusError } from "#kube/transport.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import type { Session } from "./session.ts";

const apiService = "v1alpha1.logs.kruntimes.io";

/** How an API server words that nobody serves a path. */
const unserved = /could not find the requested resource|page not found/;

/**
 * The log of a Run was on a Pod that is not there any more.
 *
 * What to do: nothing brings it back.
 */
export class LogGoneError extends CliError {
  /** In words. */
  readonly pod: string;

  constructor(run: string, pod: string, namespace: string, cause: Error) {
    super(`the log of Run ${run} was deleted with ${pod} and cannot be recovered`, {
      cause,
      exitCode: exitCodes.refused,
      advice: `To see how the Run ended, use \`krt describe ${run} -n ${namespace}\`. To keep output after a Pod is deleted, save it as an artifact.`,
    });
    this.pod = pod;
  }
}

/**
 * What a failure of the log API means for who wants to read, and what to look at next; anything that is not special about logs stays
 * what it is.
 */
export function logError(error: unknown, run: string, { namespace }: Pick<Session, "namespace">): unknown {
  if (!(error instanceof StatusError)) return error;
  const refuse = (message: string, exitCode: ExitCode, advice: string) =>
    new CliError(message, { cause: error, exitCode, advice });
  const { code, message } = error;
  const { details } = error.status;
  const [pod, why] = [causeIn(details, "PodLogUnreadable"), causeIn(details, "NodeAnswer")];
  if (pod !== undefined) {
    return refuse(
      `cannot read the log of Run ${run} from the node of Pod ${pod}: ${why}`,
      exitCodes.platform,
      `Check the Pod and its node with \`kubectl get pod ${pod} -n ${namespace} -o wide\` and \`kubectl get nodes\`. You can read the log again when both are available.`,
    );
  }
  if (code === 409) {
    const podName = causeIn(details, "PodGone");
    return new LogGoneError(run, podName === undefined ? "its Pod" : `Pod ${podName}`, namespace, error);
  }
  if (code === 410) {
    return refuse(
      `the node has already deleted the next part of the log of Run ${run}`,
      exitCodes.refused,
      `To see the remaining log and the number of missing records, run \`krt logs ${run} -n ${namespace}\`.`,
    );
  }
  if (code === 429) {
    return refuse(
      `the log service has reached its limit of concurrent readers: ${message}`,
      exitCodes.platform,
      "Try again in a moment. To allow more readers, increase the Helm value runExtensionAPI.replicas.",
    );
  }
  if (code === 503) {
    return refuse(
      `the cluster's log service is unavailable: ${message}`,
      exitCodes.platform,
      `To find the cause, run \`kubectl get apiservice ${apiService}\`. To list the service's Pods, run \`kubectl get pods -A -l app.kubernetes.io/component=run-extension-api\`.`,
    );
  }
  if (causeIn(details, "RunDeleted") !== undefined) {
    return refuse(message, exitCodes.refused, "The log of a deleted Run is not available.");
  }
  if (code === 404 && unserved.test(message)) {
    return refuse(
      "the cluster has no log API",
      exitCodes.refused,
      `Check that kruntimes is installed with runExtensionAPI.enabled=true (\`kubectl get apiservice ${apiService}\`), or select another cluster with --context.`,
    );
  }
  return error;
}
