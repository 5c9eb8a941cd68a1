/** The outputs of the child Run, which anyone who can read the Run can see. */
import { resultLimits, resultOutput, type StepResult } from "#workflows/step-runner/protocol.ts";

/** The agent's limits, minus the space for the result. */
const limits = { count: 63, nameBytes: 128, valueBytes: 8 * 1024, totalBytes: 55 * 1024 } as const;

export const outputLimitsText = "at most 63 outputs, with 8 KiB each and 55 KiB in total";

export interface SelectedOutputs {
  readonly accepted: readonly (readonly [name: string, value: string])[];
  /** The names of the outputs that contain a secret. */
  readonly secret: readonly string[];
  /** The names of the outputs that exceed a limit, or that a Run's outputs cannot have. */
  readonly overLimit: readonly string[];
}

export function selectOutputs(outputs: Readonly<Record<string, string>>, secrets: readonly string[]): SelectedOutputs {
  const selected = { accepted: [] as [string, string][], secret: [] as string[], overLimit: [] as string[] };
  let total = 0;
  for (const [name, value] of Object.entries(outputs)) {
    const bytes = Buffer.byteLength(entry(name, value));
    const fits =
      /^[^\s\p{Cc}=<]+$/u.test(name) &&
      name !== resultOutput &&
      Buffer.byteLength(name) <= limits.nameBytes &&
      Buffer.byteLength(value) <= limits.valueBytes &&
      selected.accepted.length < limits.count &&
      total + bytes <= limits.totalBytes;
    if (secrets.some((secret) => value.includes(secret) || name.includes(secret))) selected.secret.push(name);
    else if (!fits) selected.overLimit.push(name);
    else {
      selected.accepted.push([name, value]);
      total += bytes;
    }
  }

  return selected;
}

/** Returns the content of `$KRUNTIME_OUTPUTS`. */
export function outputsFile(
  outputs: SelectedOutputs["accepted"],
  result: StepResult,
  secrets: readonly string[],
): string {
  const safe = (text: string) =>
    secrets
      .reduce((masked, secret) => masked.replaceAll(secret, "***"), text)
      .replace(/\p{Cc}/gu, " ")
      .slice(0, resultLimits.textLength)
      .toWellFormed();
  const warnings = [...new Set(result.warnings)].slice(0, resultLimits.warnings).map(safe);
  const json = () =>
    JSON.stringify({
      ...result,
      error: result.error && safe(result.error),
      warnings: warnings.length > 0 ? warnings : undefined,
    });
  while (Buffer.byteLength(json()) > limits.valueBytes) warnings.pop();
  const allOutputs = json() === "{}" ? outputs : [...outputs, [resultOutput, json()] as const];
  return allOutputs.map(([name, value]) => entry(name, value)).join("");
}

/** Returns an entry of an outputs or environment file, with a delimiter that the value does not contain. */
export function entry(name: string, value: string): string {
  let number = 0;
  while (value.includes(`END${number}`)) number++;
  return `${name}<<END${number}\n${value}\nEND${number}\n`;
}
