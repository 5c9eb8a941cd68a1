import type { ApiStatus } from "#api/meta.ts";

/** Explains why something cannot be shown, and what to do. */
export function ErrorMessage({ error }: { readonly error: Pick<ApiStatus, "code" | "message"> }) {
  const advice =
    error.code === 403
      ? "Choose another namespace, or ask your cluster administrator for the permission."
      : "Try again in a moment.";
  return (
    <div class="notice bad" role="alert">
      <strong>{error.message ?? `The request failed with status ${error.code}`}.</strong> {advice}
    </div>
  );
}

export const ArchiveError = ({ error }: { readonly error: string | undefined }) =>
  error === undefined ? null : <p class="notice bad">Could not load archived runs: {error}</p>;
