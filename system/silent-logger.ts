import type { Logger } from "./ports.ts";

const noop = (): void => {};

/** A logger that discards everything, for tests and for callers that need no logs. */
export const silentLogger: Logger = { debug: noop, info: noop, warn: noop, error: noop };
