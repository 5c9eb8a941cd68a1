import { expect, test } from "vitest";
import { workflowRuns } from "#api/resources.ts";
import { changesBetween, pageName } from "#api/workflows/job-changes.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { createApiServer } from "#apiserver/index.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { failure, StatusError, type Transport } from "#kube/transport.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { createClient, createUserClient } from "./client.ts";

const namespace = "default";
const metadata = { name: "large", namespace };
const summary = { a: { phase: "Running" } } as const;
const jobs = { ...summary, "a.0": { phase: "Succeeded" } } as const;

async function largeRun(recent = "[]") {
  const api = createApiServer({ crds: platformCrds(), clock: systemClock, random: systemRandom });
  const transport = memoryTransport(api, systemClock);
  const client = createClient(transport);
  const run = await client.of(workflowRuns).create({ metadata, spec: { workflowRef: { name: "w" } } });
  const changes = JSON.stringify(changesBetween({}, jobs));
  const page = { name: pageName(run.metadata.uid, changes), namespace };
  await client.of(controllerRevisions).create({ metadata: page, revision: 1, data: { changes } });
  const status = { phase: "Running" as const, jobs: summary, jobDetails: { pages: [page.name], recent } };
  await client.of(workflowRuns).update({ ...run, status }, "status");
  const withoutPermission: Transport = {
    ...transport,
    request: (request) =>
      request.path.includes("controllerrevisions")
        ? Promise.reject(new StatusError(failure(403, "Forbidden", "cannot get controllerrevisions")))
        : transport.request(request),
  };
  return { transport, client, page, status, withoutPermission };
}

test("a user who cannot read pages can still list and watch, and is warned", async () => {
  const { withoutPermission, status } = await largeRun();
  const warnings: string[] = [];
  const api = createUserClient(withoutPermission, (text) => warnings.push(text)).of(workflowRuns);
  expect((await api.list({ namespace })).items).toMatchObject([{ status }]);
  for await (const event of await api.watch({ namespace })) {
    expect(event.object).toMatchObject({ status });
    break;
  }

  const warning = expect.stringMatching(/WorkflowRun large .* summary .* permission to get controllerrevisions/);
  expect(warnings).toEqual([warning, warning]);
  await expect(api.get(metadata)).rejects.toMatchObject({ code: 403 });
});

test("a component never gets a summary because of a missing permission", async () => {
  const { withoutPermission } = await largeRun();
  await expect(createClient(withoutPermission).of(workflowRuns).list()).rejects.toMatchObject({ code: 403 });
});

test("a user is warned only after a page was deleted", async () => {
  const { transport, client, page, status } = await largeRun();
  const warnings: string[] = [];
  const api = createUserClient(transport, (text) => warnings.push(text)).of(workflowRuns);
  expect([(await api.get(metadata)).status?.jobs, warnings]).toEqual([jobs, []]);
  await client.of(controllerRevisions).delete(page);
  expect((await api.get(metadata)).status).toEqual(status);
  expect(warnings).toEqual([expect.stringMatching(/WorkflowRun large .* summary .* deleted/)]);
});

test.each(["{", "7", "[[]]"])("a run with the invalid changes %s does not break a list", async (recent) => {
  const { client, status } = await largeRun(recent);
  expect((await client.of(workflowRuns).list()).items).toMatchObject([{ status }]);
});
