import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import { currentAgentVersion } from "#api/runtimes/agent-version.ts";
import type { ClusterState, DecisionContext, RuntimeView } from "../decision-context.ts";
import { gatherContext } from "../decision-context.ts";
import { Ledger } from "../ledger.ts";
import type { PodState } from "../pod-state.ts";
import type { PodView } from "../pod-view.ts";
import type { Workload } from "../workload.ts";
import { makeView } from "./builders.ts";

/** The input for decisions in tests. It is a ledger with Pods of the Runtime `bash` and their Runs. */
export class FakeClusterState implements ClusterState {
  readonly ledger = new Ledger();
  readonly workspaces = new Map<string, PersistentWorkspace>();
  bash: RuntimeView | undefined = {
    uid: "uid-bash",
    deleting: false,
    capacity: { runs: 2 },
    references: [],
    agentVersion: currentAgentVersion,
  };

  /** @param pods views, or the names of Pods with two slots */
  constructor(...pods: (PodView | string)[]) {
    for (const pod of pods) this.ledger.setPod(typeof pod === "string" ? makeView(pod) : pod);
  }

  /** Puts active Runs on a Pod. */
  put(pod: string, ...runs: Workload[]): this {
    for (const run of runs) this.ledger.observe(run, 1, `uid-${pod}`);
    return this;
  }

  runtime(_namespace: string, name: string): RuntimeView | undefined {
    return name === "bash" ? this.bash : undefined;
  }

  pool(key: string) {
    return this.ledger.pool(key);
  }

  podState(key: string): PodState | undefined {
    return this.ledger.podState(key);
  }

  workspace(_namespace: string, name: string): PersistentWorkspace | undefined {
    return this.workspaces.get(name);
  }

  pod(name: string): PodState {
    const pod = this.ledger.podState(`ns/uid-${name}`);
    if (pod === undefined) throw new Error(`no Pod ${name}`);
    return pod;
  }

  context(run: Workload): DecisionContext {
    return gatherContext(run, this);
  }
}
