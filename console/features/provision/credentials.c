#include "console/features/provision/credentials.h"

#include <jansson.h>

#include "console/features/provision/random_text.h"

static const struct {
    const char *key; /* in cluster.json */
    int kind;
} password_rows[PASSWORDS] = {[PASSWORD_ADMIN] = {"admin_password", ROTATE_ADMIN},
                              [PASSWORD_NODE] = {"node_password", ROTATE_NODES},
                              [PASSWORD_RECOVERY] = {"recovery_password", ROTATE_ADMIN},
                              [PASSWORD_METRICS] = {"metrics_password", ROTATE_METRICS}};

static const struct {
    const char *name;
    int kinds;
} kind_rows[] = {{"all", ROTATE_ALL},
                 {"ca", ROTATE_CA | ROTATE_NODES},
                 {"nodes", ROTATE_NODES},
                 {"admin", ROTATE_ADMIN},
                 {"metrics", ROTATE_METRICS}};

static const char *const state_names[] = {"valid", "superseded", "withdrawn", "revoked"};

/* The id tells two copies of the directory apart. A copy leaves a stage only when every node
 * reports that copy's id. */
static void draw_stage_id(struct credentials *c, struct arena *arena)
{
    snprintf(c->stage_id, sizeof c->stage_id, "%.*s", (int)sizeof c->stage_id - 1,
             random_text_password(arena));
}

struct credentials credentials_create(struct arena *arena)
{
    struct credentials c = {.admin_mechanism = SASL_SCRAM_SHA_512,
                            .crl_number = 1,
                            .requires_certificates = true,
                            .version = 1};
    FOR_EACH_MUTABLE(password, c.passwords, PASSWORDS) {
        password->current = random_text_password(arena);
    }
    draw_stage_id(&c, arena);
    return c;
}

bool credentials_are_recovered(const struct credentials *c)
{
    return c->passwords[PASSWORD_RECOVERY].lost_hashes != NULL;
}

const char *credentials_name_kinds(const struct credentials *c, struct arena *arena)
{
    LOCAL_BYTES(names);
    int left = c->kinds;
    FOR_EACH(row, kind_rows, ARRAY_LENGTH(kind_rows)) {
        if ((left & row->kinds) == row->kinds) {
            bytes_printf(&names, ",%s", row->name);
            left &= ~row->kinds;
        }
    }
    return names.size > 0 ? arena_strdup(arena, (const char *)names.data + 1) : "";
}

enum sasl_mechanism credentials_other_mechanism(const struct credentials *c)
{
    return c->admin_mechanism == SASL_SCRAM_SHA_512 ? SASL_SCRAM_SHA_256 : SASL_SCRAM_SHA_512;
}

enum err credentials_choose_kinds(struct credentials *c, const char *names, struct arena *arena,
                                  struct err_text *text)
{
    int kinds = 0;
    for (char *rest = arena_strdup(arena, names); rest != NULL;) {
        const char *name = strsep(&rest, ",");
        int at = FIND_INDEX(i, ARRAY_LENGTH(kind_rows), strcmp(kind_rows[i].name, name) == 0);
        if (at < 0) {
            return ERR_FAIL(text, ERR_INVALID,
                            "--rotate %.40s: expected nodes, admin, metrics, ca or all", name);
        }
        kinds |= kind_rows[at].kinds;
    }
    if (credentials_are_recovered(c) && kinds != ROTATE_ALL) {
        return ERR_FAIL(text, ERR_INVALID,
                        "the directory has been recovered: first finish --rotate all");
    }
    if (!c->requires_certificates && kinds != ROTATE_ALL) {
        return ERR_FAIL(text, ERR_INVALID,
                        "release 0.11.0 created this cluster, and kept no list of its "
                        "certificates: the first rotation must be --rotate all");
    }
    if (c->stage != ROTATION_NONE && kinds != c->kinds) {
        return ERR_FAIL(text, ERR_INVALID,
                        "another rotation is in progress: finish it with --rotate %s",
                        credentials_name_kinds(c, arena));
    }
    c->kinds = kinds;
    return ERR_NONE;
}

