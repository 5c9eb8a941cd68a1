/**
 * Values in a script for bash. GitHub pastes each into the text; here only what the file itself says is pasted. Everything else stays
 * data, and the script is written so that it has the effect that it has there.
 */
import { secretNamedBy } from "../expressions/secrets.ts";
import { type Span, splitTemplate } from "../expressions/template.ts";
import { type Placement, ScriptParseError } from "../script/placement.ts";
import { placeInShell } from "../script/shell.ts";
import { asCommand } from "../script/shell-command.ts";
import { inQuotedDocument } from "../script/shell-documents.ts";
import { places, refusals } from "../script/shell-places.ts";
import { type Names, withVariables } from "./expressions.ts";
import { type Known, knownValue, replaceSpans } from "./known.ts";
import { hasMarker } from "./markers.ts";

type Problem = Names["problem"];
type Placed = Span & { readonly placement: Placement; readonly mayBeCommand: boolean };

/** What the file says of the job of a script. */
export interface Written {
  /** Where pasting gives them different scripts, each takes its own. */
  readonly instances: readonly Known[];
  /** Values that its scripts write out, by the name of the output: one of these can be a command. */
  readonly outputs: ReadonlyMap<string, readonly string[]>;
}

/** @param text with expressions in our words */
export function withValues(text: string, { instances, outputs }: Written, problem: Problem): string {
  const said = new Set<string>();
  const once: Problem = (message, advice) => {
    if (!said.has(message)) problem(message, advice);
    said.add(message);
  };
  const placed = placedIn(text, once);
  const pasted = placed.filter((span) => isPasted(span, instances));
  const texts = instances.map((known) =>
    replaceSpans(
      text,
      pasted,
      pasted.map((span) => paste(span, known)),
    ),
  );
  const variants = [...Map.groupBy(texts.keys(), (index) => texts[index] ?? "")];
  const scripts = variants.map(([variant]) => asData(openDocuments(variant, once), outputs, once));
  if (variants.length === 1) return scripts.join("");
  const branches = variants.map(([, indexes], at) => `${indexes.join("|")}) ${scripts[at]}\n;;`);
  return `case \${{ strategy.job-index }} in ${branches.join(" ")} esac`;
}

function placedIn(text: string, problem: Problem): readonly Placed[] {
  const split = splitTemplate(text);
  if (!split.ok || split.spans.length === 0) return [];
  const placements = placeInShell(text, split.spans, "bash");
  if (!(placements instanceof ScriptParseError))
    return split.spans.map((span, index) => {
      const placement = placements[index] as Placement;
      // In single quotes a variable would stay its name.
      return { ...span, placement, mayBeCommand: placement === asCommand && text[span.start - 1] !== "'" };
    });
  problem(placements.message, placements.advice);
  return [];
}

/** What a shell would read as more than letters, at each place. */
const special = new Map<Placement, RegExp>([
  [places.unquoted, /[$`~;&|<>(){}#\\\n]/],
  [places.double, /[$`"\\]/],
  [places.single, /'/],
  [places.dollarSingle, /['\\]/],
]);

/** Whether the file says the value for each instance, and as data it would do something else than on GitHub. */
function isPasted({ source, placement, mayBeCommand }: Placed, instances: readonly Known[]): boolean {
  const values = instances.map((known) => knownValue(source, known));
  if (values.some((value) => value === undefined || value.includes("${{"))) return false;
  if (values.some((value) => hasMarker(value ?? ""))) return mayBeCommand;
  return values.some((value) => special.get(placement)?.test(value ?? "") ?? true);
}

const paste = ({ source }: Placed, known: Known): string => withVariables(knownValue(source, known) ?? "");

/** A here-document that fills nothing in becomes one that fills in the values, and nothing else. */
function openDocuments(text: string, problem: Problem): string {
  const placed = placedIn(text, problem);
  const document = placed.map(({ placement }) => inQuotedDocument(placement)).find((one) => one !== undefined);
  if (document === undefined) return text;
  const { offset, start, end } = document;
  const head = text.slice(offset, start).replace(/^(<<-?\s*)(?:(['"])(\w+)\2|\\(\w+))(?=[\s;&|<>()])/, "$1$3$4");
  if (head.length === start - offset) return text;
  const spans = placed.filter((span) => span.start >= start && span.start < end);
  const body = [...spans, { start: end, end }].map(
    (span, index) =>
      text.slice(spans[index - 1]?.end ?? start, span.start).replace(/[\\$`]/g, "\\$&") +
      text.slice(span.start, span.end),
  );
  return openDocuments(`${text.slice(0, offset)}${head}${body.join("")}${text.slice(end)}`, problem);
}

/** A value without quotes is as many words as it has; one in a calculation has to be a number, and one that is a condition true or false. */
function asData(text: string, outputs: Written["outputs"], problem: Problem): string {
  const placed = placedIn(text, problem);
  const checks: string[] = [];
  /** The value as a variable, after a function of job.sh has let it pass. */
  const checked = (value: string, check: string) => {
    const name = `gh_value${checks.length}`;
    checks.push(`${name}="${value}"; ${check} "$${name}"; `);
    return `\${${name}}`;
  };
  const written = placed.map((span) => {
    const { placement, source } = span;
    const whole = text.slice(span.start, span.end);
    if (placement === places.unquoted && !secretNamedBy(source)) return `\${{ words(${source.trim()}) }}`;
    if (!("message" in placement)) return whole;
    if (isCalculated(placement, text, span)) return checked(whole, "gh_number");
    if (span.mayBeCommand && isCondition(text, span)) return `gh_truth "${whole}"`;
    const commands = outputs.get(/^\s*\(?steps\.[\w-]+\.outputs\.([\w-]+)(?: \|\| ''\))?\s*$/.exec(source)?.[1] ?? "");
    if (span.mayBeCommand && commands !== undefined) return checked(whole, `gh_command '${commands.join("|")}'`);
    problem(placement.message, placement.advice);
    return whole;
  });
  return checks.join("") + replaceSpans(text, placed, written);
}

/** In `[[ ]]` only what stands beside an operator that calculates, in double quotes or none. */
const isCalculated = (placement: Placement, text: string, { start, end }: Span): boolean =>
  placement === refusals.arithmetic ||
  (placement === refusals.calculatedTest &&
    (/ -(eq|ne|[lg][te]) +"?$/.test(text.slice(0, start)) || /^"? +-(eq|ne|[lg][te]) /.test(text.slice(end))));

const isCondition = (text: string, { start, end }: Span): boolean =>
  /^ *(&&|\|\|)/.test(text.slice(end)) ||
  (/(?:^|\s)(?:if|elif|while|until|!|&&|\|\|) +$/.test(text.slice(0, start)) &&
    /^ *[;\n]\s*(then|do)\b/.test(text.slice(end)));
