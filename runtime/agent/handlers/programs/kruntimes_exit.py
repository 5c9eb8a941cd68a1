"""Ends a worker after its handler's writes have finished, even if the handler has left something running."""

import atexit
import contextlib
import gc
import io
import os
import stat
import sys
import threading
import time

TASK_SECONDS = 1
THREAD_SECONDS = 5


@contextlib.contextmanager
def exit_when_flushed(loop):
    """Wraps a worker's lifetime. Exit hooks run in reverse order, so these hooks run after the handler's hooks."""
    atexit.register(flush_files)
    # Work in the queues of concurrent.futures is meant to finish, so the time limit starts after their exit hooks.
    pools_finished = threading.Event()
    getattr(threading, "_register_atexit", lambda hook: hook())(pools_finished.set)
    try:
        yield
    finally:
        loop.finish_tasks(TASK_SECONDS)
        threading.Thread(target=end_leftovers, args=(pools_finished,), daemon=True).start()


def end_leftovers(pools_finished):
    """Python waits forever for threads and processes that are not daemons."""
    pools_finished.wait()
    time.sleep(THREAD_SECONDS)
    multiprocessing = sys.modules.get("multiprocessing")
    processes = [one for one in multiprocessing.active_children() if not one.daemon] if multiprocessing else []
    threads = [one for one in threading.enumerate() if not one.daemon and one is not threading.main_thread()]
    for one in threads + processes:
        advice = "join it in the handler, or set daemon=True"
        os.write(2, f"kruntimes: the worker ended while {one.name} was running; {advice}\n".encode())
    for process in processes:
        process.kill()
    if threads:
        atexit._run_exitfuncs()
        flush_files(close=True)
        os._exit(0)


def flush_files(close=False):
    """Python does not flush a file that a running thread can still reach.

    A compressed file is complete only when it is closed.
    """
    file_type = io.IOBase.__bases__[0]  # much faster to check than the abstract class
    files = [one for one in gc.get_objects() if issubclass(type(one), file_type)]
    for file in sorted(files, key=depth_of):
        try:
            if is_open_on_disk(file):
                file.close() if close else file.flush()
        except OSError as error:
            os.write(2, f"kruntimes: could not write {file!r}: {error}\n".encode())
            os._exit(1)


def depth_of(file):
    """Orders the layers of a file from text to descriptor, because each layer writes to the next."""
    if isinstance(file, io.FileIO):
        return 3
    if isinstance(file, (io.BufferedWriter, io.BufferedRandom)) and isinstance(file.raw, io.FileIO):
        return 2
    return 0 if isinstance(file, io.TextIOBase) else 1


def is_open_on_disk(file):
    try:
        return file.writable() and stat.S_ISREG(os.fstat(file.fileno()).st_mode)
    except Exception:
        return False