static void advance_password(struct password *password, enum rotation_stage stage,
                             struct arena *arena)
{
    if (password->current == NULL) {
        password->current = random_text_password(arena);
    } else if (stage == ROTATION_ACCEPT_BOTH) {
        password->other = random_text_password(arena);
    } else if (stage == ROTATION_USE_NEW && password->other != NULL) {
        *password = (struct password){password->other, password->current, password->lost_hashes};
    } else if (stage == ROTATION_DROP_OLD) {
        password->other = password->lost_hashes = NULL;
    }
}

/* A running node refuses files from an earlier stage, but a starting node cannot tell. Of the
 * passwords other than the nodes' own, a host has only hashes. */
void credentials_advance(struct credentials *c, struct arena *arena)
{
    ASSERT(c->kinds != 0);
    if (c->stage == ROTATION_DROP_OLD) {
        c->stage = ROTATION_NONE;
        c->kinds = 0;
        return;
    }
    c->stage++;
    c->previous_version = c->version;
    c->version = ++c->crl_number;
    c->requires_certificates |= c->stage == ROTATION_DROP_OLD;
    draw_stage_id(c, arena);
    for (int i = 0; i < PASSWORDS; i++) {
        if (c->kinds & password_rows[i].kind) {
            advance_password(&c->passwords[i], c->stage, arena);
        }
    }
    /* In the last stage, both mechanisms have the new password. `user provision` gives an
     * application the administrator's mechanism, which therefore returns to the stronger one. */
    if (c->stage != ROTATION_ACCEPT_BOTH && (c->kinds & ROTATE_ADMIN)) {
        c->admin_mechanism =
            c->stage == ROTATION_USE_NEW ? credentials_other_mechanism(c) : SASL_SCRAM_SHA_512;
    }
    FOR_EACH_MUTABLE(record, c->records, c->record_count) {
        if (c->stage == ROTATION_USE_NEW && (c->kinds & ROTATE_NODES) &&
            record->state == CERTIFICATE_VALID) {
            record->state = CERTIFICATE_SUPERSEDED;
        } else if (c->stage == ROTATION_DROP_OLD && record->state == CERTIFICATE_SUPERSEDED) {
            record->state = CERTIFICATE_WITHDRAWN;
        }
    }
}

bool credentials_enter(const struct credentials *before, const struct credentials *after,
                       enum rotation_stage stage, enum rotation_kind kind)
{
    return before->stage != stage && after->stage == stage && (after->kinds & (int)kind) != 0;
}

struct certificate_record *credentials_record(struct credentials *c, int32_t node_id,
                                              const char *id, struct arena *arena)
{
    struct certificate_record *found =
        ARRAY_FIND(record, c->records, c->record_count,
                   record->node_id == node_id && strcmp(record->id, id) == 0);
    if (found == NULL) {
        found = ARENA_PUSH(arena, c->records, c->record_count);
        *found = (struct certificate_record){.node_id = node_id, .id = id};
    }
    return found;
}

void credentials_withdraw(struct credentials *c, int32_t node_id)
{
    FOR_EACH_MUTABLE(record, c->records, c->record_count) {
        if (record->node_id == node_id && record->state != CERTIFICATE_REVOKED) {
            record->state = CERTIFICATE_WITHDRAWN;
        }
    }
}

void credentials_revoke(struct credentials *c)
{
    bool has_revoked = false;
    FOR_EACH_MUTABLE(record, c->records, c->record_count) {
        if (record->state == CERTIFICATE_WITHDRAWN &&
            !ARRAY_ANY(other, c->records, c->record_count,
                       other->is_in_use && strcmp(other->id, record->id) == 0)) {
            record->state = CERTIFICATE_REVOKED;
            has_revoked = true;
        }
    }
    c->crl_number += has_revoked;
}

#define STATE_FORMAT "{si si si si sb ss so so}"

