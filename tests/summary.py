#!/usr/bin/env python3
"""Ends a run of tests/run.sh: prints the time of each step, the slowest tests, what failed, and one line of totals.

    tests/summary.py FOLDER SECONDS

FOLDER has a JUnit file *.xml for each run of CTest or pytest, and the file "steps" with a line "STATUS SECONDS COMMAND" for each
step. With --ci, it also has the output of ci_selection.py, as "selection". The exit status is 1 if a step or a test failed.
"""
import collections
import sys
from pathlib import Path
from xml.etree import ElementTree

SLOWEST_TESTS = 10
CI_BUDGET_SECONDS = 30 * 60
DEFERRED = 'deferred'  # The reason that conftest.py gives for a test that --start-within did not start.

Step = collections.namedtuple('Step', 'failed seconds command')
Test = collections.namedtuple('Test', 'outcome seconds name')


def read_steps(folder):
    rows = [line.split(' ', 2) for line in (folder / 'steps').read_text().splitlines()]
    return [Step(status != '0', int(seconds), command) for status, seconds, command in rows]


def outcome_of(case):
    if case.find('failure') is not None or case.find('error') is not None:
        return 'failed'
    if (skipped := case.find('skipped')) is not None:
        if case.get('status') == 'notrun' and not skipped.get('message').startswith('SKIP_'):
            return 'failed'  # CTest could not find the program.
        return DEFERRED if skipped.get('message') == DEFERRED else 'skipped'
    return 'skipped' if case.get('status') == 'disabled' else 'passed'


def read_tests(folder):
    for path in sorted(folder.glob('*.xml')):
        for case in ElementTree.parse(path).iter('testcase'):
            name, scope = case.get('name', 'a test that was interrupted'), case.get('classname')
            yield Test(outcome_of(case), float(case.get('time', 0)), name if scope in (name, None) else scope + '.' + name)


def incomplete_files(selection, tests):
    """Returns the files of the changed modules that have a deferred test."""
    paths = [line.split()[1] for line in selection.splitlines() if line.startswith('changed ')]
    deferred = [test.name for test in tests if test.outcome == DEFERRED]
    prefixes = {path: path.removeprefix('tests/').removesuffix('py').replace('/', '.') for path in paths}
    return [path for path in paths if any(name.startswith(prefixes[path]) for name in deferred)]


def summarize(folder, seconds):
    """Returns the lines to print, and whether everything passed."""
    steps, tests = read_steps(folder), list(read_tests(folder))
    lines = ['Steps, some of which ran at the same time:', *('%6d s  %s' % (step.seconds, step.command) for step in steps)]
    if tests:
        slowest = sorted(tests, key=lambda test: -test.seconds)[:SLOWEST_TESTS]
        lines += ['Slowest tests:', *('%6d s  %s' % (test.seconds, test.name) for test in slowest)]
    if (folder / 'selection').exists():
        if paths := incomplete_files((folder / 'selection').read_text(), tests):
            lines.append('The time for slow tests ended before all those of the changed modules had started. To run the rest:')
            lines.append("  tests/run.sh %s -m '(slow or interop) and not long'" % ' '.join(paths))
        if seconds > CI_BUDGET_SECONDS:
            lines.append('The run took longer than its budget of %d s, which holds even with an empty compiler cache.' % CI_BUDGET_SECONDS)
    lines += ['Failed test: ' + test.name for test in tests if test.outcome == 'failed']
    lines += ['Failed step: ' + step.command for step in steps if step.failed]
    counts = collections.Counter(test.outcome for test in tests)
    failed_steps = sum(step.failed for step in steps)
    passed = failed_steps == 0 and counts['failed'] == 0
    lines.append('%s in %d s: %d tests passed, %d failed, %d skipped%s; %d of %d steps passed' % (
        'Passed' if passed else 'FAILED', seconds, counts['passed'], counts['failed'], counts['skipped'],
        ', %d left for --all' % counts[DEFERRED] if counts[DEFERRED] else '', len(steps) - failed_steps, len(steps)))
    return lines, passed


if __name__ == '__main__':
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    summary, all_passed = summarize(Path(sys.argv[1]), int(sys.argv[2]))
    print('', *summary, sep='\n')
    sys.exit(0 if all_passed else 1)
