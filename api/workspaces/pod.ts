/** Decides which containers and sizes a Runtime allows in the isolated Pod of a workspace. */

import type { PersistentWorkspace, WorkspacePod } from "../kinds/persistent-workspace.ts";
import type { Runtime } from "../kinds/runtime.ts";
import { amountOf, formatAmount } from "../kubernetes/quantity.ts";
import { servicePrefix } from "../runtimes/pod-layout.ts";
import { isContainerResource } from "../runtimes/sizes.ts";
import { isolatedCapacityOf } from "../runtimes/spec.ts";

export const hasIsolatedPod = ({ spec }: Pick<PersistentWorkspace, "spec">): boolean => spec.mode === "DedicatedPod";

/**
 * Adds the registry and the namespace that container runtimes assume, so that a prefix cannot match another registry.
 */
function qualified(image: string): string {
  const [first = "", ...rest] = image.split("/");
  const hasRegistry = rest.length > 0 && (/[.:A-Z]/.test(first) || first === "localhost");
  const registry = hasRegistry ? first : "docker.io";
  const path = hasRegistry ? rest.join("/") : image;
  const isOfficial = registry === "docker.io" && !path.includes("/") && path !== "*";
  return `${registry}/${isOfficial ? "library/" : ""}${path}`;
}

const hasVersion = (image: string): boolean => /[:@][^/]*$/.test(image);

/** @param allowed the Runtime's `isolatedPods.allowedImages` */
export function isImageAllowed(image: string, allowed: readonly string[] = []): boolean {
  const name = qualified(hasVersion(image) ? image : `${image}:latest`);
  return allowed.some((entry) => {
    const pattern = qualified(entry);
    if (entry.endsWith("*")) return entry === "*" || name.startsWith(pattern.slice(0, -1));
    return name === pattern || name.replace(/[:@][^/]*$/, "") === pattern;
  });
}

const maxResourcesOf = ({ autoscaling, isolatedPods }: Runtime["spec"]) => ({
  ...autoscaling?.maxResources,
  ...isolatedPods?.maxResources,
});

/**
 * Returns why the Runtime cannot create the Pod, or undefined if it can.
 *
 * @param hasContainers false on a local cluster
 */
export function whyPodIsRejected(
  { image, services = [], requests = {} }: WorkspacePod,
  { metadata, spec }: Runtime,
  hasContainers: boolean,
): string | undefined {
  if (!hasContainers) return "a local cluster cannot run container images; use a Kubernetes cluster";

  const runtime = `Runtime ${metadata.name}`;
  for (const reference of [...(image === undefined ? [] : [image]), ...services.map((service) => service.image)]) {
    if (!isImageAllowed(reference, spec.isolatedPods?.allowedImages))
      return `${runtime} does not allow the image ${reference}; add it to spec.isolatedPods.allowedImages of the Runtime`;
  }

  const { containers, initContainers = [] } = spec.template.spec as Record<string, { name: string }[] | undefined>;
  for (const { name, env = [] } of services) {
    const secret = env.find(({ secretKeyRef }) => secretKeyRef && !spec.secrets?.includes(secretKeyRef.name));
    if (secret !== undefined)
      return `${runtime} does not list Secret ${secret.secretKeyRef?.name}, which the service ${name} uses; add it to spec.secrets of the Runtime`;
    if ([...(containers ?? []), ...initContainers].some((container) => container.name === servicePrefix + name))
      return `the template of ${runtime} already has a container named ${servicePrefix}${name}; rename the service`;
  }

  const maximums = new Map(Object.entries(maxResourcesOf(spec)));
  const capacity = new Map(Object.entries(isolatedCapacityOf(spec) ?? {}));
  for (const [name, quantity] of Object.entries(requests)) {
    const allowed = amountOf(name, maximums.get(name) ?? capacity.get(name) ?? 0) ?? 0;
    if ((amountOf(name, quantity) ?? Number.POSITIVE_INFINITY) <= allowed) continue;

    const field = isContainerResource(name) ? "spec.isolatedPods.maxResources" : "spec.capacity.resources";
    const allowance = allowed === 0 ? "none" : `at most ${formatAmount(name, allowed)}`;
    return `the isolated Pod requests ${name} ${quantity}, but ${runtime} allows ${allowance}; change the request, or ${field} of the Runtime`;
  }

  return undefined;
}

/** Returns how the Pod differs from the Runtime's template, or undefined if a warm Pod will do. */
export function customPodOf(
  { requests = {}, ...containers }: WorkspacePod,
  { spec }: Runtime,
): WorkspacePod | undefined {
  const sizes = Object.entries(requests).filter(
    ([name, quantity]) => Object.hasOwn(maxResourcesOf(spec), name) && amountOf(name, quantity) !== 0,
  );
  if (sizes.length > 0) return { ...containers, requests: Object.fromEntries(sizes) };
  return Object.keys(containers).length > 0 ? containers : undefined;
}
