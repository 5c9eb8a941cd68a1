/** Checks real writes to the embedded API server, with the generated definitions, against the statecharts. */

import { beforeEach, expect, describe as group, test } from "vitest";
import { batchPhases } from "#api/kinds/batch.ts";
import { functionPhases } from "#api/kinds/function.ts";
import { workspacePhases } from "#api/kinds/persistent-workspace.ts";
import { workflowActionPhases } from "#api/kinds/workflow-action.ts";
import type { KubeObject, New } from "#api/meta.ts";
import { batches, functions, persistentWorkspaces, runs, workflowActions, workflowRuns } from "#api/resources.ts";
import { runPhases } from "#api/runs/phases.ts";
import { workflowRunPhases } from "#api/workflows/phases.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { createApiServer, createMemoryStorage } from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import { apiVersionOf } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { ResourceType } from "#kube/resource.ts";
import { StatusError } from "#kube/transport.ts";
import { lifecycle } from "#machines/index.ts";
import { describe } from "#machines/lib/describe.ts";
import { transitionTable } from "#machines/lib/transition-table.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { memberCases, noStatuses, stepCases } from "./write-cases.ts";

const namespace = "default";
const jobs = { build: { "runs-on": "bash", steps: [{ name: "test", run: "true" }] } };
const workflow = {
  statechart: "workflow-run",
  resource: workflowRuns,
  phases: workflowRunPhases,
  spec: { jobs },
} as const;
const kinds = [
  { statechart: "run", resource: runs, phases: runPhases, spec: { runtime: "bash", source: { inline: "true" } } },
  {
    statechart: "function",
    resource: functions,
    phases: functionPhases,
    spec: {
      template: {
        spec: {
          runtime: "bash",
          source: { inline: "true", inlinePath: "f.sh" },
          mode: { function: { handler: "f.handle" } },
        },
      },
    },
  },
  {
    statechart: "batch",
    resource: batches,
    phases: batchPhases,
    spec: { runtime: "bash", args: ["true"], completions: 1 },
  },
  {
    statechart: "persistent-workspace",
    resource: persistentWorkspaces,
    phases: workspacePhases,
    spec: { runtime: "bash" },
  },
  workflow,
  {
    statechart: "workflow-action",
    resource: workflowActions,
    phases: workflowActionPhases,
    spec: { workflowRef: { name: "ci" }, action: "Stop" },
  },
] as const;

type Subject = KubeObject & { readonly status?: unknown };

const crds = platformCrds();
let storage = createMemoryStorage(1000);
let client = connect();
beforeEach(() => {
  storage = createMemoryStorage(1000);
  client = connect();
});

function connect() {
  const clock = new VirtualClock();
  return createClient(memoryTransport(createApiServer({ crds, clock, random: seededRandom(1), storage }), clock));
}

const ref = { name: "subject", namespace };

/** Stores an object without applying any rules, as another version might have left it. */
function store(of: (typeof kinds)[number], status: object | undefined): void {
  const resource = of.resource as unknown as ResourceType<Subject>;
  storage.put(`${resource.plural}.${resource.group}`, {
    apiVersion: apiVersionOf(resource),
    kind: resource.kind,
    metadata: { ...ref, uid: "uid", creationTimestamp: "2026-01-01T00:00:00Z", generation: 1 },
    spec: of.spec,
    ...(status !== undefined && { status }),
  });
}

/** HTTP status of a write; 200 when it was stored. */
async function statusCodeOf(write: Promise<unknown>): Promise<number> {
  try {
    await write;
    return 200;
  } catch (error) {
    if (error instanceof StatusError) return error.code;
    throw error;
  }
}

group.each(kinds)("$statechart", (kind) => {
  const { statechart, phases } = kind;
  const resource = kind.resource as unknown as ResourceType<Subject>;
  const { moves } = transitionTable(describe(lifecycle(statechart).machine));
  const admits = (from: string, to: string) => (moves[from]?.includes(to) ? 200 : 422);
  const api = () => client.of(resource);
  const put = async (status: unknown) => api().update({ ...(await api().get(ref)), status } as Subject, "status");
  const patch = (body: unknown) => api().patch(ref, body, { subresource: "status" });

  test("every pair of phases is accepted or rejected as in the statechart, for PUT and PATCH", async () => {
    for (const from of phases) {
      for (const to of phases) {
        for (const write of [() => put({ phase: to }), () => patch({ status: { phase: to } })]) {
          store(kind, { phase: from });
          expect(await statusCodeOf(write()), `${from} -> ${to}`).toBe(admits(from, to));
        }
      }
    }
  });

  test("removing a status counts as starting over, and is rejected where the statechart has no way back", async () => {
    for (const from of Object.keys(moves)) {
      const writes = [() => put(null), () => put(undefined), () => patch({ status: null })];
      for (const write of writes) {
        store(kind, { phase: from, reason: "Because" });
        expect(await statusCodeOf(write()), from).toBe(admits(from, "Pending"));
        const { phase } = (await api().get(ref)).status as { phase: string };
        expect(phase).toBe(admits(from, "Pending") === 200 ? "Pending" : from);
      }
    }
  });

  test("a status with a missing or unknown phase is rejected", async () => {
    for (const status of noStatuses) {
      store(kind, { phase: "Pending" });
      expect(await statusCodeOf(put(status)), JSON.stringify(status)).not.toBe(200);
    }

    expect(await statusCodeOf(patch({ status: { phase: null } }))).toBe(422);
  });

  test("a new object is Pending, whatever status it specifies", async () => {
    const created = await api().create({
      metadata: ref,
      spec: kind.spec,
      status: { phase: "Running" },
    } as New<Subject>);
    expect(created.status).toEqual({ phase: "Pending", observedGeneration: -1 });
  });

  test("the first write to a new object must follow the statechart from its initial state", async () => {
    for (const [index, to] of phases.entries()) {
      const created = await api().create({
        metadata: { name: `new-${index}`, namespace },
        spec: kind.spec,
      } as New<Subject>);
      expect(await statusCodeOf(api().update({ ...created, status: { phase: to } } as Subject, "status")), to).toBe(
        admits("Pending", to),
      );
    }
  });

  test("an object that never had a status can start only as Pending", async () => {
    for (const to of phases) {
      store(kind, undefined);
      expect(await statusCodeOf(put({ phase: to })), to).toBe(to === "Pending" ? 200 : 422);
    }
  });

  test("a write of the object itself leaves the status alone", async () => {
    const created = await api().create({ metadata: ref, spec: kind.spec } as New<Subject>);
    const updated = await api().update({ ...created, status: { phase: "Running" } } as Subject);
    expect(updated.status).toEqual({ phase: "Pending", observedGeneration: -1 });
  });
});

test.each(Object.entries({ ...memberCases, ...stepCases }))(
  "members of a workflow: %s",
  async (_, { status, code }) => {
    store(workflow, { phase: "Running" });
    const api = client.of(workflowRuns as unknown as ResourceType<Subject>);
    const write = api.update({ ...(await api.get(ref)), status: { phase: "Running", ...status } } as Subject, "status");
    expect(await statusCodeOf(write)).toBe(code);
  },
);
