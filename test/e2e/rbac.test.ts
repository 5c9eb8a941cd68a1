/** Asks the API server what each platform identity may do, and checks that it matches the documented table exactly. */
import { beforeAll, expect, test } from "vitest";
import { defaultRuntime, namespaceWithStore } from "#test/cluster/defaults.ts";
import { installPlatform, platformNamespace, readyRuntime, release } from "#test/cluster/platform.ts";
import { adminClient, kubectl } from "#test/cluster/support.ts";

beforeAll(() => installPlatform());

/** Returns the lines of `kubectl auth can-i --list`, excluding permissions that every authenticated user has. */
async function permissionsOf(user: string, namespace: string): Promise<string[]> {
  // Include the service account's groups, whose permissions everyone has.
  const groups = ["system:serviceaccounts", "system:authenticated"].map((group) => `--as-group=${group}`);
  const list = (as: readonly string[]) =>
    kubectl(["auth", "can-i", "--list", "--no-headers", "-n", namespace, ...as]).then(linesOf);
  const defaultPermissions = new Set(await list(["--as=nobody-special", ...groups]));
  return (await list([`--as=${user}`, ...groups])).filter((line) => !defaultPermissions.has(line)).sort();
}

/** Lines have the form `RESOURCES [NAMES] [VERBS]`. A permission on a path has no resource. */
const linesOf = (text: string) =>
  text
    .trimEnd()
    .split("\n")
    .map((line) => line.replace(/\s+/g, " ").replaceAll(" []", "").trim())
    .filter((line) => !line.startsWith("["));

/** Lists each verb separately, because kubectl merges the rules that two roles have for one resource. */
const byVerb = (lines: readonly string[]): string[] =>
  lines
    .flatMap((line) => {
      const at = line.lastIndexOf("[");
      const verbs = line.slice(at + 1, -1).split(" ");
      return verbs.map((verb) => line.slice(0, at) + verb);
    })
    .sort();

const read = "[get list watch]";
const follow = "[list watch]";

const lease = (component: string) => [
  "leases.coordination.k8s.io [create]",
  `leases.coordination.k8s.io [kruntimes-${component}] [get update]`,
];

interface Permissions {
  readonly everywhere: readonly string[];
  /** Additional permissions in the platform's namespace. */
  readonly atHome?: readonly string[];
  /** Additional permissions in kube-system. */
  readonly inKubeSystem?: readonly string[];
}

const written = [
  "actions",
  "batches",
  "functions",
  "persistentworkspaces",
  "runs",
  "runtimes",
  "workflowactions",
  "workflowruns",
  "workflows",
];

