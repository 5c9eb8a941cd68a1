import { expect, test } from "vitest";
import { sourcesOf } from "#test/support/sources.ts";

test("controllers handle only references, and open no stores, files or connections to Pods", async () => {
  const sources = new Map(await sourcesOf("controllers", "workflows", "add-ons/*/controller", "add-ons/github"));
  // The step runner and its built-in actions run in the Pod. The controllers must not import them.
  const inPod = /github\/(github-step\.ts|runner\/system\/|builtin\/(?!catalog\.ts))/;
  for (const file of sources.keys()) if (inPod.test(file)) sources.delete(file);
  const importsRunner = /^import (?!type )[^;]*"[^"]*\/(system\/|builtin\/(?!catalog\.ts))[^"]*";$/m;
  expect([...sources].filter(([, text]) => importsRunner.test(text)).map(([file]) => file)).toEqual([]);
  expect(sources.size).toBeGreaterThan(100);
  const opening = /from "(#runtime\/|node:(fs|net|http|tls|child_process)|undici)|openSocket|portforward|pods\/exec/;
  expect([...sources].filter(([, text]) => opening.test(text)).map(([file]) => file)).toEqual([]);
});
