/**
 * A console for an API server and an archive without controllers, so that a test can store any history without
 * executing it.
 */
import type { JobStatus, WorkflowRun, WorkflowRunSpec, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { countJobs } from "#api/workflows/summary.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { withExtensions } from "#apiserver/extensions.ts";
import { createApiServer } from "#apiserver/index.ts";
import { sqliteArchive } from "#archive/sqlite.ts";
import { archiveRecord } from "#archive/testing/records.ts";
import { createClient } from "#clients/client.ts";
import { type SingleUserConsole, serveSingleUserConsole } from "#console/server/single-user-console.ts";
import { writeStatus } from "#controllers/workflow-run/status/write.ts";
import { ArchiveReader } from "#extension-api/archive/reader.ts";
import { namespaces } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { Client } from "#kube/resource.ts";
import { localArchiveApi } from "#local/archive-api.ts";
import { systemClock as clock, silentLogger as logger, systemRandom as random } from "#system/adapters.ts";
import { namespace } from "#test/integration/support/cluster.ts";
import { timestamp } from "#util/time.ts";

export type Jobs = Record<string, JobStatus>;

export interface SeededHistory {
  readonly client: Client;
  readonly console: SingleUserConsole;
  /** Stores a run in the cluster. A large run gets pages, as the controller would write them. */
  addLive(name: string, spec: WorkflowRunSpec, status: WorkflowRunStatus): Promise<WorkflowRun>;
  addArchived(name: string, spec: WorkflowRunSpec, status: WorkflowRunStatus): Promise<WorkflowRun>;
  moveToArchive(run: WorkflowRun): Promise<void>;
}

export async function startSeededHistory(cleanup: AsyncDisposableStack): Promise<SeededHistory> {
  const api = cleanup.adopt(createApiServer({ crds: platformCrds(), clock, random }), (server) => server.close());
  const archive = cleanup.adopt(sqliteArchive(":memory:"), (opened) => opened.close());
  const reader = new ArchiveReader(archive, {
    client: createClient(memoryTransport(api, clock)),
    clock,
    random,
    logger,
  });
  const client = createClient(memoryTransport(withExtensions(api, localArchiveApi(reader, clock)), clock));
  const scope = (await client.of(namespaces).get({ name: namespace })).metadata.uid;
  const running = await serveSingleUserConsole(
    { client, server: "https://localhost", namespace, clock, random },
    0,
    false,
  );
  cleanup.defer(() => running.close());
  let created = Date.parse("2020-01-01T00:00:00Z");
  return {
    client,
    console: running,
    async addLive(name, spec, status) {
      const run = await client.of(workflowRuns).create({ metadata: { name, namespace }, spec });
      const { startTime, completionTime: _, ...started } = status;
      const startedAt = await writeStatus(client, run, {
        ...started,
        phase: "Running",
        ...(startTime && { startTime }),
      });
      return writeStatus(client, startedAt, status);
    },
    async addArchived(name, spec, status) {
      created += 1000;
      const record = archiveRecord(name, { created, metadata: { uid: crypto.randomUUID() }, spec, status });
      await archive.put(scope, record);
      return record.workflowRun;
    },
    async moveToArchive(workflowRun) {
      await archive.put(scope, { ...archiveRecord(workflowRun.metadata.name), workflowRun });
      await client.of(workflowRuns).delete(workflowRun.metadata);
    },
  };
}

const start = Date.parse("2026-01-01T00:00:00Z");

const lasting = (seconds: number) => ({
  startTime: timestamp(start),
  completionTime: timestamp(start + 1000 * seconds),
});

export const succeeded: JobStatus = { phase: "Succeeded", ...lasting(5) };

export function failedWith(message: string): JobStatus {
  const step = { name: "main", phase: "Failed", reason: "ExitNonZero", message } as const;
  return { phase: "Failed", reason: "ExitNonZero", ...lasting(3), steps: [step] };
}

/** Returns a matrix job and its instances, each of which has one value for `region`. */
export function matrixJob(id: string, byRegion: Readonly<Record<string, JobStatus>>): Jobs {
  const instances = Object.entries(byRegion).map(
    ([region, job], index) => [`${id}.${index}`, { ...job, matrix: { region } }] as const,
  );
  const phase = instances.some(([, job]) => job.phase === "Failed") ? "Failed" : "Succeeded";
  return { [id]: { phase, instances: instances.length }, ...Object.fromEntries(instances) };
}

export function finishedWith(jobs: Jobs, seconds = 60): WorkflowRunStatus {
  const counts = countJobs({ jobs });
  const phase = counts.jobResults === undefined ? "Succeeded" : "Failed";
  return { phase, jobs, ...lasting(seconds), ...counts };
}
