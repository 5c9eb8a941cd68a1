/**
 * Chooses between the gateway and the API server for a call. A call takes the second way only if it provably has not
 * started.
 */
import { aggregatedCallPath } from "#api/functions/api.ts";
import { failureHeader } from "#api/gateway/api.ts";
import { StatusError, type Transport } from "#kube/transport.ts";
import { NoGatewayError } from "#sdk/gateway/address.ts";
import { NotConnectedError, toGatewayResponse } from "#sdk/gateway/gateway.ts";
import type { Clock } from "#system/ports.ts";
import { type CallRoute, routeOf } from "./functions.ts";

/** The API server does not serve function calls, because the extension API is disabled. */
export class CallsNotServedError extends Error {
  override readonly name = "CallsNotServedError";
}

export interface CallRouteDeps {
  readonly transport: Transport;
  /** @throws NoGatewayError */
  gateway(): Promise<CallRoute>;
  readonly clock: Clock;
}

/** How long calls avoid a gateway that could not be used. */
const avoidGatewayMs = 300_000;

/** How an API server responds to a path that nothing serves. The local cluster uses 405. */
const unservedCodes = [403, 404, 405];

const isUnauthorized = (error: unknown): boolean => error instanceof StatusError && error.code === 401;

/**
 * Calls through the aggregated API. A call throws {@link CallsNotServedError} if the cluster does not have that API.
 */
export function throughApiServer(transport: Transport, clock: Clock): CallRoute {
  return {
    send(request, target) {
      const path = aggregatedCallPath(target.namespace, target.name, routeOf(target));
      async function attempt(renew: boolean) {
        if (transport.exchange === undefined) throw new CallsNotServedError("this connection cannot carry calls");

        const response = await transport.exchange({ ...request, path, renew, silenceMs: request.idleTimeoutMs });
        return toGatewayResponse(`${request.method} ${path}`, response, clock.now()).catch((cause: unknown) => {
          const isMissing =
            response.headers[failureHeader] === undefined && unservedCodes.includes(response.statusCode);
          throw isMissing ? new CallsNotServedError("the API server does not serve function calls", { cause }) : cause;
        });
      }

      return attempt(false).catch((error: unknown) => (isUnauthorized(error) ? attempt(true) : Promise.reject(error)));
    },
  };
}

/** For a single call, which should not wait to find out whether the gateway can be reached from this machine. */
export function preferApiServer({ transport, gateway, clock }: CallRouteDeps): CallRoute {
  return {
    async send(request, target) {
      try {
        return await throughApiServer(transport, clock).send(request, target);
      } catch (error) {
        if (!(error instanceof CallsNotServedError)) throw error;
        return (await gateway()).send(request, target);
      }
    },
  };
}

/** For programs, whose calls should not load the API server if they can reach the gateway. */
export function preferGateway({ transport, gateway, clock }: CallRouteDeps): CallRoute {
  const apiServer = throughApiServer(transport, clock);
  let avoided: { readonly until: number; readonly error: unknown } | undefined;
  return {
    async send(request, target) {
      if (avoided === undefined || clock.monotonic() >= avoided.until) {
        try {
          return await (await gateway()).send(request, target);
        } catch (error) {
          // The gateway responds with 401 to some credentials that the API server accepts, such as client certificates.
          if (!(error instanceof NoGatewayError || error instanceof NotConnectedError || isUnauthorized(error)))
            throw error;

          avoided = { until: clock.monotonic() + avoidGatewayMs, error };
        }
      }

      const { error: gatewayError } = avoided;
      try {
        return await apiServer.send(request, target);
      } catch (error) {
        if (!(error instanceof CallsNotServedError)) throw error;

        avoided = undefined;
        throw gatewayError;
      }
    },
  };
}
