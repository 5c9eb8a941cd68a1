/** The login state that the tabs of one browser share. */
import { type LoginHandover, loginHandoverName, type OverflowCookies } from "#console/protocol.ts";

/** Stores the parts of a large login that the server cannot set in response headers. */
export async function storeCookies({ cookies }: OverflowCookies): Promise<void> {
  await Promise.all(
    cookies.map(({ name, value, path, maxAgeMs }) =>
      value === ""
        ? cookieStore.delete({ name, path })
        : cookieStore.set({ name, value, path, expires: Date.now() + maxAgeMs, sameSite: "strict" }),
    ),
  );
}

/** Returns the data that single sign-on embedded in this page, if the identity provider redirected to it. */
export function loginHandover(): LoginHandover | undefined {
  const meta = document.querySelector<HTMLMetaElement>(`meta[name=${loginHandoverName}]`);
  return meta === null ? undefined : (JSON.parse(decodeURIComponent(meta.content)) as LoginHandover);
}

/**
 * Only one tab at a time changes the login. A refresh token that two tabs redeem is revoked by the identity provider.
 */
export const withLoginLock = <T>(work: () => Promise<T>): Promise<T> => navigator.locks.request("krt-login", work);

/** A tab posts to it after logging out, because the WebSockets of other tabs would stay open. */
export const logouts = new BroadcastChannel("krt-logout");
