import { expect, test } from "vitest";
import { expectValidOpenApi, publicOperationsOf } from "#test/support/openapi.ts";
import { consoleDocument } from "#test/support/served-documents.ts";

const document = await consoleDocument();

test("the document is valid OpenAPI", () => expectValidOpenApi(document));

test("only logging in and the descriptions of the product need no login", () => {
  expect(publicOperationsOf(document).sort()).toEqual([
    "delete /api/session",
    "get /api/charts",
    "get /api/logins",
    "get /api/openapi.json",
    "get /login",
    "get /login/callback",
    "post /api/session",
    "post /tokens/refresh",
  ]);
});
