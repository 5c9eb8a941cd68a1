import { workflowActions, workflowRuns } from "#api/resources.ts";
import type { World } from "../world.ts";
import { Person } from "./person.ts";

const steps = [
  { id: "reboot", run: "sim file reboot.txt was here\nsim lasts 2000" },
  { id: "wait", suspend: { duration: "10s" } },
  { id: "check", run: "sim exits ${{ run.attempt == 1 && 1 || 0 }}" },
];
const pollMs = 5000;

/** Starts one runbook after another, and retries each from its failed step. A random Retry rarely comes while the workspace exists. */
export function useRunbooks(world: World, runtime: string): void {
  const person = new Person(world, "runbooks");
  let name = "";
  let isRetried = false;
  async function attend(): Promise<void> {
    if (!world.faults.active) return;
    const run = world.object(workflowRuns, name);
    if (run?.status?.phase === "Failed" && !isRetried) {
      isRetried = true;
      const spec = { workflowRef: { name }, action: "Retry", retry: { fromFailedStep: true } };
      await person.create(workflowActions, { metadata: { name: `retry-${name}` }, spec });
    } else if (run === undefined || run.status?.completionTime !== undefined) {
      [name, isRetried] = [person.name("runbook"), false];
      await person.create(workflowRuns, {
        metadata: { name },
        spec: { jobs: { host: { "runs-on": runtime, steps } } },
      });
    }
    world.clock.after(pollMs, () => void attend());
  }
  void attend();
}
