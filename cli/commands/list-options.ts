import type { RunPhase } from "#api/kinds/run.ts";
import { runPhases } from "#api/run-phases.ts";
import { suggestion } from "../closest.ts";
import { CliError } from "../errors.ts";

/** List filters that the server applies. */
export interface RunFilters {
  /** Comma-separated phases, as the user typed them. */
  readonly phase?: string;
  readonly runtime?: string;
}

/**
 * Builds the field selector for Runs. Field selectors have no "in" operator, so selecting several phases excludes the others.
 *
 * @throws CliError for a phase that does not exist
 */
export function runFieldSelector({ phase, runtime }: RunFilters): string | undefined {
  const wanted = phase === undefined ? undefined : parsePhases(phase, runPhases);
  const phases =
    wanted === undefined
      ? []
      : wanted.length === 1
        ? [`status.phase=${wanted[0]}`]
        : runPhases.filter((one: RunPhase) => !wanted.includes(one)).map((one) => `status.phase!=${one}`);
  const terms = [...(runtime === undefined ? [] : [`spec.runtime=${runtime}`]), ...phases];
  return terms.length === 0 ? undefined : terms.join(",");
}

/**
 * Parses phases, ignoring case.
 * @throws CliError for an unknown phase
 */
export function parsePhases<P extends string>(text: string, phases: readonly P[]): P[] {
  return text.split(",").map((word) => {
    const found = phases.find((phase) => phase.toLowerCase() === word.trim().toLowerCase());
    if (found !== undefined) return found;
    throw new CliError(`unknown phase "${word}"`, {
      advice: suggestion(word, phases) ?? `Valid phases: ${phases.join(", ")}.`,
    });
  });
}
