import type { ExecuteRequest, ExecutionId, ExecutorClient } from "#runtime/executor-client.ts";
import type { SimulatedProgram } from "#runtime/testing/simulated-program.ts";

/** A server under test. */
export interface Subject {
  readonly client: ExecutorClient;
  /**
   * Builds a request for this program with the server's current boot id. Each call uses a new Run unless an id is
   * given.
   */
  request(program: SimulatedProgram, id?: Partial<ExecutionId>): Promise<ExecuteRequest>;
}

export interface Check {
  /** The rule, as a sentence. */
  readonly name: string;
  /** Rejects when the rule is broken. */
  run(subject: Subject): Promise<void>;
}
