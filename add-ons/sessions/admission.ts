import type { Run } from "#api/kinds/run.ts";
import { sessionSnapshots } from "#api/resources.ts";
import { invalid } from "#api/validation/rule.ts";
import { errorMessage } from "#util/error-message.ts";
import type { Check } from "#webhook/check.ts";
import { admitted, type Verdict, verdictOf } from "#webhook/verdict.ts";
import { whyUnreadable } from "#workflows/artifacts/artifacts.ts";

/**
 * Decides whether a new session may start from its snapshot. The session reveals the files, so its creator must be
 * allowed to get the snapshot. Only admission knows the requester, so agents trust this decision.
 */
export const checkSnapshot: Check<Run> = async ({ object: { spec }, namespace, requester }, { lookups }) => {
  const name = spec.mode?.session?.snapshot;
  if (name === undefined) return admitted;
  if (requester === undefined) return undecided("the request does not identify the user");

  try {
    const [access, snapshot, runtime] = await Promise.all([
      lookups.mayGet(requester, namespace, sessionSnapshots, name),
      lookups.sessionSnapshot(namespace, name),
      lookups.runtime(namespace, spec.runtime),
    ]);
    // The permission comes first, so that the response does not reveal which snapshots exist.
    if (!access.allowed) {
      const message = `user "${requester.username}" may not start a session from SessionSnapshot ${name} in namespace ${namespace}; this requires the verb "get" on sessionsnapshots`;
      return { kind: "forbidden", message };
    }

    if (snapshot === undefined) {
      return invalidSnapshot(
        `there is no SessionSnapshot ${name} in namespace ${namespace}`,
        "Check the name and the namespace.",
      );
    }

    const problem = runtime && whyUnreadable(snapshot.spec.ref, { name: spec.runtime, spec: runtime.spec });
    if (problem === undefined) return admitted;
    return invalidSnapshot(
      `snapshot ${name} cannot be read: ${problem}`,
      `Use Runtime ${snapshot.spec.runtime}, or another Runtime with the same artifactStore.`,
    );
  } catch (error) {
    return undecided(errorMessage(error));
  }
};

const undecided = (reason: string): Verdict => ({
  kind: "undecided",
  message: `could not check permission to use the snapshot: ${reason}`,
});

const invalidSnapshot = (message: string, advice: string): Verdict =>
  verdictOf([invalid("spec.mode.session.snapshot", message, advice)]);
