"""Compares what the console says with what the clients experience, and acts on what it says.

These rules apply through every bootstrap broker, whose verdicts must agree by the third attempt:

- If an operation has failed for 30 s, `cluster check` is not ok, unless the clients are to blame and a notice names
  their mistake. Nor is it ok if a link between nodes has been blocked for 30 s.
- The console does not call a running node down, or a working quorum lost.
- If it calls a restart safe, the test restarts that node. What worked before works within 30 s of the stop and of the
  start.
- If it advises a command, the test runs it. What worked before still works, and the verdict gets no worse.
- Once the faults are repaired, all operations work, the check is ok, and every acknowledged record can be read.
"""
import os
import re
import time

from tests.staged_faults.deployment import CONTROLLER_PORT, internal_name, poll
from tests.staged_faults.probes import CHANGE_METADATA

OUTAGE_S = 30  # An operation has failed once it has had no success for this long.
SETTLE_S = 2  # A success counts only this long after a change, when the change has taken effect.
RECOVERY_S = 180
ROUNDS = 3  # A verdict is lasting if it is given this often in a row.
OK = 0  # The exit status of a check that passes.


def advised_commands(text):
    """Returns (the words before it, command) for each command in advice, by the rule of console/base/advice.h."""
    return [(match[1], match[2] or match[3]) for match in re.finditer(r'([^;\n]*?)(?:: barnabas ([^;\n]+)|`barnabas ([^`]+)`)', text)]


def nodes_called_down(text):
    lists = re.findall(r'(?:broker|node|controller|voter)s? ((?:\d+(?:, ?| and )?)+)(?: \([^)]*\))? (?:is|are) down', text)
    return set(map(int, re.findall(r'\d+', ' '.join(lists))))


def explains_failures(output, faults):
    """An `ok` needs a notice about the clients' mistake. Any other notice leaves it as bare as none."""
    return output.status != OK or any(fault.notice and re.search('(?m)^notice.*(%s)' % fault.notice, output.stdout) for fault in faults)


def was_refused(output, faults):
    """Returns whether a broker at a connection limit did not admit this console, which then has fewer facts than one that it did."""
    return any(re.search(r'brokers? [\d, ]*%d[^\n:]*(not responding|does not respond)' % fault.limited_broker, output.stdout)
               for fault in faults if fault.limited_broker)


