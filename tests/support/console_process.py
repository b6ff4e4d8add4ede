"""Runs console commands that fail, or that a test watches while they run. `Cluster.command` runs the others."""

import subprocess

from tests.support.programs import BARNABAS


def start_console(cluster, *arguments):
    """Returns the process, whose `stdout` has both of its outputs."""
    command = ['env', f'XDG_STATE_HOME={cluster.root}', BARNABAS, '-b', cluster.bootstrap, *arguments]
    return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def refusal_of(cluster, *arguments):
    """Runs a command that must exit with status 1, and returns its output on one line."""
    with start_console(cluster, *arguments) as process:
        output = process.stdout.read()
    assert process.returncode == 1, output
    return ' '.join(output.split())
