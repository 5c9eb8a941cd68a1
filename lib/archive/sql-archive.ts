/** Implements the archive for both PostgreSQL and SQLite. */

import { gunzipSync, gzipSync } from "node:zlib";
import { type Dialect, Kysely, sql } from "kysely";
import { type ArchiveIdentity, identityMismatch } from "#api/archive/identity.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { jsonEqual } from "#util/json.ts";
import { parseTime } from "#util/time.ts";
import { findOutdated, listRuns, withTerm } from "./list.ts";
import type { Archive, ArchiveRecord, DatabaseIdentity } from "./port.ts";
import { descriptionOf, membersOf, mergeRecords, summaryOf } from "./record.ts";
import { type Engine, migrate, type Tables } from "./schema.ts";
import { entryTerm, expiringTerm, memberTerm, searchTermsOf, termsOf } from "./terms.ts";

type Database = Kysely<Tables>;

export interface SqlOptions {
  /** Returns the address of the database. A new address can lead to a database that has no tables yet. */
  readonly locate?: () => Promise<string>;
  /** The statements that begin each transaction. */
  readonly preamble?: string;
}

/** A compressed record can have megabytes. */
const recordsPerRead = 16;

type Work<T> = (db: Database) => Promise<T>;

/** Connects and migrates on first use, so that a component starts while the database is down. */
export function sqlArchive(dialect: Dialect, engine: Engine, { locate, preamble }: SqlOptions = {}): Archive {
  const database: Database = new Kysely({ dialect });
  let migration: { readonly address: string | undefined; readonly done: Promise<void> } | undefined;
  /** A client that reads the logs of a run requests the same record once for each step. */
  let lastRead: { readonly bytes: Uint8Array; readonly record: ArchiveRecord } | undefined;
  let firstUsed: ArchiveIdentity | undefined;

  const transaction = <T>(work: Work<T>) =>
    database.transaction().execute(async (db) => {
      if (preamble !== undefined) await sql.raw(preamble).execute(db);
      return work(db);
    });

  async function use<T>(work: Work<T>): Promise<T> {
    const address = await locate?.();
    if (migration === undefined || migration.address !== address)
      migration = { address, done: transaction((db) => migrate(db, engine)) };

    try {
      await migration.done;
      return await transaction(work);
    } catch (error) {
      // The database may have been replaced at the same address.
      migration = undefined;
      throw error;
    }
  }

  /** The check is in the same transaction as the work, because the next connection can lead to another database. */
  const useExpected = <T>(expected: ArchiveIdentity | undefined, work: Work<T>) =>
    use(async (db) => {
      const found = await identityOf(db);
      firstUsed ??= found;
      const mismatch = identityMismatch(expected ?? firstUsed, found);
      if (mismatch !== undefined) throw new Error(mismatch);
      return work(db);
    });

  /** Returns the entries whose term any record has. */
  async function withStoredTerm(
    entries: readonly string[],
    termOf: (entry: string) => Buffer,
    expected: ArchiveIdentity | undefined,
  ): Promise<string[]> {
    const found = new Set<string>();
    for (const terms of chunks(entries.map(termOf))) {
      const rows = await useExpected(expected, (db) =>
        db.selectFrom("kruntimes_terms").select("term").distinct().where("term", "in", terms).execute(),
      );
      for (const { term } of rows) found.add(term.join());
    }

    return entries.filter((entry) => found.has(termOf(entry).join()));
  }

  const archive: Archive = {
    identity: () => use(identityOf),

    claim: ({ uid, ...claimed }) =>
      useExpected(
        { uid, revision: 0 },
        async (db) => void (await db.updateTable("kruntimes_uid").set(claimed).execute()),
      ),

    put: (namespaceUid, record, expected) =>
      useExpected(expected, async (db) => {
        await put(db, namespaceUid, record);
        // This comes last, because all writers wait for the same row.
        await db.updateTable("kruntimes_uid").set({ revision: sql`revision + 1` }).execute();
      }),

    relabel: (run, expected) => useExpected(expected, (db) => relabel(db, run)),

    list: (query) => use((db) => listRuns(db, query, engine)),

    async find(namespaceUid, member) {
      const row = await use((db) =>
        withTerm(db, memberTerm(namespaceUid, member))
          .innerJoin("kruntimes_runs as r", "r.id", "t.run_id")
          .select("r.record")
          .limit(1)
          .executeTakeFirst(),
      );
      if (row === undefined) return undefined;
      if (lastRead === undefined || Buffer.compare(lastRead.bytes, row.record) !== 0) {
        lastRead = { bytes: row.record, record: decode(row.record) };
      }

      const { record } = lastRead;
      const { name, uid } = member;
      if (name === undefined || uid === undefined) return record;
      return membersOf(record).some(({ object: { metadata } }) => metadata.uid === uid && metadata.name === name)
        ? record
        : undefined;
    },

    delete: (namespaceUid, uid) =>
      use(async (db) => {
        const run = db.deleteFrom("kruntimes_runs").where("uid", "=", uid).where("namespace_uid", "=", namespaceUid);
        return (await deleteTerms(db, await run.returning("id").execute())) > 0;
      }),

    expire: (finishedBefore, limit, keptUids, expected) =>
      useExpected(expected, async (db) => {
        const oldest = db
          .selectFrom("kruntimes_runs")
          .select("id")
          .where("finished", "<", finishedBefore)
          .$if(keptUids.length > 0, (select) => select.where("uid", "not in", keptUids))
          .orderBy("finished")
          .limit(limit);
        // PostgreSQL rechecks only the outer condition if a run is archived again during this statement.
        const expired = db
          .deleteFrom("kruntimes_runs")
          .where("id", "in", oldest)
          .where("finished", "<", finishedBefore);
        const deleted = await expired.returning(["id", "namespace", "name", "uid"]).execute();
        await deleteTerms(db, deleted);
        return deleted.map(({ namespace, name, uid }) => ({ namespace, name, uid }));
      }),

    referencedEntries: (namespace, entries, expected) =>
      withStoredTerm(entries, (entry) => entryTerm(namespace, entry), expected),

    async visitExpiring(namespace, { entries, released }, visit, expected) {
      const expiring = await withStoredTerm(entries, (entry) => expiringTerm(namespace, entry), expected);
      for (const terms of chunks([...expiring, ...released].map((entry) => entryTerm(namespace, entry)))) {
        const rows = await useExpected(expected, (db) =>
          db.selectFrom("kruntimes_terms").select("run_id").distinct().where("term", "in", terms).execute(),
        );
        for (const ids of chunks(
          rows.map(({ run_id }) => run_id),
          recordsPerRead,
        )) {
          const stored = await useExpected(expected, (db) =>
            db.selectFrom("kruntimes_runs").select("record").where("id", "in", ids).execute(),
          );
          for (const { record } of stored) visit(decode(record));
        }
      }
    },

    async reindex(cursor, limit, expected) {
      const { ids, next } = await useExpected(expected, (db) => findOutdated(db, cursor, limit));
      for (const id of ids) await useExpected(expected, (db) => addSearchTerms(db, id));
      return { updated: ids.length, ...(next && { next }) };
    },

    namespaceUids: (namespace) =>
      use((db) =>
        db
          .selectFrom("kruntimes_runs")
          .where("namespace", "=", namespace)
          .select(["namespace_uid as uid", sql<number>`count(*)`.as("runs"), db.fn.max("finished").as("lastFinished")])
          .groupBy("namespace_uid")
          .orderBy("lastFinished", "desc")
          .execute(),
      ),

    async reassign(fromUid, toUid) {
      let token: string | undefined;
      do {
        const page = await archive.list({ namespaceUid: fromUid, limit: 100, continue: token });
        for (const { workflowRun } of page.items) {
          await use((db) => update(db, toUid, workflowRun.metadata.uid, (stored) => stored));
        }

        token = page.continue;
      } while (token !== undefined);
    },

    close: () => database.destroy(),
  };
  return archive;
}

