/** Plays the actions example to its end on any cluster, and checks each action's effect on the run. */
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "vitest";
import { parse } from "yaml";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { workflowActions } from "#api/resources.ts";
import type { Client } from "#kube/resource.ts";

export const actionsExample = join(import.meta.dirname, "../../examples/actions");

export interface ExampleFixture {
  readonly client: Client;
  readonly namespace: string;
  /** Waits until the run satisfies the condition, and returns it. */
  run(holds: (status: WorkflowRunStatus, run: WorkflowRun) => boolean): Promise<WorkflowRun>;
  /** Waits until an action satisfies the condition, and returns it. */
  action(name: string, holds: (action: WorkflowAction) => boolean): Promise<WorkflowAction>;
}

/** Returns a variant of the example whose gate waits until it is resumed, for slow tests. */
export async function exampleWithLongTimeouts(): Promise<string> {
  const text = await readFile(join(actionsExample, "workflow.yaml"), "utf8");
  expect(text).toContain("duration: 5s\n");
  return text.replace("duration: 5s\n", "duration: 1h\n");
}

/**
 * Applies the actions to the newly created run `rollout`.
 * @throws AssertionError
 */
export async function applyExampleActions({ client, namespace, run, action }: ExampleFixture): Promise<void> {
  const left = new Set(await readdir(join(actionsExample, "requests")));
  async function applyAction(name: string): Promise<void> {
    left.delete(`${name}.yaml`);
    const object = parse(await readFile(join(actionsExample, "requests", `${name}.yaml`), "utf8")) as WorkflowAction;
    const request = { ...object, metadata: { ...object.metadata, namespace } };
    const { metadata } = await client.of(workflowActions).create(request);
    const { status } = await action(metadata.name, (each) => each.status?.completionTime !== undefined);
    expect(status, name).toMatchObject({ phase: "Succeeded", reason: "ActionApplied" });
  }

  const gateWaits = (attempt: number) =>
    run(({ jobs, ...status }) => status.attempt === attempt && jobs?.deploy?.phase === "Suspended");
  const ended = async () => (await run(({ completionTime }) => completionTime !== undefined)).status;
  const jobs = (status: WorkflowRunStatus | undefined) =>
    Object.entries(status?.jobs ?? {}).map(([id, { phase }]) => `${id} ${phase}`);

  await run(({ jobs: all }) => all?.build?.phase === "Running");
  await applyAction("suspend");
  await run(({ phase, jobs: all }) => phase === "Suspended" && all?.build?.steps?.[0]?.phase === "Succeeded");
  await applyAction("resume");
  await gateWaits(1);
  await applyAction("suspend");
  await applyAction("resume-keep-gates");
  await run(({ phase, jobs: all }) => phase === "Running" && all?.deploy?.phase === "Suspended");
  await applyAction("approve");
  const approved = await ended();
  expect(approved?.phase).toBe("Succeeded");
  expect(approved?.jobs?.deploy?.steps?.[0]?.outputs).toEqual({ environment: "production" });

  await applyAction("retry");
  await gateWaits(2);
  await applyAction("stop");
  const stopped = await ended();
  expect(stopped).toMatchObject({ phase: "Failed", reason: "Stopped", attempt: 2 });
  expect(jobs(stopped)).toEqual(["build Succeeded", "deploy Cancelled", "tidy Succeeded"]);

  await applyAction("retry-failed");
  await gateWaits(3);
  await applyAction("decline");
  const declined = await ended();
  expect(declined).toMatchObject({ phase: "Failed", reason: "JobFailed" });
  expect(declined?.jobs?.deploy?.steps?.[0]).toMatchObject({ phase: "Failed", message: "not on a Friday" });

  const failedBuild = async (attempt: number) => {
    const { status } = await run((each) => each.attempt === attempt && each.phase === "Failed");
    expect(status?.jobs?.build?.steps?.map(({ phase }) => phase)).toEqual(["Succeeded", "Failed"]);
    return status?.jobs?.build?.steps?.map(({ runName }) => runName) ?? [];
  };
  await applyAction("retry-inputs");
  const [built, tested] = await failedBuild(4);
  await applyAction("retry-from-failed-step");
  const [kept, repeated] = await failedBuild(5);
  expect(kept).toBe(built);
  expect(repeated).not.toBe(tested);

  await applyAction("skip");
  const { status: skipped } = await gateWaits(6);
  expect(skipped?.jobs?.build).toMatchObject({ reason: "SkippedByUser", outputs: { version: "1.1" } });
  await applyAction("terminate");
  const terminated = await ended();
  expect(terminated).toMatchObject({ phase: "Failed", reason: "Terminated" });
  expect(jobs(terminated)).toEqual(["build Skipped", "deploy Cancelled", "tidy Skipped"]);
  expect([...left], "every manifest is applied").toEqual([]);
}
