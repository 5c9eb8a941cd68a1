/** Decides which Runs share an installation. */
import { programEnvironment } from "#runtime/references/environment.ts";
import { sha256 } from "#util/hash.ts";
import { stableJson } from "#util/json.ts";
import { InstallFailedError } from "../dependencies/files.ts";
import { ExecutorCalls } from "../executor-calls.ts";
import { IsolatedCommands } from "./commands.ts";
import { fetchProject, type PackageContext } from "./context.ts";
import { identifyInterpreter, pathVariable, relativePath, relativePathMarker } from "./programs.ts";
import { type ProjectSummary, summarize } from "./summary.ts";

export async function summaryOf(context: PackageContext): Promise<ProjectSummary> {
  const { projects } = context.pools.packages;
  const { digest } = context.artifact;
  const summary = projects.get(digest) ?? summarize(await fetchProject(context));
  projects.set(digest, summary);
  return summary;
}

export async function installationKey(context: PackageContext, fingerprint: string): Promise<string> {
  const { deps, install, lookup } = context;
  // Secrets count by name. A rotated token must not install again, and a path must not reveal the hash of a password.
  const { secret = [], plain = [] } = Object.groupBy(install.env ?? [], ({ valueFrom }) =>
    valueFrom?.secretKeyRef ? "secret" : "plain",
  );
  const { env } = await programEnvironment({ env: plain }, lookup);
  const interpreter = await interpreterOf(context);
  const namesFile =
    interpreter.includes(relativePathMarker) ||
    Object.entries(env).some(([name, value]) => pathVariable.test(name) && relativePath.test(value));
  const files = namesFile ? context.artifact.digest : fingerprint;
  // Pods can share a volume, but not their locks and the variables of their containers.
  const parts = [deps.self.podUid, interpreter, files, secret, env];
  return sha256(stableJson(parts)).slice(0, 32);
}

async function interpreterOf(context: PackageContext): Promise<string> {
  const { deps, pools, base, note, signal } = context;
  const known = pools.packages.interpreters.get(base.bootId);
  if (known !== undefined) return known;
  const failed = (problem: string) =>
    new InstallFailedError(`could not install the dependencies on Runtime ${deps.self.runtime}: ${problem}`);
  const health = await new ExecutorCalls(deps, signal).retry((executor) => executor.health(signal));
  if (!health.operations) throw failed("its executor does not support operations; use the built-in executor");
  const commands = new IsolatedCommands(context, { base, note, name: "identify", variables: { env: {}, secrets: [] } });
  const { isSuccess, how, output } = await commands.run(identifyInterpreter, "/", signal, { quiet: true });
  if (!isSuccess) {
    const advice = "use an image that has Python 3.8 or later, or set `source: files` on a job that needs no packages";
    throw failed(`python3 failed with ${how}; ${advice}`);
  }
  pools.packages.interpreters.set(base.bootId, output);
  return output;
}
