"""Runs a few lagging groups in the slow suite, and all of them and the healthy groups for tests/long.sh."""
import collections
import os
import subprocess
import sys

import pytest

from tests.lagging_groups.run import SCENARIOS, plan
from tests.support.programs import BUILD, ROOT
from tests.support.variants import LONG_SEED

# These causes do not depend on rates or on short timeouts, so a busy machine only delays them.
SAMPLE = [('awaits member', 'java', 'classic'), ('awaits member', 'librdkafka', 'consumer'), ('write refused', 'librdkafka', 'classic'),
          ('stuck', 'librdkafka', 'classic'), ('open transaction', 'java', 'consumer'), ('crash loop', 'librdkafka', 'consumer'),
          ('leaders not preferred', 'librdkafka', 'classic')]


def run_module(name, *args):
    with subprocess.Popen([sys.executable, '-B', '-m', 'tests.lagging_groups.' + name, *map(str, args)],
                          cwd=ROOT, env=dict(os.environ, BARNABAS_BUILD=str(BUILD))) as process:
        try:
            assert process.wait() == 0
        finally:
            process.terminate()  # SIGKILL would leave its nodes running.


def test_seeds_cover_all_combinations_evenly():
    counts = collections.Counter(map(plan, range(1000, 1000 + 4 * len(SCENARIOS))))
    assert len(counts) == 4 * len(SCENARIOS)


@pytest.mark.slow
@pytest.mark.interop
@pytest.mark.needs('java', 'javac', 'cc', 'kcat', 'tmux')
def test_the_advice_ends_the_lag():
    seeds = {plan(seed): seed for seed in range(1, 4 * len(SCENARIOS) + 1)}
    run_module('run', '--slack', 120, *(seeds[row] for row in SAMPLE))


@pytest.mark.long
@pytest.mark.groups
def test_the_first_screen_names_every_fault_and_its_remedy_is_safe(capfd):
    with capfd.disabled():
        run_module('run', '--seed', LONG_SEED)


@pytest.mark.long
@pytest.mark.groups
def test_healthy_groups_raise_no_alarm(capfd):
    with capfd.disabled():
        run_module('healthy', '--seed', LONG_SEED, '--minutes', int(os.environ.get('HEALTHY_SECONDS') or 3600) / 60)
