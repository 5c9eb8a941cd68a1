import { expect, test } from "vitest";
import { callerOf, type Peer } from "./identity.ts";

const config = { ca: "", allowedNames: ["front-proxy"], username: ["x-remote-user"], group: ["x-remote-group"] };
const headers = { "x-remote-user": "ann", "x-remote-group": ["dev", "ops"] };
const trusted = (name: string | undefined): Peer => ({ trusted: true, name });

test("only the aggregation layer is trusted to identify the caller", () => {
  const ann = { user: "ann", groups: ["dev", "ops"] };
  expect(callerOf(trusted("front-proxy"), headers, config)).toEqual(ann);
  expect(callerOf(trusted("any"), headers, { ...config, allowedNames: [] })).toEqual(ann);
});

test("the caller has the same name, groups, UID and extra fields as in the API server", () => {
  const sent = {
    "x-remote-user": [Buffer.from("zoë").toString("latin1")],
    "x-remote-group": ["cn=dev,system:masters"],
    "x-remote-uid": ["42"],
    "x-remote-extra-example.com%2fscopes": ["read", "write"],
  };
  const withExtra = { ...config, uid: ["x-remote-uid"], extraPrefix: ["x-remote-extra-"] };
  expect(callerOf(trusted("front-proxy"), sent, withExtra)).toEqual({
    user: "zoë",
    groups: ["cn=dev,system:masters"],
    uid: "42",
    extra: { "example.com/scopes": ["read", "write"] },
  });
});

test.each([
  ["a certificate of another CA", { trusted: false, name: "front-proxy" }, config.allowedNames, headers],
  ["no certificate", { trusted: false, name: undefined }, config.allowedNames, headers],
  ["another name", trusted("other"), config.allowedNames, headers],
  ["a certificate without a name, where there are names", trusted(undefined), config.allowedNames, headers],
  ["a certificate without a name, where every name is good", trusted(undefined), [], headers],
  ["a request that names no user", trusted("front-proxy"), config.allowedNames, {}],
])("rejected: %s", (_, peer, allowedNames, sent) => {
  expect(() => callerOf(peer, sent, { ...config, allowedNames })).toThrow(expect.objectContaining({ code: 401 }));
});
