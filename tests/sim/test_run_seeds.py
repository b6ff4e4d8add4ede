"""Tests the verdict of run_seeds.sh, with a shell script in place of the simulator."""

import pathlib
import subprocess

import pytest

RUN_SEEDS = pathlib.Path(__file__).with_name('run_seeds.sh')
# It excuses a loss in EXCUSED_PERCENT of its seeds, and prints the start of the summary in main.c.
SIM = """#!/bin/sh
for count; do :; done
case $* in *--quorum*) EXCUSED_PERCENT=0 ;; esac
echo "$count seeds, $FAILURES failed, 0 ended before the final checks (0.0 %)," \\
    "$((count * EXCUSED_PERCENT / 100)) with an excused loss, 0 with irreparable damage undone by the simulator; more"
exit "$FAILURES"
"""


@pytest.fixture
def run_seeds(tmp_path, monkeypatch):
    sim = tmp_path / 'sim'
    sim.write_text(SIM)
    sim.chmod(0o755)

    def run(arguments, excused_percent, failures=0):
        monkeypatch.setenv('EXCUSED_PERCENT', str(excused_percent))
        monkeypatch.setenv('FAILURES', str(failures))
        return subprocess.run([RUN_SEEDS, sim, *arguments.split()], capture_output=True, text=True, check=False)

    return run


@pytest.mark.parametrize(
    ('arguments', 'excused_percent', 'is_accepted'),
    [
        ('', 28, True),
        ('', 36, False),
        ('1 5', 100, True),
        ('1 25', 52, True),
        ('1 25', 100, False),
        ('1 2000', 24, True),
        ('1 2000', 32, False),
        ('1 20000 --phases', 27, True),
        ('1 20000 --phases', 29, False),
        ('1 200 --exemptions', 60, False),
        ('1 200 --unsynced', 100, True),
        ('1 200 --old-disks --servers 4', 100, True),
    ],
)
def test_share_of_excused_losses(run_seeds, arguments, excused_percent, is_accepted):
    result = run_seeds(arguments, excused_percent)
    assert result.returncode == (0 if is_accepted else 1)
    assert ('seeds have an excused loss, but about' in result.stdout) != is_accepted


def test_a_failing_seed_fails_the_run(run_seeds):
    result = run_seeds('1 50', 0, failures=1)
    assert result.returncode != 0
    assert 'total: 50 seeds, 2 failed' in result.stdout


def test_one_process_counts_the_phases(run_seeds):
    assert run_seeds('1 60 --phases', 0).stdout.startswith('60 seeds')
