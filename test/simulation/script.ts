import type { SimulatedFile, SimulatedOutput, SimulatedProgram } from "#runtime/testing/simulated-program.ts";

/**
 * A simulation script describes a program with one command per line. It is also a valid shell script, so that workflows
 * can put expressions in it.
 *
 * - `sim lasts 1500`: the duration in milliseconds
 * - `sim hangs-until 2`: runs for a day before that attempt
 * - `sim exits 3`: the exit code
 * - `sim fails-until 2`: exits with 1 before that attempt
 * - `sim fails-if true`: exits with 1 if the argument is `true`
 * - `sim killed-by SIGKILL`: ends on its own with that signal
 * - `sim ignores-sigterm`
 * - `sim prints TEXT`
 * - `sim output KEY TEXT`
 * - `sim artifact NAME`
 * - `sim items NAME ITEM...`: leaves an artifact with one item per line
 * - `sim env KEY TEXT`: sets a variable for the later steps of a job
 * - `sim file PATH TEXT`
 * - `sim reads PATH`: opens a file when the program starts
 * - `sim note TEXT`: writes {@link noteFile}
 * - `sim cannot-start`
 * - `sim serves 1500`: acts as the worker of a Bash function, which takes that many milliseconds to load
 *
 * A line that ends with `| cat` is a pipeline. Its exit code counts unless the script starts with `set -e; `, which lacks
 * `pipefail`.
 */
export interface Script {
  readonly program: SimulatedProgram;
  /** The contents of the outputs file when the program ends. */
  readonly outputs: Readonly<Record<string, string>>;
  /** The variables that it sets for the later steps of its job. */
  readonly variables: Readonly<Record<string, string>>;
  /** Names of the artifacts that it leaves. */
  readonly artifacts: readonly string[];
  /** The contents of files in the working directory, by relative path, and of {@link noteFile}. */
  readonly files: Readonly<Record<string, string>>;
  /** The relative paths of the files that it opens. */
  readonly reads: readonly string[];
}

/** A file that a step leaves in the temporary directory of its job. */
export const noteFile = "$TMPDIR/note";

export interface Attempt {
  readonly runUid: string;
  readonly attempt: number;
}

/** Returns artifact content that identifies its producer. */
export const artifactContent = (runUid: string, name: string): string => `artifact ${name} of Run ${runUid}\n`;

/** Parses a script's commands and their arguments, in line order. */
export function readScript(text: string, env: Readonly<Record<string, string>>, { runUid, attempt }: Attempt): Script {
  const outputs: Record<string, string> = {};
  const files: Record<string, string> = {};
  const variables: Record<string, string> = {};
  const artifacts = new Map<string, string>();
  const reads: string[] = [];
  const output: SimulatedOutput[] = [];
  let program: SimulatedProgram = { durationMs: 10 };
  const lines = text.replace(/^set -e(o pipefail)?; /, "").split("\n");
  for (const line of lines.filter((each) => !(each.endsWith("| cat") && text.startsWith("set -e; ")))) {
    const [word, command = "", ...args] = wordsOf(line, env);
    const [first = "", ...rest] = args;
    if (word !== "sim") continue;

    switch (command) {
      case "lasts":
        program = { ...program, durationMs: Number(first) };
        break;
      case "hangs-until":
        if (attempt < Number(first)) program = { ...program, durationMs: 24 * 3_600_000 };

        break;
      case "exits":
        program = { ...program, exitCode: Number(first) };
        break;
      case "fails-until":
        if (attempt < Number(first)) program = { ...program, exitCode: 1 };

        break;
      case "fails-if":
        if (first === "true") program = { ...program, exitCode: 1 };

        break;
      case "killed-by":
        program = { ...program, signal: first };
        break;
      case "ignores-sigterm":
        program = { ...program, onSigterm: "ignores" };
        break;
      case "cannot-start":
        program = { ...program, startFailure: { exitCode: 127, message: "no such command" } };
        break;
      case "serves":
        program = { ...program, durationMs: 24 * 3_600_000 };
        output.push({ atMs: Number(first), data: "ready\n" });
        break;
      case "prints":
        output.push({ data: `${args.join(" ")}\n` });
        break;
      case "output":
        outputs[first] = rest.join(" ");
        break;
      case "artifact":
        artifacts.set(first, artifactContent(runUid, first));
        break;
      case "items":
        artifacts.set(first, rest.join("\n"));
        break;
      case "env":
        variables[first] = rest.join(" ");
        break;
      case "file":
        files[first] = rest.join(" ");
        break;
      case "reads":
        reads.push(first);
        break;
      case "note":
        files[noteFile] = args.join(" ");
        break;
      default:
        throw new Error(`no such command in the simulation: ${line}`);
    }
  }

  const writesFiles: SimulatedFile[] = [
    ...Object.entries(files).map(([path, content]) => ({ path, content })),
    ...[...artifacts].map(([name, content]) => ({ path: `$KRUNTIME_ARTIFACTS_DIR/${name}`, content })),
  ];
  for (const [path, values] of Object.entries({ $KRUNTIME_OUTPUTS: outputs, $KRUNTIME_ENV: variables })) {
    const entries = Object.entries(values).map(([key, value]) => `${key}=${value}\n`);
    if (entries.length > 0) writesFiles.push({ path, content: entries.join("") });
  }

  return {
    program: { ...program, writesFiles, output },
    outputs,
    variables,
    artifacts: [...artifacts.keys()],
    files,
    reads,
  };
}

/** Splits a line into words, and expands the double-quoted variables that a workflow substitutes for expressions. */
function wordsOf(line: string, env: Readonly<Record<string, string>>): string[] {
  const replaced = line.trim().replaceAll(/"\$\{(\w+)\}"/g, (_, name: string) => env[name] ?? "");
  return replaced.split(" ");
}
