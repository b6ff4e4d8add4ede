"""Compares the samples of a Watch with the staged faults. The criteria are:

- UNNAMED: the screen did not name a failing application within two minutes after its usual pause, or dropped it again.
- WRONG: the first incident was not a staged cause, a harm was not below its cause, or an unrelated application was
  shown as a harm.
- MISSED: no `cluster check` gave an application the right diagnosis, or an estimate of the time left was off by more
  than a third.
- FORGOTTEN: the first frame of a new console was late, or lacked an application's fault, its client or its time.
- FAILED: something healthy was named, the details were more than two keys away, `*` did harm or did not fix a fault
  that has a safe remedy, the advice failed, or a rule of on_call.py was broken.
"""

import contextlib
import logging
import re
import time

from tests.staged_faults import remedies
from tests.staged_faults.deployment import poll, wait_until
from tests.staged_faults.screen import INCOMPLETE_S, Console
from tests.staged_faults.stage import diagnosis_of
from tests.staged_faults.watch import SCREEN_INTERVAL_S, Watch

SCREEN_DEADLINE_S, CHECK_DEADLINE_S = 120, 60
# The screen must keep naming an application for this long. It is also longer than the wait before `members left`.
KEPT_S = 40
FIRST_FRAME_S = 5  # Beside a fault of the cluster, the console may also wait INCOMPLETE_S for a broker.
STEADY_S = 10  # The incidents must be right in all samples of this period.

log = logging.getLogger(__name__)


def forgotten(finding, frame, now, began_s, injected_s, slack_s=0):
    """Returns what a frame lacks, or None.

    The injection began `began_s` and ended `injected_s` before the Unix time `now`.
    """
    line = next((line for line in frame.lines_about(finding.subject) if line.says(finding.pattern)), None)
    if not line:
        return 'the fault'
    if not frame.reports_applications:
        return 'the count in the headline'
    if finding.client and finding.client not in line.text:
        return 'the client ' + finding.client
    if finding.is_dated:  # A slow writer may pause for 30 s by chance.
        matches = [least <= began_s + 30 and most >= injected_s - 30 - slack_s for least, most in line.ages_s(now)]
        has_time = matches and all(matches)
    else:  # A diagnosis may begin a minute later than its fault.
        oldest_s, newest_s = began_s + finding.usual_pause_s + 30, injected_s - finding.usual_pause_s - 60 - slack_s
        ages_s = line.ages_s(now) + (line.cause.ages_s(now) if line.cause else [])
        has_time = any(least <= oldest_s and most >= max(newest_s, KEPT_S / 2) for least, most in ages_s)
    return None if has_time else f'the time, {began_s:.0f} s ago'


