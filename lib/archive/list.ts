/**
 * Reads a page of runs. The cost depends on the page size and on the rarest filter, but not on the size of the archive.
 */
import { type Kysely, sql } from "kysely";
import { type ArchivePage, type ArchiveQuery, InvalidQueryError, type ReindexCursor } from "./port.ts";
import type { Engine, Tables } from "./schema.ts";
import { matchesSearch } from "./search.ts";
import { everyRunTerm, filterOf, versionTerm } from "./terms.ts";

/** Selects the index entries of a term, newest first. */
export const withTerm = (db: Kysely<Tables>, term: Uint8Array) =>
  db
    .selectFrom("kruntimes_terms as t")
    .where("t.term", "=", term)
    .orderBy("t.created", "desc")
    .orderBy("t.run_id", "desc");

/** Unlike EXISTS, a scalar subquery cannot become a join that makes the planner abandon the ordered scan. */
const findAny = (terms: readonly Buffer[]) =>
  sql`(select 1 from kruntimes_terms o where o.term in (${sql.join(terms)}) and o.created = t.created and o.run_id = t.run_id limit 1)`;

export async function listRuns(db: Kysely<Tables>, query: ArchiveQuery, engine: Engine): Promise<ArchivePage> {
  const { limit, nameContains, search } = query;
  // A timestamp can have microseconds, and PostgreSQL rejects a fraction as a value for an integer column.
  const since = Math.ceil(query.since ?? 0);
  const until = Math.ceil(query.until ?? Number.MAX_SAFE_INTEGER);
  const { required, excluded } = filterOf(query);
  const [created, id] = query.continue ? parseToken(query.continue) : [until, 0];
  const scan = (term: Buffer) =>
    withTerm(db, term).where("t.created", ">=", since).where(sql<boolean>`(t.created, t.run_id) < (${created}, ${id})`);

  // The database has no statistics for most terms. The rarest filter is the filter whose first page reaches back
  // furthest.
  let rarest = { terms: required[0] ?? [], reach: Number.POSITIVE_INFINITY };
  for (const terms of required.length > 1 ? required : []) {
    let reach = 0;
    for (const term of terms) {
      const last = await scan(term).select("t.created").offset(limit).limit(1).executeTakeFirst();
      reach = Math.max(reach, last?.created ?? 0);
    }

    if (reach < rarest.reach) rarest = { terms, reach };
  }

  const rows = [];
  for (const term of rarest.terms) {
    let select = scan(term).innerJoin("kruntimes_runs as r", "r.id", "t.run_id");
    for (const terms of required) if (terms !== rarest.terms) select = select.where(findAny(terms), "is not", null);
    if (excluded.length > 0) select = select.where(findAny(excluded), "is", null);
    // Names contain no wildcards and no spaces, so a search for any other character matches nothing.
    if (nameContains) select = select.where("r.name", "like", `%${nameContains.replace(/[^a-z0-9.-]/g, " ")}%`);
    if (search) select = select.where(matchesSearch(search, engine));

    rows.push(
      ...(await select
        .select(["t.created", "r.id", "r.namespace_uid", "r.summary"])
        .limit(limit + 1)
        .execute()),
    );
  }

  const page = rows.sort((a, b) => b.created - a.created || b.id - a.id).slice(0, limit);
  const last = rows.length > limit ? page.at(-1) : undefined;
  return {
    items: page.map((row) => ({ namespaceUid: row.namespace_uid, workflowRun: JSON.parse(row.summary) })),
    ...(last && { continue: `${last.created}-${last.id}` }),
  };
}

/** Bounds the work of one statement if few records are outdated. */
const recordsPerCheck = 1000;

/** Returns the IDs of at most `limit` records that lack search terms, and the position at which to continue. */
export async function findOutdated(
  db: Kysely<Tables>,
  cursor: ReindexCursor | undefined,
  limit: number,
): Promise<{ readonly ids: number[]; readonly next: ReindexCursor | undefined }> {
  const { created, id } = cursor ?? { created: Number.MAX_SAFE_INTEGER, id: 0 };
  const rows = await withTerm(db, everyRunTerm)
    .where(sql<boolean>`(t.created, t.run_id) < (${created}, ${id})`)
    .select(["t.created", "t.run_id as id", findAny([versionTerm]).as("mark")])
    .limit(recordsPerCheck)
    .execute();
  const outdated = rows.filter(({ mark }) => mark === null).slice(0, limit);
  const last = outdated.length === limit ? outdated.at(-1) : rows[recordsPerCheck - 1];
  return { ids: outdated.map((row) => row.id), next: last && { created: last.created, id: last.id } };
}

function parseToken(token: string): number[] {
  if (/^\d{1,15}-\d{1,15}$/.test(token)) return token.split("-").map(Number);
  throw new InvalidQueryError("continue: the token is not valid; start the list again without it");
}
