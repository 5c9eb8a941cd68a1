/** Derives the template of isolated Pods from the template of the pool. */
import { labels } from "#api/labels.ts";
import { dedicatedPaths, podContainers, podPaths, podVolumes } from "#api/runtimes/pod-layout.ts";
import type { Container, PodTemplateSpec, VolumeMount } from "#kube/builtin.ts";

const stateDirectory = "/agent-state";

const withMovedVolume = ({ volumeMounts = [] }: Container): VolumeMount[] =>
  volumeMounts.map((one) => (one.name === podVolumes.workspace ? { ...one, mountPath: dedicatedPaths.volume } : one));

/**
 * Returns the pool's template without the parts that Pods or their programs would share: a workspace volume that outlives them,
 * and the artifact port. `/workspace` becomes a directory for the user, and the Pod's only user has no neighbours to protect.
 */
export function isolatedTemplate({ metadata, spec }: PodTemplateSpec, mountHome = false): PodTemplateSpec {
  const initContainers = (spec.initContainers ?? []).map((one) =>
    one.name !== podContainers.agent
      ? one
      : {
          ...one,
          args: [
            ...(one.args ?? []).filter((arg) => !/^--(artifact-port|workspace-root)=/.test(arg)),
            `--workspace-root=${dedicatedPaths.volume}`,
            `--one-run=${stateDirectory}/run`,
          ],
          // The agent's postStart hook creates this directory before the kubelet mounts it.
          env: [
            ...(one.env ?? []),
            { name: "KRUNTIMES_USER_WORKSPACE", value: `${dedicatedPaths.volume}/${dedicatedPaths.userWorkspace}` },
          ],
          volumeMounts: [...withMovedVolume(one), { name: podVolumes.agentState, mountPath: stateDirectory }],
        },
  );
  const volumes = (spec.volumes ?? []).map((one) =>
    one.name === podVolumes.workspace && !("emptyDir" in one || "ephemeral" in one)
      ? { name: one.name, emptyDir: {} }
      : one,
  );
  const workspace = {
    name: podVolumes.workspace,
    mountPath: podPaths.workspace,
    subPath: dedicatedPaths.userWorkspace,
  };
  const home = { name: podVolumes.workspace, mountPath: "/home", subPath: "home" };
  const containers = spec.containers.map((one) =>
    one.name === podContainers.runtime
      ? {
          ...one,
          ...(one.args && { args: one.args.filter((arg) => !/^--(confinement|workspace-root|storage)=/.test(arg)) }),
          volumeMounts: [...withMovedVolume(one), workspace, ...(mountHome ? [home] : [])],
        }
      : one,
  );
  const { [labels.confinement]: _mode, ...otherLabels } = metadata?.labels ?? {};
  return {
    metadata: { ...metadata, labels: { ...otherLabels, [labels.isolation]: "Pod" } },
    spec: { ...spec, initContainers, containers, volumes: [...volumes, { name: podVolumes.agentState, emptyDir: {} }] },
  };
}
