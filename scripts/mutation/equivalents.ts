/** A mutant that has no observable effect. */
export interface Equivalent {
  readonly file: string;
  /** The source line, without surrounding whitespace. */
  readonly line: string;
  /** The replacements that the mutants used. */
  readonly replacements: readonly string[];
  readonly why: string;
}

const forTypes = "the case cannot occur here, and only the type checker needs the check";

export const equivalents: readonly Equivalent[] = [
  {
    file: "sdk/typescript/artifacts/download-files.ts",
    line: "done += (await this.#file.write(bytes, done, bytes.length - done, position + done)).bytesWritten;",
    replacements: ["bytes.length + done", "position - done"],
    why: "a write to a local file either completes or fails",
  },
  {
    file: "controllers/persistent-workspace/watches.ts",
    line: "if (runtime === undefined) return;",
    replacements: ["false"],
    why: forTypes,
  },
  {
    file: "controllers/scheduler/queue.ts",
    line: "if (pool === undefined || entry.cls === undefined) return;",
    replacements: ["false"],
    why: forTypes,
  },
  {
    file: "controllers/scheduler/workspace.ts",
    line: 'if (phase === "Pending" || boundPodUID === undefined) {',
    replacements: ["false"],
    why: "the UID is written together with the phase",
  },
  {
    file: "workflows/compile/graph.ts",
    line: "for (const need of [...(needs.get(id) ?? [])]) {",
    replacements: ['["Stryker was here"]'],
    why: forTypes,
  },
  {
    file: "workflows/compile/graph.ts",
    line: "(needs.get(id) ?? []).filter((other) => other !== need),",
    replacements: ['["Stryker was here"]'],
    why: forTypes,
  },
  {
    file: "controllers/workflow-run/job/call.ts",
    line: "for (const [name, template] of callOf(context.job)?.with ?? []) {",
    replacements: ['["Stryker was here"]'],
    why: forTypes,
  },
  {
    file: "controllers/runtime-pool/watches.ts",
    line: "if (user === undefined) return;",
    replacements: ["false"],
    why: forTypes,
  },
  {
    file: "controllers/scheduler/reports.ts",
    line: "if (head !== undefined) this.#examine(head, now);",
    replacements: ["true"],
    why: forTypes,
  },
  {
    file: "controllers/scheduler/reports.ts",
    line: "for (; budget > 0; budget--) {",
    replacements: ["budget >= 0"],
    why: "the same Runs are reported whether a batch has 1,000 or 1,001",
  },
  {
    file: "controllers/ttl/controller.ts",
    line: "if (cached === undefined || dueIn(cached) === undefined) return done;",
    replacements: ["false"],
    why: "the same check runs on the live object before anything is deleted",
  },
  {
    file: "workflows/actions/gates.ts",
    line: 'if (jobPlan === undefined || job.phase !== "Suspended") continue;',
    replacements: ["false"],
    why: "a job is Suspended in the same write as its gate, which is checked next",
  },
  {
    file: "workflows/actions/gates.ts",
    line: 'if (work === undefined || status?.phase !== "Suspended") continue;',
    replacements: ["false"],
    why: forTypes,
  },
  {
    file: "workflows/compile/written-values.ts",
    line: '.replace(/^.*\\//, "")',
    replacements: ["/.*\\//"],
    why: "the first match begins at the start anyway",
  },
  {
    file: "extension-api/pod-logs/position.ts",
    line: "if (a.time !== b.time) return a.time < b.time ? -1 : 1;",
    replacements: ["a.time <= b.time"],
    why: "the times differ",
  },
  {
    file: "runtime/executor/interpreter.ts",
    line: "command: candidates[0] ?? [],",
    replacements: ['["Stryker was here"]'],
    why: forTypes,
  },
];
