import { always, claims, field, number, type Oracle, type Status } from "./oracle.ts";

interface Revision {
  readonly number: number;
  readonly hash: string;
  readonly deployed?: boolean;
}

const revisionsOf = (status: Status) => (status.revisions ?? []) as readonly Revision[];
const deployedHash = (status: Status) =>
  revisionsOf(status).find((one) => one.number === status.deployedRevision)?.hash;

export const functionOracle: Oracle = {
  terminal: ["Terminating"],
  handles: {
    Pending: always("REVISE", "DELETE"),
    Progressing: always("REVISE", "COMPLETE", "FAIL", "DELETE"),
    Deployed: always("REVISE", "DELETE"),
    Failed: always("REVISE", "RECOVER", "DELETE"),
    Terminating: always("DRAINED"),
  },
  leadsTo: {
    REVISE: ["Progressing"],
    COMPLETE: ["Deployed"],
    FAIL: ["Failed"],
    RECOVER: ["Progressing"],
    DELETE: ["Terminating"],
    DRAINED: ["stays"],
  },
  writersOf: () => ["controller"],
  check: ({ before, after, event, effects }) => {
    const revisions = revisionsOf(after);
    const latest = revisions.at(-1);
    const isRevised = event.type === "REVISE";
    return claims({
      "only a new template increments the revision":
        number(after.revision) === number(before.revision) + Number(isRevised),
      "a new template becomes the latest revision": !isRevised || latest?.hash === field(event, "hash"),
      "the latest revision is the last in the history": latest?.number === after.revision,
      "the history lists each template once": new Set(revisions.map(({ hash }) => hash)).size === revisions.length,
      "no transition drops a revision": revisionsOf(before).every((old) =>
        revisions.some(({ hash }) => hash === old.hash),
      ),
      "only a completed rollout changes the deployed template":
        event.type === "COMPLETE" || deployedHash(after) === deployedHash(before),
      "in Deployed, the latest revision is the deployed one":
        after.phase !== "Deployed" || (after.deployedRevision === after.revision && latest?.deployed === true),
      "the finalizer is removed exactly when the replicas have drained":
        effects.includes("removeFinalizer") === (event.type === "DRAINED" && before.phase === "Terminating"),
    });
  },
};
