import { expect, test } from "vitest";
import { componentFlagNames, componentFlags, parseStrings } from "./flags.ts";

const parse = (args: readonly string[], env = {}) =>
  componentFlags("scheduler", parseStrings("scheduler", componentFlagNames, args), env);

test("omitted flags have defaults, and the namespace defaults to the Pod's", () => {
  expect(parse([], { POD_NAMESPACE: "platform" })).toEqual({
    port: 8080,
    leaderElect: true,
    namespace: "platform",
    logLevel: "info",
  });
});

test("flags override the environment", () => {
  const args = ["--port=0", "--leader-elect=false", "--namespace=mine", "--log-level=debug"];
  expect(parse(args, { POD_NAMESPACE: "platform" })).toEqual({
    port: 0,
    leaderElect: false,
    namespace: "mine",
    logLevel: "debug",
  });
});

test.each([
  ["an unknown flag", ["--prot=1"], "Unknown option '--prot'"],
  ["a word that is no flag", ["run"], "Unexpected argument 'run'"],
  ["a port with letters", ["--port=80a"], "kruntimes scheduler: --port=80a is not a valid port"],
  [
    "a port that is too high",
    ["--port=65536"],
    "--port=65536 is not a valid port; use a number from 0 (any free port) to 65535",
  ],
  ["a truth value in other words", ["--leader-elect=yes"], "--leader-elect=yes is invalid; use one of true, false"],
  [
    "an unknown level",
    ["--namespace=x", "--log-level=loud"],
    "--log-level=loud is invalid; use one of debug, info, warn, error",
  ],
  ["impersonation in a Pod", ["--as=someone"], "--as requires --kubeconfig"],
  ["no namespace", [], "--namespace (or the variable POD_NAMESPACE) is required"],
])("rejects %s and names it", (_, args, message) => {
  expect(() => parse(args)).toThrow(message);
});

test("the error for an unknown flag lists the valid flags", () => {
  expect(() => parse(["--prot=1"])).toThrow("valid flags: --port, --leader-elect, --namespace, --log-level");
});
