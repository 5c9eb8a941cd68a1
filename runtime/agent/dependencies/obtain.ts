/** Gives an attempt a shared installation. The first Run that needs an installation creates it. */
import { sha256 } from "#util/hash.ts";
import { stableJson } from "#util/json.ts";
import { InstallCommands } from "./commands.ts";
import type { InstallContext } from "./context.ts";
import { InstallTimeoutError } from "./errors.ts";
import { Installer, installTimeoutMs } from "./installer.ts";

export interface InstallationRequest {
  /** For the log, such as "the dependencies in uv.lock". */
  readonly description: string;
  /** Everything that determines the result, apart from the Runtime and `install.env`. */
  readonly inputs: unknown;
  /** Fills the empty directory. It can obtain other installations. */
  fill(installer: Installer): Promise<void>;
}

/** Returns the directory of the complete installation. The Pod keeps it for as long as the Run's files exist. */
export async function obtain(context: InstallContext, request: InstallationRequest): Promise<string> {
  const { pools, attempt, signal } = context;
  const key = keyOf(context, request.inputs);
  const user = { runUid: attempt.id.runUid, workspace: attempt.run.spec.workspace?.name };

  if (!(await pools.installations.hold(key, user, signal))) {
    await context.announce();
    await installOnce(context, key, request);
  }

  return pools.installations.directoryOf(key);
}

function keyOf({ deps, install, variables }: InstallContext, inputs: unknown): string {
  // Secrets count by name. A rotated token must not install again, and a path must not reveal the hash of a password.
  const env = (install.env ?? []).map(({ name, valueFrom }) => [name, valueFrom?.secretKeyRef ?? variables.env[name]]);
  // Pods can share a volume, but not their locks and the variables of their containers.
  return sha256(stableJson([deps.self.podUid, inputs, env])).slice(0, 32);
}

async function installOnce(context: InstallContext, key: string, request: InstallationRequest): Promise<void> {
  const { deps, pools, note, signal } = context;
  const { timeouts } = pools.packages;
  const timeoutMs = installTimeoutMs(context);
  const commands = new InstallCommands(context, `install-${key}`);
  const earlier = timeouts.get(key);

  async function prepare(): Promise<void> {
    // Otherwise, each waiting Run would spend the whole timeout in turn.
    const latest = timeouts.get(key);
    if (latest !== undefined && latest !== earlier && latest.timeoutMs >= timeoutMs) throw latest.error;
    await commands.endLeftovers();
  }

  async function install(): Promise<void> {
    const timeout = new AbortController();
    const cancel = deps.clock.after(timeoutMs, () => timeout.abort());
    const installer = new Installer(context, commands, pools.installations.directoryOf(key), timeout.signal);
    try {
      await note(`Installing ${request.description}.`);
      await deps.files.makeDirectory(installer.scratch);
      await request.fill(installer);
      await deps.files.remove(installer.scratch);
    } catch (error) {
      if (error instanceof InstallTimeoutError) timeouts.set(key, { timeoutMs, error });
      throw error;
    } finally {
      cancel();
    }
  }

  const existed = await pools.installations.installOnce(key, { prepare, install }, signal);
  if (existed) await note(`Waited for another Run on this Pod to install ${request.description}.`);
}
