/** An in-toto Statement v1 with SLSA provenance v1. It records the release files, their inputs and their builder. */
import type { Component } from "../build/sbom.ts";

/** The fields of an in-toto ResourceDescriptor that are used here. */
export interface Resource {
  readonly name?: string;
  readonly uri?: string;
  readonly digest: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, unknown>>;
}

export interface Build {
  /** The build outputs. */
  readonly subject: readonly Resource[];
  /** URI of the machine or service that ran the build and vouches for this statement. */
  readonly builder: string;
  readonly commit: string;
  /** Whether files differed from that commit. */
  readonly isModified: boolean;
  /** Packages that the build installed. */
  readonly packages: readonly Component[];
  /** The base images, such as `debian:bookworm-slim@sha256:...` */
  readonly baseImages: readonly string[];
  readonly version: string;
}

export function provenance(build: Build): object {
  const { subject, builder, commit, isModified, packages, baseImages, version } = build;
  const source: Resource = {
    name: "source",
    digest: { gitCommit: commit },
    ...(isModified && { annotations: { uncommittedChanges: true } }),
  };
  return {
    _type: "https://in-toto.io/Statement/v1",
    subject,
    predicateType: "https://slsa.dev/provenance/v1",
    predicate: {
      buildDefinition: {
        buildType: "https://kruntimes.io/build-types/npm-run-release/v1",
        externalParameters: { version },
        resolvedDependencies: [source, ...baseImages.map(imageResource), ...packages.flatMap(packageResource)],
      },
      runDetails: { builder: { id: builder } },
    },
  };
}

function imageResource(reference: string): Resource {
  const [, name, digest] = /^(.+)@sha256:([0-9a-f]{64})$/.exec(reference) ?? [];
  if (name === undefined || digest === undefined)
    throw new Error(`the base image ${reference} is not pinned by digest`);
  return { uri: `docker://${name}`, digest: { sha256: digest } };
}

function packageResource({ purl, hashes = [] }: Component): readonly Resource[] {
  const digest = Object.fromEntries(hashes.map(({ alg, content }) => [alg.toLowerCase().replace("-", ""), content]));
  return purl === undefined || hashes.length === 0 ? [] : [{ uri: purl, digest }];
}
