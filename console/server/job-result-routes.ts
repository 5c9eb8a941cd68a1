import { Type } from "@sinclair/typebox";
import type { FastifyInstance } from "fastify";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { summarizeExit } from "#api/logs/exit-message.ts";
import { workflowRuns } from "#api/resources.ts";
import { Closed } from "#api/schema/contract.ts";
import { runningMsOf } from "#api/workflows/job-times.ts";
import { shownJobs } from "#api/workflows/shown-jobs.ts";
import type { Client } from "#kube/resource.ts";
import { addRoute } from "#process/routes.ts";
import { causesOf, type Failure, failuresOf } from "#sdk/workflows/failures.ts";
import { noneUsed } from "#sdk/workflows/used-runs.ts";
import { withoutUndefined } from "#util/json.ts";
import { mapAhead } from "#util/task-window.ts";
import { clip } from "#util/text.ts";
import { type JobFailure, type JobResult, RunResults } from "../job-results.ts";
import { maxResultRuns } from "../result-limits.ts";
import type { CallerOf } from "./authentication.ts";
import { statusOf } from "./live.ts";

/** The archive loads the whole record of each run, and one run can have 32 MiB, so only two are read at a time. */
const concurrency = 2;
const maxErrorLength = 300;

/** Adds the route that reads the jobs of several runs, because lists of runs do not contain their jobs. */
export function addJobResultRoutes(app: FastifyInstance, callerOf: CallerOf): void {
  addRoute(
    app,
    {
      method: "GET",
      url: "/api/job-results/:namespace",
      operationId: "listJobResults",
      summary: "Returns the results of the jobs of several WorkflowRuns",
      query: Closed({
        run: Type.Array(
          Type.String({ pattern: "^[a-z0-9][a-z0-9.-]*$", maxLength: 253, "x-expected": "the name of a run" }),
          {
            description: "The name of a run in the cluster, or the UID of an archived run.",
            maxItems: maxResultRuns,
          },
        ),
      }),
      responses: {
        200: { description: "One result for each run, in the order of the request.", schema: Type.Array(RunResults) },
      },
    },
    async (request) => {
      const { client } = await callerOf(request);
      const { namespace } = request.params;
      return Array.fromAsync(mapAhead(request.query.run, concurrency, (name) => readResults(client, namespace, name)));
    },
  );
}

/** One run that cannot be read must not hide the other runs. */
async function readResults(client: Client, namespace: string, name: string): Promise<RunResults> {
  try {
    return resultsOf(await client.of(workflowRuns).get({ namespace, name }));
  } catch (error) {
    const { code = 500, message = "the run could not be read" } = statusOf(error);
    if (code === 401) throw error;
    return { jobs: [], failures: [], error: { code, message } };
  }
}

function resultsOf(run: WorkflowRun): RunResults {
  const lostPages = { code: 410, message: "only a summary of the jobs remains, because their details were deleted" };
  return {
    uid: run.metadata.uid,
    jobs: Object.entries(shownJobs(run.status)).map(([id, job]) => jobResult(id, job)),
    failures: failuresOf(run, noneUsed).map(jobFailure),
    ...(run.status?.jobDetails !== undefined && { error: lostPages }),
  };
}

function jobResult(id: string, job: JobStatus): JobResult {
  const { phase, matrix, continued, completionTime } = job;
  const durationMs = completionTime === undefined ? undefined : runningMsOf(job, Date.parse(completionTime));
  return { id, phase, ...withoutUndefined({ matrix, continued, durationMs }) };
}

function jobFailure(failure: Failure): JobFailure {
  const { jobs, steps, matrix } = failure;
  const [cause] = causesOf(failure, undefined);
  return {
    job: jobs.join("/"),
    message: clip(summarizeExit(cause.text), maxErrorLength),
    ...withoutUndefined({ matrix, step: steps.join("/") || undefined }),
  };
}
