import type { Runtime } from "../kinds/runtime.ts";
import { listOf, objectOf } from "./pod-template.ts";
import { forbidden, invalid, type Rule } from "./rule.ts";

/** Only the kubelet writes to these volumes. */
const readOnlySources = ["configMap", "secret", "projected"];

/** The agent reads no file that programs can write. The schema restricts the variables and the mount paths. */
export const runtimeAgent: Rule<Runtime> = ({ spec }) => {
  const { env = [], volumeMounts = [] } = spec.agent ?? {};
  const volumes = listOf(objectOf(spec.template.spec).volumes).map(objectOf);

  const mountProblems = volumeMounts.flatMap(({ name }, index) => {
    const path = `spec.agent.volumeMounts[${index}].name`;
    const volume = volumes.find((candidate) => candidate.name === name);
    if (volume === undefined) {
      return [invalid(path, `the template has no volume named ${name}`, "Add it to spec.template.spec.volumes.")];
    }

    if (readOnlySources.some((source) => volume[source])) return [];

    const message = `the agent cannot mount the volume ${name}, because programs might be able to write to it`;
    return [forbidden(path, message, "Use a configMap, secret or projected volume.")];
  });

  const isMounted = (file: string): boolean =>
    volumeMounts.some(({ mountPath }) => file.startsWith(`${mountPath}/`)) && !/\.\.|\$/.test(file);
  const variableProblems = env.flatMap(({ name, value = "" }, index) => {
    if (name !== "NODE_EXTRA_CA_CERTS" || isMounted(value)) return [];

    const message = "NODE_EXTRA_CA_CERTS must be the path of a file in one of spec.agent.volumeMounts";
    return [invalid(`spec.agent.env[${index}].value`, message, "Use a path such as /mnt/ca/ca.crt.")];
  });

  return [...mountProblems, ...variableProblems];
};
