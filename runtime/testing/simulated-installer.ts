import type { ExecuteRequest, ExecutionId } from "#runtime/executor-client.ts";
import type { SimulatedProgram } from "./simulated-program.ts";

export const isInstallCommand = ({ operation = "" }: ExecutionId): boolean => /^(identify|install)-/.test(operation);

export const isPip = ({ args }: ExecuteRequest): boolean => args.includes("--target");

/** Simulates a command of `spec.install`. Like some real installers, pip exits with 0 when it is stopped. */
export function simulatedInstaller(request: ExecuteRequest, pipMs: number): SimulatedProgram {
  if (isPip(request)) return { durationMs: pipMs, onSigterm: { afterMs: 1, exitCode: 0 } };
  const isLast = request.args.some((arg) => arg.includes("template.json"));
  return { durationMs: 1, writesFiles: isLast ? [{ path: "template.json", content: "{}" }] : [] };
}
