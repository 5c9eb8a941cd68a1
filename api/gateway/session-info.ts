import { Type } from "@sinclair/typebox";
import { runPhases } from "../runs/phases.ts";
import { Flag, type Infer, Model, Text } from "../schema/contract.ts";
import { Enum, MapOf } from "../schema/kind.ts";

/** The SDKs derive this summary from the session's Run. */
export const SessionInfo = Model("SessionInfo", "The state of a session at one moment.", {
  name: Text("The name of the session, with which you can join it."),
  namespace: Text("The namespace of the session."),
  runtime: Text("The Runtime on which the session runs."),
  labels: MapOf(Type.String(), { description: "The labels of the session." }),
  phase: Enum(runPhases, {
    description: "The phase of the session's Run. The session accepts commands while it is `Ready`.",
  }),
  done: Flag("Whether the session has ended."),
  reason: Type.Optional(Text("A machine-readable reason for the phase.")),
  message: Type.Optional(Text("A human-readable explanation of the phase.")),
  startTime: Type.Optional(Text("The time at which the session started on its Pod.")),
  timeoutSeconds: Type.Optional(
    Type.Number({ description: "The maximum lifetime of the session, counted from its start, if it has one." }),
  ),
  expirationTime: Type.Optional(Text("The time at which the timeout ends the session, if it is running.")),
});
export type SessionInfo = Infer<typeof SessionInfo>;
