/**
 * The Artifact API, which serves the artifacts of Runs and WorkflowRuns. Shared by the servers and their clients.
 *
 * The subresource is named `proxy`, because the API server decides by name which requests are long-running. It ends any
 * other request after a minute, and counts it against the concurrency limit of its priority level until then.
 */
import type { ArtifactRef } from "../kinds/artifact-ref.ts";

export const artifactsGroup = "artifacts.kruntimes.io";
export const artifactsVersion = "v1alpha1";
export const artifactsRoot = `/apis/${artifactsGroup}`;
export const artifactsSubresource = "proxy";

/** The resources whose status lists artifacts. */
export const holderResources = ["runs", "workflowruns"] as const;

/** Identifies an artifact by the object that lists it. A request never names a location in a store. */
export interface ArtifactAddress {
  readonly resource: (typeof holderResources)[number];
  readonly namespace: string;
  /** The name of the object, or the UID of an archived object. */
  readonly name: string;
  /** `ARTIFACT` for a Run, and `JOB/ARTIFACT` for a WorkflowRun. */
  readonly artifact: string;
}

/** The path of an artifact on the API server. */
export function downloadPath({ resource, namespace, name, artifact }: ArtifactAddress): string {
  const parts = ["namespaces", namespace, resource, name, artifactsSubresource, ...artifact.split("/")];
  return [artifactsRoot, artifactsVersion, ...parts.map(encodeURIComponent)].join("/");
}

/** The path of artifacts on an agent. The query has the fields of an {@link ArtifactAddress}, except the namespace. */
export const agentArtifactsPath = "/artifacts";

/** The first agent that serves {@link agentArtifactsPath}. */
export const artifactsAgentVersion = 11;

/** An agent responds with this code and a {@link Misdirected} body if its store rejects the artifact's location. */
export const misdirectedCode = 421;

export interface Misdirected extends Pick<ArtifactRef, "driver" | "location"> {
  readonly message: string;
}
