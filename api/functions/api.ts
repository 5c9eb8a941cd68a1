/** The aggregated API at `functions.kruntimes.io/v1alpha1`, which calls functions through the Kubernetes API server. */

export type { FunctionMetrics } from "../gateway/function-metrics.ts";

export const functionsGroup = "functions.kruntimes.io";
export const functionsVersion = "v1alpha1";
export const functionsRoot = `/apis/${functionsGroup}`;

const runPath = (namespace: string, name: string): string =>
  `${functionsRoot}/${functionsVersion}/namespaces/${encodeURIComponent(namespace)}/runs/${encodeURIComponent(name)}`;

/**
 * The path that calls a Function or a function Run. The subresource is named `proxy`, because the API server ends
 * requests to most other subresources after 60 seconds, and counts them against its concurrency limits.
 */
export const aggregatedCallPath = (namespace: string, name: string, route = "call"): string =>
  `${runPath(namespace, name)}/proxy/${route}`;

/** The path that returns the {@link FunctionMetrics} of a Function or a function Run. */
export const functionMetricsPath = (namespace: string, name: string): string => `${runPath(namespace, name)}/metrics`;

/** The headers in which a router describes a request to the agent, for web applications. A caller cannot set them. */
export const appHeaders = {
  /** The path of the function's `http` route. */
  prefix: "kruntimes-app-prefix",
  host: "kruntimes-app-host",
  client: "kruntimes-app-client",
  /** The cookies that start with {@link appCookiePrefix}, without that prefix. */
  cookie: "kruntimes-app-cookie",
} as const;

/**
 * Starts the name of each cookie of a web application. Other cookies of the host can be credentials, so no function
 * gets them.
 */
export const appCookiePrefix = "kruntimes-app.";

/** Whether browsers apply a response header to the whole origin. The name must be in lower case. */
export const isOriginWide = (header: string): boolean =>
  /^(?:accept-ch|alt-svc|clear-site-data|nel|report-to|reporting-endpoints|service-worker-allowed|set-login|strict-transport-security)$/.test(
    header,
  );

/** Gives a page an opaque origin, so that its scripts cannot use the gateway or another function. */
export const sandboxPolicy = "sandbox allow-scripts allow-forms allow-downloads";

/**
 * Replaces `Location` in responses through the API server, so that a function cannot redirect a client that has
 * credentials.
 */
export const locationHeader = "kruntimes-location";

/** The reason of the 503 response to a call that waited for a replica in vain. The call did not start. */
export const noReplicaReady = "NoReplicaReady";

/** The longest `callTimeout`, in milliseconds. Longer work belongs in a task, which survives a lost connection. */
export const maxCallMs = 3_600_000;
