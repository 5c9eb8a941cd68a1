import { type ApiResource, type Group, type GroupVersion, groupVersion } from "./resources.ts";

/** `GET /api`. */
export function apiVersions(): object {
  return { kind: "APIVersions", versions: ["v1"], serverAddressByClientCIDRs: [] };
}

/** `GET /apis`. */
export function apiGroupList(groups: readonly Group[]): object {
  return { kind: "APIGroupList", apiVersion: "v1", groups: groups.map(describe) };
}

/** `GET /apis/GROUP`. */
export function apiGroup(group: Group): object {
  return { kind: "APIGroup", apiVersion: "v1", ...describe(group) };
}

function describe({ name, versions }: Group): object {
  const listed = versions.map(({ version }) => ({ groupVersion: groupVersion(name, version), version }));
  return { name, versions: listed, preferredVersion: listed[0] };
}

/** `GET /apis/GROUP/VERSION` and `GET /api/v1`. */
export function apiResourceList(group: string, { version, resources }: GroupVersion): object {
  return { kind: "APIResourceList", apiVersion: "v1", groupVersion: groupVersion(group, version), resources };
}

/**
 * Builds the aggregated discovery document (apidiscovery.k8s.io APIGroupDiscoveryList) for `/api` and `/apis`.
 *
 * @param form `v2`, or `v2beta1` for older clients. Both have the same shape.
 */
export function aggregatedDiscovery(groups: readonly Group[], form: string): object {
  return {
    kind: "APIGroupDiscoveryList",
    apiVersion: `apidiscovery.k8s.io/${form}`,
    metadata: {},
    items: groups.map(({ name, versions }) => ({
      metadata: { ...(name === "" ? {} : { name }), creationTimestamp: null },
      versions: versions.map(({ version, resources }) => ({
        version,
        freshness: "Current",
        resources: resources
          .filter((resource) => !resource.name.includes("/"))
          .map((resource) => aggregated(name, version, resource, resources)),
      })),
    })),
  };
}

function aggregated(
  group: string,
  version: string,
  mainResource: ApiResource,
  siblings: readonly ApiResource[],
): object {
  const { name, namespaced, singularName, verbs, shortNames, categories } = mainResource;
  const responseKind = (entry: ApiResource) => ({
    group: entry.group ?? group,
    version: entry.version ?? version,
    kind: entry.kind,
  });
  const parts = siblings.filter((entry) => entry.name.startsWith(`${name}/`));
  const subresources = parts.map((part) => ({
    subresource: part.name.slice(name.length + 1),
    responseKind: responseKind(part),
    verbs: part.verbs,
  }));
  return {
    resource: name,
    responseKind: responseKind(mainResource),
    scope: namespaced ? "Namespaced" : "Cluster",
    singularResource: singularName,
    verbs,
    ...(shortNames === undefined ? {} : { shortNames }),
    ...(categories === undefined ? {} : { categories }),
    ...(subresources.length === 0 ? {} : { subresources }),
  };
}

/** Returns the served paths, for `GET /`. */
export function rootPaths(groups: readonly Group[], others: readonly string[]): object {
  const paths = groups.flatMap(({ name, versions }) => {
    const root = name === "" ? "/api" : `/apis/${name}`;
    return [root, ...versions.map(({ version }) => `${root}/${version}`)];
  });
  return { paths: ["/apis", ...paths, ...others].sort() };
}
