import { readFile } from "node:fs/promises";
import type { RequestOptions } from "node:https";
import { dirname, resolve } from "node:path";
import { isObject } from "#util/json.ts";
import { type Entry, text } from "./merge.ts";

/**
 * Returns the `authorization` header for a user with an `auth-provider` (`oidc`, and the providers that kubectl has dropped).
 * The library that implements them is loaded only here, because that takes a third of a second.
 */
export function authProvider(user: Entry): (renew: boolean) => Promise<string | undefined> {
  const provider = user.fields["auth-provider"];
  const config = isObject(provider) && isObject(provider.config) ? provider.config : {};
  const tokenFile = text(config.tokenFile);
  // The library rereads a token file only once a minute, but a token may be revoked sooner.
  if (tokenFile !== undefined) {
    return async () => `Bearer ${(await readFile(resolve(dirname(user.file), tokenFile), "utf8")).trim()}`;
  }
  let made: Promise<{ authorization: () => Promise<string | undefined> }> | undefined;
  return async (renew) => {
    // The authenticators cache their credentials, so only new instances fetch them again before they expire.
    if (made === undefined || renew) made = make(provider);
    return (await made).authorization();
  };
}

async function make(authProvider: unknown) {
  const { KubeConfig } = await import("@kubernetes/client-node");
  const config = new KubeConfig();
  config.loadFromOptions({
    clusters: [{ name: "c", server: "https://localhost" }],
    users: [{ name: "u", authProvider }],
    contexts: [{ name: "x", cluster: "c", user: "u" }],
    currentContext: "x",
  });
  return {
    async authorization() {
      const options: RequestOptions = {};
      await config.applyToHTTPSOptions(options);
      const headers = Object.entries(options.headers ?? {});
      const value = headers.find(([name]) => name.toLowerCase() === "authorization")?.[1];
      return value === undefined ? undefined : String(value).trim();
    },
  };
}
