/** The messages on the console's WebSockets. The page imports only their types, through protocol.ts. */
import { type TSchema, Type } from "@sinclair/typebox";
import { LogItem } from "#api/gateway/logs.ts";
import type { ApiStatus, KubeObject } from "#api/meta.ts";
import { Closed, Count, Flag, type Infer, Resource, Text } from "#api/schema/contract.ts";
import { Enum } from "#api/schema/kind.ts";
import { watchable } from "./watchable.ts";

const Marker = (description: string) => Type.Literal(true, { description });

export const Selection = Closed(
  {
    resource: Enum(watchable, { description: "The plural name of the kind." }),
    namespace: Type.Optional(Text("If absent, selects all namespaces.")),
    name: Type.Optional(Text("Selects one complete object. Lists contain only the fields that they display.")),
    labelSelector: Type.Optional(Text("A Kubernetes label selector.")),
    fieldSelector: Type.Optional(Text("A Kubernetes field selector.")),
    detail: Type.Optional(Type.Literal("full", { description: "Sends whole objects, also without a `name`." })),
  },
  { description: "The objects that a viewer is watching." },
);
export type Selection = Infer<typeof Selection>;

export const LogTopic = Type.Object(
  {
    namespace: Text("The namespace of the Run."),
    name: Text("The name of the Run."),
    attempt: Type.Optional(Count("Selects the records of one attempt.")),
    ofFunction: Type.Optional(
      Marker(
        "Selects the recent records of all replicas of the Function with this name. Such a log cannot be resumed.",
      ),
    ),
    cursor: Type.Optional(Text("The position from which to resume.")),
  },
  { description: "The log of a Run, starting at its first record." },
);
export type LogTopic = Infer<typeof LogTopic>;

const id = Type.Integer({ description: "The ID of the subscription, which the page chooses." });

/** The messages with which the page starts or stops following a topic, by the field that identifies them. */
export const topicRequests = {
  end: Type.Object({ id, end: Marker("Ends the subscription.") }),
  watch: Type.Object({ id, watch: Selection }),
  log: Type.Object({ id, log: LogTopic }),
};
export const TopicRequest = Type.Union([topicRequests.end, topicRequests.watch, topicRequests.log]);
export type TopicRequest = Infer<typeof TopicRequest>;

export const Changes = Type.Object(
  {
    id,
    set: Type.Optional(Type.Array(Resource<KubeObject>("An object that is new or has changed."))),
    gone: Type.Optional(Type.Array(Text("The `namespace/name` of a deleted object."))),
    synced: Type.Optional(Marker("All existing objects have been sent.")),
    log: Type.Optional(Type.Array(LogItem)),
    end: Type.Optional(
      Marker("No more messages follow, because the log has ended or because of the error in this message."),
    ),
    error: Type.Optional(Resource<ApiStatus>("A Status that explains why the subscription failed.")),
    current: Type.Optional(
      Flag("Sent every few seconds with the ID 0: whether the page receives changes from the cluster."),
    ),
  },
  { description: "A batch of changes." },
);
export type Changes = Infer<typeof Changes>;

/** A message of the Session API on the WebSocket of a terminal. */
export const TerminalFrame = <T extends TSchema>(message: T) =>
  Type.Object({ message, data: Type.Optional(Text("The payload in base64.")) });

/** A frame whose message is left for the session's agent to validate. */
export const RelayedFrame = TerminalFrame(Type.Object({ type: Type.String() }));
export type RelayedFrame = Infer<typeof RelayedFrame>;

export const TerminalNotice = Type.Union([
  Type.Object({ connected: Marker("The server has connected to the session.") }),
  Type.Object({ error: Text("Why the server is about to close the WebSocket for good.") }),
]);
export type TerminalNotice = Infer<typeof TerminalNotice>;
