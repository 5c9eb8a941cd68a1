import { expect, test } from "vitest";
import { type ApiRequest, failure, StatusError, type Transport, TransportError } from "#kube/transport.ts";
import { Relay } from "./relay.ts";

const apiRequest: ApiRequest = { method: "GET", path: "/x" };

function holder(respond: (request: ApiRequest) => Promise<unknown>) {
  const errors: StatusError[] = [];
  const transport: Transport = {
    request: <T>(request: ApiRequest) => respond(request) as Promise<T>,
    stream: <T>(request: ApiRequest) => respond(request) as Promise<AsyncIterable<T>>,
    close: async () => {},
  };
  return { transport, errors, onDenied: (error: StatusError) => errors.push(error) };
}

test("when a viewer leaves, its open requests are closed and new ones use another viewer's permissions", async () => {
  const relay = new Relay();
  const signals: (AbortSignal | undefined)[] = [];
  const first = holder(async ({ signal }) => signals.push(signal) && "first");
  const second = holder(async () => "second");
  relay.add(first);
  relay.add(second);
  expect(await relay.request(apiRequest)).toBe("first");
  relay.remove(first);
  expect(signals[0]?.aborted).toBe(true);
  expect(await relay.request(apiRequest)).toBe("second");
  relay.remove(second);
  await expect(relay.request(apiRequest)).rejects.toThrow(TransportError);
});

test("only the viewer whose request was rejected is notified", async () => {
  const relay = new Relay();
  const denied = new StatusError(failure(403, "Forbidden", "no"));
  const first = holder(() => Promise.reject(denied));
  const second = holder(async () => "second");
  relay.add(first);
  relay.add(second);
  await expect(relay.request(apiRequest)).rejects.toBe(denied);
  expect(first.errors).toEqual([denied]);
  expect(second.errors).toEqual([]);
});
