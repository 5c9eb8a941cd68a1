/** Checks that the chart's RBAC grants exactly the permissions that the components use. */
import { chartPermissions } from "#test/support/chart-permissions.ts";

interface Component {
  readonly kind: string;
  /** The chart templates that grant its permissions. */
  readonly files: readonly string[];
  /** Permissions that no simulation uses, with their purpose. */
  readonly elsewhere: Readonly<Record<string, string>>;
}

const events = { "create events.events.k8s.io": "Events", "patch events.events.k8s.io": "Events" };

const components: Record<string, Component> = {
  scheduler: {
    kind: "scheduler",
    files: ["rbac/scheduler.yaml"],
    elsewhere: {
      ...events,
      "get runtimes.kruntimes.io": "whether one has just listed what a Run refers to (late-listing.ts)",
    },
  },
  controller: {
    kind: "controllers",
    files: ["rbac/controller.yaml", "_rbac.tpl", "function-reports.yaml"],
    elsewhere: {
      ...events,
      ...Object.fromEntries(
        [
          "serviceaccounts",
          "networkpolicies.networking.k8s.io",
          "poddisruptionbudgets.policy",
          "rolebindings.rbac.authorization.k8s.io",
        ].flatMap((one) => [
          [`list ${one}`, "identity of Pods on a cluster (identity-keeper.ts)"],
          [`watch ${one}`, "the same"],
          [`create ${one}`, "the same"],
          [`patch ${one}`, "the same"],
          [`delete ${one}`, "the same"],
        ]),
      ),
      "list clusterroles.rbac.authorization.k8s.io": "the role of agents holds their identities (identity-keeper.ts)",
      "watch clusterroles.rbac.authorization.k8s.io": "the same",
      "bind clusterroles.rbac.authorization.k8s.io": "to bind agents to their role",
      "get replicasets.apps":
        "whose it is when its name is taken, which few simulations reach (runtime-pool/effects.ts)",
      "list nodes": "to find cordoned nodes on a cluster (runtime-pool/cordon.ts)",
      "watch nodes": "the same",
      "patch functions.kruntimes.io": "Functions, which have separate simulations (functions.test.ts)",
      "update functions.kruntimes.io/status": "the same",
      "list controllerrevisions.apps": "the same",
      "delete controllerrevisions.apps": "the same",
      ...Object.fromEntries(
        ["get", "create", "delete"].map((verb) => [`${verb} batches.kruntimes.io`, "jobs with `batch`, and the TTL"]),
      ),
      "update batches.kruntimes.io/status": "Batches, which have separate simulations (batches.test.ts)",
      "get sessionsnapshots.kruntimes.io": "to delete expired snapshots, which nobody in the simulation takes",
      "delete sessionsnapshots.kruntimes.io": "the same",
      ...Object.fromEntries(
        ["get", "create", "update"].map((verb) => [
          `${verb} leases.coordination.k8s.io`,
          "the identity of the archive",
        ]),
      ),
      "get namespaces": "the identity of the cluster (main.ts)",
      "update runtimes.kruntimes.io/finalizers": "admission: to be named as an owner that blocks",
      "update workflowruns.kruntimes.io/finalizers": "the same",
    },
  },
  agent: {
    kind: "agent",
    files: ["rbac/agent.yaml"],
    elsewhere: {
      "get workflowruns.kruntimes.io": "who downloads an artifact of a WorkflowRun (recorded-artifact.ts)",
      "create referencereviews.archive.kruntimes.io": "the aggregated API (sim-archive.ts)",
      "get archivedworkflowruns.archive.kruntimes.io": "to serve the artifacts of archived runs",
      "get archivedruns.archive.kruntimes.io": "the same",
      "get controllerrevisions.apps": "the artifacts of large runs (large-runs.test.ts)",
      "list functions.kruntimes.io": "which uploads are still referenced",
      "list workflows.kruntimes.io": "which sources are still referenced",
      "list batches.kruntimes.io": "which results are still referenced",
      "get sessionsnapshots.kruntimes.io": "to start a session from a snapshot",
      "list sessionsnapshots.kruntimes.io": "which stored snapshots are still referenced",
      "list runtimes.kruntimes.io": "to follow the refreshes and purges of installations (runtime-epoch.ts)",
      "watch runtimes.kruntimes.io": "the same",
      "get pods": "whether the Pod is being deleted (drain.ts)",
      "get namespaces": "whether the namespace is (drain.ts)",
      "act-as-agent persistentworkspaces.kruntimes.io": "a mark for the admission policies",
    },
  },
};

/** Lists the missing and unused permissions of the chart's components, based on all their API requests. */
export function permissionMismatches(usedPermissions: ReadonlySet<string>): string[] {
  return Object.entries(components).flatMap(([name, { kind, files, elsewhere }]) => {
    const used = [...usedPermissions]
      .filter((one) => one.startsWith(`${kind} `))
      .map((one) => one.slice(kind.length + 1));
    const permissions = files.flatMap(chartPermissions);
    const lacks = used.filter((permission) => !permissions.includes(permission));
    const unused = permissions.filter((permission) => !used.includes(permission) && !(permission in elsewhere));
    const obsolete = Object.keys(elsewhere).filter((permission) => !permissions.includes(permission));
    return [
      ...lacks.map((permission) => `the ${name} may not ${permission}, and does`),
      ...unused.map((permission) => `the ${name} may ${permission}, and never does`),
      ...obsolete.map((permission) => `the ${name} may not ${permission}, and needs it`),
    ];
  });
}
