import { expect, test } from "vitest";
import { failure, StatusError, TransportError } from "#kube/transport.ts";
import { PodGoneError, PodLogUnreadableError } from "../logs/ports.ts";
import { NoSuchLogError, storedError } from "./source.ts";

const status = (code: number) => new StatusError(failure(code, "Refused", `status ${code}`));

test.each([
  [status(404), PodGoneError],
  [status(400), NoSuchLogError],
  [status(500), PodLogUnreadableError],
  [new TransportError("cut"), PodLogUnreadableError],
])("only a Pod that is not found has lost its log permanently: %s", (cause, kind) => {
  const error = storedError(cause, "pod");
  expect([error.constructor, error.cause]).toEqual([kind, cause]);
});
