/** Emits Kubernetes Events. It never throws and never blocks the caller. */
export interface Recorder {
  event(
    involvedObject: { apiVersion: string; kind: string; name: string; namespace?: string; uid?: string },
    type: "Normal" | "Warning",
    reason: string,
    message: string,
  ): void;
}
