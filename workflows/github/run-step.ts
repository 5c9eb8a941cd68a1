/** A step with `run`: its shell, its directory, and the values in its script. */
import { secretNamedBy } from "../expressions/secrets.ts";
import { splitTemplate } from "../expressions/template.ts";
import { LostTrack } from "../script/placement.ts";
import { placeInShell } from "../script/shell.ts";
import { places } from "../script/shell-places.ts";
import { type Names, translateText } from "./expressions.ts";
import type { Map_, StepSpec } from "./model.ts";
import { prelude } from "./shell.ts";

/** `defaults.run` of the job, over that of the workflow. */
export interface RunDefaults {
  readonly shell?: string;
  readonly "working-directory"?: string;
}

/** A string of Python or JavaScript that is one expression: its value is a string here already. */
const wholeString = /(?<![\w"'])(["'])(\$\{\{(?:(?!\}\}).)*\}\})\1(?!["'])/g;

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
  defaults: RunDefaults,
): Pick<StepSpec, "shell" | "run" | "env"> {
  const { program, words, shell } = shellOf(step, defaults);
  const directory = step["working-directory"] ?? defaults["working-directory"];
  if (program !== "" && shell === undefined) {
    names.problem(`there is no shell ${program} here`, "Use bash, sh, python or node.");
  }
  const given = Object.keys(env).length > 0 ? { env: { ...env } } : {};
  if (shell === "python" || shell === "node") {
    const lookedUp = (written: unknown) => translateText(String(written), names, undefined, "output");
    return {
      ...given,
      shell,
      run: lookedUp(text).replace(wholeString, "$2"),
      ...(directory !== undefined && { "working-directory": lookedUp(directory) }),
    };
  }
  const where = directory === undefined ? undefined : translateText(String(directory), names);
  const run = `${prelude(where)}${text.includes("::set-output") ? "gh_set_output; " : ""}${optionsOf(words, names)}${translateScript(text, names)}`;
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

/** A script for bash: a value that stands without quotes is as many words as it has, which on GitHub it is too. */
function translateScript(text: string, names: Names): string {
  const split = splitTemplate(text);
  if (!split.ok || split.spans.length === 0) return text;
  const placements = placeInShell(text, split.spans, "bash");
  if (placements instanceof LostTrack) {
    names.problem(placements.message, placements.advice);
    return text;
  }
  const at = new Map(split.spans.map(({ start }, index) => [start, placements[index]]));
  return translateText(text, names, (expression, offset) => {
    const placement = at.get(offset);
    if (placement !== undefined && "message" in placement) names.problem(placement.message, placement.advice);
    return placement === places.unquoted && !secretNamedBy(expression) ? `words(${expression})` : expression;
  });
}
