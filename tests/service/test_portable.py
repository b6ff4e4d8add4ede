"""Runs the tarball in an empty root, and with an older glibc (2.31, Debian 11) and a newer one (2.41, Debian 13)."""
import ctypes
import re
import shlex
import shutil
import signal
import subprocess
from pathlib import Path

import pytest

from tests.service.portable_fixture import TREE, Root, documented_commands, find_package, unpack
from tests.support.certificates import Authority, openssl
from tests.support.cluster import free_port_range, read, wait_for
from tests.support.s3_server import ACCESS_KEY, BUCKET, REGION, SECRET_KEY, S3Server
from tests.support.tmux_driver import Terminal

pytestmark = [pytest.mark.long, pytest.mark.portable, pytest.mark.root]
CA_FILES = ['/etc/ssl/certs/ca-certificates.crt', '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem', '/etc/pki/tls/certs/ca-bundle.crt',
            '/etc/ssl/ca-bundle.pem', '/etc/ssl/cert.pem']
FIPS_ONLY = 'openssl_conf = init\n[init]\nalg_section = algorithms\n[algorithms]\ndefault_properties = fips=yes\n'


@pytest.fixture(scope='module', params=['empty', 'bullseye', 'trixie'])
def root(request):
    root = Root(request.param)
    root.write('/usr/lib/ssl/openssl.cnf', FIPS_ONLY)
    (root.path / CA_FILES[0][1:]).unlink(missing_ok=True)
    return root