class Operator:
    """Runs each check through every broker: as the only bootstrap address if `knows_one_address`, or else as the first."""

    def __init__(self, cluster, clients, report, knows_one_address=False):
        self.cluster, self.clients, self.require, self.counts = cluster, clients, report.require, report.counts
        addresses = cluster.addresses
        self.bootstraps = addresses if knows_one_address else [','.join(addresses[i:] + addresses[:i]) for i in range(len(addresses))]
        self.faults = []
        self.followed = set()  # The commands that were run since the last restart or repair.

    def ask(self, line, bootstraps=None):
        """Returns the outputs of a command, after checking their statements about nodes and the quorum."""
        # A node that has just started may still be down as far as the others know. Its output file dates its start.
        running = [node for node in self.cluster.nodes
                   if node not in self.cluster.paused and time.time() - os.path.getmtime(node.out_path) > 10]
        outputs = self.cluster.ask_each(line, bootstraps or self.bootstraps)
        for output in outputs:
            self.counts['verdicts'] += 1
            text = output.stdout + output.stderr
            self.require(not nodes_called_down(text) & {node.node_id for node in running if node.is_running()},
                         'a running node is called down', output)
            if re.search('quorum (is )?lost|no quorum leader', text) and CHANGE_METADATA in self.working(output.started):
                self.require(not poll(lambda: CHANGE_METADATA in self.clients.succeeded(output.started, output.ended + 5), 5),
                             'a working quorum is called lost', output)
        return outputs

    def check_cluster(self):
        outputs = self.ask('cluster check')
        for output in outputs:
            if self.faults and (failed := self.clients.failed(output.started - OUTAGE_S, output.ended)):
                self.counts['verdicts while clients failed'] += 1
                self.counts['incidents in which clients failed'] = 1
                self.require(explains_failures(output, self.faults), 'ok while clients fail', '%s; %s' % (sorted(failed), output))
        return outputs

    def agree(self, check):
        """Repeats a check while its verdicts differ, and returns the last ones. An unreachable address gives no verdict."""
        for _ in range(ROUNDS):
            outputs = check()
            verdicts = {(was_refused(output, self.faults), output.status): output
                        for output, bootstrap in zip(outputs, self.bootstraps) if output.stdout or ',' in bootstrap}
            if agrees := len(verdicts) == len({is_refused for is_refused, _ in verdicts}):
                break
            time.sleep(SETTLE_S)
        self.require(agrees, 'the verdict depends on the bootstrap broker', '\n  '.join(map(str, verdicts.values())))
        return outputs

    def working(self, at):
        """Returns the operations that succeeded steadily before a time, unlike those that a fault lets through now and then."""
        return self.clients.successes.keys() - self.clients.failed(at - 20, at - 10) - self.clients.failed(at - 10, at)

    def require_success(self, operations, rule, evidence, seconds=OUTAGE_S):
        since = time.monotonic() + SETTLE_S
        poll(lambda: operations <= self.clients.succeeded(since), SETTLE_S + seconds)
        failed = operations - self.clients.succeeded(since)
        self.require(not failed, rule, '%s failed after %s' % (sorted(failed), evidence))

    def examine(self):
        """Checks the cluster as soon as each operation either works or has failed for OUTAGE_S, and follows the advice."""
        poll(lambda: self.clients.failed(time.monotonic() - 12) == self.clients.failed(time.monotonic() - OUTAGE_S), OUTAGE_S)
        outputs = self.agree(self.check_cluster)
        self.follow_advice(outputs)
        return outputs

    def handle(self, faults):
        """Examines the cluster once the faults have had their effect, and restarts each node that is called safe."""
        self.faults, nodes = faults, self.cluster.nodes
        time.sleep(OUTAGE_S)
        outputs = self.examine()
        for output in outputs:
            self.require(output.status != OK or not any(fault.must_warn for fault in faults), 'ok with a broken link', output)
        self.ask('quorum describe', ['%s:%d' % (internal_name(node), CONTROLLER_PORT) for node in self.cluster.voter_nodes])
        # The restart of a faulty node often ends the state under test, so the nodes that the console names come last.
        named = re.findall(r'(?:broker|node) (\d)', ''.join(output.stdout for output in outputs))
        for node in sorted(self.cluster.random.sample(nodes, len(nodes)), key=lambda node: str(node.node_id) in named):
            self.restart_if_safe(node)
        if self.counts['restarts']:
            self.examine()

    def follow_advice(self, outputs):
        """Runs each advised command once, and checks that neither the clients nor the verdict are worse off afterwards."""
        working, changes = self.working(time.monotonic()), {}
        for condition, command in advised_commands(''.join(output.stdout for output in outputs)):
            name = re.sub(r' (-b|--command-config) \S+', '', command)
            if name not in self.followed:
                self.followed.add(name)
                if output := self.run_advised(command, condition):
                    changes[name] = output.status
        if not changes:
            return
        self.require_success(working, 'advice caused an outage', list(changes))
        for _ in range(ROUNDS):
            after = self.check_cluster()
            worse = [output for before, output in zip(outputs, after) if before.status < output.status]
            if not worse:
                break
            time.sleep(10)
        self.require(not worse, 'advice made the verdict worse', '%s: %s' % (list(changes), worse and worse[0]))
        for name, status in changes.items():
            if self.faults and status == 0 and re.fullmatch(r'partition elect( broker=\d+)?', name):
                self.require(not all(name + ' -b' in output.stdout for output in after), 'an advised election did not last', after[0])

    def run_advised(self, command, condition):
        """Returns the output of a command that may have changed something, or else None."""
        noun, verb = command.split()[:2]
        # No node or record is lost for good here, so an operator would not confirm a command that depends on such a loss.
        preview = ['--dry-run'] if '--confirm' in command and re.search(r'\bif\b', condition) else []
        output = self.cluster.execute(' '.join([*preview, command]))
        self.counts[' '.join(['advised:', noun, verb, *preview])] += 1
        is_invalid = '--help' in output.stderr if verb in ('check', 'what-if') else output.status == 2
        self.require(not is_invalid, 'an advised command is invalid', '%s: %s' % (command, output))
        if is_invalid or preview or 'Nothing was changed.' in output.stdout or re.match('list|describe|check|status|consume|explain|what-if', verb):
            return None
        self.counts['advised changes that were applied'] += output.status == 0
        return output

    def restart_if_safe(self, node):
        """Restarts a node if any bootstrap broker calls that safe. For a dedicated controller, `cluster what-if` says so."""
        line = ('broker check %d' if node in self.cluster.broker_nodes else 'cluster what-if --broker %d') % node.node_id
        outputs = self.agree(lambda: self.ask(line))
        safe = next((output for output in outputs if output.status == OK), None)
        self.counts['restarts' if safe else 'restarts refused'] += 1
        if safe:
            working = self.working(time.monotonic())
            self.cluster.halt(node)
            self.require_success(working, 'a safe restart caused an outage', 'the stop of node %d; %s' % (node.node_id, safe))
            working &= self.working(time.monotonic())
            self.cluster.launch(node)
            self.require_success(working, 'a safe restart caused an outage', 'the start of node %d; %s' % (node.node_id, safe))
            self.followed.clear()

    def require_health(self, phase):
        """Waits until all clients work and the check is `ok` through every broker."""
        def is_ok():
            outputs[:] = self.check_cluster()
            self.follow_advice(outputs)
            return all(output.status == OK for output in outputs)
        outputs = []
        self.followed.clear()
        self.require_success(set(self.clients.successes), 'clients fail without a fault', phase, RECOVERY_S)
        self.require(poll(is_ok, RECOVERY_S, 5), 'not ok after ' + phase, max(outputs, key=lambda output: output.status))

    def verify_repair(self):
        self.faults = []
        for node in self.cluster.nodes:
            if not node.is_running():
                self.cluster.restart(node)
        self.require_health('the repair')
        self.counts['records verified'] += len(self.clients.acknowledged)
        missing = self.clients.missing_records()
        self.require(not missing, 'acknowledged records are missing', '%d, such as %s' % (len(missing), missing[:5]))
