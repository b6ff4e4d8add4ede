"""Times features that the other benchmarks leave out, each beside its best peer, and prints one table.

The two sides take turns, and a figure is the median of their runs. Smaller is better in every row.
"""

import argparse
import statistics
import subprocess
from pathlib import Path

from tests.bench.features import broker_rows, console_rows
from tests.bench.suite.report import format_median, markdown, progress
from tests.support import resources
from tests.support.programs import ROOT

ROWS = broker_rows.ROWS | console_rows.ROWS


def run_contest(contest, pairs):
    """Returns a line of the table."""
    ours, theirs = [], []
    for pair in range(pairs):
        turns = [(ours, contest.ours), (theirs, contest.theirs)]
        for samples, measure in reversed(turns) if pair % 2 else turns:
            if measure:
                samples.append(measure())
    line = {'Workload': contest.title, 'Unit': contest.unit, 'Barnabas': format_median(ours)}
    if theirs:
        lead = statistics.median(their / our for our, their in zip(ours, theirs, strict=True))
        line |= {'Peer': f'{contest.peer}: {format_median(theirs)}', 'Peer / Barnabas': f'{lead:.1f}'}
    progress(', '.join(line.values()))
    return line


def main():
    parser = argparse.ArgumentParser(prog='tests/bench/run.sh features', description=__doc__)
    parser.add_argument('rows', nargs='*', metavar='ROW', choices=ROWS, help='some of %(choices)s (default: all)')
    parser.add_argument('--no-kafka', action='store_true', help='run the rows of the broker without their peer')
    parser.add_argument('--pairs', type=int, default=3, metavar='N', help='the runs of each side (default: 3)')
    parser.add_argument('--output', type=Path, default=ROOT / 'build/bench/features', metavar='DIR')
    options = parser.parse_args()
    lines = []
    for row in options.rows or ROWS:
        with resources.scope():
            lines += [run_contest(contest, options.pairs) for contest in ROWS[row](not options.no_kafka)]
    commit = subprocess.getoutput('git describe --always --dirty')
    table = f'Commit {commit}\n\n{markdown(lines)}'
    options.output.mkdir(parents=True, exist_ok=True)
    (options.output / 'results.txt').write_text(table)
    print(table)


if __name__ == '__main__':
    main()
