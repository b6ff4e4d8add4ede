#include "broker/env/audit_actions.h"

#include "common/base/prelude.h"

/* The first row whose words begin the text applies. A name that a client has chosen always follows
 * these words, so it cannot select another row. A new kind of audit line needs a row here, as
 * tests/lint/checks_audit.py checks. */
static const struct audit_action {
    const char *words;
    const char *name;
} ACTIONS[] = {
    {"logged in ", "login"},
    {"failed to log in ", "failed_login"},
    {"was denied ", "denial"},
    {"read topic ", "read"},
    {"read set-aside data ", "read_set_aside"},
    {"wrote to topic ", "write"},
    {"fetched as a replica", "replicate"},
    {"had ", "omit_lines"},

    {"created topic ", "create_topic"},
    {"auto-created topic ", "create_topic"},
    {"increased the partitions ", "create_partitions"},
    {"deleted topic ", "delete_topic"},
    {"undeleted topic ", "undelete_topic"},
    {"renamed deleted topic ", "rename_deleted_topic"},
    {"ended the hold ", "end_hold"},
    {"purged deleted topic ", "purge"},
    {"purged the earlier restore points ", "purge"},
    {"finished the purge ", "finish_purge"},
    {"adopted topic ", "adopt_topic"},
    {"resumed the automatic creation ", "resume_topic_creation"},
    {"deleted the records ", "delete_records"},
    {"skipped the damaged ", "skip_damage"},
    {"requested the erasure ", "erase_set_aside"},
    {"erased ", "erase_set_aside"},
    {"acknowledged ", "acknowledge_losses"},
    {"began to restore ", "restore_topic"},
    {"began to take over ", "claim_segments"},
    {"claimed the key prefix ", "claim_key_prefix"},
    {"forked the cluster ", "fork_cluster"},

    {"deleted group ", "delete_group"},
    {"deleted some offsets ", "delete_offsets"},
    {"deleted from group ", "delete_offsets"},
    {"paused group ", "pause_group"},
    {"reset the offsets ", "reset_offsets"},
    {"requested for share group ", "alter_share_offsets"},
    {"fenced the producer ", "fence_producer"},
    {"wrote a commit marker ", "write_marker"},
    {"wrote an abort marker ", "write_marker"},

    {"created the ACL ", "create_acl"},
    {"deleted the ACL ", "delete_acl"},
    {"set the SCRAM-", "set_credential"},
    {"deleted the SCRAM-", "delete_credential"},
    {"blocked ", "block_user"},
    {"unblocked ", "unblock_user"},
    {"created delegation token ", "create_token"},
    {"set delegation token ", "alter_token"},
    {"deleted delegation token ", "delete_token"},
    {"set the quota ", "alter_quota"},
    {"removed the quota ", "alter_quota"},
    {"set the rule ", "alter_policy"},
    {"deleted the rule ", "alter_policy"},

    {"changed the configs ", "alter_configs"},
    {"changed the default ", "alter_configs"},
    {"changed feature ", "alter_feature"},
    {"changed the l", "alter_log_level"},
    {"loaded the changed ", "reload"},
    {"loaded changed ", "reload"},
    {"reloaded ", "reload"},

    {"stored the shared ", "store_shared_entry"},
    {"updated the shared ", "update_shared_entry"},
    {"took over the shared ", "take_over_shared_entry"},
    {"deleted the shared ", "delete_shared_entry"},
    {"displaced shared entries", "delete_shared_entry"},

    {"reassigned ", "reassign"},
    {"cancelled the reassignment ", "cancel_reassignment"},
    {"assigned ", "alter_log_dir"},
    {"elected broker ", "elect_leader"},
    {"requested broker ", "elect_leader"},
    {"unregistered broker ", "unregister_node"},
    {"unregistered controller ", "unregister_node"},
    {"added voter ", "add_voter"},
    {"removed voter ", "remove_voter"},
    {"began the maintenance ", "begin_maintenance"},
    {"ended the maintenance ", "end_maintenance"},
    {"began the planned outage ", "begin_outage"},
    {"took over the planned outage ", "take_over_outage"},
    {"ended the planned outage ", "end_outage"},
    {"began the evacuation ", "evacuate"},
    {"began the return ", "return_leaders"},
    {"paused self-healing", "pause_healing"},
    {"resumed self-healing", "resume_healing"},
    {"requested ", "request_healing"},
    {"cancelled ", "cancel_healing"},
};

const char *audit_action_of(const char *text)
{
    const struct audit_action *action =
        ARRAY_FIND(row, ACTIONS, ARRAY_LENGTH(ACTIONS), starts_with(text, row->words));
    return action != nullptr ? action->name : "other";
}
