/** The port through which the node starts and ends the processes of Pods; `system-processes.ts` is the real one. */
export interface Processes {
  /** Starts a process in a new process group. Its standard output goes to `onOutput` in complete lines. */
  start(request: StartRequest): Process;
  /**
   * Stops every process that has the Pod's mark in its environment, and resolves when they have exited.
   * @param except process IDs to skip
   */
  endPod(podUid: string, except?: ReadonlySet<number>): Promise<void>;
}

export interface StartRequest {
  readonly podUid: string;
  /** Arguments of the `kruntimes` entry. */
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly workingDirectory: string;
  /** File that standard error is appended to. */
  readonly errorLog: string;
  /** Receives standard output as one or more complete lines, including their line endings. */
  readonly onOutput: (lines: Uint8Array) => void;
  /** Gets messages that the process sends about itself, e.g. its readiness. */
  readonly onMessage: (message: unknown) => void;
}

export interface Process {
  readonly pid: number;
  /** Resolves with a human-readable description, such as `exit code 1` or `signal SIGKILL`. It never rejects. */
  readonly ended: Promise<string>;
  signal(name: "SIGTERM" | "SIGKILL"): void;
}

/** Marks all processes of a Pod, including all descendants. Users cannot set it, because its prefix is reserved. */
export const podMark = "KRUNTIME_POD_UID";
