/** Matches a part of a run's name, of its title, or of its Workflow's name, ignoring case. */
import { type RawBuilder, sql } from "kysely";
import type { Engine } from "./schema.ts";

/** `lower` knows only ASCII in SQLite and in some locales of PostgreSQL, so a pattern lists both cases of a letter. */
const casesOf = (character: string): string[] =>
  [...new Set([character, character.toLowerCase(), character.toUpperCase()])].filter((one) => [...one].length === 1);

/** Returns a condition on `kruntimes_runs as r`. */
export function matchesSearch(search: string, engine: Engine): RawBuilder<boolean> {
  const characters = [...search].map(casesOf);
  if (engine === "sqlite") {
    const glob = characters.map((cases) =>
      cases.length > 1 || /[*?[]/.test(`${cases}`) ? `[${cases.join("")}]` : cases[0],
    );
    const text = sql`concat_ws(' ', r.name, r.summary ->> '$.status.displayName', r.summary ->> '$.spec.workflowRef.name')`;
    return sql`${text} glob ${`*${glob.join("")}*`}`;
  }

  const regex = characters.map(
    (cases) => `(?:${cases.map((one) => one.replace(/[\\^$.*+?()[\]{}|]/, "\\$&")).join("|")})`,
  );
  // An input can contain a null character or half of a surrogate pair, for which PostgreSQL rejects the whole JSON.
  const summary = sql`replace(replace(r.summary, ${"\\u0000"}, ${"\\u0020"}), ${"\\ud"}, ${"\\u1"})::json`;
  const text = sql`concat_ws(' ', r.name, ${summary} #>> '{status,displayName}', ${summary} #>> '{spec,workflowRef,name}')`;
  return sql`${text} ~ ${regex.join("")}`;
}
