/** Turns a file, a folder or a Git repository into the spec of a function. */
import { basename, dirname, extname } from "node:path";
import type { RunSpec } from "#api/kinds/run.ts";
import { specDuration } from "#sdk/durations.ts";
import { envOf, type ResourceOptions, resourcesOf, type Variables } from "#sdk/runs/settings.ts";
import type { PackedFolder } from "#sdk/source/pack-folder.ts";

/** The code of a function, and its settings. A later deployment keeps the Runtime and the settings that it omits. */
export interface FunctionCode extends ResourceOptions {
  /** The path of a file or a folder, or the URL of a Git repository. */
  readonly from: string;
  /**
   * The function to call, as `FUNCTION`, `FILE.FUNCTION` or `FILE:FUNCTION`, where `FILE` has no extension. The default
   * function is `handle`. The default file of a folder is `main`, `index`, `handler`, `app` or Django's `wsgi`. The
   * default file of a repository is `main`.
   */
  readonly handler?: string | undefined;
  /**
   * The Runtime. Default: `python`, `node` or `bash`, depending on the handler's file. A Git repository requires it.
   */
  readonly runtime?: string | undefined;
  /** The branch, tag or commit of a Git repository. Default: its default branch. */
  readonly ref?: string | undefined;
  /** The name of a Secret with the credentials for a Git repository. */
  readonly gitSecret?: string | undefined;
  /** Environment variables. Later deployments keep them, unless `removeEnv` names them. */
  readonly env?: Readonly<Record<string, string>> | Variables | undefined;
  /** The names of variables that this deployment must not keep. */
  readonly removeEnv?: readonly string[] | undefined;
  /** The maximum number of concurrent calls for each replica. Default: 4. */
  readonly parallelism?: number | undefined;
  /** The time limit for each call. Default: 30. */
  readonly callTimeoutSeconds?: number | undefined;
  /** The same limit as a duration, such as `2m`. */
  readonly callTimeout?: string | undefined;
  /** Set this to `Pod` to give each replica an isolated Pod. */
  readonly isolation?: "Pod" | undefined;
  /** The `memory`, `disk` and `processes` that each replica can use. Default: the Runtime's `defaultLimits`. */
  readonly limits?: NonNullable<RunSpec["resources"]>["limits"] | undefined;
}

export const functionCodeNames: readonly (keyof FunctionCode)[] = [
  "from",
  "handler",
  "runtime",
  "ref",
  "gitSecret",
  "env",
  "removeEnv",
  "parallelism",
  "callTimeoutSeconds",
  "callTimeout",
  "isolation",
  "requests",
  "limits",
];

/** The code of a function cannot be deployed. The message explains what to change. */
export class FunctionCodeError extends Error {
  override readonly name = "FunctionCodeError";
  /** What is wrong. */
  readonly problem: string;
  /** A sentence that explains what to do. */
  readonly advice: string;

  constructor(problem: string, advice: string) {
    super(`${problem}. ${advice}`);
    this.problem = problem;
    this.advice = advice;
  }
}

type Source = NonNullable<RunSpec["source"]>;

export interface CodeReader {
  /** Returns the text of a file, or the packed contents of a folder. */
  read(path: string): Promise<string | PackedFolder>;
  /** Returns the source for a folder, and uploads the folder to the Runtime's artifact store if it is large. */
  store(folder: PackedFolder, runtime: string): Promise<Source>;
}

const runtimesByExtension = new Map([
  [".py", "python"],
  [".sh", "bash"],
  [".bash", "bash"],
  [".mjs", "node"],
  [".js", "node"],
  [".cjs", "node"],
  [".ts", "node"],
  [".mts", "node"],
]);
const defaultModules = ["main", "index", "handler", "app"];

/** Matches `https://HOST/PATH`, `ssh://HOST/PATH` and `USER@HOST:PATH`. */
export const isRepository = (from: string): boolean => /^([a-z][a-z0-9+]*:\/\/|[\w.-]+@[\w.-]+:)/i.test(from);

