/** An adapter that opens a port before the code of its server has been loaded. It must import nothing large. */
import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";

/** Makes a server listen on the port, and passes it the connections that have been waiting. */
export type EarlyPort = (server: Server) => Promise<void>;

/** Only the kubelet is expected to connect this early. */
const maxWaiting = 16;

export async function openEarly(port: number): Promise<EarlyPort> {
  const waiting: Socket[] = [];
  const early = createServer({ pauseOnConnect: true }, (socket) => waiting.push(socket));
  early.maxConnections = maxWaiting;
  await once(early.listen(port), "listening");
  return async (server) => {
    await once(server.listen(early), "listening");
    for (const socket of waiting.splice(0)) {
      server.emit("connection", socket);
      socket.resume();
    }
  };
}
