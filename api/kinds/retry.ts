/** The fields that a Run's `retryPolicy` shares with the `retry` of jobs and steps. */
import { Type } from "@sinclair/typebox";
import { AtomicList, Duration } from "../schema/kind.ts";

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
