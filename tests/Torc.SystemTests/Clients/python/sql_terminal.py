"""Types into an interactive `torc sql` on a 40-column terminal. The arguments are its command line."""
import fcntl
import os
import pty
import select
import signal
import struct
import sys
import termios

TIMEOUT_S = 30

child, terminal = pty.fork()
if child == 0:
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # a background job inherits an ignored SIGINT
    os.execvpe(sys.argv[1], sys.argv[1:], {**os.environ, "TERM": "dumb"})
fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 40, 0, 0))


def enter(keys: str, *expected: str) -> None:
    os.write(terminal, keys.encode())
    seen = b""
    for text in expected:
        while text.encode() not in seen:
            assert select.select([terminal], [], [], TIMEOUT_S)[0], f"after {keys!r} no {text!r} in {seen[-2000:]!r}"
            seen += os.read(terminal, 4096)
        seen = seen.split(text.encode(), 1)[1]


enter("", "sql> ")
enter("SELECT\t6 * 7,\r", "sql- ")
enter("repeat('x', 45) || chr(27);\r", "42 | " + "x" * 29 + "\r\n", "x\\x1b", "(1 row)", "sql> ")
enter("\x10\r", "42 | ", "sql> ")
enter("SELECT 'dropped\r", "sql' ")
enter("\x03", "sql> ")
enter("BEGIN;\r", "sql*> ")
enter("SELECT pg_sleep(25);\r", "rows read")
enter("\x03", "57014", "sql*> ")
enter("ROLLBACK;\r", "sql> ")
os.write(terminal, b"\\q\r")
sys.exit(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
