import type { KubeObject } from "#api/meta.ts";
import { adviceFor } from "#api/status/reason-advice.ts";

interface Props {
  readonly of: { readonly phase?: string; readonly reason?: string; readonly message?: string } | undefined;
  /** The object that the commands in the advice name. */
  readonly subject?: KubeObject;
  /** Whether the page itself offers what the advice for the reason would recommend. */
  readonly omitAdvice?: boolean;
}

/** Explains an object's phase and what to do about it. A success needs no explanation. */
export function StatusReason({ of: { phase, reason, message } = {}, subject, omitAdvice }: Props) {
  if (phase === "Succeeded" || phase === "Bound" || (!reason && !message)) return null;

  const isBad = phase === "Failed" || phase === "Timeout" || phase === "Lost";
  const advice = omitAdvice ? undefined : adviceFor(reason, subject, message);
  return (
    <div class={`notice${isBad ? " bad" : ""}`}>
      {reason !== undefined && <strong>{reason}</strong>} {message}
      {advice !== undefined && <div class="dim">{advice}</div>}
    </div>
  );
}
