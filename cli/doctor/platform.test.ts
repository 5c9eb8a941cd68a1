import { expect, test } from "vitest";
import { systemRandom } from "#system/adapters.ts";
import { loopbackCertificate } from "#tls/certificate.ts";
import { certificateFindings } from "./platform.ts";

test("a certificate gets a warning in its last 30 days, and is broken if it is expired or invalid", () => {
  const issuedAt = Date.UTC(2026, 0);
  const { cert } = loopbackCertificate(issuedAt, systemRandom);
  const levels = (pem: string, day: number) =>
    certificateFindings("it", Buffer.from(pem), issuedAt + day * 86_400_000).map(({ level }) => level);
  expect([levels(cert, 3619), levels(cert, 3621), levels(cert, 3651), levels("", 0)]).toEqual([
    [],
    ["warning"],
    ["BROKEN"],
    ["BROKEN"],
  ]);
});
