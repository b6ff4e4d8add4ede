"""The page of known problems names commands in its text, where no other test runs them."""
import re
import subprocess

from tests.support.programs import BARNABAS, ROOT


def test_the_workarounds_name_existing_commands_and_options():
    page = (ROOT / 'broker/docs/known-problems.md').read_text()
    commands = set(re.findall(r'`(?!barnabasd)(?:barnabas )?([a-z]+) ([a-z][a-z-]+)((?: [^`]+)?)`', page))
    assert commands
    for noun, verb, arguments in sorted(commands):
        done = subprocess.run([BARNABAS, noun, verb, '--help'], capture_output=True, text=True)
        assert done.stdout.split()[:4] == ['Usage:', 'barnabas', noun, verb], f'{noun} {verb} is not a command: {done.stderr}'
        for option in re.findall(r'--[a-z-]+', arguments):
            assert re.search(option + r'\s', done.stdout), f'{noun} {verb} has no option {option}'