class Judge(Watch):
    fault_at = 0  # The monotonic time at which the injection began.

    def deadline_of(self, finding):
        return self.fault_at + finding.usual_pause_s + SCREEN_DEADLINE_S + self.run.options.slack

    def estimates(self):
        return [
            (at, group['eta_ms'] / 1000)
            for at, group in self.descriptions
            if diagnosis_of(group) == 'catching up' and group['eta_ms']
        ]

    def reports_of(self, finding):
        """Returns (time, cause in the check) for each output of a command that gives a group the right diagnosis."""
        if finding.diagnoses == ('catching up',):
            # The commits of this consumer are a varying part of a batch ahead.
            may_lack_time = (self.run.client, self.run.protocol) == ('java', 'consumer')
            return [
                (at, None)
                for at, group in self.descriptions
                if diagnosis_of(group) == 'catching up' and (group['eta_ms'] or may_lack_time)
            ]
        if finding.diagnoses == ('idle',):
            return [
                (at, reason)
                for at, check in self.checks
                for reason in check['reasons']
                if at > self.fault_at + KEPT_S and (reason['key'], reason['count']) == ('group_idle', len(self.idle))
            ]
        if finding.key:
            return [
                (at, cause)
                for at, check in self.checks
                for cause in check['causes']
                if cause['key'] == finding.key and finding.subject in '{description}: {symptoms}'.format(**cause)
            ]
        return [
            (at, cause)
            for at, check in self.checks
            for cause in check['causes']
            if cause['group'] == finding.group.name
            and (diagnosis_of(cause) in finding.diagnoses or not finding.diagnoses)
        ]

    def named_at(self, finding):
        return next((screen.at for screen in self.screens if screen.lines_about(finding.subject)), None)

    def wrong_incident(self, screen):
        """Returns what is wrong with the causes on a screen and with their harms, or None."""
        expected = [incident for incident in self.incidents if incident.pattern]
        if expected and not any(line.says(incident.pattern) for line in screen.incidents[:1] for incident in expected):
            return 'the first incident is not ' + ' or '.join(f'"{incident.pattern}"' for incident in expected)
        for incident in expected:
            cause = next((line for line in screen.incidents if line.says(incident.pattern)), None)
            if not cause:
                return f'"{incident.pattern}" is no incident of its own'
            for harm in incident.harms:
                lines = [line for line in screen.lines if line is not cause and line.says(harm.pattern)]
                if any(line.cause is not cause for line in lines) or not (lines or screen.omits_lines):
                    return f'"{harm.pattern}" is not below its cause'
        return None

    def wrong_incidents(self):
        return [
            reason
            for screen in self.screens
            if screen.at > self.screens[-1].at - STEADY_S and (reason := self.wrong_incident(screen))
        ]

    def has_seen_enough(self):
        now = self.screens[-1].at if self.screens else self.fault_at
        for finding in self.failing:
            named_at = self.named_at(finding)
            if now < (named_at + KEPT_S + SCREEN_INTERVAL_S if named_at else self.deadline_of(finding)):
                return False
        if now > max(map(self.deadline_of, self.findings)):
            return True
        is_reported = all(self.reports_of(finding) for finding in self.findings if finding.subject)
        return now > self.fault_at + KEPT_S and is_reported and not self.wrong_incidents()

    def judge_names(self):
        for finding in self.failing:
            name, named_at = finding.subject, self.named_at(finding)
            if not named_at:
                self.miss('UNNAMED', name + ' was never named')
                continue
            self.notes.append(f'on the screen after {named_at - self.fault_at:.0f} s')
            later = [screen for screen in self.screens if screen.at >= named_at]
            if named_at > self.deadline_of(finding):
                self.miss('UNNAMED', name + ' was named too late')
            elif gaps := [screen for screen in later if not screen.lines_about(name)]:
                self.miss('UNNAMED', f'{len(gaps)} of {len(later)} later samples lack {name}')
            elif quiet := [screen for screen in later if not screen.reports_applications]:
                self.miss('UNNAMED', f'the headline was "{quiet[0].headline}" in {len(quiet)} samples')

    def judge_incidents(self):
        if reasons := self.wrong_incidents():
            return self.miss('WRONG', reasons[-1])
        for incident in self.incidents:
            if incident.subject and any(
                line.cause for screen in self.screens for line in screen.lines_about(incident.subject)
            ):
                return self.miss('WRONG', incident.subject + ' was shown as the harm of an unrelated fault')

    def judge_offset(self, finding):
        """The screen may have cut the line, so the text of a check counts too."""
        group, committed = finding.group, self.run.deployment.committed_offsets(finding.group.name)
        texts = [line.text for line in self.screens[-1].lines_about(group.name)]
        texts += [cause['symptoms'] for _, cause in self.reports_of(finding)[-1:]]
        patterns = [rf'{topic}-{number}\b[^;,]*\b{offset}\b' for (topic, number), offset in committed.items()]
        if not any(re.search(pattern, text) for pattern in patterns for text in texts):
            self.miss('WRONG', f'the line of {group.name} has no partition with its committed offset')

    def judge_reports(self, stage, finding):
        reports = self.reports_of(finding)
        if not reports:
            return self.miss('MISSED', f'no check gave {finding.subject} the right diagnosis')
        # Later advice knows more. A skip, for example, is advised only once the member cannot have been killed.
        at, stage.found = reports[0][0], reports[-1][1]
        self.notes.append(f'in a check after {at - self.fault_at:.0f} s')
        if not self.is_timed:
            return
        if at > self.fault_at + CHECK_DEADLINE_S + self.run.options.slack:
            return self.miss('MISSED', 'the check named the cause too late')
        # A backlog may be gone before a further command ends, so the last one of the observation counts.
        is_temporary = finding.diagnoses == ('catching up',)
        group = self.descriptions[-1].document if is_temporary else self.describe(finding.group.name)
        described = group.get('diagnosis') or {}
        for key, expected in dict(cause=finding.diagnoses[0], **finding.fields).items():
            if described.get(key) != expected:
                return self.miss(
                    'MISSED', f'group describe has the {key} {described.get(key)!r} instead of {expected!r}'
                )

    def judge_new_console(self):
        opened_at = time.monotonic()
        visitor = Console(self.run, is_visitor=True)
        frame, now = visitor.first_frame(), time.time()
        visitor.close()
        log.info('the first frame of a new console, after %.1f s:\n%s', frame.at - opened_at, frame.text)
        self.run.report.counts['first frames'] += 1
        self.judge_screen(frame)
        has_cluster_fault, slack_s = not all(incident.subject for incident in self.incidents), self.run.options.slack
        if frame.at > opened_at + FIRST_FRAME_S + INCOMPLETE_S * has_cluster_fault + slack_s:
            self.miss('FORGOTTEN', f'the first frame took {frame.at - opened_at:.0f} s')
        for finding in self.failing:
            if gap := forgotten(finding, frame, now, frame.at - self.fault_at, frame.at - self.injected_at, slack_s):
                self.miss('FORGOTTEN', f'the first frame lacks {gap} ({finding.subject})')

    def judge_details(self, pattern):
        def is_shown():
            # The status line repeats the symptom in every view.
            return re.search(rf'(?i)\A(?:.*\n){{2,}}.*(?:{pattern})', self.console.screen())

        for _ in range(2):
            self.console.keys('Enter')
            self.console.expect_gone(r'\A.*overview', 10 + self.run.options.slack)
            if poll(is_shown, 20):
                return
        self.miss('FAILED', f'two keys do not lead to "{pattern}"', self.console.screen())

    def press_remedies(self):
        before = remedies.State.read(self.run.deployment)
        assert not any(incident.is_fixed() for incident in self.incidents if incident.is_fixed), (
            'a fault has ended without a remedy'
        )
        offering = remedies.press_on_every_line(self.console)
        self.notes.extend(f'* acted on "{text.partition(":")[0]}"' for text in offering)
        remedies.assert_no_harm(
            self.run.deployment, before, [incident.unfit_broker for incident in self.incidents], self.idle
        )
        for incident in self.incidents:
            if incident.is_fixed:
                assert offering, '* offered no remedy'
                wait_until(f'* has fixed "{incident.pattern}"', incident.is_fixed)

    def judge(self, incidents):
        """Observes the faults that have just been injected, applies the criteria, and presses `*`."""
        self.incidents, self.injected_at, self.checks, self.screens = incidents, time.monotonic(), [], []
        with self.observing():
            wait_until('the observation ends', self.has_seen_enough, 600 + self.run.options.slack, 1)
        log.info('the last sample: %s', self.screens[-1])
        self.judge_names()
        self.judge_incidents()
        if self.failing:
            self.judge_new_console()
        for stage, incident in zip(self.stages, self.incidents, strict=True):
            for finding in incident, *incident.harms:
                if finding.subject:
                    self.judge_reports(stage, finding)
                if finding.names_stalled_offset:
                    self.judge_offset(finding)
        if len(incidents) == 1 and incidents[0].details:
            assert not any(line.says(incidents[0].pattern) for line in self.before.lines), (
                'the symptom was shown before the fault'
            )
            self.judge_details(incidents[0].details)
        self.press_remedies()

    def end(self, stage):
        """Ends a fault of an interactive run, with the safe remedies and the advice of a check."""
        if stage.finding.subject:
            self.check()
            stage.found = next((cause for _, cause in reversed(self.reports_of(stage.finding))), None)
        if stage.finding.is_fixed and not stage.finding.is_fixed():
            with contextlib.closing(Console(self.run)) as console:
                wait_until(
                    '* has ended the fault', lambda: remedies.press_on_every_line(console) or stage.finding.is_fixed()
                )
        try:
            stage.repair()
        except AssertionError as error:
            print(f'{stage.name} may not have ended: {error}')
        self.incidents.remove(stage.finding)