/** All permissions of each component's ServiceAccount. None can read a Secret or exec into a Pod. */
const table: Record<string, Permissions> = {
  scheduler: {
    everywhere: [
      `persistentworkspaces.kruntimes.io ${follow}`,
      `pods ${follow}`,
      `replicasets.apps ${follow}`,
      `runs.kruntimes.io ${read}`,
      `runtimes.kruntimes.io ${read}`,
      "events.events.k8s.io [create patch]",
      "runs.kruntimes.io/status [patch]",
    ],
    atHome: lease("scheduler"),
  },
  controller: {
    everywhere: [
      ...["runtimes", "workflows"].map((plural) => `${plural}.kruntimes.io ${read}`),
      `actions.kruntimes.io ${read}`,
      ...["runs", "persistentworkspaces", "workflowruns"].map(
        (plural) => `${plural}.kruntimes.io [get list watch create patch delete]`,
      ),
      "functions.kruntimes.io [list watch patch]",
      "batches.kruntimes.io [get list watch create delete]",
      "workflowactions.kruntimes.io [get list watch delete]",
      "sessionsnapshots.kruntimes.io [get list watch delete]",
      ...written.map((plural) => `${plural}.kruntimes.io/status [update]`),
      "runtimes.kruntimes.io/finalizers [update]",
      "workflowruns.kruntimes.io/finalizers [update]",
      "replicasets.apps [get list watch create update delete]",
      "controllerrevisions.apps [get list create delete]",
      "pods [get list watch patch]",
      "serviceaccounts [list watch create patch delete]",
      "networkpolicies.networking.k8s.io [list watch create patch delete]",
      "poddisruptionbudgets.policy [list watch create patch delete]",
      "nodes [list watch]",
      "leases.coordination.k8s.io [list watch]",
      "rolebindings.rbac.authorization.k8s.io [list watch create patch delete]",
      `clusterroles.rbac.authorization.k8s.io [${release}-agent] [bind list watch]`,
      "namespaces [kube-system] [get]",
      "events.events.k8s.io [create patch]",
    ],
    atHome: [
      ...lease("controller"),
      "leases.coordination.k8s.io [kruntimes-archive] [get update]",
      `configmaps [${release}-function-demand] ${follow}`,
    ],
  },
  webhook: {
    everywhere: [
      ...["runtimes", "functions", "persistentworkspaces", "actions"].map((plural) => `${plural}.kruntimes.io [get]`),
      ...["runs", "workflowruns", "workflows"].map((plural) => `${plural}.kruntimes.io [get list]`),
      "referencereviews.archive.kruntimes.io [create]",
      "archivedworkflowruns.archive.kruntimes.io/record [get]",
      "sessionsnapshots.kruntimes.io [get]",
      "controllerrevisions.apps [get]",
      "subjectaccessreviews.authorization.k8s.io [create]",
    ],
    // It warns when its certificate is about to expire.
    atHome: ["events.events.k8s.io [create patch]"],
  },
  "run-extension-api": {
    everywhere: [
      `runs.kruntimes.io ${read}`,
      `functions.kruntimes.io ${read}`,
      "runtimes.kruntimes.io [get list patch]",
      "batches.kruntimes.io [get watch]",
      "pods [get list]",
      "pods/log [get]",
      "leases.coordination.k8s.io [get]",
      "subjectaccessreviews.authorization.k8s.io [create]",
    ],
    atHome: [
      ...["run-extension-api-keys", "function-demand", "function-metrics"].map(
        (name) => `configmaps [${release}-${name}] [get patch]`,
      ),
      "events.events.k8s.io [create patch]",
    ],
    // This built-in Kubernetes role lets an extension API authenticate the API server.
    inKubeSystem: [`configmaps [extension-apiserver-authentication] ${read}`],
  },
};

test("every identity of the platform has a row in the table", async () => {
  const names = await kubectl(["get", "serviceaccounts", "-n", platformNamespace, "-o", "name"]);
  const own = names.split("\n").flatMap((line) => (line.includes(release) ? [line.split(`${release}-`)[1]] : []));
  expect(own.sort()).toEqual(Object.keys(table).sort());
});

test.each(Object.entries(table))("the %s has exactly the permissions in the table", async (name, permissions) => {
  const user = `system:serviceaccount:${platformNamespace}:${release}-${name}`;
  const { everywhere, atHome = [], inKubeSystem = [] } = permissions;
  expect(await permissionsOf(user, "default")).toEqual([...everywhere].sort());
  expect(byVerb(await permissionsOf(user, platformNamespace))).toEqual(byVerb([...everywhere, ...atHome]));
  expect(await permissionsOf(user, "kube-system")).toEqual([...everywhere, ...inKubeSystem].sort());
});

test("an agent has permissions only in its namespace, and cannot access Secrets or ConfigMaps or create Runs", async () => {
  await using namespace = await namespaceWithStore("rbac");
  await readyRuntime(adminClient(), await defaultRuntime(namespace.name));
  const user = `system:serviceaccount:${namespace.name}:runtime-bash`;
  expect(await permissionsOf(user, namespace.name)).toEqual(
    [
      `runs.kruntimes.io ${read}`,
      "workflowruns.kruntimes.io [get list]",
      "sessionsnapshots.kruntimes.io [get list]",
      "controllerrevisions.apps [get]",
      "functions.kruntimes.io [list]",
      "batches.kruntimes.io [list]",
      "workflows.kruntimes.io [list]",
      `runtimes.kruntimes.io ${read}`,
      "persistentworkspaces.kruntimes.io [get list watch patch act-as-agent]",
      "runs.kruntimes.io/status [update]",
      "pods [get]",
      "namespaces [get]",
      "leases.coordination.k8s.io [get create update]",
    ].sort(),
  );
  expect(await permissionsOf(user, "default")).toEqual([]);
});
