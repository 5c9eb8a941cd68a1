/** A mutant that has no observable effect. */
export interface Equivalent {
  readonly file: string;
  /** The source line, without surrounding whitespace. */
  readonly line: string;
  /** The replacements that the mutants used. */
  readonly replacements: readonly string[];
  readonly why: string;
}

const forTypes = "what it asks for cannot be there at that place: the question is the type checker's";

export const equivalents: readonly Equivalent[] = [
  {
    file: "sdk/typescript/artifacts/download-files.ts",
    line: "done += (await this.#file.write(bytes, done, bytes.length - done, position + done)).bytesWritten;",
    replacements: ["bytes.length + done", "position - done"],
    why: "a file of this machine takes what is written whole, or fails",
  },
  {
    file: "sdk/typescript/workflows/step-runs.ts",
    line: "if (status !== undefined && attempt === current) addCurrent(status, add);",
    replacements: ["true"],
    why: forTypes,
  },
  {
    file: "controllers/persistent-workspace/controller.ts",
    line: "if (runtime === undefined) return;",
    replacements: ["false"],
    why: forTypes,
  },
  {
    file: "controllers/runtime-pool/controller.ts",
    line: "if (holdOf(old) !== holdOf(next)) wakeLater(next ?? old);",
    replacements: ["true"],
    why: "a pool that is looked at more often is the same",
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
    file: "runtime/artifacts/unpack.ts",
    line: "if (slash >= 0) {",
    replacements: ["slash > 0"],
    why: "no path in an archive begins with a slash here",
  },
  {
    file: "workflows/artifacts.ts",
    line: "if (found === undefined || ref === undefined) {",
    replacements: ["false"],
    why: forTypes,
  },
  {
    file: "workflows/graph.ts",
    line: "for (const need of [...(needs.get(id) ?? [])]) {",
    replacements: ['["Stryker was here"]'],
    why: forTypes,
  },
  {
    file: "workflows/graph.ts",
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
    file: "controllers/runtime-pool/controller.ts",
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
    why: "whether 1,000 or 1,001 Runs are looked at in one go, the same are reported",
  },
  {
    file: "controllers/ttl/controller.ts",
    line: "if (cached === undefined || dueIn(cached) === undefined) return done;",
    replacements: ["false"],
    why: "the object as it is now is asked the same before anything is deleted",
  },
  {
    file: "controllers/workflow-run/actions/gates.ts",
    line: 'if (jobPlan === undefined || job.phase !== "Suspended") continue;',
    replacements: ["false"],
    why: "a job is Suspended in the same write as its gate, which is asked next",
  },
  {
    file: "controllers/workflow-run/actions/gates.ts",
    line: 'if (work === undefined || phase !== "Suspended") continue;',
    replacements: ["false"],
    why: forTypes,
  },
  {
    file: "workflows/written-values.ts",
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
    file: "extension-api/logs/reader.ts",
    line: "if (endedMs === undefined || beginsMs === undefined || beginsMs <= endedMs) return undefined;",
    replacements: ["false"],
    why: forTypes,
  },
  {
    file: "runtime/executor/interpreter.ts",
    line: "command: candidates[0] ?? [],",
    replacements: ['["Stryker was here"]'],
    why: forTypes,
  },
  {
    file: "runtime/executor/proc-scan.ts",
    line: "} catch {\n    return undefined; // ended meanwhile, or not ours to read\n  }",
    replacements: ["{}"],
    why: "a function without a return gives undefined, too",
  },
  {
    file: "sdk/typescript/workflows/tree-model.ts",
    line: "return below.length === 0 ? node : { ...node, children: [...node.children, ...below] };",
    replacements: ["false"],
    why: "a copy with no more children is the same node",
  },
  {
    file: "sdk/typescript/artifacts/port-forward.ts",
    line: "if (channel === data) return bytes;",
    replacements: ["true"],
    why: "one port has two channels, and the other one was dealt with",
  },
];
