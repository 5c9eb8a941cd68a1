import { spawn } from "node:child_process";
import { once } from "node:events";
import { inject } from "vitest";
import { platformNamespace, release } from "./platform.ts";

/** Forwards a component's Service to a port on 127.0.0.1 with `kubectl port-forward`. */
export async function forward(
  component: string,
  port: number,
  platform = { release, namespace: platformNamespace },
): Promise<Disposable> {
  const args = [
    "--kubeconfig",
    inject("kubeconfig"),
    "port-forward",
    "-n",
    platform.namespace,
    `service/${platform.release}-${component}`,
    `${port}:443`,
  ];
  const child = spawn(`${inject("programs")}/kubectl`, args, { stdio: ["ignore", "pipe", "inherit"] });
  await Promise.race([once(child.stdout, "data"), once(child, "exit")]);
  return { [Symbol.dispose]: () => void child.kill() };
}
