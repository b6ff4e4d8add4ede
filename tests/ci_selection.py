#!/usr/bin/env python3
"""Prints the files of slow Python tests in the order in which tests/run.sh --ci starts them.

Each line is "changed PATH" for a file that has changed or tests a changed module, or else "rotating PATH". The changed files come
first. The order within each kind depends only on the base commit, so it differs for each change but not between its attempts.

The base is $BARNABAS_BASE, or else the commit from which the branch left its upstream, or else the newest commit that is four hours
older than HEAD. Outside a Git checkout, nothing counts as changed.
"""
import hashlib
import os
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
RECENT_SECONDS = 4 * 3600
HAS_SLOW_TESTS = re.compile(r'''pytest\.mark\.(slow|interop)\b|Variant\([^)]*['"](slow|interop)['"]''')

# For each module, the files test_NAME.py whose slow tests cover it most directly. An ambiguous name has its folder before it.
# A feature of the console also selects the files in its own folder of tests/console/features.
TESTS_BY_SOURCE = {
    'broker/api': 'one_broker responses client_isolation dropped_responses resource_limits',
    'broker/backup': 'backup backup_status restore restore_settings restore_points store_recovery backup_tenants disaster',
    'broker/config': 'operations_guide kafka_tables memory_plan',
    'broker/connections': 'client_isolation resource_limits network_faults',
    'broker/controller': 'multi_node_cluster reassign integration/self_healing drain_and_spread unclean_election policy_usage',
    'broker/coordinator': 'group_failover consumer_protocol transactions mixed_transactions transactions_tool',
    'broker/env': 'power_cuts log_dir_failure',
    'broker/forwarding': 'multi_node_cluster',
    'broker/history': 'timeline bundle',
    'broker/inspect': 'inspect lost_metadata',
    'broker/log': 'damage random_damage power_cuts disk_full disk_account log_dir_failure undelete set_aside_space set_aside',
    'broker/memory': 'tenants memory_plan resource_limits',
    'broker/metadata': 'multi_node_cluster lost_metadata old_metadata',
    'broker/metrics': 'metrics_endpoint prometheus',
    'broker/os': 'log_dir_failure disk_limit s3_contract s3_listing metrics_crowding',
    'broker/quorum': 'failover multi_node_cluster missing_disk lost_metadata',
    'broker/replica': 'replication failover rolling_restart reassign follower_lag three_brokers replication_throttle reassignment',
    'broker/rpc': 'multi_node_cluster network_faults',
    'broker/security': 'integration/sasl kerberos tokens user_block leaked_credentials secure_clients',
    'broker/server': 'missing_disk rolling_restart metrics_endpoint metrics_security',
    'broker/os/dev': 'dev',
    'broker/setup': 'setup securing_guide',
    'broker/share': 'tenants responses',
    'broker/telemetry': 'tenants',
    'broker/tier': 'backup restore topic_purge',
    'common/acl': 'security',
    'common/aws': 's3_contract',
    'common/base': 'operations_guide',
    'common/client': 'ui_with_faulty_cluster secure_connection',
    'common/credentials': 'setup dev',
    'common/docs': 'operations_guide securing_guide readme_commands',
    'common/jvm': '',
    'common/kerberos': 'kerberos',
    'common/libraries': 'kerberos s3_contract metrics_endpoint bundle',
    'common/net': 'tls jks secure_connection',
    'common/old_formats': 'credentials',
    'common/placement': 'drain_and_spread integration/self_healing advice',
    'common/providers': 'secure_connection',
    'common/regex': 'consumer_protocol',
    'common/sasl': 'integration/sasl differential/sasl secure_connection',
    'common/secrets': 'bundle',
    'common/tls_config': 'tls jks',
    'common/wire': 'responses kafka_tables',
    'conf': 'demo systemd prometheus container_tools',
    'console/base': 'command_line',
    'console/client': 'admin_commands ui_with_faulty_cluster secure_connection forbidden_apis other_kafkas',
    'console/core': 'ui_with_faulty_cluster',
    'console/core/app': 'command_line',
    'console/core/app/reference': 'prometheus',
    'console/core/change_journal': 'change_journal',
    'console/core/engine': 'admin_commands consequences replica_consequences evacuate_broker',
    'console/core/executor': 'admin_commands change_journal',
    'console/core/health': 'realistic_cluster staged_faults',
    'console/core/model': 'realistic_cluster staged_faults',
    'console/core/poller': 'incomplete_listings forbidden_apis console_views other_kafkas',
    'console/core/prediction': 'what_if',
    'console/features/migration': 'console_views',
    'console/features/mirror': 'mirror mirror_groups mirror_comparison mirror_faults',
    'console/features/provision': 'setup',
    'console/features/records': 'scripting',
    'console/core/term': 'resource_use keystrokes_per_task',
    'console/core/ui': 'ui_with_real_cluster first_tasks keystrokes_per_task',
    'tests/lint': 'new_files',
    'README.md': 'readme_commands',
}


