"""The faults of links, names, credentials, disks, clocks and processes. stage.py describes the form of a fault."""

import itertools
import os
import signal

from tests.staged_faults.deployment import CLIENT_PORT, CONTROLLER_PORT, internal_name
from tests.staged_faults.stage import Finding
from tests.support.hosts import CLIENTS, fill_file_system
from tests.support.secure_cluster_fixture import PASSWORD

TABLE_NUMBERS = itertools.count()
MANNERS = {
    'drops requests': ('input', 'ip saddr {} tcp dport {} drop'),
    'drops responses': ('output', 'ip daddr {} tcp sport {} drop'),
    'refuses': ('input', 'ip saddr {} tcp dport {} reject with tcp reset'),
    'drops new connections': ('input', 'ip saddr {} tcp dport {} tcp flags syn drop'),
}


def block(stage, port, links):
    """Blocks the connections to a port for pairs of (source id, target node), with a firewall on the target."""
    yield
    hook, rule = MANNERS[stage.choose(*MANNERS)]
    table = f'fault{next(TABLE_NUMBERS)}'
    for source, target in links:
        filled = rule.format(stage.deployment.network.ip_address(source), port)
        target.host.run('nft', f'table ip {table} {{ chain c {{ type filter hook {hook} priority 0; {filled}; }}; }}')
        stage.notes.append(f'{source or "clients"} to {target.node_id}')
    yield Finding(must_warn=links[0][0] != CLIENTS and 'syn' not in rule)
    for target in {target for _, target in links}:
        target.host.run('nft', 'delete table ip ' + table)


def block_between(stage, port, sources, targets, scope):
    links = [(source, target) for source in sources for target in targets if source is not target]
    a, b = stage.random.choice(links)
    ends = {'one way': [(a, b)], 'pair': [(a, b), (b, a)], 'outgoing': [(a, None)], 'incoming': [(None, b)]}
    ends['both'] = [(a, None), (None, a)]
    links = [(s, t) for s, t in links if {(s, t), (s, None), (None, t)} & set(ends[scope])]
    return block(stage, port, [(source.node_id, target) for source, target in links])


def replication_port(stage, scope):
    cluster = stage.deployment
    return block_between(stage, cluster.replication_port, cluster.broker_nodes, cluster.broker_nodes, scope)


def controller_port(stage, scope):
    return block_between(stage, CONTROLLER_PORT, stage.deployment.nodes, stage.deployment.voter_nodes, scope)


def followers_separated(stage):
    followers = stage.deployment.voter_nodes[1:]
    return block_between(stage, CONTROLLER_PORT, followers, followers, 'pair')


def non_voter_cut_off(stage):
    voters = stage.deployment.voter_nodes
    others = [node for node in stage.deployment.nodes if node not in voters]
    return block_between(stage, CONTROLLER_PORT, others, voters, 'outgoing')


def client_port(stage):
    nodes = stage.random.sample(stage.deployment.broker_nodes, stage.random.choice([1, 1, 2]))
    return block(stage, CLIENT_PORT, [(CLIENTS, node) for node in nodes])


def controllers_hidden(stage):
    nodes = stage.deployment.voter_nodes[: stage.random.choice([1, 3])]
    return block(stage, CONTROLLER_PORT, [(CLIENTS, node) for node in nodes])


def maybe_disconnect(stage, node):
    """Open connections hide a bad name, certificate or password, so half of these faults close them."""
    if stage.choose('connections kept', 'connections reset') == 'connections reset':
        stage.deployment.network.sockets(node.node_id, 'sport > :0', kill=True)


def wrong_name(stage):
    node, file = stage.choose_node(), stage.deployment.network.hosts_file
    name = stage.choose(internal_name(node), *[node.host.name] if node in stage.deployment.broker_nodes else [])
    right, wrong = f'{node.host.ip_address} {name}', '{} {}'.format(stage.choose('#', '10.77.0.99'), name)
    yield
    file.write_text(file.read_text().replace(right, wrong))
    maybe_disconnect(stage, node)
    yield Finding()
    file.write_text(file.read_text().replace(wrong, right))


