"""Installs Kubernetes, etcd, CoreDNS and Helm from conda-forge. As a script, it prints their directories in the form of PATH."""
import os

from tests.support.downloads import PYTHON_CLIENTS, conda_program, python_packages

PACKAGES = {'kube-apiserver': 'kubernetes=1.34.3', 'etcd': 'etcd=3.4.16', 'coredns': 'coredns=1.8.4', 'helm': 'kubernetes-helm=4.2.0'}


def find_program(name):
    return conda_program(name, PACKAGES[name])


if __name__ == '__main__':
    python_packages(PYTHON_CLIENTS)  # The checks have no network.
    print(':'.join(os.path.dirname(find_program(name)) for name in PACKAGES))
