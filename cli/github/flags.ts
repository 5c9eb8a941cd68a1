/**
 * The flags for GitHub workflows. Their names follow act, the tool that most people use to run such workflows locally.
 */
import { type Command, InvalidArgumentError, Option } from "commander";
import { collectValues, pairs, wholeNumber } from "../commands/command.ts";

export interface GithubFlags {
  readonly job?: readonly string[];
  readonly matrix?: Readonly<Record<string, readonly string[]>>;
  readonly event?: string;
  readonly eventFile?: string;
  readonly env?: readonly string[];
  readonly envFile?: readonly string[];
  readonly var?: readonly string[];
  readonly varFile?: readonly string[];
  readonly platform?: Readonly<Record<string, string>>;
  readonly allowEnvironment?: readonly string[];
  readonly allowToolSubstitution?: boolean;
  readonly isolated?: boolean;
}

type Parser = (text: string, before: never) => unknown;

const options: Record<keyof GithubFlags, readonly [flags: string, description: string, parse?: Parser]> = {
  job: ["-j, --job <id>", "only run this job and the jobs that it needs (repeatable)", collectValues],
  matrix: ["--matrix <key:value>", "only run the matrix instances that have this value (repeatable)", matrixValues],
  event: ["--event <name>", "event that triggers the workflow (default: push, or else the first trigger in the file)"],
  eventFile: ["-e, --event-file <file>", "JSON file with the payload of the event"],
  env: ["--env <name[=value]>", "set an environment variable for all steps (repeatable)", collectValues],
  envFile: [
    "--env-file <file>",
    "read environment variables from a file of NAME=value lines (repeatable)",
    collectValues,
  ],
  var: ["--var <name[=value]>", "set vars.NAME (repeatable)", collectValues],
  varFile: ["--var-file <file>", "read vars from a file of NAME=value lines (repeatable)", collectValues],
  platform: ["-P, --platform <label=runtime>", "run the jobs that have this label on this Runtime (repeatable)", pairs],
  isolated: ["--isolated", "run each job in an isolated Pod, with its container and services"],
  allowEnvironment: [
    "--allow-environment <name>",
    "let the jobs that have this environment start, without GitHub's approvals (repeatable)",
    collectValues,
  ],
  allowToolSubstitution: [
    "--allow-tool-substitution",
    "use an installed version of a tool if the requested version is not available",
  ],
};

/** @param general the flags that this command also applies to other workflows */
export function withGithubOptions(command: Command, general: readonly string[] = []): Command {
  for (const [name, [flags, description, parse]] of Object.entries(options)) {
    const option = new Option(flags, description);
    if (!general.includes(name)) option.helpGroup("Options for GitHub workflows:");

    command.addOption(parse === undefined ? option : option.argParser((text, before) => parse(text, before as never)));
  }

  return command;
}

/** The flags that the commands which start a run also apply to native workflows. */
export const nativeFlags: readonly (keyof GithubFlags)[] = ["job"];

/** Returns the first flag that the user has set and that requires a GitHub workflow, such as `--event-file`. */
export function firstGithubFlag(flags: GithubFlags, general: readonly string[] = []): string | undefined {
  const isSet = (name: string) => Object.hasOwn(flags, name) && !general.includes(name);
  const [, [syntax = ""] = []] = Object.entries(options).find(([name]) => isSet(name)) ?? [];
  return /--\S+/.exec(syntax)?.[0];
}

export const parallelismOption = (): Option =>
  new Option("--parallelism <count>", "maximum number of jobs that each WorkflowRun runs at the same time").argParser(
    wholeNumber(1, 256),
  );

function matrixValues(text: string, before: GithubFlags["matrix"] = {}): GithubFlags["matrix"] {
  const colon = text.indexOf(":");
  if (colon < 1) throw new InvalidArgumentError("Use the format KEY:VALUE, as in os:ubuntu-latest.");

  const key = text.slice(0, colon);
  const earlier = Object.hasOwn(before, key) ? before[key] : undefined;
  return { ...before, [key]: [...(earlier ?? []), text.slice(colon + 1)] };
}
