import { readFile } from "node:fs/promises";
import { Socket } from "node:net";
import { CompiledQuery, PostgresDialect } from "kysely";
import pg from "pg";
import type { Archive } from "./port.ts";
import { sqlArchive } from "./sql-archive.ts";

/** The server cancels a slower statement. The client closes a connection that is silent for twice as long. */
const defaultTimeoutMs = 10_000;

/** Opens the archive whose connection string is in a file. The file is read for each operation, so a new password needs no restart. */
export function postgresArchive(urlFile: string, timeoutMs = defaultTimeoutMs): Archive {
  let current: { readonly url: string; readonly pool: pg.Pool } | undefined;
  const readUrl = async () => (await readFile(urlFile, "utf8")).trim();
  async function connect(): Promise<pg.PoolClient> {
    const url = await readUrl();
    if (current?.url !== url) {
      const pool = createPool(url, timeoutMs);
      void current?.pool.end();
      current = { url, pool };
    }
    return current.pool.connect();
  }
  // These are not startup parameters, because PgBouncer rejects them there.
  const limits = `set statement_timeout = ${timeoutMs}; set idle_in_transaction_session_timeout = ${2 * timeoutMs}`;
  const dialect = new PostgresDialect({
    pool: { connect, end: async () => current?.pool.end(), options: {} },
    onCreateConnection: async (connection) => void (await connection.executeQuery(CompiledQuery.raw(limits))),
  });
  return sqlArchive(dialect, "postgres", readUrl);
}

const sslModes = ["disable", "require", "verify-ca", "verify-full"];

function createPool(text: string, timeoutMs: number): pg.Pool {
  const url = URL.parse(text);
  // The message must not contain the string, which has a password.
  if (url === null || !/^postgres(ql)?:$/.test(url.protocol)) {
    throw new Error(
      "the archive's connection string is not a URL; use postgresql://USER:PASSWORD@HOST/DATABASE, and percent-encode the password",
    );
  }
  // Without sslmode, node-postgres would not use TLS at all.
  const sslMode = url.searchParams.get("sslmode") ?? "require";
  if (!sslModes.includes(sslMode))
    throw new Error(`the archive does not support sslmode=${sslMode}; use one of ${sslModes.join(", ")}`);
  url.searchParams.set("sslmode", sslMode);
  url.searchParams.set("uselibpqcompat", "true");
  const types = new pg.TypeOverrides();
  types.setTypeParser(pg.types.builtins.INT8, Number);
  const pool = new pg.Pool({
    connectionString: url.href,
    fallback_application_name: "kruntimes",
    max: 8,
    connectionTimeoutMillis: timeoutMs / 2,
    idleTimeoutMillis: timeoutMs,
    types,
    // The option query_timeout would return the unresponsive connection to the pool.
    stream() {
      const socket = new Socket();
      return socket.setTimeout(2 * timeoutMs, () => socket.destroy(new Error("the database did not respond in time")));
    },
  });
  // A lost connection also fails its query. Without listeners, it would end the process.
  return pool.on("error", () => {}).on("connect", (client) => client.on("error", () => {}));
}
