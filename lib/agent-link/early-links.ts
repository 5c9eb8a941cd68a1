import type { Duplex } from "node:stream";
import { jsonEqual } from "#api/json.ts";
import type { Run } from "#api/kinds/run.ts";
import type { AgentLink, AgentPod } from "./port.ts";

const maxPods = 1000;

/** One connection to the agent of a session. Disposing of it closes a prepared connection that was not used. */
export interface EarlyLink extends Disposable {
  /** Starts to connect, if the Run has a Pod that an earlier session used. */
  prepare(run: Run): void;
  connect(pod: AgentPod): Promise<Duplex>;
}

/**
 * Connects to an agent while the session is still opening. A Run has no endpoint until it is Ready, so this class remembers the
 * endpoint of each Pod.
 */
export class EarlyLinks {
  readonly #link: AgentLink;
  /** The recently used Pods by UID, oldest first. */
  readonly #pods = new Map<string, AgentPod>();

  constructor(link: AgentLink) {
    this.#link = link;
  }

  open(): EarlyLink {
    let early: { readonly pod: AgentPod; readonly connection: Promise<Duplex | undefined> } | undefined;
    return {
      prepare: ({ status }) => {
        const pod = this.#pods.get(status?.assignedPodUID ?? "");
        if (pod === undefined || early !== undefined) return;
        const connection = this.#link(pod).then(
          (socket) => socket.on("error", () => socket.destroy()),
          () => undefined, // `connect` tries again
        );
        early = { pod, connection };
      },
      connect: async (pod) => {
        this.#remember(pod);
        // After a restart, the agent has another endpoint.
        if (early === undefined || !jsonEqual(early.pod, pod)) return this.#link(pod);
        const socket = await early.connection;
        early = undefined;
        return socket === undefined || socket.destroyed ? this.#link(pod) : socket;
      },
      [Symbol.dispose]: () => void early?.connection.then((socket) => socket?.destroy()),
    };
  }

  #remember(pod: AgentPod): void {
    this.#pods.delete(pod.uid);
    this.#pods.set(pod.uid, pod);
    if (this.#pods.size > maxPods) this.#pods.delete(this.#pods.keys().next().value ?? "");
  }
}