const identityOf = (db: Database): Promise<DatabaseIdentity> =>
  db
    .selectFrom("kruntimes_uid")
    .select(["uid", "revision", "owner"])
    .executeTakeFirstOrThrow(() => new Error("the table kruntimes_uid is empty; restore the whole database"));

const decode = (bytes: Uint8Array): ArchiveRecord => JSON.parse(gunzipSync(bytes).toString());

function rowOf(namespaceUid: string, record: ArchiveRecord): Omit<Tables["kruntimes_runs"], "id"> {
  const { metadata, status } = record.workflowRun;
  return {
    uid: metadata.uid,
    name: metadata.name,
    namespace: metadata.namespace ?? "",
    namespace_uid: namespaceUid,
    finished: Math.floor(parseTime(status?.completionTime ?? metadata.creationTimestamp) ?? 0),
    summary: JSON.stringify(summaryOf(record.workflowRun)),
    record: gzipSync(JSON.stringify(record), { level: 3 }),
  };
}

async function put(db: Database, namespaceUid: string, record: ArchiveRecord): Promise<void> {
  const inserted = await db
    .insertInto("kruntimes_runs")
    .values(rowOf(namespaceUid, record))
    .onConflict((conflict) => conflict.column("uid").doNothing())
    .returning("id")
    .executeTakeFirst();
  if (inserted !== undefined) return insertTerms(db, inserted.id, record, termsOf(namespaceUid, record));

  const attemptOf = ({ workflowRun }: ArchiveRecord) => workflowRun.status?.attempt ?? 1;
  return update(db, namespaceUid, record.workflowRun.metadata.uid, (stored) =>
    attemptOf(stored) > attemptOf(record) ? stored : mergeRecords(stored, record),
  );
}

