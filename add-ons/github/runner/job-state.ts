/** What the steps of a job leave for later steps. Each step is a separate process, so this is stored in a file. */
import type { GithubStep, JsonObject, StepOutcome } from "#workflows/step-runner/protocol.ts";
import type { Text } from "./text.ts";

export interface StepRecord {
  /** The step's `id`, if it has one. */
  id?: string;
  /** `github.action` */
  action: string;
  outputs: Record<string, Text>;
  outcome?: StepOutcome;
  conclusion?: StepOutcome;
  /** The content of `$GITHUB_STATE`. */
  saved: Record<string, string>;
  hasRunPre?: boolean;
  /** The main stage has started and has not ended. This stays set if the Run is cancelled. */
  isUnfinished?: boolean;
  /** Whether the step's action, or an action inside it, has a post script that has not run yet. */
  needsPost?: boolean;
}

export interface JobState {
  /**
   * `GITHUB_WORKSPACE`, relative to the directory of the job's PersistentWorkspace. It is not set in a native workflow,
   * or in the stored state of a job from before release 0.2.0. Such a job works directly in that directory, and keeps
   * the toolchain homes of the machine.
   */
  workspace?: string;
  /** The content of `$GITHUB_ENV`. */
  env: Record<string, Text>;
  /** The content of `$GITHUB_PATH`, with the latest directory first. */
  path: string[];
  /** The steps by their paths. The path of the third step in the composite action of the step `build` is `build/2`. */
  steps: Record<string, StepRecord>;
  /**
   * The steps of the job that have started an action, as they are written. Their inputs might be secrets, and are not
   * stored.
   */
  actions: { key: string; step: GithubStep }[];
  /** `job.services` */
  services: JsonObject;
  /** The names of the locks that the job's services hold. */
  locks?: string[];
  /** The values from `::add-mask::`, and the secrets that steps have themselves written to the job's files. */
  masks: string[];
  /** The warnings of a cleanup that ran with a skipped step, which cannot report them. */
  warnings?: string[];
}

export const emptyJobState = (): JobState => ({ env: {}, path: [], steps: {}, actions: [], services: {}, masks: [] });

/** Returns the record of a step, and creates it if necessary. */
export function recordOf(state: JobState, path: string, step: GithubStep): StepRecord {
  const key = `/${path}`;
  state.steps[key] ??= {
    ...(step.id !== undefined && { id: step.id }),
    action: step.id ?? actionName(state, step),
    outputs: {},
    saved: {},
  };
  return state.steps[key];
}

/** Returns the records of the job's steps, or of the steps of one composite action. */
export function recordsIn(state: JobState, parent: string | undefined): StepRecord[] {
  const prefix = parent === undefined ? "/" : `/${parent}/`;
  const isChild = (key: string) => key.startsWith(prefix) && !key.includes("/", prefix.length);
  return Object.entries(state.steps).flatMap(([key, record]) => (isChild(key) ? [record] : []));
}

/** GitHub names steps without an `id` `__run`, `__run_2`, `__actions_checkout` and so on. */
function actionName(state: JobState, { uses }: GithubStep): string {
  const repository = uses === undefined ? "run" : (/^[\w-][\w.-]*\/[\w.-]+/.exec(uses)?.[0] ?? "self");
  const name = `__${repository.replace(/[^\w-]/g, "_")}`;
  const taken = new Set(Object.values(state.steps).map(({ action }) => action));
  let count = 1;
  while (taken.has(count === 1 ? name : `${name}_${count}`)) count++;
  return count === 1 ? name : `${name}_${count}`;
}
