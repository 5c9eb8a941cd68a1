"""Uses E2B's Python SDK as its users do. It fails on the first wrong result."""

import asyncio
import io
import tempfile
import urllib.error
import urllib.request

from e2b import AsyncSandbox, CommandExitException, FilesystemEventType, PtySize, SandboxQuery
from e2b_code_interpreter import Sandbox

SERVER = "exec python3 -u -m http.server -b 127.0.0.1 0"


def fetch(url, headers=None):
    try:
        with urllib.request.urlopen(urllib.request.Request(url, headers=headers or {})) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, None


def check_commands(sandbox):
    assert sandbox.commands.run("echo $GREETING").stdout == "hello\n"
    try:
        sandbox.commands.run("echo wrong >&2; exit 3")
        raise AssertionError("the command did not fail")
    except CommandExitException as error:
        assert (error.exit_code, error.stderr) == (3, "wrong\n")
    sort = sandbox.commands.run("sort", background=True, stdin=True)
    sandbox.commands.stream_input(sort.pid, iter([b"b\n", b"a\n"]))
    sort.close_stdin()
    assert sort.wait().stdout == "a\nb\n"
    terminal = sandbox.pty.create(PtySize(rows=24, cols=80))
    sandbox.pty.send_stdin(terminal.pid, b"exit 0\n")
    assert terminal.wait().exit_code == 0


def check_files(sandbox, directory):
    watcher = sandbox.files.watch_dir(directory, recursive=True)
    sandbox.files.write(f"{directory}/site/index.html", io.BytesIO(b"Hello"), gzip=True)
    created = [event.name for event in watcher.get_new_events() if event.type == FilesystemEventType.CREATE]
    assert created == ["site", "site/index.html"], created
    assert watcher.get_new_events() == []
    watcher.stop()
    assert sandbox.files.read(f"{directory}/site/index.html") == "Hello"


def check_host_names(sandbox):
    assert fetch(sandbox.download_url("site/index.html", use_signature_expiration=600)) == (200, "Hello")
    assert fetch(sandbox.download_url("site/index.html", use_signature_expiration=-1)) == (401, None)
    assert fetch(sandbox.download_url("other").replace("other", "site/index.html")) == (401, None)
    server = sandbox.commands.run(SERVER, background=True, cwd="site")
    port = int(next(iter(server))[0].split(" port ")[1].split()[0])
    assert fetch(f"https://{sandbox.get_host(port)}") == (200, "Hello")


async def check_async(sandbox_id):
    sandbox = await AsyncSandbox.connect(sandbox_id)
    assert (await sandbox.commands.run("cat site/index.html")).stdout == "Hello"


with Sandbox.create(envs={"GREETING": "hello"}, metadata={"a key": "50% & more"}) as sandbox:
    check_commands(sandbox)
    check_files(sandbox, "/home/user")
    with tempfile.TemporaryDirectory() as outside:
        check_files(sandbox, outside)
    check_host_names(sandbox)
    context = sandbox.create_code_context(cwd="site")
    assert sandbox.run_code("open('index.html').read()", context=context).text == "Hello"
    exact = [2**63 + 1, 1.0, "a\u2028b"]
    execution = sandbox.run_code(f"exact = {exact!r}; print(exact[2]); exact", context=context)
    assert (repr(execution.results[0].json), execution.logs.stdout) == (repr(exact), ["a\u2028b\n"])
    assert sandbox.pause()
    [listed] = Sandbox.list(query=SandboxQuery(metadata={"a key": "50% & more"})).next_items()
    assert (listed.sandbox_id, listed.state) == (sandbox.sandbox_id, "paused")
    asyncio.run(check_async(sandbox.sandbox_id))
assert not sandbox.is_running()
print("passed")
