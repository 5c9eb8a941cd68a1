/**
 * The user's settings for the npm registry and the Python package index. Files in the repository are not read, so that
 * one project cannot choose what other projects find in a shared tool cache.
 */
import { join } from "node:path";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { readText } from "../files.ts";
import { basicAuthorization, type NetworkSettings, registryUrl } from "./download.ts";

export interface RegistrySettings extends NetworkSettings {
  readonly url: URL;
}

/**
 * The file in which `actions/setup-node` configures `registry-url`. That registry is for the project's packages, not
 * for tools.
 */
export const projectNpmrc = ({ directories }: BuiltInContext): string => join(directories.temp, ".npmrc");

export function npmSettings(context: BuiltInContext, packageName: string): RegistrySettings {
  const env = context.env();
  const variables = Object.entries(env)
    .filter(([name, value]) => /^npm_config_/i.test(name) && value !== "")
    .map(([name, value]) => {
      const key = name.slice("npm_config_".length);
      return [key.startsWith("//") ? key : key.toLowerCase().replace(/(?<!^)_/g, "-"), value] as const;
    });
  const files = [...inHomes(context, ".npmrc"), new Map(variables).get("userconfig")];
  const fromFiles = files
    .filter((file) => file !== projectNpmrc(context))
    .flatMap((file) => readIni(file))
    .map(([key, value]) => [key, value.replace(/\$\{(\w+)\??\}/g, (_, name: string) => env[name] ?? "")] as const);
  const config = new Map([...fromFiles, ...variables]);
  const address = config.get(`${packageName.split("/")[0]}:registry`) ?? config.get("registry");
  const url = registryUrl(address ?? "https://registry.npmjs.org", "the npm registry");
  return {
    url,
    proxy: config.get("https-proxy") ?? config.get("proxy"),
    noProxy: config.get("noproxy"),
    caFile: config.get("cafile"),
    verifyCertificates: config.get("strict-ssl") !== "false",
    authorization: (target) => npmAuthorization(config, target) ?? ownAuthorization(url, target),
  };
}

/** As in npm, credentials belong to a URL prefix such as `//example.com/npm/`, and the longest prefix wins. */
function npmAuthorization(config: ReadonlyMap<string, string>, { host, pathname }: URL): string | undefined {
  for (let prefix = `//${host}${pathname}`; prefix.length > 2; prefix = prefix.replace(/([^/]+|\/)$/, "")) {
    const [token, auth, user, password] = ["_authToken", "_auth", "username", "_password"].map((key) =>
      config.get(`${prefix}:${key}`),
    );
    if (token) return `Bearer ${token}`;
    if (auth) return `Basic ${auth}`;
    if (user && password)
      return `Basic ${Buffer.from(`${user}:${Buffer.from(password, "base64")}`).toString("base64")}`;
  }

  return undefined;
}

export function pypiSettings(context: BuiltInContext): RegistrySettings {
  const env = context.env();
  const files = [
    "/etc/pip.conf",
    ...inHomes(context, ".pip/pip.conf"),
    ...inHomes(context, ".config/pip/pip.conf"),
    env.PIP_CONFIG_FILE,
  ];
  const config = new Map(
    files.flatMap((file) => readIni(file)).map(([key, value]) => [key.replaceAll("_", "-"), value]),
  );
  const address =
    env.UV_DEFAULT_INDEX?.replace(/^[\w-]+=/, "") || env.UV_INDEX_URL || env.PIP_INDEX_URL || config.get("index-url");
  const url = registryUrl(address ?? "https://pypi.org/simple", "the Python package index");
  return {
    url,
    proxy: env.PIP_PROXY || config.get("proxy"),
    caFile: env.PIP_CERT || config.get("cert"),
    authorization: (target) => ownAuthorization(url, target),
  };
}

/** The credentials in a registry's URL also apply to the files on the same server. */
const ownAuthorization = (registry: URL, target: URL) =>
  target.origin === registry.origin ? basicAuthorization(registry) : undefined;

/** The job's file comes last, so that it overrides the user's file. */
function inHomes(context: BuiltInContext, path: string): string[] {
  return [context.env().RUNNER_USER_HOME || [], context.directories.home].flat().map((home) => join(home, path));
}

function readIni(file: string | undefined): (readonly [string, string])[] {
  const lines = (file && readText(file)) || "";
  const entries = lines.matchAll(/^[ \t]*([^\s#;=[][^\s=]*)[ \t]*=[ \t]*(["']?)(.*?)\2[ \t\r]*$/gm);
  return [...entries].map(([, key = "", , value = ""]) => [key, value]);
}
