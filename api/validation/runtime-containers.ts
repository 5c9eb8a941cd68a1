import type { Runtime } from "../kinds/runtime.ts";
import type { FieldError } from "../kubernetes/field-error.ts";
import { reservedPrefix } from "../runs/environment.ts";
import { podContainers, podPorts } from "../runtimes/pod-layout.ts";
import { containersOf, listOf, objectOf, type PodTemplate } from "./pod-template.ts";
import { forbidden, invalid, type Rule, required } from "./rule.ts";

const first = "spec.template.spec.containers[0]";

/** The first container runs the programs. kruntimes controls how it starts and stops, and which user it runs as. */
export const runtimeContainers: Rule<Runtime> = ({ spec }) => {
  const template: PodTemplate = spec.template;
  const [container] = template.spec.containers;
  if (container?.name !== podContainers.runtime) {
    const advice = "Move the container that runs your scripts to the top of the list, and set its name to runtime.";
    return [invalid(`${first}.name`, `the first container must be named ${podContainers.runtime}`, advice)];
  }

  return [
    ...(container.image === undefined
      ? [required(`${first}.image`, "the container has no image", "Specify an image that contains the interpreter.")]
      : []),
    ...checkManagedFields(objectOf(container)),
    ...containersOf(template).flatMap((at) => [...reservedName(at), ...reservedVariables(at), ...reservedPorts(at)]),
  ];
};

function checkManagedFields(container: Readonly<Record<string, unknown>>): FieldError[] {
  const errors: FieldError[] = [];
  for (const field of ["command", "args"]) {
    if (container[field] === undefined) continue;

    const advice = "Remove it. Use spec.server to configure how scripts are started.";
    errors.push(forbidden(`${first}.${field}`, "kruntimes controls how this container starts", advice));
  }

  if (objectOf(container.lifecycle).preStop !== undefined) {
    const advice = "Remove it. A Run receives SIGTERM when it is terminated.";
    errors.push(forbidden(`${first}.lifecycle.preStop`, "kruntimes controls how this container shuts down", advice));
  }

  for (const field of ["runAsUser", "runAsGroup"]) {
    if (objectOf(container.securityContext)[field] === undefined) continue;

    const path = `${first}.securityContext.${field}`;
    const advice = `Set spec.template.spec.securityContext.${field} instead, which applies to the whole Pod.`;
    errors.push(forbidden(path, "all containers must run as the same user so that they can share files", advice));
  }

  return errors;
}

type At = ReturnType<typeof containersOf>[number];

function reservedName({ path, container: { name } }: At): FieldError[] {
  if (name !== podContainers.agent) {
    if (name !== podContainers.runtime || path === first) return [];
    return [
      invalid(`${path}.name`, "only the first container can be named runtime", "Give this container another name."),
    ];
  }

  return [
    forbidden(
      `${path}.name`,
      `the container name ${name} is reserved for kruntimes`,
      "Give the container another name.",
    ),
  ];
}

function reservedVariables({ path, container }: At): FieldError[] {
  return listOf(container.env).flatMap((variable, index) => {
    const { name } = objectOf(variable);
    if (typeof name !== "string" || !name.startsWith(reservedPrefix)) return [];

    const advice = `Choose a name that does not begin with ${reservedPrefix}.`;
    return [forbidden(`${path}.env[${index}].name`, `${name} is reserved for kruntimes`, advice)];
  });
}

const managedPorts: ReadonlySet<unknown> = new Set(Object.values(podPorts));

function reservedPorts({ path, container }: At): FieldError[] {
  return listOf(container.ports).flatMap((port, index) => {
    const { containerPort } = objectOf(port);
    if (!managedPorts.has(containerPort)) return [];

    const at = `${path}.ports[${index}].containerPort`;
    return [forbidden(at, `port ${containerPort} is reserved for the kruntimes agent`, "Choose another port.")];
  });
}
