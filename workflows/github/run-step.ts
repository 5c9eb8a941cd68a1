/** A step with `run`: its shell, its directory, and the values in its script. */
import { type Names, translateText } from "./expressions.ts";
import type { Map_, StepSpec } from "./model.ts";
import { type Written, withValues } from "./script-values.ts";
import { prelude } from "./shell.ts";

/** `defaults.run` of the job, over that of the workflow. */
export interface RunDefaults {
  readonly shell?: string;
  readonly "working-directory"?: string;
}

/** A string of Python or JavaScript that is one expression: its value is a string here already. */
const wholeString = /(?<![\w"'])(["'])(\$\{\{(?:(?!\}\}).)*\}\})\1(?!["'])/g;

/** It takes the UID of the Pod, which is part of HOME, for a secret. */
const npmHidesIt = "npm does not tell the path of its cache in a local run";

const shells: Readonly<Record<string, StepSpec["shell"]>> = {
  bash: "bash",
  sh: "bash",
  python: "python",
  node: "node",
};

export function shellOf(step: Map_, defaults: RunDefaults) {
  const [program = "", ...words] = String(step.shell ?? defaults.shell ?? "")
    .trim()
    .split(/\s+/);
  return { program, words, shell: Object.hasOwn(shells, program) ? shells[program] : undefined };
}

export function scriptOf(
  text: string,
  step: Map_,
  env: Readonly<Record<string, string>>,
  names: Names,
  { defaults, ...written }: Written & { readonly defaults: RunDefaults },
): Pick<StepSpec, "shell" | "run" | "env"> {
  const { program, words, shell } = shellOf(step, defaults);
  const directory = step["working-directory"] ?? defaults["working-directory"];
  if (program !== "" && shell === undefined) {
    names.problem(`there is no shell ${program} here`, "Use bash, sh, python or node.");
  }
  const given = Object.keys(env).length > 0 ? { env: { ...env } } : {};
  if (shell === "python" || shell === "node") {
    const lookedUp = (value: unknown) => translateText(String(value), names, undefined, "output");
    return {
      ...given,
      shell,
      run: lookedUp(text).replace(wholeString, "$2"),
      ...(directory !== undefined && { "working-directory": lookedUp(directory) }),
    };
  }
  const where = directory === undefined ? undefined : translateText(String(directory), names);
  if (/\bnpm (config )?get cache\b/.test(text)) names.onThisMachine(npmHidesIt, "Its cache is ~/.npm.");
  const script = withValues(translateText(text, names), written, names.problem);
  const run = `${prelude(where)}${text.includes("::set-output") ? "gh_set_output; " : ""}${optionsOf(words, names)}${script}`;
  // `bash` by name lets a pipe fail with any of its commands; without a name it does not.
  return { ...given, ...(shell !== undefined && program === "bash" && { shell }), run };
}

/** A shell that is written out, as `bash -x {0}`, has the options that stand there and no others. */
function optionsOf(words: readonly string[], names: Names): string {
  if (words.length === 0) return "";
  const options = words
    .filter((word) => !/^(\{0\}|--noprofile|--norc)$/.test(word))
    .map((word) => word.replace("--login", "-l"));
  if (!options.every((word) => /^([-+][aeEflouvxC]+|[a-z]+)$/.test(word)))
    names.problem(`the shell cannot be started with ${options.join(" ")} here`, "Use set in the script.");
  const login = options.some((word) => /^-.*l/.test(word))
    ? 'for gh_file in ~/.bash_profile ~/.profile; do [ ! -f "$gh_file" ] || { . "$gh_file"; break; }; done; '
    : "";
  const set = options.map((word) => word.replace(/^(-.*)l/, "$1")).filter((word) => word !== "-");
  return `set +e +o pipefail; ${login}set +e ${set.join(" ")}; `;
}
