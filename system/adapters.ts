/** The real implementations of the ports. Only adapters and process entry points import this file. */
import { pino } from "pino";
import type { Logger } from "./ports.ts";

export type LogLevel = "debug" | "info" | "warn" | "error" | "silent";

/**
 * A logger that writes JSON lines to stderr, so that stdout stays free for results. An `error` field that holds an
 * Error is written with its type, message, stack and causes.
 *
 * @param fd another file descriptor to write to
 */
export function createLogger(component: string, level: LogLevel = "info", fd = 2): Logger {
  const destination = pino.destination({ fd, sync: true });
  // A full disk should lose log lines, not crash the program.
  destination.on("error", () => {});
  const sink = pino(
    {
      level,
      base: { component },
      messageKey: "message",
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
      serializers: { error: pino.stdSerializers.errWithCause },
    },
    destination,
  );
  return {
    debug: (message, fields) => sink.debug(fields ?? {}, message),
    info: (message, fields) => sink.info(fields ?? {}, message),
    warn: (message, fields) => sink.warn(fields ?? {}, message),
    error: (message, fields) => sink.error(fields ?? {}, message),
  };
}

export { systemClock } from "./clock.ts";
export { systemRandom } from "./random.ts";
export { silentLogger } from "./silent-logger.ts";