def start_node(root, listener, *settings):
    """Returns the process and its address."""
    port = free_port_range(1)
    process = root.start('barnabasd --data-dir data-%d --set ' % port + ' --set '.join(['listeners=%s:%d' % (listener, port), *settings]),
                         stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    assert any('address' in line for line in process.stdout), process.stderr.read()
    return process, '%s:%d' % (listener.split('//')[1], port)


def test_secure_node_backup_and_console(root):
    with S3Server('minio', secure=True) as s3:
        trusted = root.write(CA_FILES[1], read(s3.ca_file))
        root.write('/home/.aws/credentials', '[default]\naws_access_key_id=%s\naws_secret_access_key=%s\n' % (ACCESS_KEY, SECRET_KEY))
        root.run('barnabas cluster init 127.0.0.1 --out prod --port %d --backup s3://%s/prod?endpoint=%s&region=%s '
                 '--config remote.log.manager.task.interval.ms=500' % (free_port_range(5), BUCKET, s3.url, REGION))
        assert TREE + '/bin/barnabasd --config' in root.run('barnabasd setup prod/127.0.0.1 --prefix node')
        node = root.start('barnabasd --config node/broker.ini')
        wait_for('the node serves', lambda: re.search(r'(?m)^ *1 ', root.run('barnabas broker list --sample 0', check=False)))
        root.run('barnabas --timeout 60 topic create orders 1 1 segment.ms=1')
        for value in 'grüße', 'second':
            root.run('barnabas --timeout 60 topic produce orders ' + value)
        wait_for('a segment is in the backup', lambda: any('orders' in key and key.endswith('.log') for key in s3.keys()))
        assert 'GR' in root.run('barnabas --timeout 60 topic tail orders --jq .value|ascii_upcase')
        root.run('barnabas --timeout 60 cluster bundle bundle.tar.gz')

        terminal = root.terminal('barnabas')
        terminal.expect(r'[1-9] topic')
        terminal.keys(':messages orders', 'Enter')
        terminal.expect('grüße')
        terminal.close()

        process = Path('/proc', str(node.pid))
        assert (process / 'comm').read_text() == 'barnabasd\n'
        assert TREE not in (process / 'environ').read_text()
        foreign = {Path(line).name for line in (process / 'maps').read_text().splitlines() if '.so' in line and TREE not in line}
        assert ('libc.so.6' in foreign) == (root.suite == 'trixie')
        assert not foreign & {path.name for path in (root.path / TREE[1:]).glob('lib/barnabas/*')}
        node.terminate()
        assert node.wait(120) == 0
        trusted.unlink()


def test_host_ca_certificates_and_a_legacy_keystore(root):
    authority, store = Authority(), root.path / 'home/legacy.p12'
    openssl('pkcs12', '-export', '-legacy', '-in', authority.issue().keystore, '-out', str(store), '-passout', 'pass:secret')
    store.chmod(0o644)
    node, address = start_node(root, 'SSL://127.0.0.1', 'ssl.keystore.location=/home/legacy.p12', 'ssl.keystore.password=secret',
                               'inter.broker.listener.name=SSL')
    root.write('/home/tls.properties', 'security.protocol=SSL\n')
    command = 'barnabas -b %s --command-config tls.properties topic list' % address
    assert 'certificate' in root.run(command, check=False)
    for name in CA_FILES:
        trusted = root.write(name, read(authority.certificate))
        root.run(command + ' --timeout 60')
        trusted.unlink()
    node.terminate()


def test_host_name_service(root):
    """In Debian, only a module of the host knows the name."""
    root.write('/etc/hosts', '127.0.0.1 node.localhost\n')
    root.write('/etc/nsswitch.conf', 'hosts: %s\n' % ('files' if root.suite == 'empty' else 'myhostname'))
    node, address = start_node(root, 'PLAINTEXT://node.localhost')
    root.run('barnabas --timeout 60 -b %s topic list' % address)
    node.terminate()


def test_a_crash_after_an_upgrade_names_its_frames(root):
    node, _ = start_node(root, 'PLAINTEXT://127.0.0.1')
    program = root.path / TREE[1:] / 'lib/barnabas/barnabasd'
    moved = program.rename(program.with_name('old'))
    assert ctypes.CDLL(None).tgkill(node.pid, node.pid, signal.SIGABRT) == 0  # Only the main thread's stack has main().
    report = node.stderr.read()
    moved.rename(program)
    assert re.search(r'(?s)build id [0-9a-f]{16}.*barnabasd\+0x\w+ main \(main\.c:\d+\)', report), report


def test_the_programs_start_without_proc(root):
    for name in 'barnabas', 'barnabasd':
        assert subprocess.check_output(['chroot', root.path, '/links/' + name, '--version'], text=True).startswith(name + ' ')


def test_each_component_has_a_licence(tmp_path):
    names = [line.split()[0] for line in (unpack(tmp_path) / 'COMPONENTS').read_text().splitlines() if line[0] != '#']
    assert {'libc6', 'libssl3', 'libcurl4'} <= set(names)
    assert all((tmp_path / 'share/licenses' / name).stat().st_size > 0 for name in names)


def test_the_readme_links_to_the_guides_in_the_tarball(tmp_path):
    links = re.findall(r'\]\((\w+/docs?/[^)#]+\.md)', (unpack(tmp_path) / 'README.md').read_text())
    assert links and not [link for link in links if not (tmp_path / link).exists()]


def test_the_guide_shows_a_record_after_four_commands():
    root, commands = Root('bullseye'), documented_commands('common/docs/installing.md', 'The tarball')
    assert len(commands) <= 4
    shutil.rmtree(root.path / 'links')
    shutil.copy(find_package(), root.path / 'home')
    commands.insert(2, 'until barnabas-*/bin/barnabas topic tail greetings; do sleep 1; done')  # A user waits for the broker's line.
    root.write('/home/commands', '\n'.join(commands))
    # The namespaces make the default port available, and end the broker with the console.
    terminal = Terminal(shlex.join(['unshare', '--net', '--pid', '--kill-child', '--mount-proc', 'sh', '-c', 'ip link set lo up && exec "$@"', '-',
                                    *root.command('sh -e commands')]))
    terminal.expect(r'[1-9] topic')
    terminal.keys(':messages greetings', 'Enter')
    terminal.expect(r'\bhello\b')
    terminal.tmux('run-shell', 'kill -KILL #{pane_pid}', check=False)
