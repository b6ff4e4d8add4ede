"""`cluster init` and `setup` handle keys, so no other user may choose the files that they read and write."""
import grp
import os
import pwd
import shutil

import pytest

from tests.integration.test_setup import site  # noqa: F401
from tests.support.programs import BARNABAS


def test_only_the_certificates_of_a_truststore_are_copied(site):
    site.init(1)
    prod, given, host = site.root / 'prod', site.root / 'given', site.host(1)
    key = (prod / 'ca.key').read_text()
    given.mkdir()
    for folder in given, prod / host:
        (folder / 'ca.pem').write_text(key + (prod / 'ca.pem').read_text())
    (given / (host + '.pem')).symlink_to(prod / host / 'node.pem')
    site.run(BARNABAS, 'cluster', 'init', host, '--certificates', given, '--out', 'own')
    (given / (host + '.pem')).unlink()
    site.run(BARNABAS, 'cluster', 'init', '--certificates', given, '--out', 'own')
    site.setup(1)
    assert [path for path, (data, _) in site.files('own', 'node1').items() if key.splitlines()[1].encode() in data] == []


@pytest.mark.parametrize('name', ['ca.pem', 'node.pem', 'broker.ini', ''])
def test_a_link_out_of_the_directory_is_refused(site, name):
    site.init(1)
    link = site.root / 'prod' / site.host(1) / name
    link.symlink_to(shutil.move(link, site.root / 'elsewhere'))
    assert 'through a symbolic link' in site.init(status=2)
    if name:
        assert 'through a symbolic link' in site.setup(1, status=2)


@pytest.mark.parametrize('name, mode', [('.', 0o777), ('prod/HOST', 0o1777), ('prod/HOST/broker.ini', 0o666)])
def test_files_that_others_can_change_are_refused(site, name, mode):
    site.init(1)
    (site.root / name.replace('HOST', site.host(1))).chmod(mode)
    assert 'other users can change' in site.init(status=2)
    assert 'other users can change' in site.setup(1, status=2)


@pytest.mark.root
def test_the_directory_of_another_user_needs_sudo_by_that_user(site):
    site.init(1)
    os.chown(site.root / 'prod' / site.host(1), 4321, 4321)
    assert 'belongs to another user' in site.setup(1, status=2)
    site.environment['SUDO_UID'] = '4321'
    site.setup(1)


@pytest.mark.root
@pytest.mark.parametrize('name', ['shop.properties', 'shop.kcat', 'shop-ca.pem'])
def test_provision_adopts_no_file_of_a_stranger(site, name):
    site.init(1)
    site.root.chmod(0o1777)
    (site.root / name).write_text('bootstrap.servers=stranger:9092\n')
    os.chown(site.root / name, 4321, 4321)
    assert 'belongs to another user' in site.console('user', 'provision', 'shop', '--new-password', status=2)


def test_a_private_group_may_write(site):
    if grp.getgrgid(os.getegid()).gr_name != pwd.getpwuid(os.geteuid()).pw_name:
        pytest.skip('this user has no private group')
    os.umask(0o002)
    site.root.chmod(0o775)
    site.init(1)
    site.setup(1)
    assert 'nothing was changed' in site.setup(1)
