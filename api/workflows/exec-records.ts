/**
 * A command of `krt workflow exec` can change approved files, so its WorkflowRun keeps a record that outlasts the
 * command's Run.
 */
import { isObject } from "#util/json.ts";
import { clip } from "#util/text.ts";
import type { Run } from "../kinds/run.ts";
import { unknownUser } from "../kubernetes/identity.ts";
import { annotations } from "../labels.ts";
import type { KubeObject } from "../meta.ts";

const fields = ["time", "job", "user", "run", "command"] as const;

export type ExecRecord = Readonly<Record<(typeof fields)[number], string>>;

export const maxExecRecords = 50;
const maxCommandLength = 80;
const maxNameLength = 128;

export const execRecordOf = ({ metadata, spec }: Run): ExecRecord => ({
  time: metadata.creationTimestamp ?? "",
  job: clip(metadata.annotations?.[annotations.execJob] ?? "", maxNameLength),
  user: clip(metadata.annotations?.[annotations.submitter] || unknownUser, maxNameLength),
  run: metadata.name,
  command: clip(commandOf(spec).replace(/\s+/g, " "), maxCommandLength),
});

/** Only the agent sees the commands of a session, and a client could report any command. */
const commandOf = ({ mode }: Run["spec"]): string =>
  mode?.session === undefined ? (mode?.task?.args ?? []).join(" ") : "(interactive session)";

const isRecord = (value: unknown): value is ExecRecord =>
  isObject(value) && fields.every((field) => typeof value[field] === "string");

/** Returns the records of a WorkflowRun. A malformed annotation has none. */
export function recordedExecs({ metadata }: KubeObject): ExecRecord[] {
  try {
    const parsed: unknown = JSON.parse(metadata.annotations?.[annotations.execs] ?? "[]");
    return Array.isArray(parsed) ? parsed.filter(isRecord) : [];
  } catch {
    return [];
  }
}

/** Returns the latest records, oldest first. A command that is already recorded keeps its record. */
export function mergeExecs(recorded: readonly ExecRecord[], added: readonly ExecRecord[]): ExecRecord[] {
  const byId = new Map([...added, ...recorded].map((record) => [`${record.time} ${record.run}`, record]));
  return [...byId]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .slice(-maxExecRecords)
    .map(([, record]) => record);
}
