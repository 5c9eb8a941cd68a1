/** Decides whether a job gets an isolated Pod, and which containers and size that Pod has. */

import type { WorkspacePod } from "#api/kinds/persistent-workspace.ts";
import type { Quantities } from "#api/kubernetes/quantity.ts";
import { podPorts } from "#api/runtimes/pod-layout.ts";
import { errorMessage } from "#util/error-message.ts";
import { evaluateRequests } from "#workflows/compile/resources.ts";
import { chainOf } from "#workflows/plan.ts";
import { stepContext } from "../step/context.ts";
import type { JobService } from "../step/runner.ts";
import { stepRunners } from "../step/runners.ts";
import { jobScope } from "../step/scope.ts";
import { type JobContext, jobValuesOf } from "./context.ts";
import { containerOf, getsOwnPod, isIsolatedOn } from "./workspace.ts";

export type JobPod =
  /** `pod` is undefined for a job on a shared Pod. */
  { readonly ok: true; readonly pod?: WorkspacePod } | { readonly ok: false; readonly message: string };

/**
 * On a local cluster, an isolated job starts its services in the same way as any other job, and its Pod has no size.
 */
export function planJobPod(context: JobContext, runtime: string): JobPod {
  const evaluated = evaluateRequests(chainOf(context.job)?.resources, () => jobValuesOf(context));
  if (!evaluated.ok) return evaluated;

  const { requests } = evaluated;
  if (!getsOwnPod(context, runtime)) return { ok: true };
  if (!context.hasContainers) return { ok: true, pod: {} };

  // A job that is isolated only for /tmp gets the size that it would have on a shared Pod.
  const defaults = context.runtimeOf(runtime)?.spec.defaultJobRequests;
  if (!isIsolatedOn(context, runtime)) return { ok: true, pod: sizeOf({ ...defaults, ...requests }) };

  const image = containerOf(context)?.image;
  const scope = jobScope(context);
  try {
    const services = scope.plans.flatMap(
      (step) => stepRunners[step.work.kind]?.services(stepContext(context, scope, step), step.work) ?? [],
    );
    checkServices(services);
    const declared = services.map(({ container }) => container);
    return {
      ok: true,
      pod: {
        ...(image && { image }),
        ...(declared.length > 0 && { services: declared }),
        ...sizeOf(requests),
      },
    };
  } catch (error) {
    return { ok: false, message: errorMessage(error) };
  }
}

const sizeOf = (requests: Quantities): WorkspacePod => (Object.keys(requests).length > 0 ? { requests } : {});

/** The containers of a Pod share its host names and ports. */
function checkServices(services: readonly JobService[]): void {
  const owners = new Map<string, string>();
  for (const { id, container, ports } of services) {
    const reserved = Object.values(podPorts).find((port) => ports.includes(String(port)));
    if (reserved !== undefined)
      throw new Error(`the service ${id} uses port ${reserved}, which is reserved for kruntimes; choose another port`);

    for (const key of new Set([`the host name ${container.name}`, ...ports.map((port) => `port ${port}`)])) {
      const other = owners.get(key);
      if (other !== undefined)
        throw new Error(
          `the services ${other} and ${id} both use ${key}, but the containers of a Pod share one network; change one of them`,
        );

      owners.set(key, id);
    }
  }
}
