/** Selects the Runtime of a GitHub job, and the jobs that a run leaves out. */

import type { GithubSettings } from "#api/kinds/github.ts";
import { isObject } from "#util/json.ts";
import { toRuntimeName } from "#workflows/compile/runtime-name.ts";
import { listed } from "#workflows/compile/written-values.ts";
import type { JobForm } from "#workflows/plain/github-forms.ts";
import { type EvaluationScope, evaluateJson } from "../expression.ts";

export interface Placement {
  readonly labels: readonly string[];
  /** The image of the job's container, or an empty string. */
  readonly image: string;
  /** Undefined if no machine matches the labels. */
  readonly runtime: string | undefined;
  /**
   * The Runtime of the labels, if it could run the job's container. `--platform` can select a Runtime for the image
   * instead.
   */
  readonly host?: string;
  /** How the machine differs from the one that the job asks for. */
  readonly warnings: readonly string[];
}

/** @throws GithubExpressionError */
export function placementOf(
  job: JobForm,
  { platforms = {}, machine }: GithubSettings,
  scope: EvaluationScope,
): Placement {
  const runsOn = evaluateJson(job["runs-on"], scope);
  const labels = listed(isObject(runsOn) ? (runsOn.labels ?? runsOn.group) : runsOn).filter((label) => label !== "");
  const container = evaluateJson(isObject(job.container) ? job.container.image : job.container, scope);
  const image = String((isObject(container) ? container.image : container) ?? "").replace(/^docker:\/\//, "");
  const mapped = (label: string) =>
    Object.entries(platforms).find(([name]) => name.toLowerCase() === label.toLowerCase())?.[1];
  const selected = labels.map(mapped).find((name) => name !== undefined);
  if (machine === undefined) {
    const host = selected ?? toRuntimeName(labels[0] ?? "");
    if (image === "") return { labels, image, runtime: host, warnings: [] };

    const runtime = mapped(image);
    return {
      labels,
      image,
      runtime: runtime ?? toRuntimeName(image),
      ...(runtime === undefined && { host }),
      warnings: [],
    };
  }

  const runtime = selected ?? (labels.length === 0 ? "" : matches(labels, machine.os) ? machine.runtime : undefined);
  const arch = architectureOf(labels);
  const warnings = [
    ...(image === "" ? [] : [`the job runs directly on this machine, not in the image ${image}`]),
    ...(arch === undefined || arch === machine.arch
      ? []
      : [`${labels.join(", ")} is an ${arch} runner, but the job runs on this ${machine.arch} machine`]),
  ];
  return { labels, image, runtime, warnings };
}

const systems = { linux: /^(ubuntu|linux)/i, macos: /^macos/i, windows: /^windows/i };

function matches(labels: readonly string[], os: keyof typeof systems): boolean {
  const named = Object.entries(systems).filter(([, pattern]) => labels.some((label) => pattern.test(label)));
  return named.length > 0 ? named.every(([name]) => name === os) : labels.some((label) => /^self-hosted$/i.test(label));
}

function architectureOf(labels: readonly string[]): string | undefined {
  if (labels.some((label) => /\b(arm|arm64|aarch64)\b/i.test(label))) return "arm64";
  return labels.some((label) => /^(ubuntu|windows)-|^x64$/i.test(label)) ? "x64" : undefined;
}

export const noRunnerMessage = (labels: readonly string[]): string =>
  `this machine does not match runs-on: ${labels.join(", ")}`;

/** Returns why `--matrix` excludes an instance. A matrix that does not have the key is not affected. */
export function excludedByFilter(
  instance: Readonly<Record<string, unknown>>,
  { matrix = {} }: GithubSettings,
): string | undefined {
  for (const [key, wanted] of Object.entries(matrix)) {
    const [name, ...below] = Object.hasOwn(instance, key) ? [key] : key.split(".");
    const value = below.reduce(
      (parent, member) => (isObject(parent) ? parent[member] : undefined),
      instance[name ?? ""],
    );
    const text = typeof value === "object" ? JSON.stringify(value) : String(value);
    if (value !== undefined && !wanted.includes(text))
      return `--matrix selects ${key}: ${wanted.join(", ")}, not ${text}`;
  }

  return undefined;
}
