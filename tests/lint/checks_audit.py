"""Checks that every audit line has a row in the table of actions, which goes by the line's first words."""

import re

from source_tree import Finding, line_of

TABLE = 'broker/env/audit_actions.c'
ROW = re.compile(r'\{"([^"]+)", "(\w+)"\}')
# The format is the third argument of each of these functions.
CALL = re.compile(
    r'\b(?:audit_v?add|controller_audit|add_use)\((?:(?:[^,();"]|\([^()]*\)|"[^"]*")+,){2}\s*("(?:[^"\\]|\\.)*"|fmt)'
)

# The lines whose format does not show their action: the first words are computed, or the row has only a verb.
# For each file and beginning of a format, this has the beginnings of the resulting lines, and their actions.
# The format `fmt` belongs to a function that passes on its caller's.
LISTED_LINES = {
    ('broker/api/admin/alter_loggers.c', 'changed the %s'): {
        'changed the log level': 'alter_log_level',
        'changed the level of': 'alter_log_level',
    },
    ('broker/api/admin/alter_replica_log_dirs.c', 'assigned %s-%d'): {'assigned t-0': 'alter_log_dir'},
    ('broker/api/admin/backup.c', '%s'): {
        'began to restore t': 'restore_topic',
        'claimed the key prefix in': 'claim_key_prefix',
        'forked the cluster to': 'fork_cluster',
    },
    ('broker/api/admin/history.c', 'acknowledged %'): {'acknowledged 1': 'acknowledge_losses'},
    ('broker/controller/healing/alter.c', 'requested %s at'): {'requested the drain': 'request_healing'},
    ('broker/controller/healing/alter.c', 'cancelled %s'): {'cancelled the drain': 'cancel_healing'},
    ('broker/controller/healing/alter.c', '%s self-healing'): {
        'paused self-healing': 'pause_healing',
        'resumed self-healing': 'resume_healing',
    },
    ('broker/controller/healing/explain.c', 'fmt'): {},
    ('broker/controller/healing/planned_outages.c', '%s the planned outage'): {
        'began the planned outage of': 'begin_outage',
        'took over the planned outage of': 'take_over_outage',
    },
    ('broker/controller/partitions/elect_leaders.c', '%s broker %'): {
        'requested broker 1': 'elect_leader',
        'elected broker 1': 'elect_leader',
    },
    ('broker/controller/partitions/reassignment_api.c', 'reassigned %s-%'): {'reassigned t-0': 'reassign'},
    ('broker/controller/security/blocked_principals.c', '%sblocked %s'): {
        'blocked User:a': 'block_user',
        'unblocked User:a': 'unblock_user',
    },
    ('broker/controller/security/client_quotas.c', '%s the quota'): {
        'set the quota a': 'alter_quota',
        'removed the quota a': 'alter_quota',
    },
    ('broker/controller/security/policies_api.c', '%s the rule'): {
        'set the rule a': 'alter_policy',
        'deleted the rule a': 'alter_policy',
    },
    ('broker/controller/security/scram_credentials.c', '%s the %s credential'): {
        'set the SCRAM-SHA': 'set_credential',
        'deleted the SCRAM-SHA': 'delete_credential',
    },
    ('broker/controller/shared/alter_entry.c', '%s the shared'): {
        'stored the shared note': 'store_shared_entry',
        'updated the shared change': 'update_shared_entry',
        'took over the shared change': 'take_over_shared_entry',
        'deleted the shared mute': 'delete_shared_entry',
    },
    ('broker/controller/task.c', 'fmt'): {},
    ('broker/coordinator/group/group_admin.c', 'deleted %sgroup'): {
        'deleted group g': 'delete_group',
        'deleted some offsets of group g': 'delete_offsets',
    },
    ('broker/coordinator/group/offset_delete.c', '%.*s-%d'): {'deleted from group g': 'delete_offsets'},
    ('broker/coordinator/group/share/change_offsets.c', '%s'): {'requested for share group g': 'alter_share_offsets'},
    ('broker/coordinator/transaction/marker_writer.c', 'wrote %s marker'): {
        'wrote a commit marker for': 'write_marker',
        'wrote an abort marker for': 'write_marker',
    },
    ('broker/log/set_aside/set_aside.c', 'erased %s data'): {'erased stray data': 'erase_set_aside'},
    ('broker/quorum/handlers/handle_voter_change.c', '%s voter'): {
        'added voter 1': 'add_voter',
        'removed voter 1': 'remove_voter',
    },
    ('broker/reload.c', 'reloaded a changed value'): {'reloaded a changed value': 'reload'},
    ('broker/security/access_audit.c', '%s'): {
        'logged in on': 'login',
        'failed to log in on': 'failed_login',
        'was denied Read': 'denial',
        'had 2 denials': 'omit_lines',
    },
    ('broker/server/broker.c', 'reloaded '): {'reloaded kafka.authorizer.logger': 'reload'},
}


def find_row(rows, text):
    return next((row for row in rows if text.startswith(row[0])), ('', 'other'))


def check_calls(tree, rows):
    used = set()
    for path in tree.files:
        if not (path.startswith('broker/') and path.endswith('.c')) or path == 'broker/env/audit.c':
            continue
        for match in CALL.finditer(tree.text(path)):
            text = match[1].strip('"')
            keys = {key for key in LISTED_LINES if key[0] == path and text.startswith(key[1])}
            used |= keys
            if not keys and len(find_row(rows, text)[0].split()) < 2:
                remedy = f'add a row to {TABLE}, or list the line in tests/lint/checks_audit.py'
                yield Finding('audit', path, line_of(match), f'the audit line "{text}" has no action', remedy)
    for path, text in LISTED_LINES.keys() - used:
        yield Finding('audit', path, 1, f'no audit line begins with "{text}"', 'correct tests/lint/checks_audit.py')


def check_actions(tree):
    if TABLE not in tree.files:
        return
    rows = ROW.findall(tree.text(TABLE))
    yield from check_calls(tree, rows)
    for (path, _), lines in LISTED_LINES.items():
        for text, action in lines.items():
            if (found := find_row(rows, text)[1]) != action:
                yield Finding('audit', path, 1, f'"{text}" has the action {found}, not {action}', f'correct {TABLE}')


CHECKS = [check_actions]
