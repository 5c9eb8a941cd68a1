/**
 * Converts the `services` of a job to containers. Only the image, `env`, the health check and a non-root user apply, so
 * a file cannot widen their access.
 */
import type { PodService } from "#api/kinds/persistent-workspace.ts";
import type { EnvVar } from "#api/kinds/run-inputs.ts";
import { requestedUser } from "#api/workspaces/service-users.ts";
import type { StepRequest } from "#workflows/step-runner/protocol.ts";
import { emptyJobState } from "../runner/job-state.ts";
import { scopeOf } from "../runner/scope.ts";
import { secretValues } from "../runner/secrets.ts";
import { hostNameOf, type Service, servicesOf } from "../runner/service-definition.ts";
import { scriptOf } from "../runner/values/script.ts";
import type { RunnerCall } from "./request.ts";

/**
 * Surrounds the name of the variable that holds a secret, in the place of the secret's value, which the controller does
 * not have.
 */
const mark = "\0";

/**
 * Without a port, only a delay keeps the health check from seeing the temporary server that a database starts to
 * initialize itself.
 */
const portlessDelaySeconds = 5;

/**
 * PostgreSQL's images trust connections from localhost. On GitHub a step connects from outside the container, but in a
 * Pod it does not, so a job with a wrong password would pass. Returns the variable that makes the server check the
 * password.
 */
function postgresPasswordCheck({ image, env }: Service, healthCommand = ""): Record<string, string> {
  const { POSTGRES_PASSWORD, POSTGRES_HOST_AUTH_METHOD, POSTGRES_INITDB_ARGS: args = "" } = env;
  const method = POSTGRES_HOST_AUTH_METHOD || (/:(.*pg)?(9|1[0-3])\b/.test(image) ? "md5" : "scram-sha-256");
  const hasOwnSettings = /--auth|(^|\s)-A/.test(args) || args.includes(mark);
  // A health check runs in the container on GitHub too, so it may rely on that trust.
  const needsTrust = /\bpsql\b/.test(healthCommand);
  if (!POSTGRES_PASSWORD || !/^(md5|scram-sha-256|password)$/.test(method) || hasOwnSettings || needsTrust) return {};
  return { POSTGRES_INITDB_ARGS: `${args} --auth-host=${method}`.trim() };
}

/**
 * @param env the variables of the Run that would start the services
 * @throws Error if a service is invalid
 */
export function serviceContainers(request: StepRequest, env: readonly EnvVar[]) {
  const references = new Map(env.map(({ name, valueFrom }) => [mark + name + mark, valueFrom?.secretKeyRef]));
  const marked = Object.fromEntries(env.map(({ name, value = mark + name + mark }) => [name, value]));
  const scope = scopeOf({
    request,
    state: emptyJobState(),
    directories: { workspace: "", home: "", job: "", temp: "", toolCache: "" },
    secrets: secretValues(request.secrets, marked),
    runner: { os: "Linux" },
    hashFiles: () => "",
  });
  const convert = (service: Service): PodService => {
    const { id, image, ports, health } = service;
    const check = health && scriptOf(health, "sh");
    const variables = { ...service.env, ...postgresPasswordCheck(service, check?.source), ...check?.variables };
    const checked = (field: string, text: string) => {
      if (env.some(({ name, valueFrom }) => valueFrom?.configMapKeyRef && text.includes(mark + name + mark)))
        throw new Error(
          `services.${id}.${field}: in an isolated job, a service cannot read a ConfigMap; use a literal value or a Secret`,
        );
      // toJSON() escapes the mark.
      if (!text.includes(mark) && !env.some(({ name }) => text.includes(`\\u0000${name}\\`))) return text;
      throw new Error(
        `services.${id}.${field}: in an isolated job, a secret must be the whole value of a variable; move the secret into a separate variable of the service`,
      );
    };

    return {
      name: hostNameOf(id),
      image: checked("image", image.replace(/^docker:\/\//, "")),
      env: Object.entries(variables).map(([name, value]) => {
        const secretKeyRef = references.get(value);
        return secretKeyRef ? { name, secretKeyRef } : { name, value: checked(`env.${name}`, value) };
      }),
      ...requestedUser(service.user, image),
      ...(check && { healthCommand: checked("options", check.source) }),
      ...(check && ports.length === 0 && { healthDelaySeconds: portlessDelaySeconds }),
    };
  };

  return servicesOf(request.task.phase === "setup" ? request.task.services : undefined, scope).map((service) => ({
    id: service.id,
    container: convert(service),
    ports: service.ports.flatMap(({ inner, host = inner, protocol }) =>
      [inner, host].map((port) => port + protocol.replace("/tcp", "")),
    ),
  }));
}

/** Tells the step runner that the services already run. */
export function withServicesInPod(call: RunnerCall): RunnerCall {
  const { task } = call.request;
  return task.phase === "setup" ? { ...call, request: { ...call.request, task: { ...task, inPod: true } } } : call;
}
