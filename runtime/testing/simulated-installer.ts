import type { ExecuteRequest, ExecutionId } from "#runtime/executor-client.ts";
import type { SimulatedProgram } from "./simulated-program.ts";

export const isInstallCommand = ({ operation = "" }: ExecutionId): boolean =>
  /^(identify|install|clone|node)-/.test(operation);

export const isPip = ({ args }: ExecuteRequest): boolean => args.at(-1)?.includes('"args":["install"') ?? false;

const interpreter = {
  path: "/usr/bin/python3",
  version: "3.11.2",
  build: "3.11.2 x86_64",
  satisfies: true,
  isPinned: true,
  isLocal: false,
  imagePackages: [],
  pipSettings: {},
  uvIndexes: [],
  namesFiles: false,
  tools: {},
};

const toolchain = { node: "24.0.0", platform: "linux x64", tool: "11.0.0" };

/** Simulates a command of `spec.install`. Like some real installers, pip exits with 0 when it is stopped. */
export function simulatedInstaller(request: ExecuteRequest, pipMs: number): SimulatedProgram {
  const { operation = "", args } = request;
  if (isPip(request)) return { durationMs: pipMs, onSigterm: { afterMs: 1, exitCode: 0 } };
  if (operation.startsWith("node-probe")) return { durationMs: 1, output: [{ data: JSON.stringify(toolchain) }] };
  if (operation.startsWith("identify")) return { durationMs: 1, output: [{ data: JSON.stringify(interpreter) }] };

  const last = args.at(-1) ?? "";
  const summary = JSON.stringify({ id: operation, versions: [], usesTool: false, notes: [] });
  return {
    durationMs: 1,
    writesFiles: last.startsWith('{"summary"') ? [{ path: "summary.json", content: summary }] : [],
  };
}
