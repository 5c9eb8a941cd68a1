import protobuf, { type Type } from "protobufjs";
import type { JsonObject } from "#apiserver/json.ts";
import { messages } from "./messages.ts";

/** The prefix that Kubernetes puts before a protobuf object. */
const magic = Buffer.from("k8s\0");
const { root } = protobuf.parse(messages);

/** Protobuf is not supported for the object's kind. */
export class UnknownMessageError extends Error {
  override readonly name = "UnknownMessageError";
}

/**
 * Converts an object from the Kubernetes protobuf encoding to the equivalent JSON.
 *
 * @throws UnknownMessageError if protobuf is not supported for the kind, or another error if the bytes are invalid
 */
export function decodeProtobuf(bytes: Buffer): JsonObject {
  if (!bytes.subarray(0, magic.length).equals(magic)) throw new Error("the Kubernetes protobuf prefix is missing");

  const envelope = root.lookupType("Unknown");
  const { typeMeta, raw } = envelope.toObject(envelope.decode(bytes.subarray(magic.length)), { defaults: true });
  const { apiVersion = "", kind = "" } = typeMeta ?? {};
  const type = root.get(kind);
  if (!(type instanceof protobuf.Type)) throw new UnknownMessageError(kind);

  const fields = type.toObject(type.decode(raw), { longs: Number, bytes: String });
  return { apiVersion, kind, ...(toJson(type, fields) as JsonObject) };
}

/** Replaces the messages that Kubernetes writes as a single value in JSON. */
function toJson(type: Type, fields: JsonObject): unknown {
  if (type.name === "Time") return fields.seconds === undefined ? undefined : timestamp(Number(fields.seconds));
  if (type.name === "IntOrString") return fields.type === 1 ? (fields.strVal ?? "") : (fields.intVal ?? 0);

  const entries = Object.entries(fields).map(([name, value]) => {
    const inner = type.fields[name]?.resolvedType;
    if (!(inner instanceof protobuf.Type)) return [name, value];
    return [name, Array.isArray(value) ? value.map((item) => toJson(inner, item)) : toJson(inner, value as JsonObject)];
  });
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

function timestamp(seconds: number): string {
  const text = new Date(seconds * 1000).toISOString();
  if (!/^\d/.test(text)) throw new RangeError("a timestamp is outside the years 0 to 9999");
  return `${text.slice(0, 19)}Z`;
}
