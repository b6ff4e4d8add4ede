#include "common/old_formats/old_console_files.h"

#include <jansson.h>

#include "common/base/prelude.h"

struct renaming {
    const char *old_name;
    const char *name;
};

/* Adds the members of `defaults` that `object` lacks, and frees `defaults`. */
static void add_defaults(json_t *object, json_t *defaults)
{
    json_object_update_missing(object, defaults);
    json_decref(defaults);
}

static void rename_journal_value(json_t *value)
{
    static const struct renaming values[] = {{"leader", "leaders"},
                                             {"committed", "offsets"},
                                             {"object", "resources"},
                                             {"taken back", "undone"},
                                             {"given up", "forgotten"},
                                             {"done in part", "partly done"},
                                             {"what was found so", "another change"}};
    const struct renaming *found = ARRAY_FIND(row, values, ARRAY_LENGTH(values),
                                              str_equal(row->old_name, json_string_value(value)));
    if (found != nullptr) {
        json_string_set(value, found->name);
    }
}

/* The builds before 0.9.0 used other names. */
void old_console_files_convert_journal_line(json_t *line)
{
    static const struct renaming members[] = {
        {"what", "title"}, {"changes", "phases"}, {"stays", "skip_reason"}};
    FOR_EACH(member, members, ARRAY_LENGTH(members)) {
        json_t *value = json_object_get(line, member->old_name);
        if (value != nullptr) {
            json_object_set(line, member->name, value);
        }
    }
    const json_t *phases = json_object_get(line, "phases");
    for (size_t i = 0; i < json_array_size(phases); i++) {
        rename_journal_value(json_array_get(phases, i));
    }
    rename_journal_value(json_object_get(line, "end"));
    rename_journal_value(json_object_get(line, "undone_by"));
}

/* Release 0.10.0 had only one partitioner. */
void old_console_files_convert_copy_state(json_t *state)
{
    add_defaults(state, json_pack("{ss}", "partitioner", "murmur2"));
}

void old_console_files_convert_cluster_layout(json_t *layout)
{
    /* In a cluster of 0.11.0, the nodes' password alone proves a node, and a locked-out
     * administrator uses it too. A file with a recovery password of its own but without
     * "credentials" is damaged, and must not switch off the nodes' certificates. */
    json_t *node_password = json_object_get(layout, "node_password");
    const json_t *recovery_password = json_object_get(layout, "recovery_password");
    if (recovery_password == nullptr || json_equal(recovery_password, node_password)) {
        add_defaults(layout,
                     json_pack("{sO? s{si si si si sb ss s{} s[]}}", "recovery_password",
                               node_password, "credentials", "version", 0, "crl_number", 0, "stage",
                               0, "kinds", 0, "requires_certificates", false, "admin_mechanism",
                               "SCRAM-SHA-512", "also_accepted", "certificates"));
    }
    /* Release 0.12.0 did not tell the stages of two copies of a directory apart. */
    json_t *credentials = json_object_get(layout, "credentials");
    json_int_t version = json_integer_value(json_object_get(credentials, "version"));
    add_defaults(credentials,
                 json_pack("{ss sI}", "stage_id", "0", "previous_version", MAX(version, 1) - 1));
}
