/** The request bodies of the routes that manage Functions. */
import { type Static, type TSchema, Type } from "@sinclair/typebox";
import { Errors } from "@sinclair/typebox/errors";
import { failure, StatusError } from "#kube/transport.ts";

const closed = { additionalProperties: false } as const;
const Count = (description: string) => Type.Optional(Type.Integer({ description, minimum: 0 }));

export const ScaleRequest = Type.Object(
  {
    replicas: Count("A fixed number of replicas, which turns autoscaling off."),
    minReplicas: Count("The minimum for autoscaling."),
    maxReplicas: Count("The maximum for autoscaling."),
  },
  closed,
);

export const DeployRequest = Type.Object(
  {
    spec: Type.Object(
      { runtime: Type.String({ minLength: 1 }) },
      { description: "The spec of a Run that sets `mode.function`." },
    ),
    ...ScaleRequest.properties,
  },
  closed,
);

export const RollbackRequest = Type.Object(
  { revision: Count("The revision to restore. Defaults to the newest earlier revision that was deployed.") },
  closed,
);

/** Parses a request body. An empty body is an empty object. @throws StatusError 400 */
export function bodyOf<T extends TSchema>(schema: T, body: unknown): Static<T> {
  let value: unknown;
  try {
    value = body instanceof Buffer && body.length > 0 ? JSON.parse(body.toString()) : {};
  } catch {
    throw new StatusError(failure(400, "BadRequest", "the request body is not JSON"));
  }
  const problem = Errors(schema, value).First();
  if (problem === undefined) return value;
  const field = problem.path.slice(1).replaceAll("/", ".") || "the request body";
  throw new StatusError(
    failure(400, "BadRequest", `${field}: ${problem.message.toLowerCase()}; GET /openapi.json describes the request`),
  );
}
