/**
 * The first message in each direction on a connection to a port. api/sessions/port-protocol.ts describes the protocol.
 */
import { Type } from "@sinclair/typebox";
import { Closed, Count, Flag, type Infer, Text } from "../schema/contract.ts";
import { maxPort } from "./port-protocol.ts";

export const PortRequest = Closed({
  port: Type.Integer({ description: "A TCP port on the loopback interface of the Pod.", minimum: 1, maximum: maxPort }),
  dryRun: Type.Optional(Flag("Checks that the port is allowed, without connecting to it.")),
});
export type PortRequest = Infer<typeof PortRequest>;

export const PortResponse = Type.Union([
  Type.Object({ type: Type.Literal("connected") }),
  Type.Object({
    type: Type.Literal("failed"),
    code: Count("The HTTP status code that corresponds to the failure."),
    reason: Text("A machine-readable reason."),
    message: Text("What failed, and what to do next."),
  }),
]);
export type PortResponse = Infer<typeof PortResponse>;
