/** Checks that `--dry-run` reads the objects of a generated run, and predicts what the oracle requires. */
import { expect } from "vitest";
import { fromArchiveAnnotation } from "#api/archive/api.ts";
import { labels } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";
import type { Client, ListOptions, ObjectRef } from "#kube/resource.ts";
import { StatusError } from "#kube/transport.ts";
import type { RandomStream } from "#test/simulation/random-stream.ts";
import { required } from "#test/workflows/interpreter/state.ts";
import { previewRetry, previewSkip } from "#workflows/actions/preview-retry.ts";
import { readRetryTarget } from "#workflows/actions/read-retry-target.ts";
import { buildTemplateSnapshot } from "#workflows/templates/snapshot.ts";
import { describeNextAttempt } from "../oracles/attempt-description.ts";
import { type AttemptCase, changeNotice, skippedIds, wordsOf } from "./check-attempt.ts";
import { namespace, now } from "./stored-objects.ts";

export async function checkPreview(random: RandomStream, testCase: AttemptCase): Promise<void> {
  const { retry = {}, skip, verdict } = testCase;
  const { client, changed, name } = clusterOf(random, testCase);
  const read = await readRetryTarget("ci", testCase.retry, { client, namespace });
  const target = { ...read, continuation: testCase.continuation };
  const { reason, message = "" } = skip ? previewSkip(target, skip, now) : previewRetry(target, retry, now);

  if (verdict.reasons.length > 0) {
    expect(verdict.reasons, message).toContain(reason);
    return;
  }

  const attempt = required(verdict.attempt);
  const subject = skip ? `skip ${skippedIds(attempt)}` : "retry WorkflowRun ci";
  const expected = `If you ${subject}, ${describeNextAttempt(attempt, retry)}${changeNotice(changed, testCase.objects.run, name)}`;
  expect(wordsOf(message), message).toEqual(wordsOf(expected));
}

function clusterOf(random: RandomStream, { finished, objects, retry = {} }: AttemptCase) {
  const templatesOf = <Spec>(specs: Readonly<Record<string, Spec>>) =>
    Object.entries(specs).map(([name, spec]) => ({ metadata: { name, namespace, uid: name, generation: 1 }, spec }));
  const workflows = templatesOf(finished.program.workflows);
  const actions = templatesOf(finished.program.actions);
  // The top-level Workflow is the last one.
  const snapshot = buildTemplateSnapshot(objects.run, workflows.at(-1), { workflows: workflows.slice(0, -1), actions });

  const changed: string[] = [];
  const sinceStart = (kind: string, { metadata, spec }: (typeof workflows | typeof actions)[number]) => {
    const change = random.weighted({
      none: 4,
      edited: 1,
      replaced: 1,
      recreated: 1,
      scheduled: 1,
      deleted: 1,
      hidden: 1,
    });
    const edit = { inputs: { added: {} } };
    if (change === "edited" || change === "replaced") changed.push(`${kind} ${metadata.name}`);
    return {
      none: [{ metadata, spec }],
      edited: [{ metadata: { ...metadata, generation: 2 }, spec: { ...spec, ...edit } }],
      replaced: [{ metadata: { ...metadata, uid: "new" }, spec: { ...spec, ...edit } }],
      recreated: [{ metadata: { ...metadata, uid: "new" }, spec }],
      scheduled: [
        { metadata: { ...metadata, generation: 2 }, spec: { ...spec, ...(kind === "Workflow" && schedule) } },
      ],
      deleted: [],
      hidden: [{ metadata, isForbidden: true }],
    }[change];
  };

  // The archive has no workspaces and no Batches.
  const isArchived = objects.run.status?.restoredFrom && !retry.fromFailedStep && !retry.failedItems;
  const { metadata, status } = objects.run;
  const annotations = { ...metadata.annotations, ...(isArchived && { [fromArchiveAnnotation]: metadata.uid }) };
  const run = {
    ...objects.run,
    metadata: { ...metadata, annotations },
    status: { ...status, snapshotRef: { name: snapshot.metadata.name } },
  };
  const children = {
    WorkflowRun: [run, ...objects.calledRuns],
    ControllerRevision: [snapshot],
    Run: [
      ...objects.runUids.map((uid) => ({ metadata: { uid, labels: { [labels.workflowRunUID]: metadata.uid } } })),
      ...objects.workspaceRuns,
    ],
    Batch: objects.batches,
    PersistentWorkspace: objects.jobWorkspaces,
  };
  const byKind = {
    ...(isArchived ? { WorkflowRun: [run] } : children),
    Workflow: workflows.flatMap((each): object[] => sinceStart("Workflow", each)),
    Action: actions.flatMap((each): object[] => sinceStart("Action", each)),
  };
  return {
    client: readOnlyClient(byKind, { snapshot, calledRuns: objects.calledRuns }),
    changed,
    name: isArchived ? metadata.uid : metadata.name,
  };
}

const schedule = { on: { schedule: [{ cron: "0 0 * * *" }] } };

const failure = (code: number, reason: string): StatusError =>
  new StatusError({ apiVersion: "v1", kind: "Status", metadata: {}, status: "Failure", code, reason });

/** An API server would accept these objects only after every change of their phases, which takes too long. */
function readOnlyClient(byKind: Readonly<Record<string, readonly object[]>>, archiveRecord: object): Client {
  function of({ kind }: { kind: string }) {
    const objects = (byKind[kind] ?? []) as readonly (KubeObject & { isForbidden?: true })[];
    return {
      async get(ref: ObjectRef) {
        const found = objects.find(
          ({ metadata }) => metadata.name === ref.name && metadata.namespace === ref.namespace,
        );
        if (found?.isForbidden) throw failure(403, "Forbidden");
        if (found === undefined) throw failure(404, "NotFound");
        return found;
      },
      async list({ labelSelector = "" }: ListOptions) {
        const [key = "", , ...values] = labelSelector.split(/[ (),]+/);
        return {
          metadata: {},
          items: objects.filter(({ metadata }) => values.includes(metadata.labels?.[key] ?? "-")),
        };
      },
    };
  }

  return { of, transport: { request: async () => archiveRecord } } as unknown as Client;
}
