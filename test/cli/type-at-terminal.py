"""Runs the arguments on a pseudo-terminal, and types at their prompt.

Standard input is a JSON list of texts to type and seconds to wait. Prints the command's output, what the terminal
showed, and what a shell would read next.
"""

import json
import os
import select
import signal
import subprocess
import sys
import termios
import time
import tty


def read_available(descriptor: int) -> str:
    data = b""
    while select.select([descriptor], [], [], 0.1)[0]:
        data += os.read(descriptor, 4096)
    return data.decode()


signal.alarm(90)
steps = json.load(sys.stdin)
keyboard, terminal = os.openpty()
child = subprocess.Popen(sys.argv[1:], stdin=terminal, stdout=subprocess.PIPE, stderr=terminal)

shown = ""
while "value: " not in shown and child.poll() is None:
    shown += read_available(keyboard)

for step in steps:
    if isinstance(step, str):
        os.write(keyboard, step.encode())
    else:
        time.sleep(step)

out = child.communicate()[0].decode()
shown += read_available(keyboard)
tty.setraw(terminal, termios.TCSANOW)
json.dump({"out": out, "shown": shown, "unread": read_available(terminal)}, sys.stdout)
