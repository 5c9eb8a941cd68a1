/** The `services` of a job. */
import { isObject } from "#api/json.ts";
import type { Json, Mapping, Scalar } from "../../runner-protocol.ts";
import { evaluateJson, evaluateString } from "../expression.ts";
import { StepError } from "./step-error.ts";
import { mapValues, outsideText, stringOf, type Text } from "./text.ts";
import { evaluateMapping, evaluateText, type TracingScope } from "./trace.ts";
import { wordsOf } from "./values/words.ts";

export interface Service {
  readonly id: string;
  readonly image: string;
  readonly env: Readonly<Record<string, string>>;
  /** Each is `OUTER:INNER`, optionally with an address before it and a protocol after it. */
  readonly ports: readonly string[];
  /** The shell command from `--health-cmd`. */
  readonly health: Text | undefined;
}

type Members = Readonly<Record<string, Json>>;

/** As on GitHub, a service whose image is empty is left out. */
export function servicesOf(written: Json | undefined, scope: TracingScope): Service[] {
  const isComputed = typeof written === "string";
  const all = isComputed ? evaluateJson(written, scope) : written;
  const services = Object.entries(isObject(all) ? all : {}).map(([id, service]) =>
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
    health: healthCommand(evaluateText(service.options as Scalar, scope)),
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
    health: healthCommand(outsideText(String(service.options ?? ""))),
  };
}

function portsOf(id: string, ports: Json | undefined): string[] {
  return [ports ?? []].flat().map((port) => {
    const text = String(port);
    if (!/^([\d.]+:)?(\d+:)?\d+(\/\w+)?$/.test(text)) {
      throw new StepError(`services.${id}.ports: "${text}" is not a port. Use PORT or HOST_PORT:PORT.`);
    }
    return text.includes(":") ? text : `${text.split("/")[0]}:${text}`;
  });
}

function healthCommand(options: Text): Text | undefined {
  const flag = "--health-cmd";
  const words = wordsOf(options);
  const at = words.findIndex(
    ([first]) => first?.trusted && (first.value === flag || first.value.startsWith(`${flag}=`)),
  );
  const [first, ...rest] = words[at] ?? [];
  if (first === undefined) return undefined;
  return first.value === flag ? words[at + 1] : [{ ...first, value: first.value.slice(flag.length + 1) }, ...rest];
}

/** Returns the ports of a service for `job.services`: the port on this machine for each port of the service. */
export function publishedPorts({ ports }: Service): Record<string, string> {
  const pairs = ports.map((port) => port.replace(/\/\w+$/, "").split(":"));
  return Object.fromEntries(pairs.map((pair) => [pair.at(-1), pair.at(-2)]));
}