void credentials_encode(const struct credentials *c, json_t *document)
{
    json_auto_t *others = json_object();
    json_auto_t *lost = json_object();
    for (int i = 0; i < PASSWORDS; i++) {
        if (c->passwords[i].current != NULL) {
            json_object_set_new(document, password_rows[i].key,
                                json_string(c->passwords[i].current));
        }
        if (c->passwords[i].other != NULL) {
            json_object_set_new(others, password_rows[i].key, json_string(c->passwords[i].other));
        }
        if (c->passwords[i].lost_hashes != NULL) {
            json_object_set_new(lost, password_rows[i].key,
                                json_string(c->passwords[i].lost_hashes));
        }
    }
    json_t *records = json_array();
    FOR_EACH(record, c->records, c->record_count) {
        json_array_append_new(records, json_pack("{si ss ss}", "node", record->node_id, "id",
                                                 record->id, "state", state_names[record->state]));
    }
    json_object_set_new(document, "credentials",
                        json_pack(STATE_FORMAT, "version", c->version, "crl_number", c->crl_number,
                                  "stage", (int)c->stage, "kinds", c->kinds,
                                  "requires_certificates", c->requires_certificates,
                                  "admin_mechanism", sasl_mechanism_name(c->admin_mechanism),
                                  "also_accepted", json_incref(others), "certificates", records));
    json_t *state = json_object_get(document, "credentials");
    json_object_set_new(state, "stage_id", json_string(c->stage_id));
    json_object_set_new(state, "previous_version", json_integer(c->previous_version));
    json_object_set(state, "lost_hashes", lost);
}

static bool decode_records(const json_t *records, struct arena *arena, struct credentials *out)
{
    out->record_count = 0;
    for (size_t i = 0; i < json_array_size(records); i++) {
        struct certificate_record *record = ARENA_PUSH(arena, out->records, out->record_count);
        const char *name = "";
        int error = json_unpack(json_array_get(records, i), "{si ss ss}", "node", &record->node_id,
                                "id", &record->id, "state", &name);
        int state = FIND_INDEX(k, ARRAY_LENGTH(state_names), strcmp(state_names[k], name) == 0);
        if (error != 0 || state < 0) {
            return false;
        }
        record->id = arena_strdup(arena, record->id);
        record->state = (enum certificate_state)state;
    }
    return json_is_array(records);
}

bool credentials_decode(json_t *document, struct arena *arena, struct credentials *out)
{
    json_t *state = json_object_get(document, "credentials");
    json_t *others = NULL;
    json_t *records = NULL;
    const char *mechanism = NULL;
    int stage = ROTATION_NONE;
    int requires_certificates = false;
    if (json_unpack(state, STATE_FORMAT, "version", &out->version, "crl_number", &out->crl_number,
                    "stage", &stage, "kinds", &out->kinds, "requires_certificates",
                    &requires_certificates, "admin_mechanism", &mechanism, "also_accepted", &others,
                    "certificates", &records) != 0 ||
        !decode_records(records, arena, out)) {
        return false;
    }
    out->stage = (enum rotation_stage)stage;
    out->admin_mechanism = sasl_mechanism_of(mechanism);
    out->requires_certificates = requires_certificates;
    out->previous_version = (int32_t)json_integer_value(json_object_get(state, "previous_version"));
    const json_t *lost = json_object_get(state, "lost_hashes");
    const char *stage_id = json_string_value(json_object_get(state, "stage_id"));
    snprintf(out->stage_id, sizeof out->stage_id, "%s", stage_id != NULL ? stage_id : "");
    for (int i = 0; i < PASSWORDS; i++) {
        const char *key = password_rows[i].key;
        out->passwords[i] = (struct password){
            arena_strdup_or_null(arena, json_string_value(json_object_get(document, key))),
            arena_strdup_or_null(arena, json_string_value(json_object_get(others, key))),
            arena_strdup_or_null(arena, json_string_value(json_object_get(lost, key)))};
    }
    return stage >= ROTATION_NONE && stage <= ROTATION_DROP_OLD &&
           out->crl_number >= (requires_certificates ? 1 : 0) && out->crl_number < INT32_MAX / 2 &&
           (out->admin_mechanism == SASL_SCRAM_SHA_256 ||
            out->admin_mechanism == SASL_SCRAM_SHA_512) &&
           !ARRAY_ANY(password, out->passwords, PASSWORD_METRICS, password->current == NULL);
}
