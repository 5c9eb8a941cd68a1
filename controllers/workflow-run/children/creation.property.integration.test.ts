/** Checks what a run does when the API server does not accept one of its children, and which Events it records. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { labels } from "#api/labels.ts";
import { persistentWorkspaces, runs } from "#api/resources.ts";
import { StatusError, TransportError } from "#kube/transport.ts";
import { type ActionFixture, job, namespace } from "#test/support/action-fixture.ts";
import { forAllWithFixture } from "#test/support/fixture-property.ts";
import { keyOfTable, oneOf } from "#test/support/for-all.ts";
import { debounceMs } from "../pace.ts";

const statusError = (code: number, reason: string, message = "denied by a policy") =>
  new StatusError({ kind: "Status", apiVersion: "v1", metadata: {}, status: "Failure", reason, code, message });

const permanentErrors = {
  badRequest: statusError(400, "BadRequest"),
  forbidden: statusError(403, "Forbidden"),
  tooLarge: statusError(413, "RequestEntityTooLarge"),
  invalid: statusError(422, "Invalid"),
};
const errors = {
  ...permanentErrors,
  quota: statusError(403, "Forbidden", "exceeded quota"),
  internal: statusError(500, "InternalError"),
  connection: new TransportError("the connection was reset"),
};

/** Rejects the matching requests until the returned function is called. */
function reject({ plane }: ActionFixture, method: string, plural: string, error: Error): () => void {
  const { transport } = plane.client;
  const request = transport.request.bind(transport);
  transport.request = (sent) =>
    sent.method === method && sent.path.includes(`/${plural}`) ? Promise.reject(error) : request(sent);
  return () => {
    transport.request = request;
  };
}

const reasonsIn = ({ recordedEvents }: ActionFixture) => new Set(recordedEvents.map(({ reason }) => reason));

const children: Record<string, JobSpec> = {
  runs: job(["one"]),
  persistentworkspaces: job(["one"]),
  batches: { "runs-on": "bash", batch: { completions: 1, run: "true" } },
};

test("a rejected child fails its job at once, and any other error is retried, with an Event if the quota is full", () =>
  forAllWithFixture(fc.tuple(keyOfTable(children), keyOfTable(errors)), 20, async ([plural, error], fixture) => {
    const { plane } = await fixture.start();
    const accept = reject(fixture, "POST", plural, errors[error]);
    await fixture.run("ci", { a: children[plural] ?? {} });
    // The first Run is created together with the workspace, and must end before its job can.
    for (const run of (await plane.client.of(runs).list({ namespace })).items.filter(({ spec }) => spec.termination))
      await plane.client.of(runs).update({ ...run, status: { phase: "Cancelled" } }, "status");
    await plane.elapse(debounceMs);
    const status = await fixture.status("ci");
    expect(status.phase).toBe(error in permanentErrors ? "Failed" : "Running");
    expect(JSON.stringify(status.jobs).includes("denied by a policy")).toBe(error in permanentErrors);
    expect(reasonsIn(fixture).has("ChildRefused")).toBe(error === "quota");

    accept();
    await plane.elapse(1000);
    const path = `/apis/kruntimes.io/v1alpha1/namespaces/${namespace}/${plural}`;
    const { items } = await plane.client.transport.request<{ items: unknown[] }>({ method: "GET", path });
    expect(items).toHaveLength(error in permanentErrors ? 0 : 1);
  }));

test("a Run that cannot be cancelled is reported if that is forbidden, and is cancelled with the run's message later", () =>
  forAllWithFixture(oneOf("forbidden", "internal"), 4, async (error, fixture) => {
    const { plane } = await fixture.start();
    await fixture.run("ci", { a: job(["one"]) });
    const child = (await fixture.child("ci", "a", "one")) ?? expect.unreachable();
    await plane.client
      .of(runs)
      .update({ ...child, status: { phase: "Running", attempt: 1, assignedPod: "p" } }, "status");
    const accept = reject(fixture, "PATCH", "runs", errors[error]);
    await fixture.requestAction("ci", "Terminate");
    expect(reasonsIn(fixture).has("ChildRefused")).toBe(error === "forbidden");

    accept();
    await plane.elapse(1000);
    const { message } = await fixture.status("ci");
    expect((await fixture.child("ci", "a", "one"))?.spec.termination).toEqual({ mode: "Immediate", message });
  }));

const endings = fc.record({ reason: oneOf("ExitNonZero", "DiskPressure"), mustSave: fc.boolean() });

test("the workspace of a failed job is kept for its TTL and is not saved, but is deleted at once if it has filled the disk", () =>
  forAllWithFixture(endings, 6, async ({ reason, mustSave }, fixture) => {
    const { plane } = await fixture.start();
    await fixture.run("ci", { a: job(["one"]) });
    const workspaces = plane.client.of(persistentWorkspaces);
    const find = async () =>
      (await workspaces.list({ namespace, labelSelector: labels.job })).items[0] ?? expect.unreachable();
    plane.stopControllers();
    if (mustSave) await workspaces.patch((await find()).metadata, { spec: { save: true } });

    await fixture.finish("ci", "a", "one", "Failed", { reason });
    await fixture.start();

    const { ttlSecondsAfterUnused, save } = (await find()).spec;
    expect([ttlSecondsAfterUnused, save]).toEqual([reason === "DiskPressure" ? 0 : 60, undefined]);
  }));

const requests = fc.array(oneOf("Suspend", "Resume"), { minLength: 1, maxLength: 3 });

test("a run records an Event for each action that has changed it", () =>
  forAllWithFixture(requests, 8, async (list, fixture) => {
    await fixture.start();
    await fixture.run("ci", { a: job(["one", "two"]) });
    for (const request of list) await fixture.requestAction("ci", request);

    const changes = list.filter((request, index) => request !== (list[index - 1] ?? "Resume"));
    const events = fixture.recordedEvents.filter(({ reason }) => reason === "WorkflowActionApplied");
    expect(events.map(({ message }) => message)).toEqual(
      changes.map((request) => expect.stringContaining(`${request} was applied`)),
    );
  }));
