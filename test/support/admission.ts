/** Admission with the checks of all add-ons, as the webhook serves it. */
import { loadAddOns } from "#add-ons/index.ts";
import type { Review, ReviewDeps } from "#webhook/check.ts";
import { review as reviewWith } from "#webhook/review.ts";

export const webhookAddOns = await loadAddOns("webhook");

export const review = (request: Review, deps: ReviewDeps) => reviewWith(request, { ...deps, addOns: webhookAddOns });
