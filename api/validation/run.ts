import { initialInputOf, initialPath } from "../artifacts/initial-input.ts";
import type { Run } from "../kinds/run.ts";
import type { RunArtifactInput, RunInstall } from "../kinds/run-inputs.ts";
import type { FieldError } from "../kubernetes/field-error.ts";
import { isReservedVariable } from "../runs/environment.ts";
import { modeOf, sharedOf } from "../runs/spec.ts";
import { checkAmounts, checkLimits } from "./amounts.ts";
import { checkBackoff, checkDuration } from "./duration.ts";
import { checkRelativePath, overlappingPaths, withoutDotPrefix } from "./paths.ts";
import type { Rule } from "./rule.ts";
import { duplicate, forbidden, invalid, required } from "./rule.ts";

export const runDurations: Rule<Run> = ({ spec }) => [
  ...checkDuration("spec.timeout", spec.timeout),
  ...checkBackoff("spec.retryPolicy", spec.retryPolicy),
];

/** kruntimes would silently overwrite a user's value for a reserved variable. */
export const runEnvironment: Rule<Run> = ({ spec }) => checkVariables("spec.env", spec.env);

const checkVariables = (path: string, env: Run["spec"]["env"] = []): FieldError[] =>
  env.flatMap(({ name }, index) =>
    isReservedVariable(name)
      ? [
          forbidden(
            `${path}[${index}].name`,
            `${name} is reserved for kruntimes`,
            "Choose another name. HOME, TMPDIR and names that begin with KRUNTIME_ are reserved.",
          ),
        ]
      : [],
  );

export const runInstall: Rule<Run> = ({ spec }) => {
  const { install, mode } = spec;
  if (install === undefined) return [];
  // A snapshot of any other session would not contain the packages.
  if (mode?.function !== undefined || (mode?.session !== undefined && spec.workspace === undefined)) {
    const message = "only a script, a command or a session in a workspace can use install";
    return [forbidden("spec.install", message, "Remove the field.")];
  }

  if (initialInputOf(spec) === undefined) {
    const advice = "Add the project's directory as the first artifact input, with `initial: true`.";
    return [required("spec.artifactInputs", "install requires an initial artifact input", advice)];
  }

  return [...checkInstall("spec.install", install), ...checkVariables("spec.install.env", install.env)];
};

export function checkInstall(field: string, install: Omit<RunInstall, "env">): FieldError[] {
  const { language, file, timeout } = install;
  const forPython = (["groups", "extras"] as const).filter(
    (key) => language !== "python" && install[key] !== undefined,
  );

  return [
    ...checkDuration(`${field}.timeout`, timeout),
    ...checkPath(`${field}.file`, file),
    ...forPython.map((key) => forbidden(`${field}.${key}`, `only Python projects have ${key}`, "Remove the field.")),
  ];
}

/** A Run with an isolated Pod cannot share anything with other Runs. */
export const runIsolation: Rule<Run> = ({ spec }) =>
  (["workspace", "affinity"] as const)
    .filter((field) => spec.isolation === "Pod" && spec[field] !== undefined)
    .map((field) =>
      forbidden(
        "spec.isolation",
        `an isolated Run cannot use spec.${field}, because that field is for Runs that share Pods`,
        "Remove one of the two fields. Use artifacts to pass files to and from an isolated Run.",
      ),
    );

/** Paths must stay inside the working directory and outside the reserved directory. Artifact paths must not overlap. */
export const runPaths: Rule<Run> = ({ spec }) => {
  const inputs = spec.artifactInputs ?? [];
  return [
    ...checkPath("spec.mode.task.storeSource.directory", spec.mode?.task?.storeSource?.directory),
    ...checkPath("spec.source.inlinePath", spec.source?.inlinePath),
    ...checkPath("spec.mode.task.entrypoint", spec.mode?.task?.entrypoint),
    ...inputs.flatMap(checkInput),
    ...overlappingPaths(inputs.map(({ path }) => path)).map(([otherIndex, index]) =>
      duplicate(
        `spec.artifactInputs[${index}].path`,
        `"${inputs[index]?.path}" overlaps with "${inputs[otherIndex]?.path}" in artifactInputs[${otherIndex}]`,
        "Give each artifact a separate path.",
      ),
    ),
  ];
};

function checkInput({ ref, path, initial }: RunArtifactInput, index: number): FieldError[] {
  const field = `spec.artifactInputs[${index}]`;
  if (!initial) return checkPath(`${field}.path`, path);
  if (index === 0 && ref.type === "Directory" && path === initialPath) return [];

  const message = `an initial input must be the first input, a directory, and have the path "${initialPath}"`;
  return [invalid(`${field}.initial`, message, "Change the input, or remove initial.")];
}

function checkPath(field: string, path: string | undefined): FieldError[] {
  const violation = path === undefined ? undefined : checkRelativePath(withoutDotPrefix(path));
  return violation === undefined ? [] : [invalid(field, violation.message, violation.advice)];
}

export const runResources: Rule<Run> = ({ spec }) => [
  ...checkAmounts(["spec", "resources", "requests"], spec.resources?.requests),
  ...checkLimits("spec.resources.limits", spec.resources?.limits),
];

/** The state that Runs share is stored next to their workspace. */
export const runSharing: Rule<Run> = ({ spec }) =>
  sharedOf(spec) === undefined || spec.workspace !== undefined
    ? []
    : [
        required(
          "spec.workspace",
          `mode.${modeOf(spec)}.shared requires a workspace`,
          `Set spec.workspace, or remove mode.${modeOf(spec)}.shared.`,
        ),
      ];

/** The agent serves caches only to a plain task. */
export const runCache: Rule<Run> = ({ spec: { mode } }) =>
  mode?.task?.cache === undefined || mode.task.chunk === undefined
    ? []
    : [forbidden("spec.mode.task.cache", "a chunk of a Batch cannot use caches", "Remove mode.task.cache.")];
