import type { Amounts } from "#api/kubernetes/quantity.ts";
import type { Change } from "#apiserver/index.ts";
import type { Files } from "#files/port.ts";
import type { ExecuteRequest, ExecutionExit, ExecutionId } from "#runtime/executor-client.ts";
import type { Script } from "../script.ts";

/** The ground truth about a Pod on the simulated node. */
export interface PodFacts {
  readonly uid: string;
  readonly name: string;
  /** The logical capacity that its agent is configured with. */
  readonly capacity: Amounts;
  /** Attempts whose processes exist now. */
  readonly running: readonly ExecutionId[];
  /** Its /workspace volume. */
  readonly files: Files;
}

export interface Start {
  readonly pod: PodFacts;
  readonly request: ExecuteRequest;
  readonly script: Script;
}

/** Observes the simulation and reports violations. The hooks are called at the moment of each event. */
export interface Rule {
  /** A change was committed by the API server. */
  change?(change: Change): void;
  /** A controller has finished a reconcile. */
  reconciled?(controller: string): void;
  /** An executor is about to start a program, which is not yet listed as running. */
  start?(start: Start): void;
  /** An agent has received a program's exit. */
  exit?(pod: PodFacts, id: ExecutionId, exit: ExecutionExit): void;
  /** A program wrote a file; the path is absolute. */
  wrote?(pod: PodFacts, path: string, content: Uint8Array): void;
  /** An agent is about to remove a path of its workspace volume. */
  remove?(pod: PodFacts, path: string): void;
  /** An agent is about to remove the stored artifacts of a Run. */
  removeStored?(runUid: string): void;
  /** The node removes a Pod's directory. */
  podRemoved?(pod: PodFacts): void;
}

/** `rule` is a sentence that should hold, and `subject` names the object that violates it. */
export type Report = (rule: string, subject: string, details: string) => void;
