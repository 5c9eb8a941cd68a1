import { randomBytes } from "node:crypto";
import type { Client } from "#kube/resource.ts";
import type { Gateway } from "#sdk/gateway/gateway.ts";
import type { Clock, Random } from "#system/ports.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { page } from "../assets/page.ts";
import { assetsOf } from "./assets.ts";
import { singleUserAuthenticator } from "./authenticator.ts";
import { type Console, serveConsole } from "./server.ts";
import type { ConsoleInfo } from "./session-routes.ts";

export interface SingleUserConsoleOptions extends ConsoleInfo {
  /** A client with the permissions of the user who starts the console. */
  readonly client: Client;
  /**
   * Returns the cluster's gateway, with the same user's credentials. It is used if the API server does not serve
   * function calls.
   */
  readonly gateway?: () => Promise<Gateway>;
  /** The IP address to listen on. Default: 127.0.0.1. The console still accepts only requests for localhost. */
  readonly address?: string | undefined;
  readonly clock: Clock;
  readonly random: Random;
}

export interface SingleUserConsole extends Console {
  /** The login link. Anyone who has it can use the console. */
  readonly link: string;
}

/**
 * Starts a single-user console.
 *
 * @param mayChangePort whether to use another port if this one is taken
 */
export async function serveSingleUserConsole(
  options: SingleUserConsoleOptions,
  port: number,
  mayChangePort: boolean,
): Promise<SingleUserConsole> {
  const key = randomBytes(24).toString("base64url");
  const assets = assetsOf(await page());
  const serve = (listenPort: number) =>
    serveConsole({
      ...options,
      port: listenPort,
      host: options.address ?? "127.0.0.1",
      authenticator: singleUserAuthenticator(options.client, key, options.gateway),
      key: randomBytes(32),
      singleSignOn: undefined,
      assets,
      logger: silentLogger,
    });
  const running = await serve(port).catch((error: unknown) => {
    if (mayChangePort && (error as NodeJS.ErrnoException).code === "EADDRINUSE") return serve(0);
    throw error;
  });
  return { ...running, link: `http://127.0.0.1:${running.port}/#key=${key}` };
}
