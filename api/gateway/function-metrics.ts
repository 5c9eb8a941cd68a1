import { Type } from "@sinclair/typebox";
import { Count, type Infer } from "../schema/contract.ts";

export const FunctionMetrics = Type.Object(
  {
    windowSeconds: Count("The period that the numbers cover."),
    calls: Count("The number of calls."),
    errors: Count(
      "Calls that ended with a 5xx status, failed during their stream, were rejected by kruntimes because the function was busy, or were interrupted.",
    ),
    latencyMs: Type.Optional(
      Type.Object(
        { p50: Type.Number(), p95: Type.Number(), p99: Type.Number() },
        { description: "Estimated percentiles of the time until the response ended. Absent if there were no calls." },
      ),
    ),
  },
  { description: "The recent calls of a function, through all replicas of the gateway and the extension API." },
);
export type FunctionMetrics = Infer<typeof FunctionMetrics>;
