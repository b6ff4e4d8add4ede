"""Runs a few scenarios in the slow suite and all for tests/long.sh, and tests how the harness reads the console."""

import collections
import os
import random
import subprocess
import sys
import time
import types

import pytest

from tests.staged_faults import patterns
from tests.staged_faults import run as harness
from tests.staged_faults.deployment import Output
from tests.staged_faults.judge import forgotten
from tests.staged_faults.on_call import advised_commands, explains_failures, nodes_called_down, was_refused
from tests.staged_faults.scenarios import SCENARIOS, plan
from tests.staged_faults.screen import Screen
from tests.staged_faults.stage import Finding, diagnosed
from tests.support.programs import BUILD, ROOT
from tests.support.variants import LONG_SEED

# These causes do not depend on rates or on short timeouts, so a busy machine only delays them.
SAMPLE = [
    ('awaits-member', 'java', 'classic'),
    ('awaits-member', 'librdkafka', 'consumer'),
    ('write-refused', 'librdkafka', 'classic'),
    ('stuck', 'librdkafka', 'classic'),
    ('open-transaction', 'java', 'consumer'),
    ('crash-loop', 'librdkafka', 'consumer'),
    ('leaders-not-preferred', 'librdkafka', 'classic'),
]
SEEDS = {(plan(seed)[0].name, *plan(seed)[1:]): seed for seed in range(1000, 1000 + 4 * len(SCENARIOS))}


def run(*args):
    command = [sys.executable, '-B', '-m', 'tests.staged_faults.run', *map(str, args)]
    with subprocess.Popen(command, cwd=ROOT, env=dict(os.environ, BARNABAS_BUILD=str(BUILD))) as process:
        try:
            assert process.wait() == 0
        finally:
            process.terminate()  # SIGKILL would leave its nodes running.


@pytest.mark.slow
@pytest.mark.interop
@pytest.mark.needs('java', 'javac', 'kcat', 'tmux')
def test_the_advice_ends_the_lag():
    run('--slack', 120, '--seeds', *(SEEDS[row] for row in SAMPLE))


def suite(name, *args, needs_root=False):
    return pytest.param([name, *args], id=name, marks=[getattr(pytest.mark, name), *[pytest.mark.root] * needs_root])


SUITES = [
    suite('groups', '--count', 100),
    suite('usual', '--count', 100, '--jobs', 24),
    suite('crowded', '--jobs', 2, needs_root=True),
    suite('incidents', '--count', os.environ.get('INCIDENTS') or 150, needs_root=True),
    suite('healthy', '--minutes', os.environ.get('HEALTHY_MINUTES') or 60, needs_root=True),
]


@pytest.mark.long
@pytest.mark.parametrize('args', SUITES)
def test_suite(args, capfd):
    with capfd.disabled():
        run(*args, '--seed', LONG_SEED)


def test_four_laps_of_seeds_have_every_combination():
    assert len(SEEDS) == 4 * len(SCENARIOS)


def test_commands_are_found_in_advice():
    text = 'see `barnabas set-aside list`; if it is gone: barnabas broker drain 3 -b a:1; or wait\n'
    text += 'run: barnabas partition elect\n'
    expected = [('see ', 'set-aside list'), (' if it is gone', 'broker drain 3 -b a:1'), ('run', 'partition elect')]
    assert advised_commands(text) == expected


def test_nodes_that_are_called_down_are_found():
    assert nodes_called_down('brokers 1, 2 are down: 9 partitions; broker 3 is fenced; node 4 is down') == {1, 2, 4}


def test_only_a_notice_about_the_mistake_excuses_ok():
    output = Output(0, 'ok        cluster x\nnotice    a quota starves a client\n', '', 0, 0)
    assert [explains_failures(output, [Finding(notice=n)]) for n in ('quota', 'login', None)] == [True, False, False]


def test_only_a_connection_limit_explains_a_refused_console():
    text = 'Unknown if node 2 fails: broker 6 may become a leader, but does not respond to this console.\n'
    output = Output(3, text, '', 0, 0)
    assert [was_refused(output, [Finding(limited_broker=n)]) for n in (6, 2, None)] == [True, False, False]


def test_the_times_of_a_line_are_read_but_not_its_rates():
    now = time.mktime((2027, 1, 9, 0, 1, 0, 0, 0, -1))
    row = '│ ▸ notice   a has gone quiet: b last wrote at 23:58:30; usually 12/s, every 5s      2m │'
    (line,) = Screen(f'barnabas overview\nok\n╭ Health ──╮\n{row}\n╰──╯').lines
    assert line.ages_s(now) == [(120, 180), (149, 150)]


@pytest.mark.parametrize(
    'headline, text, gap',
    [
        ('ok · applications: 1 re-reading', 'app-1 jumped back: worker-2 went back at 11:58:00      2m', None),
        ('ok · applications: 1 re-reading', 'app-1 jumped back: worker-2 went back at 11:59:00      2m', 'the time'),
        ('ok · applications: 1 re-reading', 'app-1 jumped back: worker-2 went back at 11:58:00     59s', 'the time'),
        ('ok · applications: 1 re-reading', 'app-1 jumped back: worker-2 went back', 'the time'),
        ('ok · applications: 1 re-reading', 'app-1 jumped back: lag 162      2m', 'the client'),
        ('ok · applications: 1 stalled', 'app-1 is stalled: worker-2 at 11:58:00      2m', 'the fault'),
        ('ok · 1 notice', 'app-1 jumped back: worker-2 went back at 11:58:00      2m', 'the count'),
    ],
)
def test_a_first_frame_needs_the_fault_its_client_and_its_time(headline, text, gap):
    frame = Screen(f'barnabas overview\n{headline}\n╭ Health ──╮\n│ ▸ notice   {text} │\n╰──╯')
    finding = diagnosed(types.SimpleNamespace(name='app-1'), 'jumped back', client='worker-2', is_dated=True)
    found = forgotten(finding, frame, time.mktime((2027, 1, 9, 12, 0, 0, 0, 0, -1)), 121, 120)
    assert found is None if gap is None else found.startswith(gap)


def test_a_seed_whose_process_dies_has_failed(monkeypatch):
    monkeypatch.setattr(harness, 'run_seed', lambda *_: os._exit(1))
    assert harness.summarize(harness.run_seeds(types.SimpleNamespace(seeds=[0], jobs=1))) == ['groups FAILED']


@pytest.mark.parametrize('kind', ['office', 'hourly job'])
def test_a_generated_past_follows_its_pattern(kind):
    rng, now = random.Random(1), 1_800_000_000
    pattern, days = patterns.draw(rng, kind, now, 0), collections.Counter()
    for batch in patterns.batches(rng, patterns.spans(pattern, now), 1):
        assert pattern.rate(int(batch.first_s)) > 0 and pattern.rate(int(batch.last_s)) > 0 and batch.last_s < now
        days[(now - batch.first_s) // patterns.DAY] += batch.count
    for day in range(8):
        expected = 60 * sum(map(pattern.rate, range(now - (day + 1) * patterns.DAY, now - day * patterns.DAY, 60)))
        assert days[day] == pytest.approx(expected, rel=0.1, abs=100)
