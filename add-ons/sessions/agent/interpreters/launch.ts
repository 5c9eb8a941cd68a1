/**
 * How to start an interpreter in any image that has the language. The program arrives on standard input, before the
 * requests, so it needs no file. The shell moves that input to descriptor 3, where the user's code does not read it by
 * accident.
 */
import type { CodeLanguage } from "#api/sessions/code.ts";
import { readProgram } from "./program-files.ts";

export interface Launch {
  readonly args: readonly string[];
  /** The first input of the process. */
  readonly program: Buffer;
}

const javascript = `{
const program = Buffer.alloc(Number(process.argv[1]));
for (let size = 0; size < program.length; ) size += fs.readSync(3, program, size, program.length - size) || process.exit(1);
const start = vm.compileFunction(String(program), ["require", "marker", "load"], { filename: "<kruntimes>" });
start(require, process.argv[2], (specifier, options) => import(specifier, options));
}`;

const launchers = {
  python: {
    script: 'command -v python3 > /dev/null && exec python3 -c "$@"; exec python -c "$@"',
    loader: () => readProgram("pythonLoader"),
    program: () => readProgram("python"),
  },
  javascript: {
    // Abandoning an endless loop leaves the stack of async hooks unbalanced, which Node.js would treat as fatal.
    script: 'exec node --no-force-async-hooks-checks -e "$@"',
    loader: () => javascript,
    program: () =>
      `const acorn = {};\n((exports, module) => {${readProgram("acorn")}})(acorn, {});\n${readProgram("javascript")}`,
  },
};

export function launchOf(language: CodeLanguage, marker: string): Launch {
  const { script } = launchers[language];
  const loader = launchers[language].loader();
  const program = Buffer.from(launchers[language].program());
  return { args: ["sh", "-c", `exec 3<&0 < /dev/null; ${script}`, "sh", loader, `${program.length}`, marker], program };
}
