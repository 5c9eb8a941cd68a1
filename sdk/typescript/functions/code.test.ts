import { expect, test } from "vitest";
import { type FunctionCode, specOfCode } from "./code.ts";

const specOf = (code: FunctionCode, files?: readonly string[]) =>
  specOfCode(code, {
    read: async () => (files === undefined ? "text" : { archive: new Uint8Array(), files, leftOut: [] }),
    store: async () => ({ archive: "AA==" }),
  });

test.each<[FunctionCode, readonly string[] | undefined, string, string]>([
  [{ from: "a/resize.v2.py" }, undefined, "python", "resize.v2.handle"],
  [{ from: "a.sh", handler: "main", runtime: "big" }, undefined, "big", "a.main"],
  [{ from: "." }, ["README.md", "index.mjs", "lib/main.py"], "node", "index.handle"],
  [{ from: ".", handler: "api.users.get" }, ["api/users.py"], "python", "api.users.get"],
  [{ from: ".", handler: "src/api.get" }, ["main.py", "src/api.ts"], "node", "src/api.get"],
  [{ from: ".", handler: "shop.api:app" }, ["shop/api.py"], "python", "shop.api.app"],
  [{ from: "." }, ["manage.py", "shop/asgi.py", "shop/wsgi.py"], "python", "shop.wsgi.handle"],
  [{ from: "git@example.com:a/b.git", runtime: "python" }, undefined, "python", "main.handle"],
])("%j with the files %j runs on %s as %s", async (code, files, runtime, handler) => {
  expect(await specOf(code, files)).toMatchObject({ runtime, mode: { function: { handler } } });
});

test.each<[FunctionCode, readonly string[] | undefined, string]>([
  [{ from: "a.rb" }, undefined, "cannot determine the language of a.rb"],
  [{ from: "." }, ["api.py"], "has no Python, JavaScript, TypeScript or shell file named main"],
  [{ from: "." }, ["manage.py", "a/wsgi.py", "b/wsgi.py"], "Specify the handler"],
  [{ from: "https://example.com/a.git" }, undefined, "Specify the Runtime"],
  [{ from: "a.py", ref: "v1" }, undefined, "is not the URL of a Git repository"],
  [Object.assign({ from: "a.py" }, { replicas: 2 }), undefined, "replicas is not a setting"],
])("%j with the files %j is rejected", async (code, files, message) => {
  await expect(specOf(code, files)).rejects.toThrow(message);
});
