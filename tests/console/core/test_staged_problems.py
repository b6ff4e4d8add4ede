"""Each staged problem is on the first screen of an 80x24 console, and its cause is at most two keys away."""
import contextlib
import re
import time

import pytest

from tests.console.staged_problems import PROBLEMS, StagedCluster

pytestmark = [pytest.mark.long, pytest.mark.incidents, pytest.mark.root, pytest.mark.needs('tmux')]


@pytest.fixture(scope='module')
def staged_cluster():
    return StagedCluster().start()


@pytest.mark.parametrize('name', PROBLEMS)
def test_a_problem_and_its_cause_are_shown(staged_cluster, name, cleanup):
    staged_cluster.restore_leaders()
    terminal = staged_cluster.terminal(columns=80, rows=24)
    healthy = terminal.expect(r'\A(.*\n)?.*\bok\b', 180).string
    # Unlike a with statement, close() lets the problem end after a failure too.
    problem = contextlib.ExitStack()
    cleanup.callback(problem.close)
    symptom, cause = problem.enter_context(PROBLEMS[name](staged_cluster))
    symptom = r'(?m)^(?!.*\d\d:\d\d).*(?:%s)' % symptom  # An event, which has a time, may be of an earlier problem.
    assert not re.search(symptom, healthy), healthy
    started = time.monotonic()
    print(terminal.expect(symptom, 180).string + '%s was shown after %d s' % (name, time.monotonic() - started))
    terminal.keys('Enter')
    terminal.expect_gone(r'\A.*overview', 10)
    cause = r'(?i)\A(?:.*\n){2,}.*(?:%s)' % cause  # The status line repeats the symptom in every view.
    try:
        shown = terminal.expect(cause, 20)
    except AssertionError as first_view:
        print(first_view)
        terminal.keys('Enter')
        shown = terminal.expect(cause, 20)
    print(shown.string)
