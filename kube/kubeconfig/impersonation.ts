import { isObject } from "#kube/json.ts";
import { type Fields, text } from "./merge.ts";

/** The characters allowed in a header name (RFC 9110, token), except `%`, which starts an escape. */
const plain = /[!#$&'*+.^_`|~0-9A-Za-z-]/;

/** Returns the headers for a user's `as`, `as-uid`, `as-groups` and `as-user-extra`. */
export function impersonationHeaders(user: Fields): Record<string, string | string[]> {
  const name = text(user.as);
  if (name === undefined) {
    if (["as-uid", "as-groups", "as-user-extra"].some((field) => field in user)) {
      throw new Error(
        "the kubeconfig user sets as-uid, as-groups or as-user-extra without the field as; add that field with the name of the user to impersonate",
      );
    }
    return {};
  }
  const uid = text(user["as-uid"]);
  const groups = texts(user["as-groups"]);
  const extra = isObject(user["as-user-extra"]) ? user["as-user-extra"] : {};
  return {
    "impersonate-user": name,
    ...(uid !== undefined && { "impersonate-uid": uid }),
    ...(groups.length > 0 && { "impersonate-group": groups }),
    ...Object.fromEntries(
      Object.entries(extra).map(([key, values]) => [`impersonate-extra-${escaped(key)}`, texts(values)]),
    ),
  };
}

const texts = (value: unknown): string[] => (Array.isArray(value) ? value.map(String) : []);

/** Matches client-go's `headerKeyEscape`. The API server decodes `%` escapes in these names. */
function escaped(key: string): string {
  return [...Buffer.from(key.toLowerCase())]
    .map((byte) => {
      const character = String.fromCharCode(byte);
      return plain.test(character) ? character : `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
    })
    .join("");
}
