/** The messages of the session protocol, assembled from its features. */
import { type TObject, type TProperties, type TSchema, Type } from "@sinclair/typebox";
import { Closed, Count, exactlyOneOf, Flag, type Infer, Text } from "../schema/contract.ts";
import { Enum } from "../schema/kind.ts";
import { OperationInfo } from "./commands.ts";
import { OperationId, type SessionFeature } from "./feature.ts";
import { sessionFeatures } from "./features.ts";

type Part = keyof SessionFeature;
type Consumers<F, P extends Part> = F extends Record<P, infer Schemas> ? (schemas: Schemas) => void : never;
/**
 * One part of all features as one object. Inferring a parameter turns the union of the parts into their intersection.
 */
type Merged<P extends Part> =
  Consumers<(typeof sessionFeatures)[number], P> extends (schemas: infer All) => void ? All : never;

function merged<P extends Part>(part: P): Merged<P> & Record<never, never> {
  return Object.assign({}, ...sessionFeatures.map((feature: SessionFeature) => feature[part]));
}

type Values<T> = { readonly [K in keyof T]?: T[K] extends TSchema ? Infer<T[K]> : never };

const operations: TProperties = merged("operations");
/** An operation in a session. Exactly one field must be set. */
export type SessionOperation = Values<Merged<"operations">>;
export const SessionOperation = Type.Unsafe<SessionOperation>(
  Type.Partial(Type.Object(operations), {
    description: "An operation in a session.",
    additionalProperties: false,
    ...exactlyOneOf(...Object.keys(operations)),
  }),
);

/** The result of a successful operation. */
export type SessionResult = Values<Merged<"results">>;
export const SessionResult = Type.Unsafe<SessionResult>(
  Type.Partial(Type.Object(merged("results") as TProperties), { description: "The result of the operation." }),
);

const failures = {
  Invalid: "The request is invalid.",
  QueueFull: "Too many commands are already queued. Try again.",
  Finalizing: "The session is ending and accepts no new operations.",
  TimedOut: "The operation exceeded its timeout.",
  Cancelled: "The operation was cancelled.",
  Conflict: "The ID was already used for a different operation.",
  AlreadyDone: "The operation already finished and its events have been discarded. It was not run again.",
  NotFound: "The file or operation does not exist.",
  AlreadyExists: "The file already exists.",
  FileFailed: "A file could not be read or written. The message has the details.",
  Lost: "The program could not be started, or its outcome is unknown.",
};

/** The reason why an operation failed. */
export type SessionFailure = keyof typeof failures;
const SessionFailure = Enum(Object.keys(failures) as SessionFailure[], {
  description: Object.entries(failures)
    .map(([reason, meaning]) => `- \`${reason}\`: ${meaning}`)
    .join("\n"),
});

type Message<K, Fields extends TObject, Common extends TProperties> = { readonly type: K } & Infer<Fields> &
  Infer<TObject<Common>>;
type Messages<T, Common extends TProperties> = {
  readonly [K in keyof T]: T[K] extends TObject ? TSchema & { static: Message<K, T[K], Common> } : never;
};

/** Adds `type` and the common fields to each message. */
function messages<T extends object, Common extends TProperties>(byType: T, common: Common, build = Type.Object) {
  const entries = Object.entries(byType as Record<string, TObject>).map(
    ([type, { properties, required: _, ...options }]) => [
      type,
      build({ type: Type.Literal(type), ...common, ...properties }, options),
    ],
  );
  return Object.fromEntries(entries) as Messages<T, Common>;
}

const message = <T extends TProperties>(description: string, fields: T) => Type.Object(fields, { description });

const id = OperationId("The ID of the operation, which the client chooses.");
const after = Type.Optional(Count("The `seq` of the last event that the client received."));

/** The messages that a client sends, by their `type`. */
export const clientMessages = {
  ...messages(
    {
      send: message(
        "Starts an operation, or resumes it after a reconnect. The ID is an idempotency key, so a resent operation never runs twice.",
        { operation: SessionOperation, after },
      ),
      attach: message("Attaches to an existing operation without resending it.", { after }),
      input: message("The payload is the next chunk of input.", {
        offset: Count("The position of the chunk in the input, in bytes."),
        end: Type.Optional(Flag("Whether this is the last chunk.")),
      }),
      acknowledge: message("Allows the server to discard the events that the client has received.", {
        seq: Count("The last event that the client received."),
      }),
      cancel: message("Stops an operation.", {}),
      ...merged("messages"),
    },
    { id },
    Closed,
  ),
  ...messages({ list: message("The server responds with `operations`.", {}) }, {}, Closed),
};
export type ClientMessage = (typeof clientMessages)[keyof typeof clientMessages]["static"];
export const ClientMessage = Type.Unsafe<ClientMessage>({
  title: "SessionClientMessage",
  anyOf: Object.values(clientMessages),
});

const seq = Count(
  "The events of an operation are numbered from 1. A gap means that unread output of a background command was discarded.",
);

const events = messages(
  {
    started: message("The command has started.", {
      pid: Type.Optional(Count("The process ID.")),
    }),
    output: message("The payload is output of the operation.", {
      stream: Enum(["stdout", "stderr"], { description: "The stream that the output was written to." }),
    }),
    completed: message("The operation has finished.", { result: SessionResult }),
    failed: message("The operation has failed.", { reason: SessionFailure, message: Text("What failed, and why.") }),
    ...merged("events"),
  },
  { id, seq },
);
/** A numbered event of an operation. */
export type SessionEvent = (typeof events)[keyof typeof events]["static"];

/** The messages that the server sends, by their `type`. */
export const serverMessages = {
  ...messages(
    {
      accepted: message("The session has accepted the operation.", {
        background: Type.Optional(Flag("Set in the response to `attach` if the operation runs in the background.")),
      }),
      taken: message("The session has received input, which does not need to be resent.", {
        offset: Count("The number of bytes that the session has received."),
      }),
    },
    { id },
  ),
  ...events,
  ...messages({ operations: message("The response to `list`.", { operations: Type.Array(OperationInfo) }) }, {}),
};
export type ServerMessage = (typeof serverMessages)[keyof typeof serverMessages]["static"];
export const ServerMessage = Type.Unsafe<ServerMessage>({
  title: "SessionServerMessage",
  anyOf: Object.values(serverMessages),
});
