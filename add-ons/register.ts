import type { ControllerAddOn } from "#controllers/add-on.ts";
import type { ExtensionApiAddOn } from "#extension-api/add-on.ts";
import type { GatewayAddOn } from "#gateway/add-on.ts";
import type { AgentAddOn } from "#runtime/agent/add-on.ts";
import type { WebhookAddOn } from "#webhook/check.ts";
import type { Dialect } from "#workflows/compile/dialects.ts";
import type { LocalAddOn } from "./local.ts";

/** What an add-on can contribute to each component. */
export interface Parts {
  readonly agent: AgentAddOn;
  readonly compiler: Dialect;
  readonly controller: ControllerAddOn;
  readonly "extension-api": ExtensionApiAddOn;
  readonly gateway: GatewayAddOn;
  readonly "github-step": (args: readonly string[]) => Promise<void>;
  readonly local: LocalAddOn;
  readonly webhook: WebhookAddOn;
}

/** Registers an add-on's part for one component. A process loads only the parts of the components that it runs. */
export type Register = <Component extends keyof Parts>(
  component: Component,
  load: () => Promise<{ readonly default: Parts[Component] }>,
) => void;
