/** Downloads what the project's own packages need to build, so that an edit of their code downloads nothing. */
import { tryOrUndefined } from "#util/fallback.ts";
import { listOf } from "../documents.ts";
import { obtain } from "../obtain.ts";
import { stageFiles } from "../source.ts";
import type { BuildSystem } from "./build-system.ts";
import type { Cause } from "./failures.ts";
import { programs } from "./gen/programs.gen.ts";
import { identityOf } from "./interpreter.ts";
import { generatedFiles, type LocalProject } from "./plan-types.ts";
import { type PythonContext, PythonInstaller, StepFailedError, type ToolCommand } from "./python-installer.ts";
import { isRequirement } from "./requirements.ts";
import { keyOfFiles } from "./visible-files.ts";

export interface Build extends LocalProject, BuildSystem {}

export interface BuildRequest {
  readonly builds: readonly Build[];
  /** Set if uv must download the requirements. The result then has its `cache`, and otherwise `wheels`. */
  readonly uv: ToolCommand | undefined;
  readonly env: Readonly<Record<string, string>>;
}

const subject = "the build requirements";
const maxDynamicRequirements = 100;

export function obtainBuildRequirements(context: PythonContext, request: BuildRequest): Promise<string> {
  const { interpreter, plan, deps, source } = context;
  const { indexFiles } = plan.own;

  return obtain(context, {
    description: subject,
    isQuiet: true,
    inputs: [
      "python build",
      identityOf(interpreter),
      request.builds,
      request.uv !== undefined,
      keyOfFiles(indexFiles),
      plan.pipOptions,
    ],
    async fill(installer) {
      const python = new PythonInstaller(context, installer);
      await stageFiles(deps.files, source, indexFiles, python.project);
      await deps.files.makeDirectory(`${python.directory}/wheels`);
      await deps.files.makeDirectory(`${python.scratch}/hooks/project`);
      await source.unpack(`${python.scratch}/hooks/project`);

      const groups = Map.groupBy(request.builds, ({ requires }) => JSON.stringify(requires));
      for (const [index, builds] of [...groups.values()].entries())
        await fetchFor(context, python, { ...request, builds }, `${python.scratch}/environment-${index}`);

      await deps.files.remove(python.project);
    },
  });
}

/** @param request builds that have the same requirements in pyproject.toml */
async function fetchFor(context: PythonContext, python: PythonInstaller, request: BuildRequest, environment: string) {
  const { builds, uv } = request;
  const wheels = `${python.directory}/wheels`;
  const options = { subject, tool: uv, environment };

  async function download(requirements: readonly string[]): Promise<void> {
    const uvArgs = ["pip", "install", `--cache-dir=${python.directory}/cache`, "--link-mode=copy"];
    const pipArgs = [
      "wheel",
      "--quiet",
      "--retries=2",
      `--wheel-dir=${wheels}`,
      ...context.plan.pipOptions,
      "-r",
      generatedFiles.options,
    ];
    await python.step({ tool: uv ? "uv" : "pip", args: [...(uv ? uvArgs : pipArgs), ...requirements] }, options);
  }

  const requires = builds[0]?.requires ?? [];
  if (requires.length > 0) await download(requires);
  if (requires.length > 0 && uv === undefined)
    await python.step(
      { tool: "pip", args: ["install", "--quiet", "--no-index", `--find-links=${wheels}`, ...requires] },
      options,
    );

  const dynamic = new Set<string>();
  for (const build of builds) {
    const interpreter = requires.length > 0 ? `${environment}/bin/python` : context.interpreter.path;
    for (const line of await askBackend(python, build, interpreter, environment, request.env)) dynamic.add(line);
  }

  // The key does not cover these, so none of them may run code here. The build downloads those that have no wheel.
  if (dynamic.size > 0) await download(["--only-binary=:all:", ...dynamic]).catch(ignoring("missing"));
}

/** The build reports these failures, or overcomes them. */
const ignoring =
  (...kinds: Cause[]) =>
  (error: unknown): undefined => {
    if (!(error instanceof StepFailedError && kinds.includes(error.kind))) throw error;
  };

/**
 * Other sources use this installation, but the backend runs this source's code. It therefore cannot write to the
 * installation, and can only ask for packages of the index.
 */
async function askBackend(
  python: PythonInstaller,
  { path, backend, backendPath, isEditable }: Build,
  interpreter: string,
  environment: string,
  env: BuildRequest["env"],
): Promise<string[]> {
  const hooks = `${python.scratch}/hooks`;
  const answer = await python
    .run("the build backend", "the project's own packages", {
      args: [interpreter, "-c", programs["ask_backend.py"], JSON.stringify({ backend, backendPath, isEditable })],
      workingDir: `${hooks}/project/${path}`,
      allowedPaths: [hooks],
      readOnlyPaths: [python.scratch],
      pathPrefix: `${environment}/bin`,
      env,
      platformEnv: { HOME: hooks, TMPDIR: hooks },
      captures: true,
    })
    .catch(ignoring("build", "version", "unknown"));

  const lines = listOf(tryOrUndefined(() => JSON.parse(answer?.stdout ?? ""))).filter(isRequirement);
  return lines.filter((line) => !/[@/]|\.(whl|zip|gz)\b/.test(line)).slice(0, maxDynamicRequirements);
}
