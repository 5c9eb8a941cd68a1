import { withoutUndefined } from "#util/json.ts";
import { configMapKeysVariable } from "../artifacts/comparison.ts";
import type { Run } from "../kinds/run.ts";
import type { FieldError } from "../kubernetes/field-error.ts";
import { forbidden, invalid, type Rule, required } from "./rule.ts";

/** `https://host/path`, `ssh://[user@]host[:port]/path`, or `user@host:path`. */
const url = /^(https:\/\/|ssh:\/\/)[^\s/]+\/\S+$|^[A-Za-z0-9._-]+@[A-Za-z0-9.-]+:(?!\/\/)\S+$/;

const overSsh = /^ssh:\/\/|^[^/:]+@[^/:]+:/;

/** Matches the ref names that Git allows (git-check-ref-format), except names that look like a command-line option. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is excluded
const ref = /^(?!-)(?!.*\.\.)[^\u0000-\u0020\u007f~^:?*[\\]+$/;

export const runSource: Rule<Run> = ({ spec }) => [
  ...repositoryErrors(spec.source ?? {}, "spec.source"),
  ...storeSourceErrors(spec),
  ...comparisonErrors(spec),
];

function comparisonErrors({ source, install, mode, env, artifactInputs = [] }: Run["spec"]): FieldError[] {
  const { compareInputs, ...others } = mode?.task ?? {};
  if (!compareInputs) return [];

  const hasOnlyConfigMaps = artifactInputs.length === 0 && env?.some(({ name }) => name === configMapKeysVariable);
  const hasDirectories = artifactInputs.length === 2 && artifactInputs.every(({ ref }) => ref.type === "Directory");
  if (!hasDirectories && !hasOnlyConfigMaps)
    return [invalid("spec.artifactInputs", "compareInputs requires two directories", "List exactly two.")];

  const taskFields = Object.keys(others).map((field) => `mode.task.${field}`);
  return [...Object.keys(withoutUndefined({ source, install })), ...taskFields].map((field) =>
    forbidden(`spec.${field}`, `a task with compareInputs cannot have ${field}`, "Remove it."),
  );
}

function storeSourceErrors({ source, mode }: Run["spec"]): FieldError[] {
  const { storeSource, ...others } = mode?.task ?? {};
  if (storeSource === undefined) return [];
  if (source?.repoURL === undefined)
    return [required("spec.source.repoURL", "storeSource requires a Git repository", "Set it, or remove storeSource.")];
  return Object.keys(others).map((field) =>
    forbidden(`spec.mode.task.${field}`, `a task with storeSource cannot have ${field}`, "Remove it."),
  );
}

/** The repository URL must be valid and must not contain credentials, because anyone who can read Runs can see it. */
export function repositoryErrors(
  { repoURL, commitSHA, credentialsSecretName }: NonNullable<Run["spec"]["source"]>,
  path: string,
): FieldError[] {
  return [
    ...(repoURL === undefined ? [] : checkURL(repoURL, `${path}.repoURL`)),
    ...(repoURL === undefined || credentialsSecretName !== undefined || !overSsh.test(repoURL)
      ? []
      : [
          required(
            `${path}.credentialsSecretName`,
            "cloning over SSH requires a private key and known hosts",
            "Specify a Secret with the keys ssh-privatekey and known_hosts, and add it to the Runtime's spec.secrets. Alternatively, use an HTTPS URL.",
          ),
        ]),
    ...(commitSHA === undefined || ref.test(commitSHA)
      ? []
      : [
          invalid(
            `${path}.commitSHA`,
            `"${commitSHA}" is not a valid commit, tag or branch name`,
            "Specify a commit, a tag or a branch, or omit the field to use the default branch.",
          ),
        ]),
  ];
}

function checkURL(text: string, path: string): FieldError[] {
  const [, scheme, user = ""] = /^([A-Za-z]+):\/\/([^/]*)@/.exec(text) ?? [];
  // In an HTTPS URL, a user name without a password is often a token.
  if (user.includes(":") || scheme?.toLowerCase() === "https") {
    const advice =
      "Anyone who can read the Run would see the credentials. Move them to a Secret, and set credentialsSecretName.";
    return [forbidden(path, "the URL contains credentials", advice)];
  }

  if (url.test(text)) return [];

  const advice = "Use https://HOST/PATH, ssh://USER@HOST/PATH or USER@HOST:PATH.";
  return [invalid(path, `"${text}" is not a valid HTTPS or SSH URL for a Git repository`, advice)];
}
