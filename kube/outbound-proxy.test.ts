import { expect, test } from "vitest";
import { agentOptions, outboundProxy } from "./outbound-proxy.ts";

const env = { HTTPS_PROXY: "http://secure:3128", http_proxy: "plain:3128", no_proxy: "corp.example, 10.0.0.0/8" };

test.each([
  ["https://s3.example", "secure:3128"],
  ["http://s3.example", "plain:3128"],
  ["https://git.corp.example", undefined],
  ["https://10.1.2.3:9000", undefined],
  ["http://store.team.svc:7070", undefined],
  ["http://store.team.svc.cluster.local:7070", undefined],
  ["http://169.254.170.23/v1/credentials", undefined],
  ["http://[fd00:ec2::23]/v1/credentials", undefined],
])("the proxy for %s is %s", (url, proxy) => {
  expect(outboundProxy(url, env)?.host).toBe(proxy);
});

test.each(["http://me:secret@proxy:port", "http://me:secret%@proxy", "http://me:1#secret@proxy", "me:1/secret@proxy"])(
  "the malformed proxy %s is rejected without its password",
  (HTTPS_PROXY) => {
    expect(() => outboundProxy("https://s3.example", { HTTPS_PROXY })).toThrow(/^HTTPS_PROXY is not a URL(?!.*secret)/);
  },
);

test("a SOCKS proxy is rejected where Node.js would bypass it", () => {
  expect(() => agentOptions(new URL("socks5://proxy"))).toThrow(/SOCKS/);
});
