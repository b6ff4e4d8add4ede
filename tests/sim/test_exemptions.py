"""Tests that each exemption for a limit of the product links to a line of the guides or of a module's README, and the other way round."""
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]


def test_limits_and_guides_name_each_other():
    table = (ROOT / 'tests/sim/checkers/exemptions.h').read_text()
    links = re.findall(r'\bLIMIT\([\s\\]*\w+,[\s\\]+\w+,[\s\\]+"([^"]*)"', table)
    anchors = [f'{guide.relative_to(ROOT)}#{anchor}' for folder in ('broker', 'common') for guide in (ROOT / folder).rglob('*.md')
               for anchor in re.findall(r'<a id="(limit-[^"]*)"></a>\S', guide.read_text())]
    assert len(links) == table.count('LIMIT(') > 0
    assert sorted(links) == sorted(anchors)
