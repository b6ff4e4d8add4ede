"""Checks that messages name existing sections of the guides, and that every runbook has a drill, which is too long for every change."""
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


def test_every_other_reference_names_an_installed_section():
    references = find_all(r'(GUIDE_\w+)[\s\\]+GUIDE\("(.*?)",[\s\\]+"(.*)"\)', 'common/base/guides.h')
    assert references and {name for name, _, _ in references} == find_all(r'GUIDE_\w+', 'common/base/guides.h')
    used_by_console = {name for path in ROOT.glob('console/**/*.[ch]') for name in find_all(r'GUIDE_\w+', path)}
    for name, page, heading in references:
        assert heading in find_all('(?m)^##+ (.*)', 'broker/docs/' + page)
        if name in used_by_console:
            assert page in find_all(r'[\w-]+\.md', 'conf/CMakeLists.txt')
