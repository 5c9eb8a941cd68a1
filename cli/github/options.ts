/** Validates the flags for GitHub workflows, and reads the files that they name. */

import type { GithubSettings } from "#api/kinds/github.ts";
import { errorMessage } from "#util/error-message.ts";
import { isObject, jsonBytes, parseJson } from "#util/json.ts";
import { checkRuntimeName } from "#workflows/compile/runtime-name.ts";
import type { YamlMap } from "#workflows/compile/written-values.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { parseEnvFile } from "../local/env-file.ts";
import { readScript } from "../manifests/read-text.ts";
import { thisMachine } from "../manifests/this-machine.ts";
import { firstGithubFlag, type GithubFlags } from "./flags.ts";

export interface GithubOptions {
  /** One of the flags that were set. It is an error to set a flag if none of the files is a GitHub workflow. */
  readonly flag?: string | undefined;
  readonly jobs?: readonly string[] | undefined;
  readonly isolated?: boolean | undefined;
  readonly event?: string | undefined;
  readonly payload?: YamlMap | undefined;
  readonly settings?: Pick<GithubSettings, "env" | "vars" | "platforms" | "matrix" | "allowedEnvironments">;
}

type Sources = Pick<Environment, "files" | "variables">;

/** Every step receives the payload and the variables, so they must stay well below the size limit of a Run. */
const limits = { payloadBytes: 64 * 1024, variables: 128, valueLength: 32_768 } as const;

/**
 * @param general the flags that the command also applies to other workflows
 * @throws CliError
 */
export async function readGithubOptions(
  flags: GithubFlags,
  sources: Sources,
  general?: readonly string[],
): Promise<GithubOptions> {
  const { job: jobs, event, eventFile, matrix, platform, allowEnvironment } = flags;
  if (event !== undefined && !/^[a-z_]+$/.test(event)) {
    throw new CliError(`--event: "${event}" is not the name of an event`, {
      advice: "Specify a name such as push or pull_request. To pass a payload, use --event-file.",
    });
  }

  const env = await readVariables("--env", flags.env, flags.envFile, sources);
  if (flags.allowToolSubstitution) env.set("RUNNER_ALLOW_TOOL_SUBSTITUTION", "true");

  const vars = await readVariables("--var", flags.var, flags.varFile, sources);
  return {
    flag: firstGithubFlag(flags, general),
    jobs,
    isolated: flags.isolated,
    event,
    payload: eventFile === undefined ? undefined : await readPayload(eventFile, sources),
    settings: {
      ...(env.size > 0 && { env: Object.fromEntries(env) }),
      // GitHub stores the names of configuration variables in upper case.
      ...(vars.size > 0 && { vars: Object.fromEntries([...vars].map(([name, value]) => [name.toUpperCase(), value])) }),
      ...(platform && { platforms: Object.fromEntries(Object.entries(platform).map(platformOf)) }),
      ...(allowEnvironment && { allowedEnvironments: [...new Set(allowEnvironment)] }),
      ...(matrix && { matrix: Object.fromEntries(Object.entries(matrix).map(([key, values]) => [key, [...values]])) }),
    },
  };
}

/** A flag overrides the files, and a later file overrides an earlier one. */
async function readVariables(
  flag: string,
  assignments: readonly string[] = [],
  paths: readonly string[] = [],
  { files, variables }: Sources,
): Promise<Map<string, string>> {
  const values = new Map<string, string>();
  for (const path of paths) {
    for (const [name, value] of parseEnvFile(path, await readScript(path, files))) values.set(name, value);
  }

  for (const text of assignments) {
    const [, name, value = variables[text]] = /^([A-Za-z_]\w*)(?:=(.*))?$/s.exec(text) ?? [];
    if (name === undefined || typeof value !== "string") {
      const problem = name === undefined ? "a name can contain only letters, digits and _" : `${name} is not set`;
      throw new CliError(`${flag}: ${problem}`, {
        advice: `Use ${flag} NAME=value, or export NAME and use ${flag} NAME.`,
      });
    }

    values.set(name, value);
  }

  const [long] = [...values].find(([, value]) => value.length > limits.valueLength) ?? [];
  if (long === undefined && values.size <= limits.variables) return values;

  const problem =
    long === undefined
      ? `there are ${values.size} variables, but the limit is ${limits.variables}`
      : `the value of ${long} is longer than ${limits.valueLength} characters`;
  throw new CliError(`${flag}: ${problem}`, { advice: "Put large data into a file in the repository." });
}

async function readPayload(path: string, { files }: Sources): Promise<YamlMap> {
  const text = await readScript(path, files);
  const invalid = (problem: string, advice = 'Write the payload as a JSON object, such as {"action": "opened"}.') =>
    new CliError(`--event-file: ${path} ${problem}`, { advice });
  let payload: unknown;
  let bytes: number;
  try {
    payload = parseJson(text);
    bytes = jsonBytes(payload);
  } catch (error) {
    throw invalid(`is not valid JSON: ${errorMessage(error)}`);
  }

  if (!isObject(payload)) throw invalid("does not contain a JSON object");
  if (bytes <= limits.payloadBytes) return payload;
  throw invalid(
    `has ${bytes} bytes, but the limit is ${limits.payloadBytes}`,
    "Remove the fields that the workflow does not read.",
  );
}

function platformOf([label, runtime]: [string, string]): [string, string] {
  // This is how act names the machine that it runs on.
  if (runtime === "-self-hosted") return [label, thisMachine];
  if (checkRuntimeName(runtime).ok) return [label, runtime];
  throw new CliError(`--platform: "${runtime}" is not a valid Runtime name`, {
    advice: `Specify a Runtime, not an image. In a local run, use --platform ${label}=${thisMachine}.`,
  });
}
