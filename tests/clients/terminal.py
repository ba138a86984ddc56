"""Runs the stock clients at a pseudo-terminal, and answers their questions as a person would."""
import errno
import fcntl
import os
import select
import subprocess
import tempfile
import termios
import time

from loopback import ROOT, TIMEOUT_S

CLIENT_6 = os.path.join(ROOT, "build/incus-client/incus")
CLIENT_7 = os.path.join(ROOT, "build/incus-client-7/incus")


def read_output(keyboard, deadline, shown):
    """Returns the next output of the command, or an empty text when the command has closed its terminal."""
    ready, _, _ = select.select([keyboard], [], [], max(0, deadline - time.monotonic()))
    assert ready, f"The command neither ends nor asks an expected question:\n{shown}"
    try:
        return os.read(keyboard, 65536).decode(errors="replace")
    except OSError as error:
        if error.errno != errno.EIO:
            raise
        return ""


def converse(command, env, answers, optional):
    """Returns the exit code and the output. `answers` and `optional` map a part of a question to its answer.

    Each question is answered once, after it has appeared. Fails if the command omits a question of `answers`."""
    keyboard, terminal = os.openpty()
    process = subprocess.Popen(command, env=env, stdin=terminal, stdout=terminal, stderr=terminal, start_new_session=True,
                               preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0))
    os.close(terminal)
    waiting, shown, deadline = {**optional, **answers}, "", time.monotonic() + TIMEOUT_S
    try:
        while output := read_output(keyboard, deadline, shown):
            shown += output
            question = next((text for text in waiting if text in shown.rsplit("\n", 1)[-1]), None)
            if question:
                os.write(keyboard, waiting.pop(question).encode() + b"\n")
                shown += "\n"
                deadline = time.monotonic() + TIMEOUT_S
        code = process.wait(TIMEOUT_S)
    finally:
        process.kill()
        process.wait()
        os.close(keyboard)
    assert not waiting.keys() & answers.keys(), f"The command has not asked {sorted(waiting.keys() & answers.keys())}:\n{shown}"
    return code, shown


class TerminalClient:
    """A stock client with a configuration of its own. With `server`, the client runs on that server and uses its unix socket."""

    def __init__(self, program, directory, server=None):
        self.command = [*(server.prefix if server else ()), program]
        self.env = {**os.environ, "INCUS_CONF": tempfile.mkdtemp(dir=directory), "HOME": directory, "LC_ALL": "C",
                    "INCUS_DIR": server.dir if server else os.path.join(directory, "no-server")}

    def __call__(self, *arguments, answers=None, optional=None, fails=False, env=None):
        """Returns the output of the command, after checking its exit code."""
        code, shown = converse([*self.command, *arguments], {**self.env, **(env or {})}, answers or {}, optional or {})
        assert (code != 0) == fails, f"incus {' '.join(arguments)} ended with {code}:\n{shown}"
        return shown
