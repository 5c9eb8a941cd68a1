import { connect, type Socket } from "node:net";
import { onTestFinished } from "vitest";

/** Sends the start of a request on a new connection. Resolves with the first line of the response, or "closed". */
export function begin(
  port: number,
  text: string,
): { readonly firstResponse: Promise<string>; readonly socket: Socket } {
  const socket = connect(port, "127.0.0.1", () => socket.write(text));
  onTestFinished(() => void socket.destroy());
  const firstResponse = new Promise<string>((resolve) => {
    socket.once("data", (data) => resolve(data.toString()));
    socket.on("error", () => {}); // the socket also closes
    socket.once("close", () => resolve("closed"));
  });
  return { firstResponse, socket };
}
