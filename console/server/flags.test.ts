import { expect, test } from "vitest";
import { parseFlags } from "./flags.ts";

const needed = ["--tls-cert-file=c", "--tls-key-file=k", "--session-key-file=s"];

test("without an issuer there is no single sign-on", () => {
  expect(parseFlags(needed)).toMatchObject({ port: 8443, probePort: 8080, sessionKeyFile: "s", oidc: undefined });
});

test("authorization parameters cannot replace those of the console", () => {
  const parse = (params: string) =>
    parseFlags([...needed, "--oidc-issuer-url=https://id.test", "--oidc-client-id=c", `--oidc-auth-params=${params}`]);
  expect(parse("prompt=login+consent&hd=a.test").oidc?.authParams).toEqual({ prompt: "login consent", hd: "a.test" });
  expect(() => parse("scope=openid")).toThrow(
    "--oidc-auth-params must not set scope, because the console sets that parameter itself",
  );
});

test("an issuer must use https and requires a client ID", () => {
  const issuer = "--oidc-issuer-url=https://id.test/dex";
  expect(parseFlags([...needed, issuer, "--oidc-client-id=console"]).oidc).toEqual({
    issuer: new URL("https://id.test/dex"),
    clientId: "console",
    scopes: ["openid", "profile", "email"],
  });
  expect(() => parseFlags([...needed, issuer])).toThrow("kruntimes console: --oidc-client-id is required");
  expect(() => parseFlags([...needed, "--oidc-issuer-url=http://id.test"])).toThrow("is not an HTTPS URL");
  expect(() => parseFlags(["--tls-cert-file=c", "--tls-key-file=k"])).toThrow("--session-key-file is required");
});
