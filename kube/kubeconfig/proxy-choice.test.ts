import { expect, test } from "vitest";
import { proxyFor } from "./proxy-choice.ts";

const api = "https://api.example.com:6443";
const env = { HTTPS_PROXY: "http://proxy:3128" };

test.each([
  ["proxy-url of the cluster takes precedence", api, "socks5://own:1080", env, "socks5://own:1080"],
  ["HTTPS_PROXY for https", api, undefined, env, "http://proxy:3128/"],
  ["in small letters, and without a scheme", api, undefined, { https_proxy: "proxy:3128" }, "http://proxy:3128/"],
  ["HTTP_PROXY is for http only", api, undefined, { HTTP_PROXY: "http://proxy" }, undefined],
  ["none for loopback", "https://127.0.0.1:6443", undefined, env, undefined],
  ["none for localhost", "https://localhost:6443", undefined, env, undefined],
  ["NO_PROXY names the host", api, undefined, { ...env, NO_PROXY: "a.b, api.example.com" }, undefined],
  ["NO_PROXY names a domain above it", api, undefined, { ...env, NO_PROXY: "example.com" }, undefined],
  ["NO_PROXY with a dot", api, undefined, { ...env, no_proxy: ".example.com" }, undefined],
  ["NO_PROXY for all", api, undefined, { ...env, NO_PROXY: "*" }, undefined],
  ["NO_PROXY with its port", api, undefined, { ...env, NO_PROXY: "api.example.com:6443" }, undefined],
  ["NO_PROXY with another port", api, undefined, { ...env, NO_PROXY: "api.example.com:443" }, "http://proxy:3128/"],
  ["NO_PROXY ends alike", api, undefined, { ...env, NO_PROXY: "ample.com" }, "http://proxy:3128/"],
  [
    "NO_PROXY with the network of an address",
    "https://192.0.2.7",
    undefined,
    { ...env, NO_PROXY: "192.0.2.0/24" },
    undefined,
  ],
  [
    "NO_PROXY with another network",
    "https://192.0.2.7",
    undefined,
    { ...env, NO_PROXY: "198.51.100.0/24" },
    "http://proxy:3128/",
  ],
] as const)("%s", (_, server, proxyUrl, environment, expected) => {
  expect(proxyFor(server, proxyUrl, environment)?.href).toBe(expected);
});

test("an unsupported kind of proxy is rejected by name", () => {
  expect(() => proxyFor(api, "ftp://proxy", {})).toThrow(
    "proxy-url in the kubeconfig has the scheme ftp; use http, https or socks5",
  );
});
