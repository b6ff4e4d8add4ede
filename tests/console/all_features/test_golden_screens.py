"""Runs the scripts in screens/ against a mock cluster and compares the screens with golden files.

REGENERATE=1 rewrites the golden files. Review the diff before committing it.
"""
import difflib
import json
import os
import re
import subprocess
import tempfile
import unittest

from tests.support.programs import CONSOLE_DRIVER

HERE = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', 'screens')
RUNS = [
    ('tour', '80x24', 'C.UTF-8', ''),
    ('tour', '120x40', 'C.UTF-8', ''),
    ('tour', '200x50', 'C.UTF-8', ''),
    ('tour', '80x24', 'C', ''),
    ('change', '80x24', 'C.UTF-8', ''),
    ('change', '60x15', 'C.UTF-8', ''),
    ('commands', '80x24', 'C.UTF-8', ''),
    ('keys', '80x24', 'C.UTF-8', ''),
    ('groups', '80x24', 'C.UTF-8', ''),
    ('idle', '80x24', 'C.UTF-8', ''),
    ('large', '80x24', 'C.UTF-8', '1'),
    ('large', '132x38', 'C.UTF-8', ''),
    ('hostile', '80x24', 'C.UTF-8', ''),
    ('hostile', '80x24', 'C', ''),
    ('styles', '80x24', 'C.UTF-8', ''),
    ('styles', '80x24', 'C.UTF-8', '1'),
]


def run(text, folder, locale='C.UTF-8', no_color='', cluster='cluster', more=()):
    """Runs the console with the key script `text` against a mock cluster, keeping all its files in `folder`."""
    path = os.path.join(folder, 'script')
    with open(path, 'w') as file:
        file.write(text)
    home = {'XDG_STATE_HOME': folder + '/state', 'XDG_CONFIG_HOME': folder + '/config', 'TZ': 'UTC', 'LC_ALL': locale, 'NO_COLOR': no_color}
    arguments = [CONSOLE_DRIVER, '--mock', os.path.join(HERE, cluster + '.json'), '--script', path, *more]
    return subprocess.run(arguments, cwd=folder, env={**os.environ, **home}, capture_output=True, text=True, timeout=280)


def capture_screens(script, size, locale, no_color):
    """Returns the concatenated screens that a script saves, with the mock's random ports masked."""
    with open(os.path.join(HERE, script + '.script')) as file:
        text = file.read()
    with tempfile.TemporaryDirectory(prefix='barnabas-screens.') as folder:
        cluster = script if os.path.exists(os.path.join(HERE, script + '.json')) else 'cluster'
        done = run('size %s\n%s' % (size, text), folder, locale, no_color, cluster)
        if done.returncode != 0:
            raise AssertionError(done.stderr)
        parts = []
        for name in re.findall(r'^save-\w+ (\S+)$', text, re.MULTILINE):
            with open(os.path.join(folder, name), encoding='utf-8') as file:
                parts.append('======== %s\n%s' % (name, file.read()))
    return re.sub(r'(?<=127\.0\.0\.1:)\d+', lambda port: '#' * len(port.group()), ''.join(parts))


class Screens(unittest.TestCase):
    def test_match_golden_files(self):
        for script, size, locale, no_color in RUNS:
            name = '-'.join([script, size] + ['ascii'] * (locale == 'C') + ['no-colour'] * (no_color != '')) + '.txt'
            path = os.path.join(HERE, name)
            with self.subTest(name):
                now = capture_screens(script, size, locale, no_color)
                if os.environ.get('REGENERATE'):
                    with open(path, 'w', encoding='utf-8') as file:
                        file.write(now)
                with open(path, encoding='utf-8') as file:
                    before = file.read()
                difference = difflib.unified_diff(before.splitlines(), now.splitlines(), name, 'now', lineterm='', n=2)
                self.assertEqual(before, now, 'screens differ; run with REGENERATE=1 if the change is intended:\n' + '\n'.join(difference))
                if locale == 'C':
                    self.assertTrue(now.isascii())


class Scripts(unittest.TestCase):
    def run_script(self, text, *more):
        with tempfile.TemporaryDirectory(prefix='barnabas-screens.') as folder:
            done = run(text, folder, more=more)
            return done.returncode, done.stderr

    def test_a_wrong_line_is_named(self):
        for line, expected in (('frobnicate', 'unknown script command frobnicate'), ('keys Hyper+X', 'keys expects key names from the help screen'),
                               ('size big', 'size expects COLUMNSxROWS'), ('wait for nothing', 'wait expects for SCREEN'),
                               ('pass -1', 'pass expects a number of seconds'),
                               ('save-screen', 'save-screen expects the name of a file')):
            status, errors = self.run_script('# first\n%s\n' % line)
            self.assertEqual(status, 2, errors)
            self.assertIn('script:2: ' + expected, errors)

    def test_a_cluster_that_cannot_be_read_is_named(self):
        done = subprocess.run([CONSOLE_DRIVER, '--mock', 'no-such-cluster'], capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, 2)
        self.assertEqual(done.stderr, 'barnabas: unable to open no-such-cluster: No such file or directory\n')

    def test_failed_step_exits_with_error(self):
        status, errors = self.run_script('wait for partitions topic=orders leader=9\n')
        self.assertEqual(status, 1)
        self.assertIn('script:1: the wait condition was not met', errors)
        status, errors = self.run_script('\nsave-screen no-such-folder/screen\n')
        self.assertEqual(status, 1)
        self.assertIn('script:2: No such file or directory', errors)

    def test_the_model_is_saved(self):
        with tempfile.TemporaryDirectory(prefix='barnabas-screens.') as folder:
            done = run('save-model model.json\n', folder)
            self.assertEqual((done.returncode, done.stderr), (0, ''))
            with open(os.path.join(folder, 'model.json')) as file:
                model = json.load(file)
        self.assertEqual(model['overview']['cluster_id'], 'castle')
        self.assertEqual(len(model['partitions']), 21)
