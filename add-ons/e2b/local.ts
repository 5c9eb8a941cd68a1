import { createHmac } from "node:crypto";
import type { LocalAddOn } from "../local.ts";
import type { SandboxSettings } from "./routes/sandbox.ts";
import { serveE2b } from "./routes/server.ts";

/**
 * A Runtime without `isolatedPods` may allow only one isolated Pod. The machine's users can reach all ports directly
 * anyway.
 */
const settings: SandboxSettings = {
  isolation: "IfConfigured",
  publicPorts: true,
  templates: new Map(Object.entries({ base: "python", "code-interpreter-v1": "python" })),
};

const base = (port: number) => new URL(`http://localhost:${port}`);

/** The API speaks plain HTTP, because E2B's Python SDK rejects a self-signed certificate. */
export default (async ({ token }) => {
  const key = createHmac("sha256", token).update("E2B tokens").digest();
  return {
    server: {
      name: "e2b",
      listen: (deps) => serveE2b({ ...deps, key, base, settings }),
      address: (port) => ({ url: `http://127.0.0.1:${port}`, domain: base(port).host }),
    },
  };
}) satisfies LocalAddOn;
