#include "console/model/recording/redact.h"

#include <openssl/evp.h>
#include <string.h>
#include <unistd.h>

#include "common/base/assert.h"
#include "common/base/buf.h"
#include "console/model/broker_status.h"
#include "console/model/clients.h"
#include "console/model/damage.h"
#include "console/model/transactions.h"

struct redactor {
    const struct model *original;
    struct model *m;
    const uint8_t *salt;
};

void redact_salt(uint8_t salt[REDACT_SALT_BYTES])
{
    int e = getentropy(salt, REDACT_SALT_BYTES);
    ASSERT(e == 0); /* getentropy() does not fail for up to 256 bytes. */
}

/* Replaces *name with a salted hash such as "topic-3fa2b1c09d4e". */
static void redact_name(const struct redactor *r, const char *kind, const char **name)
{
    uint8_t hash[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    struct bytes text = {0};
    if (*name == NULL || (*name)[0] == '\0') {
        return;
    }
    bytes_append(&text, r->salt, REDACT_SALT_BYTES);
    bytes_append(&text, *name, strlen(*name));
    int done = EVP_Digest(text.data, text.size, hash, &size, EVP_sha256(), NULL);
    ASSERT(done == 1 && size >= 6);
    bytes_free(&text);
    *name = arena_printf(&r->m->arena, "%s-%02x%02x%02x%02x%02x%02x", kind, hash[0], hash[1],
                         hash[2], hash[3], hash[4], hash[5]);
}

static void redact_topic(const struct redactor *r, const char **name)
{
    if (*name != NULL && !model_topic_is_internal(r->original, *name)) {
        redact_name(r, "topic", name);
    }
}

static void redact_error(const char **error)
{
    *error = *error == NULL ? NULL : "(redacted)";
}

static void redact_group(const struct redactor *r, struct model_group *g)
{
    redact_name(r, "group", &g->group);
    redact_error(&g->error);
    for (int i = 0; i < g->member_count; i++) {
        struct model_member *member = &g->members[i];
        redact_name(r, "member", &member->member_id);
        redact_name(r, "client", &member->client_id);
        redact_name(r, "host", &member->host);
        for (int j = 0; j < member->partition_count; j++) {
            redact_topic(r, &member->partitions[j].topic);
        }
    }
    for (int i = 0; i < g->offset_count; i++) {
        redact_topic(r, &g->offsets[i].topic);
        if (g->offsets[i].backlog != NULL) {
            redact_name(r, "txn", &g->offsets[i].backlog->transactional_id);
        }
    }
}

static void redact_clients(const struct redactor *r, struct model_clients *all)
{
    for (int i = 0; all != NULL && i < all->count; i++) {
        struct model_client *c = &all->items[i];
        redact_name(r, "user", &c->user);
        redact_name(r, "host", &c->host);
        redact_name(r, "client", &c->client_id);
        redact_name(r, "library", &c->software); /* An application may put its own name there. */
        clients_name(&r->m->arena, c);
        for (int j = 0; j < c->partition_count; j++) {
            redact_topic(r, &c->partitions[j].topic);
        }
    }
    for (int i = 0; all != NULL && i < all->flood_count; i++) {
        redact_name(r, "user", &all->floods[i].user);
        redact_name(r, "host", &all->floods[i].host);
        redact_name(r, "client", &all->floods[i].client_id);
    }
}

/* Redacts event subjects such as "orders-3", "orders" and "group readers". The subjects "broker 2",
 * "quorum" and "partitions" contain no names. */
static void redact_event(const struct redactor *r, struct model_event *e)
{
    /* A topic name can itself end in "-3", so only the kind of change identifies a partition. */
    bool of_partition = strncmp(e->what, "leader ", 7) == 0 || strncmp(e->what, "ISR ", 4) == 0 ||
                        strncmp(e->what, "replicas ", 9) == 0;
    const char *dash = of_partition ? strrchr(e->object, '-') : NULL;
    const char *name = e->object;
    if (strncmp(e->object, "group ", 6) == 0) {
        name = e->object + 6;
        redact_name(r, "group", &name);
        e->object = arena_printf(&r->m->arena, "group %s", name);
    } else if (dash != NULL) {
        name = arena_printf(&r->m->arena, "%.*s", (int)(dash - e->object), e->object);
        redact_topic(r, &name);
        e->object = arena_printf(&r->m->arena, "%s%s", name, dash);
    } else if (strncmp(e->object, "broker ", 7) != 0 && strcmp(e->object, "quorum") != 0 &&
               strcmp(e->object, "partitions") != 0) {
        redact_topic(r, &e->object);
    }
}

const struct model *redact(const struct model *m, const uint8_t salt[REDACT_SALT_BYTES])
{
    struct redactor r = {.original = m, .m = model_copy(m), .salt = salt};
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        redact_error(&r.m->parts[i].error);
    }
    for (int i = 0; i < r.m->broker_count; i++) {
        struct model_broker *b = &r.m->brokers[i];
        redact_name(&r, "host", &b->host);
        redact_name(&r, "rack", &b->rack);
        if (b->status != NULL) {
            redact_name(&r, "dir", &b->status->full_dir);
            redact_name(&r, "dir", &b->status->slow_dir);
            redact_topic(&r, &b->status->slow_topic);
        }
        for (int j = 0; j < b->dir_count; j++) {
            redact_name(&r, "dir", &b->dirs[j].path);
            b->dirs[j].contents = NULL;
            b->dirs[j].content_count = 0;
            if (damage_integrity_of(&b->dirs[j])->conflicts.count > 0) {
                redact_topic(&r, &b->dirs[j].integrity->conflicts.topic);
            }
            for (int k = 0; k < damage_integrity_of(&b->dirs[j])->range_count; k++) {
                redact_topic(&r, &b->dirs[j].integrity->ranges[k].topic);
            }
        }
    }
    for (int i = 0; i < r.m->topic_count; i++) {
        redact_topic(&r, &r.m->topics[i].name);
    }
    for (int i = 0; i < r.m->group_count; i++) {
        redact_group(&r, &r.m->groups[i]);
    }
    for (int i = 0; i < r.m->transactions.count; i++) {
        struct model_transaction *t = &r.m->transactions.items[i];
        redact_name(&r, "txn", &t->name);
        for (int j = 0; j < t->partition_count; j++) {
            redact_topic(&r, &t->partitions[j].topic);
        }
    }
    for (int i = 0; i < r.m->event_count; i++) {
        redact_event(&r, &r.m->events[i]);
    }
    for (int i = 0; i < r.m->security.certificate_count; i++) {
        redact_name(&r, "subject", &r.m->security.certificates[i].subject);
    }
    redact_clients(&r, r.m->clients);
    r.m->settings_count = 0;
    model_sort(r.m);
    model_freeze(r.m);
    return r.m;
}
