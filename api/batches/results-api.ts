/**
 * The Results API, which reads the results of a Batch from the artifact store. Shared by the servers and their clients.
 */
import type { ArtifactStamp } from "../artifacts/stamp.ts";
import type { ResultsQuery } from "../gateway/batches.ts";
import type { StoredLedger } from "../kinds/batch.ts";

export const resultsGroup = "results.kruntimes.io";
export const resultsVersion = "v1alpha1";
export const resultsRoot = `/apis/${resultsGroup}`;

/** The path of a Batch's results, on both the API server and the gateway. */
export const resultsPath = <Namespace extends string, Name extends string>(namespace: Namespace, batch: Name) =>
  `${resultsRoot}/${resultsVersion}/namespaces/${namespace}/batches/${batch}/results` as const;

/** The path to which the run-extension-api posts a request for results on an agent. */
export const agentResultsPath = "/results";

/** An authorized query, with the state of the Batch that an agent needs to serve it. */
export interface ResultsRequest {
  readonly uid: string;
  readonly attempt: number;
  readonly completions: number;
  readonly hasEnded: boolean;
  readonly ledger: StoredLedger | undefined;
  readonly query: ResultsQuery;
  /** Set if the query asks for files that can expire or be deleted. */
  readonly jobFiles?: JobFiles | undefined;
}

/** What decides whether the files of a batch job are still available. */
export interface JobFiles {
  readonly stamp: ArtifactStamp;
  /** The WorkflowRun of the job. */
  readonly caller: { readonly name: string; readonly uid: string };
}

/** More than the largest object that the API server stores. */
export const maxResultsRequestBytes = 2 * 1024 * 1024;
