/** The fields that a Run's `retryPolicy` shares with the `retry` of jobs and steps. */
import { Type } from "@sinclair/typebox";
import { AtomicList, Duration, Enum } from "../schema/kind.ts";
import { retryableRunFailures } from "../status/reasons.ts";

export const backoffFields = () => ({
  backoff: Type.Optional(
    Duration(
      "Delay before the second attempt. The delay doubles for each further attempt, up to `maxBackoff`. Defaults to 1s.",
    ),
  ),
  maxBackoff: Type.Optional(Duration("Longest delay between two attempts, at most 24h. Defaults to 1m.")),
});

export const ExitCodes = (reasonsField: string) =>
  Type.Optional(
    AtomicList(Type.Integer({ minimum: 1, maximum: 255 }), {
      description: `Exit codes to retry. Other failures are retried only if \`${reasonsField}\` lists their reason.`,
      minItems: 1,
      maxItems: 32,
    }),
  );

export const RetryPolicy = Type.Object(
  {
    maxAttempts: Type.Optional(
      Type.Integer({
        description: "Maximum number of attempts, including the first.",
        minimum: 1,
        maximum: 100,
        default: 1,
      }),
    ),
    ...backoffFields(),
    retryableReasons: Type.Optional(
      AtomicList(Enum(retryableRunFailures), {
        description:
          "Failure reasons to retry. If empty, and `retryableExitCodes` is not set, all retryable failures are retried.",
        maxItems: 32,
      }),
    ),
    retryableExitCodes: ExitCodes("retryableReasons"),
  },
  { description: "How to retry the Run after a failed attempt." },
);
