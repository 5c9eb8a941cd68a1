/** Shows how much of a capacity is in use. */
export function Meter({ value, of }: { readonly value: number; readonly of: number }) {
  return (
    <span class="meter">
      <meter min={0} max={Math.max(of, 1)} value={value} aria-hidden="true" /> {value} of {of}
    </span>
  );
}
