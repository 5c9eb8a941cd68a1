import type { AgentLink, Installation } from "#agent-link/port.ts";
import type { Client, KubeDeps } from "#kube/resource.ts";
import type { ServerAddOn } from "#process/server-add-on.ts";
import type { Runs } from "./logs/ports.ts";
import type { Api } from "./server/https-server.ts";
import type { RequestHeaders } from "./server/request-header.ts";

interface ExtensionApiDeps extends KubeDeps {
  /** Like `client`, but also finds archived objects. */
  readonly clientWithArchive: Client;
  readonly link: AgentLink;
  readonly installation: Installation | undefined;
  /** The name of this Pod. */
  readonly replica: string;
}

/** What an add-on contributes to the run-extension-api. */
export type ExtensionApiAddOn = ServerAddOn<
  ExtensionApiDeps,
  {
    /** @param requestHeaders returns the current configuration of the aggregation layer */
    routes(api: Api, requestHeaders: () => RequestHeaders): void;
    /** Lets the log API find more Runs. */
    extendRuns?(runs: Runs): Runs;
  }
>;
