/** The `services` of a job. */
import { isObject } from "#util/json.ts";
import type { Json, Mapping, Scalar } from "#workflows/step-runner/protocol.ts";
import { evaluateJson, evaluateString } from "../expression.ts";
import { StepError } from "./step-error.ts";
import { mapValues, outsideText, stringOf, type Text } from "./text.ts";
import { evaluateMapping, evaluateText, type TracingScope } from "./trace.ts";
import { wordsOf } from "./values/words.ts";

export interface ServicePort {
  /** The address to listen on with its colon, or an empty string. */
  readonly address: string;
  /** The port on this machine. If the workflow does not specify it, the runner chooses it. */
  readonly host: string | undefined;
  readonly inner: string;
  /** Such as `/udp`, or an empty string. */
  readonly protocol: string;
}

export interface Service {
  readonly id: string;
  readonly image: string;
  readonly env: Readonly<Record<string, string>>;
  readonly ports: readonly ServicePort[];
  /** The shell command from `--health-cmd`. */
  readonly health: Text | undefined;
  /** The value of `--user`, or an empty string. */
  readonly user: string;
}

/** Returns the name under which a service is reached in a Pod. Kubernetes does not allow underscores in host names. */
export const hostNameOf = (id: string): string =>
  id
    .toLowerCase()
    .replaceAll("_", "-")
    .replace(/^-+|-+$/g, "");

type Members = Readonly<Record<string, Json>>;

/** As on GitHub, a service whose image is empty is left out. */
export function servicesOf(written: Json | undefined, scope: TracingScope): Service[] {
  const isComputed = typeof written === "string";
  const definitions = isComputed ? evaluateJson(written, scope) : written;
  const services = Object.entries(isObject(definitions) ? definitions : {}).map(([id, service]) =>
    isComputed || !isObject(service)
      ? computedService(id, isComputed ? service : evaluateJson(service, scope))
      : writtenService(id, service, scope),
  );
  return services.filter(({ image }) => image !== "");
}

function writtenService(id: string, service: Members, scope: TracingScope): Service {
  return {
    id,
    image: evaluateString(service.image as Scalar, scope),
    env: mapValues(evaluateMapping(service.env as Mapping, `services.${id}.env`, scope), stringOf),
    ports: portsOf(id, evaluateJson(service.ports, scope)),
    ...readOptions(evaluateText(service.options as Scalar, scope)),
  };
}

/** The service is only an image, or it is the result of an expression. Its options are then a value from outside. */
function computedService(id: string, value: Json): Service {
  const service = isObject(value) ? value : { image: value };
  return {
    id,
    image: String(service.image ?? ""),
    env: mapValues(isObject(service.env) ? service.env : {}, (one) => String(one ?? "")),
    ports: portsOf(id, service.ports),
    ...readOptions(outsideText(String(service.options ?? ""))),
  };
}

function portsOf(id: string, ports: Json | undefined): ServicePort[] {
  return [ports ?? []].flat().map((port) => {
    const [, address = "", host, inner = "", protocol = ""] =
      /^(\d+\.[\d.]+:)?(?:(\d*):)?(\d+)(\/\w+)?$/.exec(String(port)) ?? [];
    if (!(Number(inner) >= 1 && Number(inner) <= 65_535 && Number(host ?? 0) <= 65_535)) {
      throw new StepError(
        `services.${id}.ports: "${port}" is not a port. Use PORT or HOST_PORT:PORT, from 1 to 65535.`,
      );
    }

    // Docker also takes the host port 0 for any port.
    return { address, host: Number(host) ? String(Number(host)) : undefined, inner, protocol };
  });
}

function readOptions(options: Text): Pick<Service, "health" | "user"> {
  const words = wordsOf(options);
  const user = optionValue(words, "--user") ?? optionValue(words, "-u") ?? [];
  return { health: optionValue(words, "--health-cmd"), user: stringOf(user) };
}

function optionValue(words: readonly Text[], flag: string): Text | undefined {
  const at = words.findIndex(
    ([first]) => first?.trusted && (first.value === flag || first.value.startsWith(`${flag}=`)),
  );
  const [first, ...rest] = words[at] ?? [];
  if (first === undefined) return undefined;
  return first.value === flag ? words[at + 1] : [{ ...first, value: first.value.slice(flag.length + 1) }, ...rest];
}
