/** Helpers that act inside the containers of a Runtime Pod. */
import { expect } from "vitest";
import type { Runtime } from "#api/kinds/runtime.ts";
import { annotations } from "#api/labels.ts";
import type { New } from "#api/meta.ts";
import { attempt, kubectl, type Outcome } from "./support.ts";

export interface PodRef {
  readonly namespace: string;
  readonly name: string;
}

/**
 * Runs a shell script in the runtime container, where the workspaces are under `/workspace`, and returns its output.
 */
export const inPod = ({ namespace, name }: PodRef, script: string): Promise<string> =>
  kubectl(["exec", "-n", namespace, name, "-c", "runtime", "--", "bash", "-ceu", script]);

/**
 * Runs a Node program in the agent's container, which has no shell. The program can use `fs`, and the agent's PID as
 * `agent`.
 */
export const besideAgent = ({ namespace, name }: PodRef, program: string): Promise<Outcome> => {
  const agent = 'const fs = require("fs"), agent = +fs.readFileSync("/proc/1/task/1/children", "utf8").split(" ")[0];';
  const node = ["/usr/lib/kruntimes/node", "-e", `${agent} ${program}`];
  return attempt("kubectl", ["exec", "-n", namespace, name, "-c", "runtimed", "--", ...node]);
};

/** Kills a container's program to simulate a crash. Its parent, tini, cannot be killed from inside. */
export async function crash(pod: PodRef, container: "runtime" | "runtimed"): Promise<void> {
  const runtime = ["sh", "-c", "kill -9 $(cat /proc/1/task/1/children)"];
  const { code, stderr } =
    container === "runtimed"
      ? await besideAgent(pod, 'process.kill(agent, "SIGKILL")')
      : await attempt("kubectl", ["exec", "-n", pod.namespace, pod.name, "-c", container, "--", ...runtime]);
  // The container exits with its program, which may also kill the killer.
  expect([0, 137], stderr).toContain(code);
}

/** Pauses or resumes the agent, to simulate an overloaded or partitioned node. */
export async function signalAgent(pod: PodRef, signal: "SIGSTOP" | "SIGCONT"): Promise<void> {
  const { code, stderr } = await besideAgent(pod, `process.kill(agent, "${signal}")`);
  expect(code, stderr).toBe(0);
}

/**
 * Resumes a paused agent, and kills it as soon as it starts removing a directory's entries.
 * @returns the number of entries left at that moment
 */
export async function crashWhileRemoving(pod: PodRef, directory: string): Promise<number> {
  const program = `
    fs.watch("${directory}", (event) => {
      if (event !== "rename") return;
      process.kill(agent, "SIGSTOP");
      const left = fs.readdirSync("${directory}").length;
      if (left === all) return process.kill(agent, "SIGCONT");
      fs.writeSync(1, "left " + left);
      process.kill(agent, "SIGKILL");
      process.exit();
    });
    const all = fs.readdirSync("${directory}").length;
    process.kill(agent, "SIGCONT");
  `;
  const { stdout, stderr } = await besideAgent(pod, program);
  const left = /^left (\d+)/.exec(stdout)?.[1];
  if (left === undefined) throw new Error(`the agent was not killed: ${stdout}${stderr}`);
  return Number(left);
}

/** Evicts a Pod as `kubectl drain` does. */
export const evict = (namespace: string, pod: string) =>
  attempt("kubectl", ["create", "--raw", `/api/v1/namespaces/${namespace}/pods/${pod}/eviction`, "-f", "-"], {
    input: JSON.stringify({ apiVersion: "policy/v1", kind: "Eviction", metadata: { name: pod, namespace } }),
  });

/** Exempts a Runtime's Pods from its PodDisruptionBudget, so that a test can evict them while they are busy. */
export function safeToEvict(runtime: New<Runtime>): New<Runtime> {
  const template = { ...runtime.spec.template, metadata: { annotations: { [annotations.safeToEvict]: "true" } } };
  return { ...runtime, spec: { ...runtime.spec, template } };
}

/** A script line that blocks until {@link releaseHeld} is called. */
export const held = "until [ -e /var/tmp/released ]; do sleep 0.1; done";

/** Releases the scripts that are {@link held} in a Pod. */
export const releaseHeld = (pod: PodRef): Promise<string> => inPod(pod, "touch /var/tmp/released");
