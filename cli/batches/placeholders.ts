/** Translates the placeholders of `krt map` into the arguments of a Batch, which has only `{}`. */
import { itemPlaceholder } from "#api/batches/children.ts";
import { itemInCode } from "#api/batches/item-in-code.ts";
import { batchWork } from "#api/kinds/batch.ts";
import { boundOf } from "#api/schema/kind.ts";
import { shellQuote } from "#util/shell-quote.ts";
import { CliError } from "../errors.ts";

export interface PlaceholderFlags {
  readonly replace?: string;
  /** Whether to expand the placeholders of GNU parallel. If this is not set, they cause a warning. */
  readonly expand?: boolean;
  readonly file?: string;
}

/** Shell code that computes a value from the item in `$1`. */
interface Expansion {
  readonly setup?: string;
  readonly word: string;
}

const stem = (name: string, path: string): Expansion => ({
  setup: `${name}=${path}; case \${1##*/} in *.*) ${name}=\${${name}%.*};; esac`,
  word: `"$${name}"`,
});
const trimSlashes = `__krt_dir=\${__krt_dir%"\${__krt_dir##*[!/]}"}`;
const wholeItem: Expansion = { word: '"$1"' };

const expansions: Readonly<Record<string, Expansion>> = {
  "{}": wholeItem,
  "{.}": stem("__krt_stem", "$1"),
  "{/}": { word: `"\${1##*/}"` },
  "{/.}": stem("__krt_base", `\${1##*/}`),
  "{//}": {
    setup: [
      `__krt_dir=$1; ${trimSlashes}`,
      `case $__krt_dir in */*) __krt_dir=\${__krt_dir%/*}; ${trimSlashes};; *) __krt_dir=;; esac`,
      `case $1 in /*) : "\${__krt_dir:=/}";; esac`,
    ].join("; "),
    word: `"\${__krt_dir:-.}"`,
  },
  "{#}": { word: '"$((KRUNTIME_INDEX + 1))"' },
};

/**
 * The placeholders of GNU parallel other than `{}`, including the common ones of its `--plus` option. Shell variables
 * such as `${1}` and regular expressions such as `[0-9]{3}` do not match.
 */
const gnuPlaceholder =
  /(?<!\$)(?:\{(?:(?:-?\d+)?\+?(?:\/\/?|\/?\.{1,3})|##?|%|\d*=.*?=)\}|(?<![\])]|\\\w)\{-?[1-9]\d*\})/g;

/** Splits an argument. Literal strings are at the even positions, and placeholders at the odd positions. */
function partsOf(arg: string, { replace = itemPlaceholder, expand }: PlaceholderFlags): string[] {
  const literal = replace.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  return arg.split(new RegExp(`(${literal}${expand ? `|${gnuPlaceholder.source}` : ""})`));
}

const isPlaceholder = (_: string, position: number): boolean => position % 2 === 1;

/** Returns a warning if the arguments have placeholders of GNU parallel that are not expanded. */
export function placeholderWarning(args: readonly string[], flags: PlaceholderFlags): string | undefined {
  const { replace = itemPlaceholder, expand } = flags;
  const unexpanded = new Set(
    args.flatMap((arg) => arg.split(replace)).flatMap((text) => text.match(gnuPlaceholder) ?? []),
  );
  if (expand !== undefined || unexpanded.size === 0) return undefined;

  return `the program receives ${[...unexpanded].join(" and ")} unchanged. To expand the placeholders of GNU parallel, use --expand. To hide this warning, use --no-expand.`;
}

/** The API server checks only `{}`, and cannot see the placeholders that are translated here. */
function rejectItemInCode(args: readonly string[], flags: PlaceholderFlags): void {
  const problem = itemInCode(args, (code) =>
    partsOf(code, flags).find((part, position) => isPlaceholder(part, position) && part !== "{#}"),
  );
  if (problem !== undefined) throw new CliError(problem.message, { advice: problem.advice });
}

/** Quotes a string for the shell, and separates the braces of `{}` so that the agent does not replace them. */
const quoted = (text: string): string => shellQuote(text).replaceAll(itemPlaceholder, "{''}");

/**
 * Returns the `args` of the Batch. If `{}` cannot express the command, a shell computes the arguments and then executes
 * the command. This works with agents of every release, and the item is only ever a value in that shell.
 *
 * @throws CliError if a placeholder is not supported, or is inside the code of an interpreter
 */
export function batchArgs(args: readonly string[], flags: PlaceholderFlags): string[] {
  const { replace = itemPlaceholder, file } = flags;
  if (replace === "") throw new CliError("--replace cannot be empty", { advice: "Use a string such as @@." });

  if (file === undefined) rejectItemInCode(args, flags);

  const words = args.map((arg) => partsOf(arg, flags));
  const used = new Set(words.flatMap((parts) => parts.filter(isPlaceholder)).map(expansionOf));
  function expansionOf(placeholder: string): Expansion {
    const expansion = placeholder === replace ? wholeItem : expansions[placeholder.replace(/^\{1/, "{")];
    if (expansion !== undefined) return expansion;
    throw new CliError(`--expand does not support ${placeholder}`, {
      advice: "Use {.}, {/}, {//}, {/.} or {#}, or compute the value in a script.",
    });
  }

  const hasLiteralBraces = words.some((parts) =>
    parts.some((part, at) => !isPlaceholder(part, at) && part.includes(itemPlaceholder)),
  );
  if (!hasLiteralBraces && [...used].every((expansion) => expansion === wholeItem)) {
    return words.map((parts) => parts.map((part, at) => (isPlaceholder(part, at) ? itemPlaceholder : part)).join(""));
  }

  if (file !== undefined) {
    const feature = hasLiteralBraces ? "a literal {}" : "the placeholders of GNU parallel";
    throw new CliError(`the arguments of a --file script cannot contain ${feature}`, {
      advice: "Compute the value in the script, from the item or $KRUNTIME_INDEX, or pass it with --env.",
    });
  }

  if (used.size === 0) words.push(["", replace]);

  const command = words.map((parts) =>
    parts.map((part, at) => (isPlaceholder(part, at) ? expansionOf(part).word : quoted(part))).join(""),
  );
  const script = [...[...used].flatMap(({ setup }) => setup ?? []), `exec ${command.join(" ")}`].join("\n");
  if (script.length > boundOf(batchWork.args.items)) {
    throw new CliError("the command is too long for --expand or --replace", { advice: "Use a script with --file." });
  }

  return ["/bin/sh", "-c", script, "sh", itemPlaceholder];
}
