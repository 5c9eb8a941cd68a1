import { UsageError } from "#process/flags.ts";
import type { Installation } from "./port.ts";

/** Reads `--installation=NAMESPACE/NAME`, as a member for the flags of a component. Without it no agent is called. */
export function installationFlag(
  component: string,
  text: string | undefined,
): { readonly installation?: Installation } {
  if (text === undefined) return {};
  const [, namespace, name] = /^([^/]+)\/([^/]+)$/.exec(text) ?? [];
  if (namespace !== undefined && name !== undefined) return { installation: { namespace, name } };
  throw new UsageError(component, `--installation=${text} is invalid; use NAMESPACE/NAME, such as kruntimes/kruntimes`);
}
