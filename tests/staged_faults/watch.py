"""Samples an open console and `cluster check`, and reports each false alarm at once."""

import collections
import concurrent.futures
import contextlib
import logging
import re
import threading
import time

from tests.staged_faults.screen import Console, subject_of
from tests.staged_faults.stage import HARMLESS, commands_of, diagnosis_of

SCREEN_INTERVAL_S, CHECK_INTERVAL_S = 2, 5
REPORT_DELAY_S = 10  # The time that an open console may take to see that a broker is back.
WARNINGS = 'warning', 'critical'
UNUSUAL = 'topic_quiet', 'writer_moved', 'rate_surge', 'records_expired'

Sample = collections.namedtuple('Sample', 'at document')  # `at` is the monotonic time at which the command ended.
log = logging.getLogger(__name__)


class Watch:
    def __init__(self, run):
        self.run, self.stages, self.miss, self.notes = run, run.stages, run.report.miss, run.report.notes
        self.is_timed, self.is_strict = run.scenario.is_timed, run.scenario.suite == 'healthy'
        self.idle = []  # The groups that nothing may name.
        self.healthy = []  # Further groups, topics and clients that must not be named as failing.
        self.exposed = []  # The groups that a fault of the cluster may harm, although no finding requires it.
        self.restarts = []  # [node id, stopped, in sync again] for each planned restart.
        self.incidents = []  # The Finding of each fault.
        self.checks, self.descriptions, self.screens = [], [], []
        self.opened_ms = 0  # The Unix time at which the console was opened. Earlier events are those of the setup.

    @property
    def findings(self):
        return [finding for incident in self.incidents for finding in (incident, *incident.harms)]

    @property
    def failing(self):
        return [finding for finding in self.findings if finding.is_failing_application]

    def open_console(self):
        """Lets a console watch the healthy cluster for a while. A crowded one takes time to settle."""
        self.console, self.opened_ms = Console(self.run), time.time() * 1000
        if self.exposed:
            self.console.expect(r'\A.*\nok\b', 180)
        time.sleep(self.run.random.uniform(11, 16))
        self.before = self.console.look()

    def restarting(self, since):
        return [node for node, _, in_sync in self.restarts if since <= in_sync + REPORT_DELAY_S]

    def is_false_warning(self, severity, text, since):
        """In a healthy run, only a node that has restarted since the sample began justifies a warning."""
        node = re.match(r'(?:broker|node|controller|voter) (\d+)', text)
        return self.is_strict and severity in WARNINGS and not (node and int(node[1]) in self.restarting(since))

    def names_a_fault(self, text):
        exposed = self.exposed if any(not incident.subject for incident in self.incidents) else []
        return any(name in text for name in [*exposed, *(finding.subject for finding in self.failing)])

    def raise_alarm(self, place, text, evidence=''):
        subject = 'an idle group' if any(name in text for name in self.idle) else subject_of(text)
        self.miss('FAILED', f'a false alarm in {place}: {text}', evidence, key=(place, subject))

    def judge_verdict(self, place, text, since, reports_applications=False):
        is_warning = self.is_strict and text.startswith(WARNINGS) and not self.restarting(since)
        if (is_warning or reports_applications) and not self.failing and not self.exposed:
            self.raise_alarm(place, text)

    def check(self):
        began, is_thorough = time.monotonic(), len(self.stages) > 1 or self.is_strict
        check = self.run.deployment.read_json('cluster check' + ' --applications' * is_thorough)
        self.checks.append(Sample(time.monotonic(), check))
        self.run.report.counts['checks with the verdict ' + check['verdict']] += 1
        log.info('cluster check took %.1f s: %s', time.monotonic() - began, check['verdict'])
        self.judge_verdict('the verdict', '{verdict}: {summary}'.format(**check), began)
        for cause in check['causes']:
            text, diagnosis = '{description}: {symptoms}'.format(**cause), diagnosis_of(cause)
            log.info('  [%s] %s | %s | action %s', diagnosis or cause['key'], text, cause['remedy'], cause['action'])
            accuses = (bool(cause['group']) and diagnosis not in HARMLESS) or cause['key'] in UNUSUAL
            accuses |= self.is_strict and cause['key'] == 'group_blocked'
            accuses |= self.is_false_warning(cause['severity'], text, began)
            if cause['group'] in self.idle or (accuses and not self.names_a_fault(cause['group'] or text)):
                self.raise_alarm('a check', text)
            for words in commands_of(cause):
                if words[:2] in (['group', 'skip'], ['group', 'reset']):
                    assert any(stage.is_right_skip(words) for stage in self.stages), f'a wrong skip is advised: {words}'

    def describe(self, name):
        (group,) = self.run.deployment.read_json('group describe ' + name)
        log.info('group describe: %s', {key: group.get(key) for key in ('state', 'lag', 'eta_ms', 'diagnosis')})
        self.descriptions.append(Sample(time.monotonic(), group))
        return group

    def look(self):
        screen = self.console.look()
        if not self.screens or screen.outline != self.screens[-1].outline:
            log.info('the true lags are %s: %s', [stage.group.lags() for stage in self.stages if stage.group], screen)
        self.screens.append(screen)
        self.judge_screen(screen)

    def judge_screen(self, screen):
        harmless = {finding.subject for finding in self.findings if finding.subject}
        others = {*self.idle, *self.healthy, *harmless} - {finding.subject for finding in self.failing}
        for line in screen.lines:
            names_other = not line.is_harmless and any(name in line.text for name in others)
            accuses = self.is_strict and not line.is_harmless and line.says(r'\bgroups?\b')
            accuses |= self.is_false_warning(line.severity, (line.cause or line).text, screen.at)
            if names_other or (accuses and not self.names_a_fault(line.text)):
                self.raise_alarm('the overview', line.text, screen)
        self.judge_verdict('the headline', screen.headline, screen.at, screen.reports_applications)

    def read_events(self):
        """Returns whether the recorded events name the fault. They include what came and went between two looks."""
        names_fault = False
        for event in self.run.deployment.read_json('cluster describe --events --replay last'):
            text = '{object}, {description}'.format(**event)
            is_problem = event['at_ms'] >= self.opened_ms and (event['severity'] != 'ok' or 'expired write' in text)
            if is_problem and self.names_a_fault(text):
                names_fault = True
            elif is_problem and (text.startswith('group ') or any(name in text for name in self.healthy)):
                self.raise_alarm('the events', text)
        return names_fault

    @contextlib.contextmanager
    def observing(self):
        """A check may observe for 15 s, so checks overlap. Otherwise their phase would decide about the deadline."""
        ending, futures = threading.Event(), []

        def repeat(pause_s, function):
            while not ending.wait(pause_s):
                function()

        def submit():
            futures.append(pool.submit(self.check))
            if self.is_timed and not self.failing:
                futures.append(pool.submit(self.describe, self.stages[0].group.name))

        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            pause_s = CHECK_INTERVAL_S * (1 if self.is_timed or self.is_strict else 3)
            watchers = [pool.submit(repeat, pause_s, submit), pool.submit(repeat, SCREEN_INTERVAL_S, self.look)]
            try:
                yield
            finally:
                ending.set()
                concurrent.futures.wait(watchers)
        for future in watchers + futures:
            future.result()
