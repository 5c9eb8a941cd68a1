import { expect, test } from "vitest";
import { executorVariables } from "./inherited-variables.ts";

test("programs inherit proxy, certificate and registry settings, but no tokens", () => {
  const settings = { https_proxy: "http://proxy", SSL_CERT_FILE: "/ca.pem", npm_config_registry: "http://mirror" };
  const tokens = { GITHUB_TOKEN: "a", NPM_CONFIG__AUTH: "b", AWS_SECRET_ACCESS_KEY: "c" };
  expect(executorVariables({ ...settings, ...tokens }, ["/node", "/kruntimes.mjs"], "/cache/v24")).toEqual({
    ...settings,
    KRUNTIMES_NODE: "/node",
    KRUNTIMES_PROGRAM: "/kruntimes.mjs",
    KRUNTIMES_COMPILE_CACHE: "/cache",
  });
});
