#!/usr/bin/env python3
"""Checks that a seed gives the same run in several builds of the simulator.

For each mode, the programs must pass and print the same event hash and statistics. To find the cause of a difference, compare
their output with --verbose. The exit status is 1 if a run differs or fails.
"""
import argparse
import difflib
import subprocess
import sys

# The options and the first seed of each mode.
MODES = [
    ('--servers 3', 4),
    ('--quorum', 1),
    ('--quorum --epoch-jumps', 2),
    ('--transactions --share-groups --servers 1', 1),
    ('--tiering --damage --servers 3', 8),
    ('--dir-moves --undelete --unsynced --servers 1', 5),
    ('--disk-loss --servers 4', 7),  # Seed 7 implies --old-disks, an option that 0.12.0 lacks.
    ('--disaster --servers 1', 1),
    ('--healing', 19),
    ('--full-follower --servers 3', 4),
    ('--link-faults --servers 3', 4),
    ('--hung-disk --servers 3', 4),
]


def find_problem(programs, arguments):
    """Returns a description of the first failure or difference, or None."""
    expected = None
    for program in programs:
        result = subprocess.run([program, *arguments], capture_output=True, text=True, errors='replace')
        if result.returncode != 0 or ' events, hash ' not in result.stdout:
            return f'{program} did not complete the run (status {result.returncode}):\n{result.stdout}{result.stderr}'
        lines = result.stdout.splitlines(keepends=True)
        expected = expected or lines
        if lines != expected:
            return 'the runs differ:\n' + ''.join(difflib.unified_diff(expected, lines, programs[0], program, n=0))
    return None


def main(arguments):
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--count', type=int, default=1, help='seeds per mode (default: 1)')
    parser.add_argument('programs', nargs='+', metavar='SIM')
    options = parser.parse_args(arguments)
    if len(options.programs) < 2 or options.count < 1:
        parser.error('a comparison needs at least two programs and one seed')
    runs = [f'{mode} --seed {first + i}' for mode, first in MODES for i in range(options.count)]
    failed = 0
    for run in runs:
        if problem := find_problem(options.programs, run.split()):
            print(f'sim {run}: {problem}', flush=True)
            failed += 1
    print(f'{len(runs) - failed} runs identical, {failed} failed')
    return 1 if failed else 0


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