/** @throws FunctionCodeError */
export async function specOfCode(code: FunctionCode, reader: CodeReader): Promise<RunSpec> {
  const { from, handler = "handle", runtime, ref, gitSecret, env, parallelism, requests, limits, ...rest } = code;
  const { callTimeout: duration, callTimeoutSeconds, removeEnv = [], isolation, ...unknown } = rest;
  const callTimeout = specDuration("callTimeout", callTimeoutSeconds, duration);
  const [unexpected] = Object.keys(unknown);
  if (unexpected !== undefined) {
    throw new FunctionCodeError(
      `${unexpected} is not a setting of a function's code`,
      "Pass the number of replicas in the options, and other fields in a RunSpec.",
    );
  }

  if (!Array.isArray(removeEnv)) throw new TypeError("removeEnv must be an array of names");

  const contradictory = removeEnv.find((name) => Object.hasOwn(env ?? {}, name));
  if (contradictory !== undefined)
    throw new FunctionCodeError(`the variable ${contradictory} is both set and removed`, "Do only one of the two.");

  const dot = Math.max(handler.lastIndexOf("."), handler.lastIndexOf(":"));
  const entry = await locate(code, dot < 0 ? undefined : handler.slice(0, dot), reader);
  return {
    runtime: entry.runtime,
    source: entry.source,
    mode: {
      function: {
        handler: `${entry.module}.${handler.slice(dot + 1)}`,
        ...(entry.source.inline === undefined && { installDependencies: true }),
        ...(parallelism !== undefined && { parallelism }),
        ...(callTimeout !== undefined && { callTimeout }),
      },
    },
    ...(isolation && { isolation }),
    ...resourcesOf({ requests, limits }),
    ...(env !== undefined && { env: envOf(env) }),
  };
}

async function locate(
  { from, runtime, ref, gitSecret }: FunctionCode,
  module: string | undefined,
  reader: CodeReader,
): Promise<{ readonly module: string; readonly runtime: string; readonly source: Source }> {
  if (isRepository(from)) {
    if (runtime === undefined) {
      throw new FunctionCodeError(
        "cannot determine the language of a Git repository",
        "Specify the Runtime, such as python or node.",
      );
    }

    const source = {
      repoURL: from,
      ...(ref && { commitSHA: ref }),
      ...(gitSecret && { credentialsSecretName: gitSecret }),
    };
    return { module: module ?? "main", runtime, source };
  }

  if ((ref ?? gitSecret) !== undefined) {
    throw new FunctionCodeError(
      `${from} is not the URL of a Git repository`,
      "Specify a ref or a Git Secret only with a URL.",
    );
  }

  const contents = await reader.read(from);
  if (typeof contents === "string") {
    const file = basename(from);
    const detected = runtimesByExtension.get(extname(file));
    if (detected === undefined) {
      const advice = `Use one of these file extensions: ${[...runtimesByExtension.keys()].join(", ").replaceAll(".", "")}.`;
      throw new FunctionCodeError(`cannot determine the language of ${from} from its extension`, advice);
    }

    const source = { inline: contents, inlinePath: file };
    return { module: module ?? basename(file, extname(file)), runtime: runtime ?? detected, source };
  }

  const found = handlerFile(
    contents.files,
    module === undefined ? [...defaultModules, ...djangoModule(contents.files)] : [module],
  );
  if (found === undefined) {
    const wanted = module ?? "main, index, handler or app";
    const advice = "Specify the handler as FILE.FUNCTION, for example api.handle for the function handle in api.py.";
    throw new FunctionCodeError(`${from} has no Python, JavaScript, TypeScript or shell file named ${wanted}`, advice);
  }

  const chosen = runtime ?? found.runtime;
  return { module: found.module, runtime: chosen, source: await reader.store(contents, chosen) };
}

/** Returns the WSGI module of a Django project, if there is exactly one. */
function djangoModule(files: readonly string[]): string[] {
  const found = files.filter((file) => /^\w+\/wsgi\.py$/.test(file));
  return files.includes("manage.py") && found.length === 1 ? found.map((file) => `${dirname(file)}.wsgi`) : [];
}

function handlerFile(files: readonly string[], modules: readonly string[]) {
  for (const module of modules) {
    // Python separates packages with dots.
    const nested = module.replaceAll(".", "/");
    for (const [extension, runtime] of runtimesByExtension) {
      if ([module, nested, `${nested}/__init__`].some((stem) => files.includes(stem + extension)))
        return { module, runtime };
    }
  }

  return undefined;
}
