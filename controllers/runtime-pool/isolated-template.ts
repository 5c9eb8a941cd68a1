/** Derives the template of isolated Pods from the template of the pool. */
import { labels } from "#api/labels.ts";
import { isolatedPaths, podContainers, podPaths, podVolumes } from "#api/runtimes/pod-layout.ts";
import type { Container, PodTemplateSpec, VolumeMount } from "#kube/builtin.ts";

const stateDirectory = "/agent-state";

const withMovedVolume = ({ volumeMounts = [] }: Container): VolumeMount[] =>
  volumeMounts.map((mount) =>
    mount.name === podVolumes.workspace ? { ...mount, mountPath: isolatedPaths.volume } : mount,
  );

/**
 * Returns the pool's template without the parts that Pods or their programs would share: a workspace volume that
 * outlives them, and the artifact port. `/workspace` becomes a directory for the user, and the Pod's only user has no
 * neighbours to protect.
 */
export function isolatedTemplate({ metadata, spec }: PodTemplateSpec, mountHome = false): PodTemplateSpec {
  const initContainers = (spec.initContainers ?? []).map((container) =>
    container.name !== podContainers.agent
      ? container
      : {
          ...container,
          args: [
            ...(container.args ?? []).filter((arg) => !arg.startsWith("--workspace-root=")),
            `--workspace-root=${isolatedPaths.volume}`,
            `--one-run=${stateDirectory}/run`,
          ],
          // The agent's postStart hook creates this directory before the kubelet mounts it.
          env: [
            ...(container.env ?? []),
            { name: "KRUNTIMES_USER_WORKSPACE", value: `${isolatedPaths.volume}/${isolatedPaths.userWorkspace}` },
          ],
          volumeMounts: [...withMovedVolume(container), { name: podVolumes.agentState, mountPath: stateDirectory }],
        },
  );
  const volumes = (spec.volumes ?? []).map((volume) =>
    volume.name === podVolumes.workspace && !("emptyDir" in volume || "ephemeral" in volume)
      ? { name: volume.name, emptyDir: {} }
      : volume,
  );
  const workspace = {
    name: podVolumes.workspace,
    mountPath: podPaths.workspace,
    subPath: isolatedPaths.userWorkspace,
  };
  const home = { name: podVolumes.workspace, mountPath: "/home", subPath: "home" };
  const containers = spec.containers.map((container) =>
    container.name === podContainers.runtime
      ? {
          ...container,
          ...(container.args && {
            args: container.args.filter((arg) => !/^--(confinement|workspace-root|storage)=/.test(arg)),
          }),
          volumeMounts: [...withMovedVolume(container), workspace, ...(mountHome ? [home] : [])],
        }
      : container,
  );
  const { [labels.confinement]: _mode, ...otherLabels } = metadata?.labels ?? {};
  return {
    metadata: { ...metadata, labels: { ...otherLabels, [labels.isolation]: "Pod" } },
    spec: { ...spec, initContainers, containers, volumes: [...volumes, { name: podVolumes.agentState, emptyDir: {} }] },
  };
}
