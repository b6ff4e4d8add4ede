"""Upgrades clusters of the releases before 0.13.0 by stopping all nodes, and refuses their running nodes.

Source: "From an older release" in common/docs/upgrading.md.
"""

import os
import tempfile
import unittest

import pytest

from tests.support.backup_fixture import TARGET, TIERED, BackupCluster
from tests.support.cluster import Cluster, wait_for
from tests.support.software import THIS_BUILD, older_release
from tests.support.transactional_load import TransactionalLoad

pytestmark = [pytest.mark.long, pytest.mark.upgrade, pytest.mark.needs("kcat")]
COMMITS = {"0.10.0": "2d7334c5", "0.11.0": "aa0217ae", "0.12.0": "c1f40e62c"}
REFUSAL = "runs a release before 0.13.0"


def obsolete_release(release="0.12.0"):
    """A variable such as RELEASE_0_12_0 can name a barnabasd that is already built."""
    return older_release(os.environ.get("RELEASE_" + release.replace(".", "_")) or COMMITS[release])


def switch(node, software):
    node.stop()
    node.software = software
    node.start()


def start_and_await_refusal(node, software):
    node.software = software
    node.start(wait=False)
    assert node.process.wait(60) == 3, node.log()
    return node.log()


def upgrade_all(cluster):
    for node in cluster.brokers:
        node.kill9()
        node.software = THIS_BUILD
    Cluster.start(cluster)


class KilledUnderTraffic(unittest.TestCase):
    def upgrade(self, release):
        store = {"rsm.config.storage.root": self.enterContext(tempfile.TemporaryDirectory())}
        cluster = BackupCluster(self, 3, store, "one/", "min.insync.replicas=2", software=obsolete_release(release))
        for line in f"topic create ledger 1 3 {TIERED}", f"topic create held 1 3 {TARGET}", "policy alter team- partitions=1..4":
            cluster.run(line)
        cluster.write("held", 0, "old")
        cluster.commit("idle", "held", 0, 7)
        held = cluster.read("held")
        with cluster.broker(1).connect() as conn:
            assert conn.delete_topic("held") == 0
        load = TransactionalLoad(cluster, "ledger", 1)
        self.addCleanup(load.close)
        load.start()
        load.wait_more()

        upgrade_all(cluster)
        load.wait_more()
        load.stop_and_verify()
        cluster.run("cluster check --wait --timeout 2m")
        assert "team-" in cluster.run("policy list")
        cluster.run("topic undelete held")
        assert cluster.read("held") == held
        assert cluster.committed("idle", "held") == 7
        cluster.wait_backed_up("ledger")
        # After a restart, the backup's first description of the cluster says that it may lack groups. A restore from it exits with 1.
        cluster.wait_for_checkpoint()
        cluster.run("backup restore ledger --as copy")
        assert cluster.read("copy") == cluster.read("ledger")

    def test_0_10(self):
        self.upgrade("0.10.0")

    def test_0_11(self):
        self.upgrade("0.11.0")

    def test_0_12(self):
        self.upgrade("0.12.0")


@pytest.mark.parametrize("release", COMMITS)
def test_a_rolling_upgrade_stops_at_the_first_node(release):
    cluster = Cluster(3, software=obsolete_release(release)).start()
    cluster.command("topic", "create", "orders", "1", "3")
    cluster.kcat("-P", "-t", "orders", data=b"before\n")
    first = cluster.broker(1)
    first.stop()
    assert REFUSAL in start_and_await_refusal(first, THIS_BUILD)
    cluster.kcat("-P", "-t", "orders", data=b"meanwhile\n")
    switch(first, obsolete_release(release))
    cluster.wait_in_sync("orders", 1)
    upgrade_all(cluster)
    cluster.wait_in_sync("orders", 1)
    assert cluster.kcat("-C", "-t", "orders", "-e", "-q") == b"before\nmeanwhile\n"


def test_a_broker_that_was_not_stopped_is_fenced():
    controller, forgotten = Cluster(2, controllers=1, software=obsolete_release()).start().brokers
    controller.kill9()
    switch(controller, THIS_BUILD)
    controller.wait_log("rejected the heartbeat of broker 2: it " + REFUSAL)
    with controller.connect() as conn:
        wait_for("the fencing", lambda: len(conn.call("Metadata", 12, Topics=None)["Brokers"]) == 1)
    forgotten.stop()
    assert "UNSUPPORTED_VERSION" in start_and_await_refusal(forgotten, obsolete_release())
    switch(forgotten, THIS_BUILD)


def test_an_obsolete_voter_is_reported():
    cluster = Cluster(3)
    for node in cluster.brokers:
        node.settings += ["process.roles=controller", "listeners=CONTROLLER://" + node.controller_address]
    first, second, third = cluster.start().brokers
    wait_for("the registrations", lambda: all(f"registered controller {number}" in first.log() + second.log() + third.log() for number in (1, 2, 3)))
    switch(third, obsolete_release())
    for node in first, second:
        node.wait_log("node 3 has joined with a release before 0.13.0")
    switch(first, THIS_BUILD)
