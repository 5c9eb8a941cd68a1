import { generateKeyPairSync, sign, X509Certificate } from "node:crypto";
import type { Random } from "#system/ports.ts";
import { tryOrUndefined } from "#util/fallback.ts";
import { bits, boolean, context, integer, octets, oid, sequence, set, utcTime, utf8 } from "./der.ts";

/** A certificate and its private key, in PEM format. */
export interface Certificate {
  readonly cert: string;
  readonly key: string;
}

const day = 24 * 60 * 60 * 1000;
/** Only the kubeconfig of the local cluster trusts the certificate, which is renewed long before it expires. */
const validityMs = 3650 * day;
const renewBeforeMs = 365 * day;
/** The clock of a virtual machine may be slow. */
const backdateMs = day;

/**
 * Creates a self-signed certificate for the loopback address. It is needed because kubectl sends its token only over
 * TLS.
 *
 * @param now milliseconds since the epoch
 */
export function loopbackCertificate(now: number, random: Random, subject = "kruntimes local cluster"): Certificate {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const algorithm = sequence(oid("1.2.840.10045.4.3.2")); // ECDSA with SHA-256
  const name = sequence(set(sequence(oid("2.5.4.3"), utf8(subject))));
  const content = sequence(
    context(0, integer(Buffer.from([2]))), // version 3
    integer(serialNumber(random)),
    algorithm,
    name,
    sequence(utcTime(now - backdateMs), utcTime(now + validityMs)),
    name,
    publicKey.export({ type: "spki", format: "der" }),
    context(3, extensions()),
  );
  const signature = sign("sha256", content, privateKey);
  const der = sequence(content, algorithm, bits(signature));
  const lines = der.toString("base64").match(/.{1,64}/g) ?? [];
  return {
    cert: `-----BEGIN CERTIFICATE-----\n${lines.join("\n")}\n-----END CERTIFICATE-----\n`,
    key: String(privateKey.export({ type: "pkcs8", format: "pem" })),
  };
}

/** Whether a certificate is valid for more than another year. */
export function isFresh({ cert }: Pick<Certificate, "cert">, now: number): boolean {
  return tryOrUndefined(() => new X509Certificate(cert).validToDate.getTime() - now > renewBeforeMs) ?? false;
}

/** A random, positive 16-byte integer. */
function serialNumber(random: Random): Buffer {
  const bytes = Buffer.from(random.uuid().replaceAll("-", ""), "hex");
  bytes[0] = ((bytes[0] ?? 0) & 0x3f) | 0x40;
  return bytes;
}

function extensions(): Buffer {
  const extension = (id: string, critical: boolean, value: Buffer) =>
    sequence(oid(id), ...(critical ? [boolean(true)] : []), octets(value));
  const loopback = context(7, Buffer.from([127, 0, 0, 1]), false);
  const localhost = context(2, Buffer.from("localhost"), false);
  return sequence(
    extension("2.5.29.19", true, sequence(boolean(true))), // basicConstraints: a CA, so that it can sign itself
    extension("2.5.29.15", true, bits(Buffer.from([0b1000_0100]), 2)), // digitalSignature, keyCertSign
    extension("2.5.29.37", false, sequence(oid("1.3.6.1.5.5.7.3.1"))), // serverAuth
    extension("2.5.29.17", false, sequence(loopback, localhost)),
  );
}