def expired_certificate(stage):
    node = stage.choose_node()
    yield
    # A node would not load a certificate that has already expired.
    stage.deployment.install_certificate(node, days=6 / 86400)
    node.process.send_signal(signal.SIGHUP)
    yield Finding(must_warn=True)
    stage.deployment.install_certificate(node)
    node.process.send_signal(signal.SIGHUP)


def wrong_certificate(stage):
    cluster, node = stage.deployment, stage.choose_node()
    owner = stage.random.choice([other for other in cluster.nodes if other is not node])
    yield
    cluster.install_certificate(node, issued_to=owner)
    cluster.restart(node)
    yield Finding(must_warn=True)
    cluster.install_certificate(node)
    cluster.restart(node)


def old_password(stage, user, node, notice=None):
    command = f'user alter {user} --new-password-file /dev/stdin --confirm {user}'
    yield
    stage.deployment.change(command, 'rotated\n')
    maybe_disconnect(stage, node)
    yield Finding(notice=notice)
    stage.deployment.change(command, PASSWORD + '\n')


def node_password(stage):
    node = stage.choose_node()
    return old_password(stage, f'node{node.node_id}', node)


def client_password(stage):
    return old_password(stage, 'app', stage.choose_node(stage.deployment.broker_nodes), 'log ?in')


def changed(stage, command, undo, notice):
    """The fault that a console command causes."""
    yield
    stage.deployment.change(command)
    yield Finding(notice=notice)
    stage.deployment.change(undo)


def connection_limit(stage):
    cluster, address = stage.deployment, stage.deployment.network.ip_address(CLIENTS)
    node = stage.choose_node(cluster.broker_nodes)
    setting = stage.choose(f'max.connections.per.ip.overrides={address}:2', 'listener.name.client.max.connections=4')
    yield
    node.settings.append(setting)  # A dynamic limit could lock out the console that has to remove it.
    cluster.restart(node)
    yield Finding(notice='connection', limited_broker=node.node_id)
    node.settings.remove(setting)
    cluster.restart(node)


def full_disk(stage):
    node = stage.choose_node()
    yield
    # One exact allocation of this size takes so long that the broker's writes would make it fail.
    fill_file_system(node.disk.backing + '/bulk', leave=2 << 20)
    node.disk.fill()
    yield Finding(
        rf'\b{node.node_id}\b.*full|full.*\b{node.node_id}\b', details=r'/mount.*(full|100%|99%)|full.*/mount'
    )
    node.disk.free()
    os.remove(node.disk.backing + '/bulk')


def unmounted_disk(stage):
    cluster, node = stage.deployment, stage.choose_node()
    yield
    node.disk.unmount()
    if stage.choose('runs', 'restarts') == 'restarts':
        cluster.restart(node)
    yield Finding()
    cluster.halt(node)
    node.disk.mount()
    cluster.launch(node)


def wrong_clock(stage):
    node = stage.choose_node()
    yield
    node.clock.set_offset(stage.choose(-7200, -300, 300, 7200, 400 * 86400))
    yield Finding()
    node.clock.set_offset(0)


def crash(stage):
    """Two crashes at once lose no acknowledged record, because the page cache survives."""
    nodes = stage.random.sample(stage.deployment.nodes, stage.random.choice([1, 1, 2]))
    stage.notes.append('nodes %s' % [node.node_id for node in nodes])
    yield
    for node in nodes:
        node.kill9()
    yield Finding()
    for node in nodes:
        if not node.is_running():
            node.start(wait=False)


def pause(stage):
    node = stage.choose_node()
    yield
    node.process.send_signal(signal.SIGSTOP)
    stage.deployment.paused.add(node)
    pattern = rf'\b{node.node_id}\b.*(not respond|not answer|no answer|unresponsive|frozen|silent)'
    yield Finding(pattern, details=pattern, unfit_broker=node.node_id)
    node.process.send_signal(signal.SIGCONT)
    stage.deployment.paused.discard(node)


def delay(stage):
    yield
    stage.deployment.network.set_all_links(delay_ms=15)
    yield Finding()
    stage.deployment.network.heal()
