"""Runs Python code for one context of a session. ../protocol.ts describes the messages.

loader.py defines `requests` and `marker`, and removes the working directory from `sys.path`, so that a file such as
`json.py` cannot replace a module that this program needs.
"""

import ast
import base64
import builtins
import contextlib
import functools
import gc
import importlib.util
import inspect
import io
import json
import linecache
import math
import numbers
import os
import select
import signal
import site
import socket
import stat
import struct
import sys
import textwrap
import threading
import traceback
import types
import warnings

requests: io.BufferedReader = globals()["requests"]
marker: str = globals()["marker"]

FRAME_BYTES = 4000
PART_CHARACTERS = 16 * 1024
MAX_ERROR_CHARACTERS = 8 * 1024
# Programs for E2B expect two more kinds of results: JSON for a dictionary or list, and each saved image.
IS_E2B = os.environ.get("E2B_SANDBOX") == "true"
MAX_TABLE_ROWS = 1000
MAX_TABLE_BYTES = 256 * 1024
TABLE = "application/vnd.kruntimes.table"
PID = os.getpid()
OWN_FILE = sys._getframe().f_code.co_filename


class Interrupts:
    """Turns SIGINT into KeyboardInterrupt, but only while the user's code runs."""

    def __init__(self):
        self.is_allowed = False
        self.is_pending = False

    def handle(self, *_):
        self.is_pending = not self.is_allowed
        if self.is_allowed:
            raise KeyboardInterrupt

    @contextlib.contextmanager
    def allowed(self, is_allowed):
        if threading.current_thread() is not threading.main_thread():
            yield
            return
        before = self.is_allowed
        try:
            self.set(is_allowed)
            yield
        finally:
            self.set(before)

    def set(self, is_allowed):
        self.is_allowed = is_allowed
        if is_allowed and self.is_pending:
            self.handle()


interrupts = Interrupts()
sending = threading.RLock()
# The user's code may close or redirect the original descriptors.
stdout, stderr = os.dup(1), os.dup(2)


def send(message, descriptor=stdout):
    text = json.dumps(message, separators=(",", ":"))
    for start in range(0, len(text), FRAME_BYTES):
        flag = "+" if start + FRAME_BYTES < len(text) else "."
        frame = f"\x1e{marker}{flag}{text[start : start + FRAME_BYTES]}\n".encode()
        while True:
            try:
                os.write(descriptor, frame)
                break
            except BlockingIOError:  # a subprocess has made the shared pipe non-blocking
                select.select([], [descriptor], [])


def flush():
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(Exception):
            stream.flush()


def flush_files():
    """Skips pipes and sockets, which could block."""
    # Unlike isinstance with the abstract class, this check is fast and runs no code of a proxy object.
    base = io.IOBase.__bases__[0]
    for file in [each for each in gc.get_objects() if issubclass(type(each), base)]:
        with contextlib.suppress(Exception):
            if file.writable() and stat.S_ISREG(os.fstat(file.fileno()).st_mode):
                file.flush()


def send_result(formats, is_last_value=False):
    """Sends a value that is given as a dictionary from media types to representations."""
    texts = {name: text_of(value) for name, value in formats.items() if name != TABLE}
    table = {"table": formats[TABLE]} if TABLE in formats else {}
    end = {"type": "result", "isLastValue": is_last_value, **table}
    with interrupts.allowed(False):
        flush()
        (send_parts if os.getpid() == PID else fork_relay.submit)(texts, end)


def send_parts(texts, end):
    with sending:
        for name, text in texts.items():
            for start in range(0, len(text) or 1, PART_CHARACTERS):
                send({"type": "part", "format": name, "text": text[start : start + PART_CHARACTERS]})
        send(end)


