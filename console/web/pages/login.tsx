import { useEffect, useState } from "preact/hooks";
import { errorMessage } from "#api/error-message.ts";
import type { Logins } from "#console/protocol.ts";
import { ask } from "../browser/api.ts";
import { useTitle } from "../browser/page.ts";
import { logIn, logoutMessage } from "../live/session.ts";

/** The login form. After logging in, the user stays on the page that they requested. */
export function Login() {
  const [token, setToken] = useState("");
  const [error, setError] = useState<string>();
  const [{ singleSignOn }, setLogins] = useState<Logins>({ singleSignOn: false });
  useTitle("Log in");
  useEffect(() => {
    // Without an answer a token still does.
    ask<Logins>("GET", "/api/logins").then(setLogins, () => {});
  }, []);
  const submit = async (event: Event) => {
    event.preventDefault();
    try {
      await logIn(token);
    } catch (failure) {
      setError(errorMessage(failure));
    }
  };
  return (
    <main class="login">
      <h1>kruntimes</h1>
      {logoutMessage.value !== undefined && (
        <p class="notice" role="status">
          {logoutMessage.value}
        </p>
      )}
      {singleSignOn && (
        <p>
          {/* The server leads on, so the page's own router must leave it alone. */}
          <a
            class="button primary"
            href={`/login?${new URLSearchParams({ to: location.pathname + location.search })}`}
            target="_top"
          >
            Log in with single sign-on
          </a>
        </p>
      )}
      <form class="fields" onSubmit={submit}>
        <label>
          Token
          <input
            type="password"
            autocomplete="off"
            required
            value={token}
            onInput={({ currentTarget }) => setToken(currentTarget.value)}
          />
        </label>
        {error !== undefined && (
          <p class="notice bad" role="alert">
            {error}
          </p>
        )}
        <button type="submit" class="primary">
          Log in
        </button>
      </form>
      <p>
        The console uses the permissions of your token. To create a token for a ServiceAccount, run
        <code class="block">kubectl create token NAME --namespace NAMESPACE</code>
      </p>
    </main>
  );
}
