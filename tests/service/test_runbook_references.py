"""The drills are too long for every change, so this checks that the page, the messages and the drills name the same runbooks."""
import re

from tests.support.programs import ROOT


def find_all(pattern, path):
    return set(re.findall(pattern, (ROOT / path).read_text()))


def test_every_runbook_has_a_symptom_a_reference_and_a_drill():
    headings = find_all('(?m)^## (.*)', 'broker/docs/runbooks.md')
    assert headings
    assert find_all(r'\| \[(.*?)\]\(#', 'broker/docs/runbooks.md') == headings
    assert find_all(r'RUNBOOK\("(.*)"\)', 'common/base/runbooks.h') == headings
    assert find_all(r"Drill\(archive, '(.*?)'", 'tests/service/test_runbooks.py') == headings