class ForkRelay:
    """Passes the results of forked processes through the interpreter, each on a separate connection.

    A lock between the processes would not be enough, because a pool can kill a worker in the middle of a result.
    """

    def __init__(self):
        self.receiver, self.sender = socket.socketpair()
        self.started = threading.Lock()
        os.register_at_fork(after_in_parent=self.start, after_in_child=self.receiver.close)

    def start(self):
        if os.getpid() == PID and self.started.acquire(blocking=False):
            threading.Thread(target=self.forward, daemon=True).start()

    def submit(self, *result):
        """Returns when the result has been sent, so that it stays in order with the process's output."""
        near, far = socket.socketpair()
        with near, far:
            near.setblocking(True)  # the code may have set a default timeout
            self.sender.sendmsg([b"."], [(socket.SOL_SOCKET, socket.SCM_RIGHTS, struct.pack("i", far.fileno()))])
            far.close()
            near.sendall(json.dumps(result).encode() + b"\n")
            near.recv(1)

    def forward(self):
        while True:
            for _, _, descriptor in self.receiver.recvmsg(1, socket.CMSG_LEN(4))[1]:
                connection = socket.socket(fileno=struct.unpack("i", descriptor)[0])
                connection.setblocking(True)
                # These errors mean that the process was killed.
                with contextlib.suppress(OSError, ValueError), connection, connection.makefile("rb") as lines:
                    send_parts(*json.loads(lines.readline()))
                    connection.sendall(b".")


fork_relay = ForkRelay()


def text_of(value):
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    return value if isinstance(value, str) else encode_json(value, default=list_or_text)


def list_or_text(value):
    """Converts a value that JSON lacks. The text of a NumPy array would be rounded and abbreviated."""
    if isinstance(value, (set, frozenset)):
        return list(value)
    plain = value.tolist() if hasattr(value, "tolist") else value
    return str(value) if type(plain) is type(value) else plain


def encode_json(value, **options):
    def check_keys(pairs):
        if len(dict(pairs)) < len(pairs):
            raise ValueError(
                "a dictionary has keys that are equal in JSON, such as 1 and '1'; use only strings as keys"
            )

    text = json.dumps(value, **options)
    json.loads(text, object_pairs_hook=check_keys)
    return text


