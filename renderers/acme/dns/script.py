# Written by quorate: edit the lab, not this file.
"""Changes TXT records with the administrator's own script."""
import os
import signal
import subprocess
import tempfile

from lookup import DnsError, find_public_alias, find_zone

TIMEOUT_SECONDS = 300


class Provider:
    def __init__(self, settings, secret):
        self.settings = settings
        self.secret = secret

    def find_alias(self, name):
        return find_public_alias(name)

    def find_name_servers(self, name):
        return find_zone(name)[1]

    def add(self, name, value):
        self.run("add", name, value)

    def remove(self, name, value):
        self.run("remove", name, value)

    def run(self, action, name, value):
        environment = dict(os.environ)
        if self.secret:
            environment.update(ACME_DNS_SECRET=self.secret, ACME_DNS_SECRET_FILE=self.settings["secretFile"])
        call = f"lab/files/{self.settings['file']} {action} {name}"
        # A pipe would stay open for as long as a background process of the script runs.
        with tempfile.TemporaryFile("w+", errors="replace") as output:
            try:
                failure = self.execute([self.settings["path"], action, name, value], environment, output)
            except OSError as error:
                raise DnsError(f"{call} could not be started: {error.strerror}. Check its #! line") from None
            if failure is not None:
                output.seek(0)
                raise DnsError(f"{call} {failure}: {''.join(output.readlines()[-10:])}")

    def execute(self, command, environment, output):
        """Returns how the command failed, or None."""
        streams = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": output}
        with subprocess.Popen(command, env=environment, start_new_session=True, **streams) as process:
            try:
                return None if process.wait(TIMEOUT_SECONDS) == 0 else f"exited with {process.returncode}"
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)
                return f"was stopped after {TIMEOUT_SECONDS} s"
