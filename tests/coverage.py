#!/usr/bin/env python3
"""Writes the HTML coverage report and prints line coverage by module. tests/run.sh --coverage runs it."""
import collections
import json
import os
import subprocess

REPORT = 'build/coverage/report'

os.makedirs(REPORT, exist_ok=True)
subprocess.run(['gcovr', '-j', str(os.cpu_count()), '--filter', '(broker|common|console)/',
                '--html-details', f'{REPORT}/index.html', '--json-summary', f'{REPORT}/summary.json',
                *(f'build/coverage/{folder}' for folder in ('broker', 'common', 'console'))], check=True)
covered = collections.Counter()
total = collections.Counter()
with open(f'{REPORT}/summary.json') as summary:
    for file in json.load(summary)['files']:
        for module in ('/'.join(file['filename'].split('/')[:-1][:2]), 'total'):
            covered[module] += file['line_covered']
            total[module] += file['line_total']
for module in sorted(total):
    print(f'{module:20} {covered[module] / total[module]:6.1%} of {total[module]:6} lines')
