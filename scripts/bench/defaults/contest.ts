/** The settings and the measurements that all rows share. */
import { pods } from "#kube/builtin.ts";
import { createInformer } from "#kube/informer.ts";
import { systemClock as clock, silentLogger as logger, systemRandom as random } from "#system/adapters.ts";
import { secondsOf } from "../argo/comparison.ts";
import { type ArgoSettings, argoWorkflows } from "../argo/workflows.ts";
import type { Target } from "../context.ts";

/** `fixed` is kruntimes with a pool of four slots, and `job` is a Kubernetes Job. */
export const engines = ["kruntimes", "fixed", "job", "argo"] as const;

export type Engine = (typeof engines)[number];

export interface Contest extends Target {
  readonly engines: ReadonlySet<Engine>;
  /** Undefined if Argo is not measured. */
  readonly argo: ArgoSettings | undefined;
  readonly cleanup: AsyncDisposableStack;
}

export interface Sample {
  readonly name: string;
  readonly seconds: number;
  /** The largest number of Pods that were on the nodes at the same time. */
  readonly pods: number;
  /** Whether the later samples of the row are compared with this sample. */
  readonly isBaseline?: true;
}

/** Counts the selected Pods during the work, which returns its duration in seconds. */
export async function sample(
  { client, namespace }: Target,
  name: string,
  labelSelector: string,
  work: () => Promise<number>,
): Promise<Sample> {
  const abort = new AbortController();
  const fieldSelector = "spec.nodeName!=,status.phase!=Succeeded,status.phase!=Failed";
  const informer = createInformer(client, pods, { clock, random, logger, namespace, labelSelector, fieldSelector });
  try {
    informer.start(abort.signal);
    await informer.whenSynced(abort.signal);
    let peak = informer.size;
    informer.onChange(() => {
      peak = Math.max(peak, informer.size);
    });
    const seconds = await work();
    return { name, seconds, pods: peak };
  } finally {
    abort.abort();
  }
}

export const sampleArgo = (target: Target, name: string, spec: object): Promise<Sample> =>
  sample(target, name, "workflows.argoproj.io/workflow", () => secondsOf(target, argoWorkflows, spec));
