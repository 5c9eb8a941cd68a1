import { type Reason, reasons } from "#api/reasons.ts";

interface Props {
  readonly of: { readonly phase?: string; readonly reason?: string; readonly message?: string } | undefined;
}

const isReason = (text: string): text is Reason => Object.hasOwn(reasons, text);

/** Explains an object's phase and what to do about it. A success needs no explanation. */
export function Why({ of: { phase, reason, message } = {} }: Props) {
  if (phase === "Succeeded" || phase === "Bound" || (!reason && !message)) return null;
  const isBad = phase === "Failed" || phase === "Timeout" || phase === "Lost";
  return (
    <div class={`notice${isBad ? " bad" : ""}`}>
      {reason !== undefined && <strong>{reason}</strong>} {message}
      {reason !== undefined && isReason(reason) && <div class="dim">{reasons[reason].advice}</div>}
    </div>
  );
}