def git(root, *arguments):
    """Returns the command's output, or '' if it fails or Git is not installed."""
    try:
        done = subprocess.run(['git', '-c', 'safe.directory=' + str(root), *arguments], cwd=root, capture_output=True, text=True)
    except FileNotFoundError:
        return ''
    return done.stdout.strip() if done.returncode == 0 else ''


def find_base(root):
    """Returns the commit that the working tree is compared with, or '' outside a Git checkout."""
    if name := os.environ.get('BARNABAS_BASE'):
        return git(root, 'rev-parse', '--verify', name + '^{commit}') or sys.exit(
            'BARNABAS_BASE is %s, which is not a commit of this checkout. Fetch it, or unset the variable.' % name)
    if not (head := git(root, 'rev-parse', 'HEAD')):
        return ''
    if (fork := git(root, 'merge-base', 'HEAD', '@{upstream}')) not in ('', head):
        return fork
    before = int(git(root, 'log', '-1', '--format=%ct')) - RECENT_SECONDS
    return git(root, 'rev-list', '-1', '--first-parent', '--before=%d' % before, 'HEAD') or git(
        root, 'rev-list', '--first-parent', 'HEAD').split()[-1]


def changed_paths(root, base):
    if not base:
        return []
    return git(root, 'diff', '--name-only', '--no-renames', base).splitlines() + git(
        root, 'ls-files', '--others', '--exclude-standard').splitlines()


def slow_files(root):
    return [str(path.relative_to(root)) for path in root.glob('tests/*/**/test_*.py') if HAS_SLOW_TESTS.search(path.read_text())]


def files_named(name, files):
    folder, _, stem = name.rpartition('/')
    return [path for path in files if path.endswith('%s/test_%s.py' % (folder, stem))]


def select(files, changed, base):
    """Returns (kind, path) for each of the files, in the order in which they start."""
    names = {name for source, names in TESTS_BY_SOURCE.items() if any((path + '/').startswith(source + '/') for path in changed)
             for name in names.split()}
    affected = {path for name in names for path in files_named(name, files)}.union(changed)
    features = tuple('tests/' + found[0] for path in changed if (found := re.match(r'console/features/\w+/', path)))
    affected.update(path for path in files if path.startswith(features))
    rotation = sorted(files, key=lambda path: hashlib.sha256((base + path).encode()).digest())
    return sorted((('changed' if path in affected else 'rotating', path) for path in rotation), key=lambda row: row[0])


def main():
    base = find_base(ROOT)
    print('Comparing with commit ' + base[:10] if base else 'This is not a Git checkout, so no module counts as changed', file=sys.stderr)
    for kind, path in select(slow_files(ROOT), changed_paths(ROOT, base), base):
        print(kind, path)


if __name__ == '__main__':
    main()
