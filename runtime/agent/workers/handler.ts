import { type Files, isFileOrLink } from "#files/port.ts";
import type { Provided } from "../dependencies/context.ts";
import type { WorkerProgram } from "../handlers/program-files.ts";

/** The location of a handler, and the program that calls it. */
export interface Handler {
  readonly program: WorkerProgram;
  /** Command prefix for the program. */
  readonly interpreter: readonly string[];
  /** What the program needs to find the handler, after its socket if it has one. */
  readonly args: readonly string[];
  /** Absent if no dependencies are installed. */
  readonly packages?: Provided | undefined;
}

/** The handler does not exist, or is ambiguous. */
export class HandlerNotFoundError extends Error {
  override readonly name = "HandlerNotFoundError";
}

interface Language {
  readonly program: WorkerProgram;
  readonly interpreter: readonly string[];
  /** The file name suffixes that can follow the module name. */
  readonly suffixes: readonly string[];
  /**
   * Whether dots in the name of the module can lead into folders, as in Python. A file with dots in its name is the
   * fallback.
   */
  readonly dots?: boolean;
}

const languages: readonly Language[] = [
  // Printed text must not wait for a full buffer.
  { program: "worker.py", interpreter: ["python3", "-u"], suffixes: [".py", "/__init__.py"], dots: true },
  { program: "worker.mjs", interpreter: ["node"], suffixes: [".mjs", ".js", ".cjs", ".mts", ".ts"] },
  { program: "worker.sh", interpreter: ["bash"], suffixes: [".sh", ".bash"] },
];

/**
 * Finds the file of a handler `module.function`. Its extension determines the language.
 * @param directory the source directory
 * @throws HandlerNotFoundError
 */
export async function findHandler(files: Files, directory: string, handler: string): Promise<Handler> {
  const cut = handler.lastIndexOf(".");
  const module = handler.slice(0, Math.max(0, cut));
  const name = handler.slice(cut + 1);
  if (module === "" || name === "") {
    throw new HandlerNotFoundError(`mode.function.handler: "${handler}" must have the form module.function`);
  }

  const found: { readonly language: Language; readonly file: string }[] = [];
  for (const language of languages) {
    const paths = new Set(language.dots ? [module.replaceAll(".", "/"), module] : [module]);
    for (const path of paths) {
      if (found.at(-1)?.language === language) break;

      for (const suffix of language.suffixes) {
        const file = `${path}${suffix}`;
        if (await isFileOrLink(files, `${directory}/${file}`)) found.push({ language, file });
      }
    }
  }

  const [only, other] = found;
  if (only === undefined) {
    const suffixes = languages.flatMap((language) => language.suffixes);
    const extension = suffixes.find((suffix) => module.endsWith(suffix));
    if (extension !== undefined && (await isFileOrLink(files, `${directory}/${module}`))) {
      const suggestion = `${module.slice(0, -extension.length)}.${name}`;
      throw new HandlerNotFoundError(
        `the handler "${handler}" must not include the file extension; use "${suggestion}"`,
      );
    }

    const tried = suffixes.join(", ");
    throw new HandlerNotFoundError(`the source has no file ${module} with any of the extensions ${tried}`);
  }

  if (other !== undefined) {
    const names = found.map(({ file }) => file).join(" and ");
    throw new HandlerNotFoundError(
      `the module ${module} is ambiguous, because the source contains ${names}; rename all but one of these files`,
    );
  }

  const { program, interpreter } = only.language;
  // With a workspace, a Git source is not in the working directory.
  const args = {
    "worker.py": [handler, directory],
    "worker.mjs": [only.file, name, directory],
    "worker.sh": [`${directory}/${only.file}`, name],
  };
  return { program, interpreter, args: args[program] };
}
