import { type Reason, reasons } from "#api/reasons.ts";

interface Props {
  readonly of: { readonly phase?: string; readonly reason?: string; readonly message?: string } | undefined;
  /** Whether the page itself offers what the advice for the reason would recommend. */
  readonly omitAdvice?: boolean;
}

const isReason = (text: string): text is Reason => Object.hasOwn(reasons, text);

/** Explains an object's phase and what to do about it. A success needs no explanation. */
export function Why({ of: { phase, reason, message } = {}, omitAdvice }: Props) {
  if (phase === "Succeeded" || phase === "Bound" || (!reason && !message)) return null;
  const isBad = phase === "Failed" || phase === "Timeout" || phase === "Lost";
  return (
    <div class={`notice${isBad ? " bad" : ""}`}>
      {reason !== undefined && <strong>{reason}</strong>} {message}
      {!omitAdvice && reason !== undefined && isReason(reason) && <div class="dim">{reasons[reason].advice}</div>}
    </div>
  );
}
