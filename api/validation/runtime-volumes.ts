import type { Runtime } from "../kinds/runtime.ts";
import { isReservedVolume, reservedMount } from "../pod-layout.ts";
import { containersOf, listOf, objectOf } from "./pod-template.ts";
import { forbidden, type Rule } from "./rule.ts";

const rename = "Give the volume another name.";

/** Templates must not use the built-in volumes and mounts, which hold the executor, its socket and the files of other Runs. */
export const runtimeVolumes: Rule<Runtime> = ({ spec }) => [
  ...listOf(objectOf(spec.template.spec).volumes).flatMap((volume, index) => {
    const { name } = objectOf(volume);
    if (typeof name !== "string" || !isReservedVolume(name)) return [];
    const path = `spec.template.spec.volumes[${index}].name`;
    const advice = name === "workspace" ? "Set the source of the workspace in spec.workspace." : rename;
    return [forbidden(path, `the volume name ${name} is reserved for kruntimes`, advice)];
  }),
  ...containersOf(spec.template).flatMap(({ path, container }) =>
    listOf(container.volumeMounts).flatMap((mount, index) => {
      const { name, mountPath } = objectOf(mount);
      const at = `${path}.volumeMounts[${index}]`;
      if (typeof name === "string" && isReservedVolume(name)) {
        const advice = "Mount a volume that you define. The workspace is already mounted in the runtime container.";
        return [forbidden(`${at}.name`, `the volume name ${name} is reserved for kruntimes`, advice)];
      }
      const reserved = typeof mountPath === "string" ? reservedMount(mountPath) : undefined;
      if (reserved === undefined) return [];
      const message = `${mountPath} overlaps with ${reserved}, where kruntimes mounts a volume`;
      return [forbidden(`${at}.mountPath`, message, "Mount the volume somewhere else.")];
    }),
  ),
];
