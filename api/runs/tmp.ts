/**
 * Keeps tasks, chunks and jobs from meeting in the /tmp of a shared Pod. A restricted Pod cannot give each Run a private
 * mount, so work that names /tmp gets an isolated Pod, and the agent denies the files there to the other work.
 */
import type { RunSpec } from "../kinds/run.ts";
import type { RuntimeSpec } from "../kinds/runtime.ts";
import { confinementOf } from "../runtimes/confinement.ts";
import { devicesOf, type PodContainers } from "../runtimes/devices.ts";
import { sizeFor, templateSize } from "../runtimes/sizes.ts";
import { isolatedPodsOf, sizingOf } from "../runtimes/spec.ts";
import { modeOf, requestsOf } from "./spec.ts";

/** Matches the path /tmp, but not `build/tmp`, `$HOME/tmp` or the unused default of `${TMPDIR:-/tmp}`. */
const tmpPath = /(?<![\w.~*)}]|TMPDIR:?-)\/tmp(?![\w.-])/;

const commentLines = /^\s*(#|\/\/).*/gm;

export const textNamesTmp = (text: string): boolean =>
  text.includes("/tmp") && tmpPath.test(text.replace(commentLines, ""));

/** Whether a Run is a task that names /tmp, and that has nothing that rules out an isolated Pod. */
export function wantsOwnTmp(spec: RunSpec): boolean {
  const { source, mode, env = [], isolation, workspace, affinity } = spec;
  if (modeOf(spec) !== "task" || (isolation ?? workspace ?? affinity) !== undefined) return false;

  const texts = [source?.inline, ...(mode?.task?.args ?? []), ...env.map(({ value }) => value)];
  return texts.some((text) => text !== undefined && textNamesTmp(text));
}

/** Whether a Runtime gives an isolated Pod to work that names /tmp. */
export function offersOwnTmp(runtime: RuntimeSpec): boolean {
  const pod = runtime.template.spec as PodContainers & { readonly resourceClaims?: unknown };
  // The shared Pods may hold all devices of the cluster, so the work could wait forever for another Pod.
  const hasDevices = devicesOf(pod).length > 0 || pod.resourceClaims !== undefined;
  return confinementOf(runtime) !== "Disabled" && !hasDevices && isolatedPodsOf(runtime).max > 0;
}

/** Whether a task gets an isolated Pod on Kubernetes because of /tmp. That Pod always has the size of the template. */
export const needsOwnTmp = (spec: RunSpec, runtime: RuntimeSpec): boolean =>
  wantsOwnTmp(spec) && offersOwnTmp(runtime) && sizeFor(requestsOf(spec) ?? {}, sizingOf(runtime)) === templateSize;
