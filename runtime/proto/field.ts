/** The types of the generated tables, which describe `runtime.proto` to the codec and the gRPC layer. */

export type FieldType =
  | "string"
  | "bytes"
  | "bool"
  | "int32"
  | "uint32"
  | "int64"
  | "uint64"
  | "enum"
  | "message"
  | "map";

export interface Field {
  readonly number: number;
  /** The name in camel case: `run_uid` becomes `runUid`. */
  readonly name: string;
  /** `map` is map<string, string>, the only kind of map in the protocol. */
  readonly type: FieldType;
  /** Name of the message or enum. */
  readonly of?: string;
  /** For an enum, the name of value 0. Absent and unknown values are decoded as this value. */
  readonly zero?: string;
  readonly repeated?: true;
  /** The oneof that the field belongs to. Such a field is present exactly when it was set, even to a zero value. */
  readonly oneof?: string;
}

export interface Method {
  readonly path: string;
  readonly request: string;
  readonly response: string;
  readonly responseStream: boolean;
}

export interface Schema {
  readonly messages: Readonly<Record<string, readonly Field[]>>;
  readonly enums: Readonly<Record<string, Readonly<Record<string, number>>>>;
}
