import { Type } from "@sinclair/typebox";
import { Check } from "@sinclair/typebox/value";
import { tryOrUndefined } from "#util/fallback.ts";
import { parseJson } from "#util/json.ts";
import { clip } from "#util/text.ts";
import { resultLimits, resultOutput, type StepResult } from "#workflows/step-runner/protocol.ts";

const Result = Type.Partial(
  Type.Object({
    skipped: Type.Boolean(),
    continued: Type.Boolean(),
    error: Type.String(),
    warnings: Type.Array(Type.String()),
    newArtifacts: Type.Array(Type.String()),
  }),
);

type Outputs = Readonly<Record<string, string>>;

/**
 * Separates the step runner's result from the step's outputs. User code can write the result, so an invalid result is
 * ignored.
 */
export function readResult({
  [resultOutput]: text = "{}",
  ...outputs
}: Outputs = {}): StepResult & { outputs: Outputs } {
  const result = tryOrUndefined(() => parseJson(text));
  if (!Check(Result, result)) return { outputs };

  const { skipped = false, continued = false, error, warnings = [], newArtifacts } = result;
  return { outputs, skipped, continued, ...(error && { error }), warnings, ...(newArtifacts && { newArtifacts }) };
}

export const limitWarnings = (warnings: readonly string[]): string[] =>
  [...new Set(warnings)].slice(0, resultLimits.warnings).map((warning) => clip(warning, resultLimits.textLength));
