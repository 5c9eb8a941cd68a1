import { expect, test } from "vitest";
import type { RunSpec } from "../kinds/run.ts";
import { agentVersionOf, requiredAgentVersion } from "./agent-version.ts";

const injector = { name: "kruntimes-injector" };
const agent = (...args: string[]) => ({ name: "runtimed", args: ["agent", ...args] });

test.each([
  [1, [injector, agent()], {}],
  [2, [injector, agent("--service-port=1")], {}],
  [3, [agent("--service-port=1")], {}],
  [9, [agent("--service-port=1")], { "kruntimes.io/agent-version": "9" }],
])("recognizes the Pods of version %i", (version, initContainers, annotations) => {
  expect(agentVersionOf({ metadata: { annotations }, spec: { initContainers, containers: [] } })).toBe(version);
});

test.each<[Partial<RunSpec>, number]>([
  [{ source: { inline: "true" }, mode: { task: { shared: {} } } }, 1],
  [{ mode: { task: { shared: {}, cache: { scopes: ["a"] } } } }, 1],
  [{ mode: { task: { cache: { scopes: ["a"] } } } }, 6],
  [{ mode: { task: { workingDir: "app" } } }, 2],
  [{ mode: { session: { pauseOnDrain: false } } }, 2],
  [{ mode: { function: { handler: "a.b", installDependencies: true } } }, 3],
  [{ mode: { function: { handler: "main.app" } } }, 6],
  [{ mode: { session: { snapshot: "a" } } }, 4],
  [{ mode: { session: {} }, workspace: { name: "a" } }, 9],
  [{ mode: { session: { workingDir: "app" } } }, 9],
  [{ source: { repoURL: "https://example.com/a.git" }, mode: { function: { handler: "a.b" } } }, 2],
  [{ source: { repoURL: "https://example.com/a.git" } }, 1],
  [{ source: { archive: "AA==" } }, 3],
])("%j requires version %i", (spec, version) => {
  expect(requiredAgentVersion({ spec: { runtime: "bash", ...spec } })).toBe(version);
});
