import fc from "fast-check";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { type ApiRequest, StatusError, type Transport } from "#kube/transport.ts";
import type { ControlPlane } from "#test/integration/support/control-plane.ts";
import { ActionFixture } from "./action-fixture.ts";

/**
 * Checks a property with a new, empty API server for each generated value. The property starts the controllers that it
 * needs.
 */
export function forAllWithFixture<T>(
  values: fc.Arbitrary<T>,
  numRuns: number,
  check: (value: T, fixture: ActionFixture) => Promise<void>,
): Promise<void> {
  const property = fc.asyncProperty(values, async (value) => {
    const fixture = new ActionFixture();
    try {
      await check(value, fixture);
    } finally {
      fixture.stop();
    }
  });
  return fc.assert(property, { numRuns, unbiased: true });
}

/** Returns an artifact that the Run with the given UID has stored. */
export const artifactOf = (runUid: string): ArtifactRef => ({
  name: "dist",
  driver: "Filesystem",
  type: "File",
  location: { filesystem: { path: `runs/${runUid}/artifacts/dist`, volumeClaimName: "artifacts" } },
  sizeBytes: 1,
  digest: `sha256:${"0".repeat(64)}`,
  createdAt: "2026-01-01T00:00:00Z",
});

const codes = { Forbidden: 403, NotFound: 404, Conflict: 409, Invalid: 422, InternalError: 500 };

export const apiErrors: fc.Arbitrary<StatusError> = fc.constantFrom(
  ...Object.entries(codes).map(
    ([reason, code]) =>
      new StatusError({ kind: "Status", apiVersion: "v1", metadata: {}, status: "Failure", reason, code }),
  ),
);

/** Returns a transport that rejects each request for which `errorFor` returns an error. */
export function failing(
  transport: Transport,
  errorFor: (request: ApiRequest) => StatusError | false | undefined,
): Transport {
  return {
    ...transport,
    request(request) {
      const error = errorFor(request);
      return error ? Promise.reject(error) : transport.request(request);
    },
  };
}

/** Lets `change` replace, delay or reject each request and each new watch before the API server handles it. */
export function intercept(
  { api }: ControlPlane,
  change: (request: ApiRequest) => ApiRequest | Promise<ApiRequest>,
): void {
  const handle = api.handle.bind(api);
  const watch = api.watch.bind(api);
  api.handle = async (request) => handle(await change(request));
  api.watch = async (request) => watch(await change(request));
}

/**
 * Makes new watches of a resource deliver no events, so that a cache has only its first list and its controller's
 * writes.
 */
export function stallWatches(plane: ControlPlane, { plural }: { readonly plural: string }): void {
  intercept(plane, (request) =>
    request.query?.watch && request.path.endsWith(`/${plural}`)
      ? { ...request, query: { ...request.query, labelSelector: "matches-nothing" } }
      : request,
  );
}