async function relabel(db: Database, run: WorkflowRun): Promise<void> {
  const { uid } = run.metadata;
  const row = await db
    .selectFrom("kruntimes_runs")
    .select(["namespace_uid", "summary"])
    .where("uid", "=", uid)
    .executeTakeFirst();
  if (row === undefined || jsonEqual(descriptionOf(JSON.parse(row.summary)), descriptionOf(run))) return;

  await update(db, row.namespace_uid, uid, ({ workflowRun, ...members }) => ({
    ...members,
    workflowRun: { ...workflowRun, metadata: { ...workflowRun.metadata, ...descriptionOf(run) } },
  }));
}

async function update(
  db: Database,
  namespaceUid: string,
  uid: string,
  change: (stored: ArchiveRecord) => ArchiveRecord,
): Promise<void> {
  const row = db.updateTable("kruntimes_runs").where("uid", "=", uid);
  // This locks the row. SQLite has no SELECT FOR UPDATE.
  const stored = await row.set({ uid }).returning(["id", "record"]).executeTakeFirst();
  if (stored === undefined) throw new Error(`run ${uid} was deleted from the archive during an update; try again`);

  const record = change(decode(stored.record));
  await row.set(rowOf(namespaceUid, record)).execute();
  await deleteTerms(db, [stored]);
  await insertTerms(db, stored.id, record, termsOf(namespaceUid, record));
}

async function addSearchTerms(db: Database, id: number): Promise<void> {
  // This locks the row, so that a concurrent deletion leaves no terms behind.
  const row = await db
    .updateTable("kruntimes_runs")
    .where("id", "=", id)
    .set({ finished: sql`finished` })
    .returning(["namespace_uid", "record"])
    .executeTakeFirst();
  if (row === undefined) return;

  const record = decode(row.record);
  await insertTerms(db, id, record, searchTermsOf(row.namespace_uid, record));
}

async function insertTerms(db: Database, id: number, record: ArchiveRecord, newTerms: Iterable<Buffer>): Promise<void> {
  const created = Math.floor(parseTime(record.workflowRun.metadata.creationTimestamp) ?? 0);
  for (const terms of chunks(newTerms)) {
    await db
      .insertInto("kruntimes_terms")
      .values(terms.map((term) => ({ term, created, run_id: id })))
      .onConflict((conflict) => conflict.doNothing())
      .execute();
  }
}

/** Returns the number of runs. */
async function deleteTerms(db: Database, runs: readonly { id: number }[]): Promise<number> {
  for (const ids of chunks(runs.map(({ id }) => id)))
    await db.deleteFrom("kruntimes_terms").where("run_id", "in", ids).execute();
  return runs.length;
}

/** Both databases limit the number of parameters in a statement. */
function* chunks<T>(items: Iterable<T>, size = 1000): Generator<T[]> {
  const chunk: T[] = [];
  for (const item of items) if (chunk.push(item) === size) yield chunk.splice(0);
  if (chunk.length > 0) yield chunk;
}
