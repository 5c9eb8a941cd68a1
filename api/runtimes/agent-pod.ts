import { podContainers } from "./pod-layout.ts";

interface Container {
  readonly name: string;
  readonly args?: readonly string[];
}

/** A Pod or a Pod template. */
export interface AgentPod {
  readonly metadata?: { readonly annotations?: Readonly<Record<string, string>> };
  readonly spec: { readonly initContainers?: readonly Container[]; readonly containers: readonly Container[] };
}

/** Returns the value of a flag of the Pod's agent. */
export function agentFlag({ spec }: AgentPod, flag: string): string | undefined {
  const agent = [...(spec.initContainers ?? []), ...spec.containers].find(({ name }) => name === podContainers.agent);
  const prefix = `--${flag}=`;
  return agent?.args?.find((arg) => arg.startsWith(prefix))?.slice(prefix.length);
}
