import type { GithubSettings } from "#api/kinds/github.ts";
import { isObject } from "#util/json.ts";
import { under } from "#workflows/compile/field-error.ts";
import { usageOf } from "#workflows/expressions/usage.ts";
import { expandMatrix } from "#workflows/matrix/matrix.ts";
import { expressionsIn } from "../expression.ts";
import { evaluateEarly } from "../plan/early.ts";
import { excludedByFilter, noRunnerMessage, placementOf } from "../plan/placement.ts";
import { type GithubJob, type Problem, warning } from "./model.ts";
import { otherSystemWarnings, type PlacedInstance } from "./other-systems.ts";

export interface KnownPlacements {
  /** The Runtimes that the file determines. */
  readonly runtimes: readonly string[];
  /** No instance of the job has a machine. */
  readonly isLeftOut: boolean;
  /** The Runtime of the job, if it does not depend on any expression. */
  readonly fixed?: string | undefined;
  readonly warnings: readonly Problem[];
}

const localAdvice = (image: unknown): string =>
  `Check that the job works on this machine.${image ? " On a cluster, a job with --isolated runs in its image." : ""}`;

/** Predicts where a job runs, with the same code that the controller uses. */
export function knownPlacements(job: GithubJob, path: string, settings: GithubSettings): KnownPlacements {
  const image = isObject(job.container) ? job.container.image : job.container;
  const trees = expressionsIn([job["runs-on"], image]);
  const instances = trees.length === 0 ? [{}] : knownInstances(job, settings);
  const isKnown = readsOnly(trees, ["matrix", "github", "vars"]) && instances !== undefined;
  const placements = (isKnown ? instances : []).flatMap((matrix): PlacedInstance[] => {
    try {
      const contexts = { matrix, github: settings.context, vars: settings.vars };
      return [{ matrix, ...placementOf(job, settings, { contexts }) }];
    } catch {
      // The job reports the error when it starts.
      return [];
    }
  });
  const runtimes = [...new Set(placements.flatMap(({ runtime }) => runtime || []))];
  const at = under(path, "runs-on");
  const warnings = placements.flatMap(({ labels, runtime, warnings: differences }) =>
    runtime === undefined
      ? [
          warning(
            at,
            `the job is left out: ${noRunnerMessage(labels)}`,
            `To run it here anyway, add --platform ${labels[0]}=this-machine.`,
          ),
        ]
      : [
          ...differences.map((message) => warning(at, message, localAdvice(image))),
          ...(isObject(job["runs-on"]) ? [] : labelWarnings(labels, at, settings)),
        ],
  );
  if (settings.machine === undefined) warnings.push(...otherSystemWarnings(placements, at));
  return {
    runtimes: isKnown || settings.machine === undefined ? runtimes : [settings.machine.runtime],
    isLeftOut: placements.length > 0 && runtimes.length === 0,
    fixed: trees.length === 0 ? runtimes[0] : undefined,
    warnings: [...new Map(warnings.map((warning) => [warning.message, warning])).values()],
  };
}

/** A suffix is allowed because larger runners usually have names such as `ubuntu-latest-16-cores`. */
const hostedLabel = /^(ubuntu-(latest|slim|\d\d\.04)|(macos|windows)-(latest|\d+))(-|$)/i;

/**
 * This machine accepts any label that starts with the name of its operating system, but on GitHub a typo leaves the job
 * queued.
 */
function labelWarnings(
  labels: readonly string[],
  path: string,
  { machine, platforms = {} }: GithubSettings,
): Problem[] {
  const [label = ""] = labels;
  const isMapped = Object.keys(platforms).some((name) => name.toLowerCase() === label.toLowerCase());
  const looksHosted = labels.length === 1 && /^(ubuntu|macos|windows)/i.test(label);
  if (machine === undefined || isMapped || !looksHosted || hostedLabel.test(label)) return [];

  const advice = `Check the spelling. If this is a custom runner, add --platform ${label}=${machine.runtime}.`;
  return [warning(path, `${label} is not a standard label of GitHub's runners`, advice)];
}

const readsOnly = (trees: ReturnType<typeof expressionsIn>, contexts: readonly string[]): boolean =>
  trees.every((tree) => usageOf(tree).paths.every(([context = ""]) => contexts.includes(context)));

function knownInstances(
  { strategy }: GithubJob,
  settings: GithubSettings,
): Readonly<Record<string, unknown>>[] | undefined {
  const matrix = typeof strategy === "object" ? strategy.matrix : strategy;
  if (matrix === undefined) return [{}];
  if (typeof strategy === "string" || !readsOnly(expressionsIn(matrix), ["github", "vars"])) return undefined;

  const expanded = expandMatrix(
    "",
    evaluateEarly(matrix, { contexts: { github: settings.context, vars: settings.vars } }),
  );
  return expanded.ok
    ? expanded.instances.map(({ values }) => values).filter((each) => !excludedByFilter(each, settings))
    : undefined;
}
