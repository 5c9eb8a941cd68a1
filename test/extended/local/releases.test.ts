import { describe } from "vitest";
import { testStoredData } from "#test/support/release-data.ts";
import { lastRelease, releases } from "#test/support/releases.ts";

const olderReleases = releases.filter(({ commit }) => commit !== lastRelease);

// The releases run concurrently, because each schedule waits for the next minute.
describe.concurrent.each(olderReleases)("compatibility with $commit", testStoredData);
