import { objectKey } from "#api/meta.ts";
import type { HttpResponse } from "#process/http-server.ts";
import type { Metric } from "#process/metrics.ts";
import type { Clock, Logger } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import {
  MalformedReviewError,
  otherSubject,
  type ParsedReview,
  readReview,
  responseTo,
  type Subject,
} from "./admission-review.ts";
import { type AdmissionDeps, review } from "./review.ts";
import { schemaError } from "./schema-error.ts";
import { admitted, type Verdict } from "./verdict.ts";

export interface HandlerDeps extends AdmissionDeps {
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface ReviewRequest {
  /** An AdmissionReview as JSON. */
  readonly body: string;
}

export interface Handler {
  /** Handles `POST /validate`. */
  handle(request: ReviewRequest): Promise<HttpResponse>;
  metrics(): readonly Metric[];
}

type Result = "admitted" | "refused" | "failed";

const results: Readonly<Record<Verdict["kind"], Result>> = {
  admitted: "admitted",
  invalid: "refused",
  forbidden: "refused",
  undecided: "failed",
};

/**
 * Validates objects before they are written. If a request cannot be evaluated, the handler returns an HTTP error, so
 * that the webhook's failurePolicy decides whether to admit the object. A permission that could not be checked is
 * always denied.
 */
export function createHandler({ clock, logger, ...deps }: HandlerDeps): Handler {
  const counts = new Map<string, { readonly labels: Record<string, string>; value: number }>();
  let seconds = 0;

  function count({ operation, kind }: Subject, result: Result): void {
    const key = `${operation} ${kind} ${result}`;
    const entry = counts.get(key) ?? { labels: { operation, kind, result }, value: 0 };
    entry.value++;
    counts.set(key, entry);
  }

  async function decide(parsed: ParsedReview): Promise<HttpResponse> {
    const verdict = parsed.review === undefined ? admitted : await review(parsed.review, deps);
    count(parsed.subject, results[verdict.kind]);
    if (verdict.kind === "undecided") logger.error("could not check a permission", logFields(parsed, verdict.message));
    else if (verdict.kind === "forbidden") logger.info("permission denied", logFields(parsed, verdict.message));
    return { status: 200, type: "application/json", body: responseTo(parsed, verdict) };
  }

  return {
    async handle({ body }) {
      const startedAt = clock.monotonic();
      let parsed: ParsedReview | undefined;
      try {
        parsed = readReview(body);
        return await decide(parsed);
      } catch (error) {
        count(parsed?.subject ?? otherSubject, "failed");
        logger.error("an admission review failed", { review: parsed?.title, error });
        const clientError = clientErrorOf(error, parsed);
        const message = clientError ?? errorMessage(error);
        return { status: clientError === undefined ? 500 : 400, body: `${message}\n` };
      } finally {
        seconds += (clock.monotonic() - startedAt) / 1000;
      }
    },
    metrics: () => [
      {
        name: "kruntimes_webhook_reviews_total",
        type: "counter",
        help: "Number of admission reviews, by result.",
        samples: [...counts.values()],
      },
      {
        name: "kruntimes_webhook_review_seconds_total",
        type: "counter",
        help: "Time from receiving the complete request to sending the response.",
        samples: [{ value: seconds }],
      },
    ],
  };
}

/** Returns the caller's mistake, if that is why a review failed. */
function clientErrorOf(error: unknown, parsed: ParsedReview | undefined): string | undefined {
  if (error instanceof MalformedReviewError) return error.message;

  // JavaScript throws these errors for a missing value or unbounded recursion.
  const isShapeError = error instanceof TypeError || error instanceof RangeError;
  return isShapeError && parsed?.review !== undefined ? schemaError(parsed.review) : undefined;
}

const logFields = ({ title, review: reviewed }: ParsedReview, message: string) => ({
  review: title,
  object: objectKey(reviewed?.namespace, reviewed?.object.metadata.name),
  message,
});
