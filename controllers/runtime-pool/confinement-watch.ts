import type { ConfinementReport } from "#api/confinement.ts";
import { annotations, labels } from "#api/labels.ts";
import { keyOf } from "#api/meta.ts";
import type { ControllerDeps } from "#controllers/informers.ts";
import { type Lease, leases, type Pod } from "#kube/builtin.ts";
import { createInformer, type Informer } from "#kube/informer.ts";
import { tryOrUndefined } from "#util/fallback.ts";

/**
 * Watches the Leases in which agents report the confinement of their Pods. Agents cannot write to Pods or Runtimes.
 * @param wake called with the key of a Runtime whose reports have changed
 */
export function watchConfinement(deps: ControllerDeps, wake: (runtime: string) => void): Informer<Lease> {
  const informer = createInformer(deps.client, leases, { ...deps, labelSelector: labels.runtime });
  informer.onChange((old, next) => {
    const metadata = (next ?? old)?.metadata;
    if (metadata?.annotations?.[annotations.confinementReport] === undefined) return;
    wake(`${metadata.namespace}/${metadata.labels?.[labels.runtime]}`);
  });
  return informer;
}

export function confinementReportOf(informer: Informer<Lease>, pod: Pod): ConfinementReport | undefined {
  const lease = informer.get(keyOf(pod));
  const json = lease?.metadata.annotations?.[annotations.confinementReport];
  if (json === undefined || lease?.spec?.holderIdentity !== pod.metadata.uid) return undefined;
  const { abi, problem } = tryOrUndefined<Partial<ConfinementReport> | null>(() => JSON.parse(json)) ?? {};
  return typeof abi === "number" && typeof problem === "string" ? { abi, problem } : undefined;
}
