/** The objects that the guides assume to exist. */
import { save } from "../blocks.ts";

export const apply = (object: object): string =>
  `${save("object.json", JSON.stringify(object))}kubectl apply -f object.json\n`;

export const workflowRun = (name: string, jobs: object) => ({
  apiVersion: "kruntimes.io/v1alpha1",
  kind: "WorkflowRun",
  metadata: { name },
  spec: { jobs },
});

export const bashRuntime = {
  apiVersion: "kruntimes.io/v1alpha1",
  kind: "Runtime",
  metadata: { name: "bash" },
  spec: { template: { spec: { containers: [{ name: "runtime", image: "debian" }] } } },
};

export const job = (...steps: readonly object[]) => ({ "runs-on": "bash", steps });

export function expression(text: string): string {
  return `\${{ ${text} }}`;
}