def table_of(value):
    """Returns `{TABLE: first rows}` for a pandas DataFrame or Series, and `{}` for any other value."""
    pandas = sys.modules.get("pandas")
    if pandas is None or not isinstance(value, (getattr(pandas, "DataFrame", ()), getattr(pandas, "Series", ()))):
        return {}
    frame = value.to_frame() if value.ndim == 1 else value
    columns = [str(name) for name in frame.columns]

    def values(data):
        text = data.to_json(orient="values", date_format="iso", double_precision=15, default_handler=str)
        return json.loads(text)

    def scalars(cells, originals):
        return [scalar_of(cell, original) for cell, original in zip(cells, originals)]

    count = min(len(frame), MAX_TABLE_ROWS, MAX_TABLE_BYTES // (2 * len(columns) or 1))
    try:
        head = frame.head(count)
        rows = [scalars(row, originals) for row, originals in zip(values(head), head.astype(object).values)]
        labels = pandas.Series(head.index.to_flat_index())
        index = scalars(values(labels), labels)
    except (ValueError, OverflowError, TypeError) as error:
        print(f"could not convert the DataFrame to a table: {error}", file=sys.stderr)
        return {}
    while True:
        table = {"columns": columns, "index": index[:count], "rows": rows[:count], "totalRows": len(frame)}
        if len(json.dumps(table)) <= MAX_TABLE_BYTES:
            return {TABLE: table}
        if count == 0:
            return {}
        count //= 2


def scalar_of(cell, original):
    """Replaces the numbers and times that pandas has rounded. A number that JSON would change becomes a string."""
    if isinstance(cell, (list, dict)):
        try:
            return text_of(original)
        except (TypeError, ValueError):
            return str(original)
    if cell is not None and (getattr(original, "microsecond", 0) % 1000 or getattr(original, "nanosecond", 0)):
        return original.isoformat()
    if isinstance(cell, bool) or not isinstance(original, numbers.Number) or original != original:
        return cell
    if isinstance(original, numbers.Integral):
        return int(original) if abs(int(original)) < 2**53 else str(original)
    return float(original) if isinstance(original, numbers.Real) and math.isfinite(original) else str(original)


def traceback_of(error):
    """Formats an error as Python does, without the frames that lead to the user's code."""
    frames = error.__traceback__
    while frames is not None and not is_users_file(frames.tb_frame.f_code.co_filename):
        frames = frames.tb_next
    report = traceback.TracebackException(type(error), error, frames)
    report.stack[:] = [frame for frame in report.stack if frame.filename != OWN_FILE]
    return "".join(report.format())


def is_users_file(name):
    return name.startswith(("<cell-", "<ipython-input-"))


def shorten(text):
    half = MAX_ERROR_CHARACTERS // 2
    return text if len(text) <= 2 * half else f"{text[:half]}\n...\n{text[-half:]}"


def describe(error):
    try:
        message = str(error)
    except Exception:
        message = "(the error could not be converted to a string)"
    return {"name": type(error).__name__[:256], "message": shorten(message), "traceback": shorten(traceback_of(error))}


class EventLoop:
    """Runs code that has a top-level `await`. The loop is reused, because clients and tasks are bound to it."""

    loop = None

    def __call__(self, coroutine):
        import asyncio

        if self.loop is None or self.loop.is_closed():
            self.loop = asyncio.new_event_loop()
        asyncio.set_event_loop(self.loop)
        task = self.loop.create_task(coroutine)
        try:
            return self.loop.run_until_complete(task)
        except KeyboardInterrupt:
            # Otherwise the interrupted code would continue at the next top-level `await`.
            if task.cancel():
                self.loop.run_until_complete(asyncio.gather(task, return_exceptions=True))
            raise

    def run_until_readable(self, descriptor):
        """Lets tasks and servers continue between two calls."""
        if self.loop is None or self.loop.is_closed():
            self.loop = loop_with_tasks()
        loop = self.loop
        while loop is not None and not loop.is_running() and not select.select([descriptor], [], [], 0)[0]:
            loop.add_reader(descriptor, loop.stop)
            try:
                loop.run_forever()
            except (SystemExit, KeyboardInterrupt) as error:  # asyncio lets these escape from a task
                sys.stderr.write(traceback_of(error))
            finally:
                loop.remove_reader(descriptor)
        select.select([descriptor], [], [])


def loop_with_tasks():
    """Returns the loop on which code without a top-level `await` has created tasks, if any."""
    asyncio = sys.modules.get("asyncio")
    if asyncio is None:
        return None

    with contextlib.suppress(AttributeError, RuntimeError), warnings.catch_warnings():
        warnings.simplefilter("ignore")
        loop = asyncio.get_event_loop()
        if not loop.is_running() and not loop.is_closed() and asyncio.all_tasks(loop):
            return loop
    return None


event_loop = EventLoop()


class AfterImport:
    """Calls a function with a module when the code imports it. Importing it in advance would slow down every start."""

    def __init__(self, name, adjust):
        self.name = name
        self.adjust = adjust
        self.is_searching = False

    def find_spec(self, name, *_):
        if name != self.name or self.is_searching:
            return None
        self.is_searching = True
        try:
            spec = importlib.util.find_spec(name)
        finally:
            self.is_searching = False
        if spec is not None and spec.loader is not None:
            execute = spec.loader.exec_module

            def execute_and_adjust(module):
                execute(module)
                if module.__name__ == name:
                    self.adjust(module)

            setattr(spec.loader, "exec_module", execute_and_adjust)
        return spec


def show_images(backend):
    """Selects Matplotlib's backend. MPLBACKEND would also affect subprocesses, which may lack the backend."""

    def select_backend(matplotlib):
        if not os.environ.get("MPLBACKEND"):
            matplotlib.rcParams["backend"] = backend

    sys.meta_path.insert(0, AfterImport("matplotlib", select_backend))
    if IS_E2B:
        sys.meta_path.insert(0, AfterImport("PIL.Image", show_saved_images))


def show_saved_images(pillow):
    save = pillow.Image.save

    @functools.wraps(save)
    def save_and_show(image, fp, *args, **kwargs):
        save(image, fp, *args, **kwargs)
        if isinstance(fp, str):
            display(image)

    pillow.Image.save = save_and_show


def json_of(value):
    """Returns a dictionary or list as JSON for E2B's SDKs, and `{}` for any other value."""
    if IS_E2B and isinstance(value, (dict, list)):
        with contextlib.suppress(TypeError, ValueError, RecursionError):
            return {"application/json": encode_json(value, allow_nan=False)}
    return {}


def ipython_runner():
    """Returns a function that runs code in IPython, and returns the error that the code raised."""
    from IPython.core.displayhook import DisplayHook
    from IPython.core.displaypub import DisplayPublisher
    from IPython.core.formatters import DisplayFormatter
    from IPython.core.interactiveshell import InteractiveShell
    from traitlets.config import Config

    reported = []

    class Formatter(DisplayFormatter):
        def format(self, value, *args, **kwargs):
            formats, metadata = super().format(value, *args, **kwargs)
            return {**json_of(value), **formats, **table_of(value)}, metadata

    class LastValue(DisplayHook):
        def write_output_prompt(self):
            pass

        def write_format_data(self, formats, *_):
            send_result(formats, is_last_value=True)

    class Publisher(DisplayPublisher):
        def publish(self, data, *_, **__):
            send_result(data)

        def clear_output(self, wait=False):
            pass

    class Shell(InteractiveShell):
        # The default uses a terminal, which merges the streams and ends lines with CR LF.
        system = InteractiveShell.system_raw

        def init_display_formatter(self):
            self.display_formatter = Formatter(parent=self)
            self.configurables.append(self.display_formatter)

        def showtraceback(self, exc_tuple=None, *_, **__):
            reported.append((exc_tuple or sys.exc_info())[1])

        def showsyntaxerror(self, *_, **__):
            self.showtraceback()

        showindentationerror = showsyntaxerror

        def enable_gui(self, gui=None):
            pass

        def ask_exit(self):
            raise SystemExit

    config = Config({"HistoryManager": {"enabled": False}})
    options = {"displayhook_class": LastValue, "display_pub_class": Publisher, "display_page": True}
    shell = Shell.instance(config=config, colors="nocolor", **options)
    shell.loop_runner = event_loop
    show_images("module://matplotlib_inline.backend_inline")

    def run(source, _count):
        reported.clear()
        result = shell.run_cell(source, store_history=True)
        # IPython 9 would keep all output for as long as the context exists.
        getattr(shell.history_manager, "outputs", {}).clear()
        error = result.error_in_exec if result.error_before_exec is None else result.error_before_exec
        # IPython also reports errors that do not stop the code, such as a failure to draw a figure.
        for other in reported:
            if other is not None and other is not error and not isinstance(error, KeyboardInterrupt):
                sys.stderr.write(traceback_of(other))
        return error

    return run


REPRESENTATIONS = {
    "_repr_html_": "text/html",
    "_repr_markdown_": "text/markdown",
    "_repr_latex_": "text/latex",
    "_repr_svg_": "image/svg+xml",
    "_repr_png_": "image/png",
    "_repr_jpeg_": "image/jpeg",
    "_repr_json_": "application/json",
}


def formats_of(value):
    formats = {"text/plain": repr(value), **json_of(value), **table_of(value)}
    for method, name in REPRESENTATIONS.items():
        data = getattr(value, method)() if hasattr(type(value), method) else None
        if data is not None:
            formats[name] = data[0] if isinstance(data, tuple) else data
    if isinstance(value, getattr(sys.modules.get("matplotlib.figure"), "Figure", ())):
        image = io.BytesIO()
        value.savefig(image, format="png", bbox_inches="tight")
        formats["image/png"] = image.getvalue()
    return formats


def display(*values):
    for value in values:
        send_result(formats_of(value))


def show_figures(*_, **__):
    pyplot = sys.modules.get("matplotlib.pyplot")
    if pyplot is not None:
        try:
            display(*map(pyplot.figure, pyplot.get_fignums()))
        finally:
            pyplot.close("all")


class PlainBackend(types.ModuleType):
    """Matplotlib's Agg backend, with a `show` that sends the figures as results."""

    def __getattr__(self, name):
        if name.startswith("__"):
            raise AttributeError(name)
        from matplotlib.backends import backend_agg

        vars(self).update({**vars(backend_agg), "show": show_figures})
        return super().__getattribute__(name)


def plain_runner():
    """Returns a function that runs code without IPython."""
    main = sys.modules["__main__"] = types.ModuleType("__main__")
    setattr(builtins, "display", display)
    backend = sys.modules["kruntimes_backend"] = PlainBackend("kruntimes_backend")
    show_images(f"module://{backend.__name__}")

    def is_async(code):
        return code.co_flags & inspect.CO_COROUTINE

    async def evaluate_in_loop(codes):
        return [await eval(code, vars(main)) if is_async(code) else eval(code, vars(main)) for code in codes]

    def evaluate(name, trees):
        """An `await` in any tree gives all of them a running loop, which `asyncio.create_task` needs."""
        flags = getattr(ast, "PyCF_ALLOW_TOP_LEVEL_AWAIT", 0)
        codes = [compile(tree, name, mode, flags) for mode, tree in trees.items() if tree is not None]
        if any(map(is_async, codes)):
            return event_loop(evaluate_in_loop(codes))[-1]
        return [eval(code, vars(main)) for code in codes][-1]

    def run(source, count):
        name = f"<cell-{count}>"
        linecache.cache[name] = (len(source), None, source.splitlines(True), name)
        tree = ast.parse(source, name)
        last = None
        if tree.body and isinstance(tree.body[-1], ast.Expr) and not source.rstrip().endswith(";"):
            last = ast.Expression(tree.body[-1].value)
            tree.body.pop()

        try:
            value = evaluate(name, {"exec": tree, "eval": last})
            if value is not None:
                setattr(main, "_", value)
                send_result(formats_of(value), is_last_value=True)
        finally:
            show_figures()

    return run


@contextlib.contextmanager
def environment(variables):
    before = {name: os.environ.get(name) for name in variables}
    try:
        os.environ.update(variables)
        yield
    finally:
        for name, value in before.items():
            if value is None:
                os.environ.pop(name, None)
            else:
                os.environ[name] = value


def without_indentation(source):
    """Code often comes from an indented string literal. Other code must stay as it is, including its blank lines."""
    return textwrap.dedent(source) if source.lstrip("\r\n")[:1] in (" ", "\t") else source


def find_new_modules():
    """The code may import a module that was written or installed since the last call."""
    importlib.invalidate_caches()
    # Python skips this directory if it does not exist at startup, and the first `pip install` creates it.
    user_site = site.ENABLE_USER_SITE and site.USER_SITE
    if user_site and user_site not in sys.path and os.path.isdir(user_site):
        system = [sys.path.index(path) for path in site.getsitepackages() if path in sys.path]
        sys.path.insert(min(system, default=len(sys.path)), user_site)
        site.addsitedir(user_site)


def read_requests():
    """Bypasses the buffer of `requests`, because the event loop would not notice a request that waits there."""
    unread = b""
    while True:
        event_loop.run_until_readable(requests.fileno())
        data = os.read(requests.fileno(), 65536)
        if not data:
            return
        *lines, unread = (unread + data).split(b"\n")
        yield from map(json.loads, lines)


def serve():
    signal.signal(signal.SIGINT, interrupts.handle)
    os.set_inheritable(requests.fileno(), False)
    # Whole lines are streamed at once, even if the image sets PYTHONUNBUFFERED.
    sys.stdout = open(1, "w", 1, "utf-8", "backslashreplace", closefd=False)
    sys.stderr = open(2, "w", 1, "utf-8", "backslashreplace", closefd=False)
    sys.argv = [""]
    run = plain_runner() if importlib.util.find_spec("IPython") is None else ipython_runner()
    sys.path.insert(0, "")
    send({"type": "ready"})
    for request in read_requests():
        if request["type"] == "flush":
            flush_files()
            with sending:
                send({"type": "flushed"})
        if request["type"] != "run":
            continue
        find_new_modules()
        interrupts.is_pending = False
        with sending:
            send({"type": "started"})
        try:
            with environment(request["env"]), interrupts.allowed(True):
                error = run(without_indentation(request["source"]), request["count"])
        except BaseException as raised:
            error = raised
        interrupts.is_allowed = False
        flush()
        if os.getpid() != PID:
            os._exit(0 if error is None else 1)  # the code forked, and only the parent may respond
        with sending:
            if error is not None:
                send({"type": "error", "error": describe(error)})
            send({"type": "done"})
            send({"type": "done"}, stderr)


serve()
