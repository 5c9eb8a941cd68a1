/** Chooses the Python interpreter. Only a program in the executor's container can see which ones exist. */
import { type Static, Type } from "@sinclair/typebox";
import { landlockAbis } from "#api/runtimes/confinement.ts";
import { checkSchema } from "#api/schema/check.ts";
import { tryOrUndefined } from "#util/fallback.ts";
import { sha256 } from "#util/hash.ts";
import { stableJson } from "#util/json.ts";
import { ExecutorCalls } from "../../executor-calls.ts";
import { InstallCommands } from "../commands.ts";
import type { InstallContext } from "../context.ts";
import { InstallFailedError } from "../errors.ts";
import { programs } from "./gen/programs.gen.ts";
import type { WantedPython } from "./pyproject.ts";

const Strings = Type.Array(Type.String());
const Settings = Type.Record(Type.String(), Type.String());

const InterpreterSchema = Type.Object({
  path: Type.String(),
  version: Type.String(),
  /** The build and the architecture. */
  build: Type.String(),
  /** The directory of the package `pip`. */
  pip: Type.Optional(Type.String()),
  /** Whether it satisfies `requires-python`. */
  satisfies: Type.Boolean(),
  /** Whether it has the version in `.python-version`. */
  isPinned: Type.Boolean(),
  /** The version of a better match, which would not have the image's packages. */
  passedOver: Type.Optional(Type.String()),
  /** Whether the image is the machine of a local cluster. */
  isLocal: Type.Boolean(),
  imagePackages: Strings,
  imageScripts: Type.Optional(Type.String()),
  pipSettings: Settings,
  uvIndexes: Strings,
  namesFiles: Type.Boolean(),
  /** The paths of the image's tools, by their names. */
  tools: Settings,
});
export type Interpreter = Static<typeof InterpreterSchema> & {
  /** Whether the kernel keeps programs from changing the files of an installation. */
  readonly isConfined: boolean;
};

/** Increase it when the content of an installation changes, because stores keep installations between releases. */
const format = 1;

/** Returns what distinguishes the installations of one interpreter from those of another. */
export const identityOf = ({ path, build, pip, imagePackages, imageScripts, tools }: Interpreter): unknown => [
  format,
  [path, build, pip, imageScripts],
  imagePackages,
  tools,
];

/** @throws InstallFailedError if the image does not have the Python that the project asks for */
export async function chooseInterpreter(context: InstallContext, wanted: WantedPython): Promise<Interpreter> {
  // A restarted container can have a newer image.
  const key = sha256(stableJson([context.base.bootId, wanted, context.variables.env]));
  const found = await context.pools.packages.remember(`python interpreter ${key}`, () => identify(context, wanted));
  checkInterpreter(found, wanted);
  return found;
}

async function identify(context: InstallContext, wanted: WantedPython): Promise<Interpreter> {
  const { deps, variables, signal } = context;
  const failed = (problem: string) =>
    new InstallFailedError(`could not install the dependencies on Runtime ${deps.self.runtime}: ${problem}`);
  const health = await new ExecutorCalls(deps, signal).retry((executor) => executor.health(signal));

  // In the project, a shim of pyenv or asdf would obey .python-version, and fail if that version is missing.
  const { isSuccess, how, stdout } = await new InstallCommands(context, "identify").run({
    args: ["python3", "-c", programs["identify_python.py"], JSON.stringify(wanted)],
    workingDir: "/",
    env: variables.env,
    captures: true,
  });
  const lastLine = stdout.trimEnd().split("\n").at(-1) ?? "";
  const interpreter: Static<typeof InterpreterSchema> = tryOrUndefined(() =>
    JSON.parse(lastLine, (_, value) => value ?? undefined),
  );
  if (isSuccess && checkSchema(InterpreterSchema, interpreter) === undefined)
    return { ...interpreter, isConfined: (health.confinement?.abi ?? 0) >= landlockAbis.truncation };

  const advice = "use an image that has Python 3.8 or later, or set `source: files` on a job that needs no packages";
  throw failed(`python3 failed with ${how}; ${advice}`);
}

/** @throws InstallFailedError if the interpreter is not the one that the project asks for */
function checkInterpreter({ path, version, satisfies, isPinned, passedOver }: Interpreter, wanted: WantedPython): void {
  if (satisfies && isPinned) return;

  const { specifiers, field, pinned, pinnedBy } = wanted;
  const requests = [
    ...(pinned === "" ? [] : [`Python ${pinned} (${pinnedBy})`]),
    ...(specifiers.length === 0 ? [] : [`Python ${specifiers.join(" or ")} (${field})`]),
  ];
  const problem = passedOver
    ? `the image's packages are installed only for Python ${version} (${path}), and not for its Python ${passedOver}`
    : `the Runtime's image has no match, and its default is Python ${version} (${path})`;
  const advice = `use a Runtime whose image has a matching python3, or change ${isPinned ? field : pinnedBy}`;
  throw new InstallFailedError(`the project asks for ${requests.join(" and ")}, but ${problem}; ${advice}`);
}
