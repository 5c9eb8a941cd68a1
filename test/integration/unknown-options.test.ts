/** JavaScript callers get no type errors, so every method of the TypeScript SDK checks the names of its options. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { type Cluster, connect, connectGateway, runs, runtimes, type Session } from "#sdk/index.ts";
import { bashRun, bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";

let server: TestCluster;
let cluster: Cluster;
let session: Session;
beforeAll(async () => {
  server = await TestCluster.start();
  await server.create(persistentVolumeClaims, claim);
  await server.create(runtimes, bashRuntime());
  cluster = await connect({ kubeconfig: server.cluster.kubeconfig });
  session = await cluster.openSession({ runtime: "bash" });
});
afterAll(async () => {
  session.disconnect();
  await cluster.close();
  await server.stop();
});

const unknown: object = { misspelled: 1 };
const task = { runtime: "bash", script: "true" };
const ref = { name: "a", namespace };

const calls: Record<string, () => unknown> = {
  connect: () => connect({ kubeconfig: server.cluster.kubeconfig, ...unknown }),
  connectGateway: () => connectGateway({ url: "https://gateway.invalid", token: "a", ...unknown }),
  createRun: () => cluster.createRun({ runtime: "bash" }, unknown),
  createWorkflowRun: () => cluster.createWorkflowRun({}, unknown),
  "run().wait": () => cluster.run("a").wait(unknown),
  "run().logs": () => cluster.run("a").logs(unknown),
  "run().download": () => cluster.run("a").download("f", unknown),
  "of().list": () => cluster.of(runs).list(unknown),
  "of().watch": () => cluster.of(runs).watch(unknown),
  "of().create": () => cluster.of(runs).create(bashRun("a", "true"), unknown),
  "of().patch": () => cluster.of(runs).patch(ref, {}, unknown),
  "of().delete": () => cluster.of(runs).delete(ref, unknown),
  runTask: () => cluster.runTask(task, unknown),
  submitTask: () => cluster.submitTask(task, unknown),
  listTasks: () => cluster.listTasks(unknown),
  waitForTask: () => cluster.waitForTask("a", unknown),
  cancelTask: () => cluster.cancelTask("a", unknown),
  taskLogs: () => cluster.taskLogs("a", unknown),
  runWorkflow: () => cluster.runWorkflow("a", unknown),
  submitWorkflow: () => cluster.submitWorkflow("a", unknown),
  runWorkflowFile: () => cluster.runWorkflowFile("a", unknown),
  submitWorkflowFile: () => cluster.submitWorkflowFile("a", unknown),
  listWorkflowRuns: () => cluster.listWorkflowRuns(unknown),
  listArchivedWorkflowRuns: () => cluster.listArchivedWorkflowRuns(unknown),
  waitForWorkflowRun: () => cluster.waitForWorkflowRun("a", unknown),
  waitForGate: () => cluster.waitForGate("a", unknown),
  workflowRunLogs: () => cluster.workflowRunLogs("a", unknown),
  suspendWorkflowRun: () => cluster.suspendWorkflowRun("a", unknown),
  resumeWorkflowRun: () => cluster.resumeWorkflowRun("a", unknown),
  stopWorkflowRun: () => cluster.stopWorkflowRun("a", unknown),
  terminateWorkflowRun: () => cluster.terminateWorkflowRun("a", unknown),
  retryWorkflowRun: () => cluster.retryWorkflowRun("a", unknown),
  skipWorkflowJob: () => cluster.skipWorkflowJob("a", "job", unknown),
  deployFunction: () => cluster.deployFunction("a", { from: "a.py" }, unknown),
  callFunction: () => cluster.callFunction("a", 1, unknown),
  streamFunction: () => cluster.streamFunction("a", 1, unknown),
  scaleFunction: () => cluster.scaleFunction("a", unknown),
  rollbackFunction: () => cluster.rollbackFunction("a", unknown),
  functionLogs: () => cluster.functionLogs("a", unknown),
  map: () => cluster.map(1, task, unknown),
  submitBatch: () => cluster.submitBatch(1, task, unknown),
  listBatches: () => cluster.listBatches(unknown),
  waitForBatch: () => cluster.waitForBatch("a", unknown),
  batchResults: () => cluster.batchResults("a", unknown),
  joinSession: () => cluster.joinSession("a", unknown),
  resumeSession: () => cluster.resumeSession("a", unknown),
  listSessions: () => cluster.listSessions(unknown),
  listSnapshots: () => cluster.listSnapshots(unknown),
  exec: () => session.exec("true", unknown),
  spawn: () => session.spawn("true", unknown),
  readStream: () => session.readStream("f", unknown),
  writeFile: () => session.writeFile("f", "", unknown),
  stat: () => session.stat("f", unknown),
  watch: () => session.watch(".", unknown),
  uploadFolder: () => session.uploadFolder("a", ".", unknown),
  downloadFolder: () => session.downloadFolder(".", "a", unknown),
  runCode: () => session.runCode("1", unknown),
  createContext: () => session.createContext(unknown),
  portUrl: () => session.portUrl(8000, unknown),
  forwardPort: () => session.forwardPort(8000, unknown),
  snapshot: () => session.snapshot(unknown),
  openSession: () => cluster.openSession({ runtime: "bash", ...unknown }),
  uploadArtifact: () => cluster.uploadArtifact("a", { runtime: "bash", ...unknown }),
  "the code of deployFunction": () => cluster.deployFunction("a", { from: "a.py", ...unknown }),
  "the files of submitBatch": () => cluster.submitBatch({ files: "a", ...unknown }, task),
};

const isAsyncIterable = (value: unknown): value is AsyncIterable<unknown> =>
  typeof value === "object" && value !== null && Symbol.asyncIterator in value;

/** A generator runs only when it is read. */
async function finish(call: () => unknown): Promise<unknown> {
  const result = await call();
  return isAsyncIterable(result) ? Array.fromAsync(result) : result;
}

test.each(Object.entries(calls))("%s rejects an unknown option", async (_, call) => {
  await expect(finish(call)).rejects.toMatchObject({
    name: "TypeError",
    message: expect.stringContaining('unknown option "misspelled"'),
  });
});

test.each([
  ["a task", () => cluster.submitTask({ ...task, ...unknown })],
  ["a Batch", () => cluster.submitBatch(1, { ...task, ...unknown })],
])("the cluster rejects an unknown field in the spec of %s", async (_, call) => {
  await expect(call()).rejects.toThrow("misspelled");
});
