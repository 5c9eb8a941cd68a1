import { describe } from "vitest";
import { testStoredData } from "#test/support/release-data.ts";
import { lastRelease, releases } from "#test/support/releases.ts";

// The suite `local` tests the older releases, which take minutes to install.
describe.each(releases.filter(({ commit }) => commit === lastRelease))("compatibility with $commit", testStoredData);
