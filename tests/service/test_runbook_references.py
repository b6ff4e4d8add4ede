"""Checks that every runbook has a symptom, a message that names it, and a drill. The drills are too long for every change."""
import re

from tests.support.programs import ROOT


def find_all(pattern, path):
    return set(re.findall(pattern, (ROOT / path).read_text()))


def test_every_runbook_has_a_symptom_a_reference_and_a_drill():
    headings = find_all('(?m)^## (.*)', 'common/docs/runbooks.md')
    assert headings
    assert find_all(r'\| \[(.*?)\]\(#', 'common/docs/runbooks.md') == headings
    assert find_all(r'RUNBOOK\("(.*)"\)', 'common/base/runbooks.h') == headings
    assert find_all(r"Drill\(archive, '(.*?)'", 'tests/service/test_runbooks.py') == headings
