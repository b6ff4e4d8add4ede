"""MIT's Kerberos KDC as a plain process on loopback, with its database in a temporary folder.

packages_unpack_kerberos in conf/debian_packages.sh provides the programs. Installed ones are used otherwise.
"""
import glob
import os
import shutil
import socket
import subprocess
import tempfile
import unittest

from tests.support import resources
from tests.support.cluster import free_ports, wait_for

REALM = 'EXAMPLE.TEST'
KERBEROS_MODULE = 'com.sun.security.auth.module.Krb5LoginModule required'
UNPACKED = os.path.join(os.environ.get('XDG_CACHE_HOME', os.path.expanduser('~/.cache')), 'barnabas-kerberos')


def program(name):
    folders = os.pathsep.join([UNPACKED + '/usr/sbin', UNPACKED + '/usr/bin', '/usr/sbin', os.environ['PATH']])
    path = shutil.which(name + '.mit', path=folders) or shutil.which(name, path=folders)  # Debian 13 has kinit.mit.
    if path is None:
        raise unittest.SkipTest('%s is missing; tests/run.sh provides it' % name)
    return path


class Kdc:
    """Also points this process and its children at the realm, through KRB5_CONFIG."""

    def __init__(self):
        programs = {name: program(name) for name in ('krb5kdc', 'kdb5_util', 'kadmin.local', 'kinit')}
        self.programs, self.process, self.port = programs, None, free_ports(1)[0]
        self.root = tempfile.mkdtemp(prefix='barnabas-test.')
        resources.register(self)
        self.config = self.write_config('krb5.conf', self.port)
        modules = ''.join('db_module_dir = %s\n' % path for path in glob.glob(UNPACKED + '/usr/lib/*/krb5/plugins/kdb'))
        with open(self.path('kdc.conf'), 'w') as file:
            file.write('[kdcdefaults]\nkdc_listen = 127.0.0.1:{0}\nkdc_tcp_listen = 127.0.0.1:{0}\n[dbmodules]\n{1}'
                       '[realms]\n{2} = {{\ndatabase_name = {3}/db\nkey_stash_file = {3}/stash\ndefault_principal_flags = +preauth\n}}\n'
                       '[logging]\ndefault = FILE:{3}/kdc.log\n'.format(self.port, modules, REALM, self.root))
        os.environ.update(KRB5_CONFIG=self.config, KRB5_KDC_PROFILE=self.path('kdc.conf'), KRB5CCNAME=self.path('no-tickets'))
        self.run('kdb5_util', 'create', '-s', '-P', 'master')
        self.start()

    def path(self, name):
        return os.path.join(self.root, name)

    def write_config(self, name, port):
        """Host names are used as they are, so a broker at 127.0.0.1 is kafka/127.0.0.1."""
        with open(self.path(name), 'w') as file:
            file.write('[libdefaults]\ndefault_realm = {0}\ndns_lookup_kdc = false\ndns_canonicalize_hostname = false\nqualify_shortname = ""\n'
                       'rdns = false\n[realms]\n{0} = {{\nkdc = 127.0.0.1:{1}\n}}\n'.format(REALM, port))
        return self.path(name)

    def run(self, name, *args, commands=None):
        done = subprocess.run([self.programs[name], *args], input=commands, capture_output=True, text=True, timeout=60)
        assert done.returncode == 0, done.stdout + done.stderr

    def administer(self, *commands):
        self.run('kadmin.local', '-p', 'admin', commands=''.join(command + '\n' for command in commands))

    def keytab(self, principal):
        return self.path(principal.replace('/', '_') + '.keytab')

    def add(self, *principals, options=''):
        """Creates principals, each with its own keytab."""
        self.administer(*(command for name in principals
                          for command in ('addprinc -randkey %s %s' % (options, name), 'ktadd -k %s %s' % (self.keytab(name), name))))

    def jaas(self, principal, keytab=None):
        return '%s useKeyTab=true storeKey=true keyTab="%s" principal="%s@%s";' % (KERBEROS_MODULE, keytab or self.keytab(principal), principal, REALM)

    def kinit(self, principal):
        """Returns the path of a new ticket cache."""
        cache = self.keytab(principal) + '.tickets'
        self.run('kinit', '-k', '-t', self.keytab(principal), '-c', cache, principal)
        return cache

    def log(self):
        with open(self.path('kdc.log')) as file:
            return file.read()

    def start(self):
        self.process = subprocess.Popen([self.programs['krb5kdc'], '-n'], stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

        def is_listening():
            assert self.process.poll() is None, self.log()
            with socket.socket() as probe:
                return probe.connect_ex(('127.0.0.1', self.port)) == 0
        wait_for('the KDC listens', is_listening)

    def stop(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def close(self):
        self.stop()
        shutil.rmtree(self.root, ignore_errors=True)
