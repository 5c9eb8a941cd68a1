import { expect, test } from "vitest";
import type { WorkspacePod } from "#api/kinds/persistent-workspace.ts";
import { podVolumes } from "#api/runtimes/pod-layout.ts";
import { makeRuntime } from "#controllers/scheduler/testing/builders.ts";
import { isolatedTemplate } from "./isolated-template.ts";
import { podTemplate } from "./pod-template.ts";
import { withSudo } from "./sudo.ts";
import { withContainers } from "./workspace-containers.ts";

const cluster = { imagePullPolicy: undefined, imagePullSecrets: [], agentRole: "agent", agentResources: {} };
const services = [{ name: "db", image: "postgres" }];

/** Returns the containers of a Pod by name, and the Pod's own security context. */
function podWith(pod: WorkspacePod) {
  const spec = {
    template: { spec: { containers: [{ name: "runtime" }, { name: "proxy" }], securityContext: { runAsUser: 1000 } } },
    secrets: ["listed"],
    artifactStore: { driver: "Filesystem" as const, filesystem: { volumeClaimName: "store" } },
  };
  const pool = podTemplate({ ...makeRuntime(), spec }, { image: "i", clusterUid: "c", cluster });
  const podSpec = withSudo(withContainers(isolatedTemplate(pool), pod), pod).spec;
  const allContainers = [...(podSpec.initContainers ?? []), ...podSpec.containers];
  return {
    shared: podSpec.securityContext,
    containers: Object.fromEntries(allContainers.map((container) => [container.name, container])),
  };
}

/** The capabilities that the `baseline` Pod Security Standard lets a container add, without MKNOD. */
const permitted = [
  ...["AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "NET_BIND_SERVICE"],
  ...["SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT"],
];

test("with sudo, no container has NET_RAW, MKNOD or a capability beyond the baseline standard", () => {
  const { shared, containers } = podWith({ image: "debian", services });
  expect(shared).toMatchObject({ seccompProfile: { type: "RuntimeDefault" } });
  expect(Object.keys(containers)).toEqual(["runtimed", "runtime", "proxy", "service-db"]);
  for (const { securityContext } of Object.values(containers)) {
    const { drop, add = [] } = (securityContext as { capabilities: { drop: string[]; add?: string[] } }).capabilities;
    expect([drop, add.filter((one) => !permitted.includes(one))]).toEqual([["ALL"], []]);
  }
});

test("root's container mounts none of the agent's volumes, and cannot change the programs of kruntimes", () => {
  const mounts = podWith({ image: "debian" }).containers.runtime?.volumeMounts ?? [];
  expect(new Set(mounts.map(({ name }) => name))).toEqual(
    new Set([podVolumes.workspace, podVolumes.socket, podVolumes.executor]),
  );
  expect(mounts.find(({ name }) => name === podVolumes.executor)?.readOnly).toBe(true);
});

test("the agent and the executor switch to the Pod's user, and the template's other containers never become root", () => {
  const { containers } = podWith({});
  const user = { name: "KRUNTIMES_USER", value: "1000" };
  expect(containers.runtime?.env).toContainEqual(user);
  expect(containers.runtimed?.env).toContainEqual(user);
  expect(containers.runtimed?.securityContext).toMatchObject({
    allowPrivilegeEscalation: false,
    readOnlyRootFilesystem: true,
  });
  expect(containers.proxy?.securityContext).toMatchObject({
    runAsUser: 1000,
    runAsNonRoot: true,
    allowPrivilegeEscalation: false,
  });
});

test("a job's container stays root, and a service runs as the user of its image", () => {
  const { shared, containers } = podWith({ image: "debian", services });
  expect(containers.runtime?.securityContext).toMatchObject({ runAsUser: 0, runAsGroup: 0 });
  expect(containers.runtime?.env).toEqual([{ name: "SUDO_UID", value: "1000" }]);
  const effective = { ...shared, ...(containers["service-db"]?.securityContext as object) };
  expect(Object.keys(effective).filter((key) => key.startsWith("runAs"))).toEqual([]);
});

test("a service keeps the user that it specifies", () => {
  const { containers } = podWith({ services: [{ name: "db", image: "postgres", runAsUser: 1001 }] });
  expect(containers["service-db"]?.securityContext).toMatchObject({ runAsUser: 1001 });
});
