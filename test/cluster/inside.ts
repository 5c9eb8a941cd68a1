/** What tests do inside of the containers of a Runtime Pod. */
import { expect } from "vitest";
import { attempt, kubectl, type Outcome } from "./support.ts";

export interface PodRef {
  readonly namespace: string;
  readonly name: string;
}

/** A shell script in the container of the programs, which has the workspaces below `/workspace`; answers its output. */
export const inPod = ({ namespace, name }: PodRef, script: string): Promise<string> =>
  kubectl(["exec", "-n", namespace, name, "-c", "runtime", "--", "bash", "-ceu", script]);

/** A Node program in the container of the agent, which has no shell: `fs` is there, and the number of its process as `agent`. */
export const besideAgent = ({ namespace, name }: PodRef, program: string): Promise<Outcome> => {
  const agent = 'const fs = require("fs"), agent = +fs.readFileSync("/proc/1/task/1/children", "utf8").split(" ")[0];';
  const node = ["/usr/lib/kruntimes/node", "-e", `${agent} ${program}`];
  return attempt("kubectl", ["exec", "-n", namespace, name, "-c", "runtimed", "--", ...node]);
};

/** Ends the program of a container as a crash would; tini, its parent, cannot be killed from inside. */
export async function crash(pod: PodRef, container: "runtime" | "runtimed"): Promise<void> {
  const runtime = ["sh", "-c", "kill -9 $(cat /proc/1/task/1/children)"];
  const { code, stderr } =
    container === "runtimed"
      ? await besideAgent(pod, 'process.kill(agent, "SIGKILL")')
      : await attempt("kubectl", ["exec", "-n", pod.namespace, pod.name, "-c", container, "--", ...runtime]);
  // The container ends with its program, and takes the killer with it.
  expect([0, 137], stderr).toContain(code);
}

/** Stops the agent in the middle of whatever it does, and lets it go on: a node that is overloaded, or cut off. */
export async function signalAgent(pod: PodRef, signal: "SIGSTOP" | "SIGCONT"): Promise<void> {
  const { code, stderr } = await besideAgent(pod, `process.kill(agent, "${signal}")`);
  expect(code, stderr).toBe(0);
}

/**
 * Lets an agent that was stopped go on until it has begun to remove what is in a directory, and kills it there and then.
 * @returns how many of the entries were left at that moment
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

/** As `kubectl drain` asks for it. */
export const evict = (namespace: string, pod: string) =>
  attempt("kubectl", ["create", "--raw", `/api/v1/namespaces/${namespace}/pods/${pod}/eviction`, "-f", "-"], {
    input: JSON.stringify({ apiVersion: "policy/v1", kind: "Eviction", metadata: { name: pod, namespace } }),
  });

/** A line of a script that holds it until {@link letGo}. */
export const held = "until [ -e /tmp/released ]; do sleep 0.1; done";

/** Lets what is {@link held} in a Pod go on. */
export const letGo = (pod: PodRef): Promise<string> => inPod(pod, "touch /tmp/released");
