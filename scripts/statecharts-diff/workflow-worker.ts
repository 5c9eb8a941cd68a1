/** The thread that generates and runs workflows with the code of one revision. */

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { workerData } from "node:worker_threads";
import type { AttemptOutcome } from "#test/workflows/facts.ts";
import type { Scenario } from "#test/workflows/scenario.ts";
import { serve } from "../limited-worker.ts";
import { startCoverage } from "./coverage.ts";

const { root, folder }: { root: string; folder: string } = workerData;
const takeCoverage = await startCoverage(root);
const load = (file: string) => import(pathToFileURL(join(root, folder, file)).href);

const cluster: typeof import("#test/workflows/simulated-cluster.ts") = await load("simulated-cluster.ts");
const { generateScenario }: typeof import("#test/workflows/generator/scenario.ts") =
  await load("generator/scenario.ts");
const { compare }: typeof import("#test/workflows/compare.ts") = await load("compare.ts");

// Code that only ran while its module was loading does not count as executed.
await takeCoverage();

const api = {
  takeCoverage,
  generate: (count: number): Scenario[] =>
    Array.from({ length: count }, (_, index) => generateScenario(index + 1, cluster.simulatedOptions)),
  play: (scenario: Scenario): Promise<AttemptOutcome[]> => cluster.playSimulated(scenario),
  /** Returns the facts that the reference interpreter cannot explain by any timing. */
  unexplained: ({ scenario, outcomes }: { scenario: Scenario; outcomes: readonly AttemptOutcome[] }): string[] =>
    compare(scenario, outcomes, cluster.simulatedLatencyMs).differences.map(({ fact }) => fact),
};

export type WorkflowApi = typeof api;
serve(api);
