import type { Environment } from "#cli/environment.ts";
import { runCommand } from "#cli/main.ts";
import { systemConnect } from "#cli/system/connect.ts";
import { systemFiles } from "#cli/system/input-files.ts";
import { openLogFile } from "#cli/system/log-file.ts";
import { systemMachine } from "#cli/system/machine.ts";
import { systemStateDirectories } from "#cli/system/state-directories.ts";
import { fakeEnvironment, fakeFiles } from "#cli/testing/fake-environment.ts";
import { systemDownloadFiles } from "#sdk/artifacts/download-files.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { componentEntry, programOf } from "./entry.ts";

/** A command's exit code and output. */
export interface KrtResult {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/**
 * Runs `krt` in this process against a real cluster, which avoids its startup time.
 *
 * @param change overrides for the environment, such as input, answers and interrupts
 */
export async function krtInProcess(
  kubeconfig: string,
  args: readonly string[],
  change: Partial<Environment> = {},
): Promise<KrtResult> {
  const { env, out, err } = fakeEnvironment();
  const code = await runCommand([...args], {
    ...env,
    files: systemFiles,
    clock: systemClock,
    random: systemRandom,
    downloads: systemDownloadFiles,
    machine: systemMachine(programOf("krt")),
    stateDirectories: systemStateDirectories,
    openLogFile: async (path, verbose) => openLogFile(path, verbose),
    entry: componentEntry(),
    connect: (choice) => systemConnect({ ...choice, file: choice.file ?? kubeconfig }),
    ...change,
  });
  return { code, out: out.text, err: err.text };
}

/** Returns an override that provides a string as standard input. */
export const withInput = (text: string): Partial<Environment> => ({ files: fakeFiles({}, text) });
