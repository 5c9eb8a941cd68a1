/** Gives an attempt a shared installation. The first Run that needs an installation creates or restores it. */
import { installationHash } from "#api/runs/reads.ts";
import { InstallCommands } from "./commands.ts";
import type { InstallContext } from "./context.ts";
import { InstallTimeoutError } from "./errors.ts";
import { Installer, installTimeoutMs } from "./installer.ts";
import { compareWithStore, installedAgo, restoreOrInstall } from "./store/share.ts";
import type { InstallationKey } from "./store/types.ts";

export interface InstallationRequest {
  /** For the log, such as "the dependencies in uv.lock". */
  readonly description: string;
  /** Everything that determines the result, apart from the Runtime and `install.env`. */
  readonly inputs: unknown;
  /** Omits the line with the installation's age from the log of a job that finds it on the Pod. Default: false. */
  readonly isQuiet?: boolean;
  /** Keeps the installation out of the store and the log. It can then contain its own path. Default: false. */
  readonly staysOnPod?: boolean;
  /** Fills the empty directory. It can obtain other installations. */
  fill(installer: Installer): Promise<void>;
}

/** Returns the directory of the complete installation. The Pod keeps it for as long as the Run's files exist. */
export async function obtain(context: InstallContext, request: InstallationRequest): Promise<string> {
  const { pools, attempt, signal } = context;
  const key = await keyOf(context, request.inputs);
  const user = { runUid: attempt.id.runUid, workspace: attempt.run.spec.workspace?.name };
  if (!request.staysOnPod) pools.storedInstallations?.holdSoon(key);

  const isComplete = await pools.installations.hold(key.local, user, signal);
  const isFirstUse = pools.installationKeys.noteUse(key, user.workspace);
  if (!isComplete) {
    await context.announce();
    await installOnce(context, key, request);
  } else if (isFirstUse && !request.staysOnPod) {
    await reuse(context, key, request);
  }

  if (!request.staysOnPod)
    attempt.installations.add(installationHash((await pools.installations.originOf(key.local))?.entry));

  return pools.installations.directoryOf(key.local);
}

function keyOf(context: InstallContext, inputs: unknown): Promise<InstallationKey> {
  const { deps, pools, attempt, base, install, variables, source, signal } = context;
  // Secrets count by name. A rotated token must not install again, and a path must not reveal the hash of a password.
  // Without an optional Secret, a Run must not get the private packages.
  const env = (install.env ?? []).map(({ name, valueFrom }) => {
    const value = variables.env[name];
    return [name, value === undefined ? null : (valueFrom?.secretKeyRef ?? value)];
  });
  // An isolated Pod trusts only the code of its own source, and no shared Pod trusts that code.
  const scope = deps.isolatedPod === undefined ? "shared" : source.digest;
  return pools.installationKeys.keyOf({ run: attempt.run, bootId: base.bootId, inputs: [scope, inputs, env] }, signal);
}

async function reuse(context: InstallContext, key: InstallationKey, request: InstallationRequest): Promise<void> {
  const { deps, pools, note } = context;
  const origin = await pools.installations.originOf(key.local);
  if (origin === undefined) return;

  if (!request.isQuiet) await note(`Using ${request.description} (${installedAgo(origin, deps.clock.now())}).`);

  void compareWithStore(context, key, origin);
}

async function installOnce(
  context: InstallContext,
  fullKey: InstallationKey,
  request: InstallationRequest,
): Promise<void> {
  const key = fullKey.local;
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
      if (!request.staysOnPod) await note(`Installing ${request.description}.`);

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

  async function provide(): Promise<void> {
    if (request.staysOnPod) return install();

    const origin = await restoreOrInstall(context, { key: fullKey, description: request.description, install });
    await pools.installations.setOrigin(key, origin);
  }

  const existed = await pools.installations.installOnce(key, { prepare, install: provide }, signal);
  if (existed) await note(`Waited for another Run on this Pod to install ${request.description}.`);
}
