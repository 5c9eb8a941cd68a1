/** Emits Kubernetes Events. It never throws and never blocks the caller. */
export interface Recorder {
  event(
    about: { apiVersion: string; kind: string; name: string; namespace?: string; uid?: string },
    type: "Normal" | "Warning",
    reason: string,
    message: string,
  ): void;
}
