import { useEffect, useState } from "preact/hooks";
import { maxImagePixels } from "#console/previews.ts";
import { errorMessage } from "#util/error-message.ts";
import { apiRequest, isTemporary } from "../browser/api.ts";
import { after } from "../browser/clock.ts";
import { retryDelay } from "../live/fetched.ts";
import { type ArtifactSource, previewUrl } from "../model/artifact-source.ts";

interface Props {
  readonly source: ArtifactSource;
  readonly alt: string;
}

/** Shows an untrusted image. Only an `img` element keeps an SVG file from running scripts and loading other files. */
export function ArtifactImage({ source, alt }: Props) {
  const url = previewUrl(source);
  return <CheckedImage key={url} url={url} alt={alt} />;
}

function CheckedImage({ url, alt }: { readonly url: string; readonly alt: string }) {
  const [isChecked, setChecked] = useState(false);
  const [problem, setProblem] = useState<{ readonly message: string; readonly isTemporary?: boolean }>();
  const [failures, setFailures] = useState(0);
  const [isReachable, setReachable] = useState(false);
  useEffect(
    () => (problem?.isTemporary ? after(retryDelay(failures), () => setProblem(undefined)) : undefined),
    [problem],
  );
  if (problem !== undefined) return <MissingImage alt={alt} problem={problem.message} />;

  const check = ({ naturalWidth, naturalHeight }: HTMLImageElement) => {
    if (naturalWidth * naturalHeight <= maxImagePixels) setChecked(true);
    else setProblem({ message: `it has more than ${maxImagePixels / 1e6} million pixels; download it instead` });
  };

  // The event does not include the server's message.
  const explain = () =>
    apiRequest("GET", url).then(
      // An outage can have ended between the two requests, so the image gets a second chance.
      () => (isReachable ? setProblem({ message: "the browser could not read it as an image" }) : setReachable(true)),
      (error: unknown) => {
        setFailures(failures + 1);
        setReachable(false);
        setProblem({ message: errorMessage(error), isTemporary: isTemporary(error) });
      },
    );
  return (
    <img
      key={isReachable}
      class={isChecked ? "artifact-image" : "artifact-image unchecked"}
      loading="lazy"
      src={url}
      alt={alt}
      onLoad={({ currentTarget }) => check(currentTarget)}
      onError={explain}
    />
  );
}

export function MissingImage({ alt, problem }: { readonly alt: string; readonly problem: string }) {
  return (
    <span class="dim missing-image">
      Cannot show "{alt}": {problem}
    </span>
  );
}
