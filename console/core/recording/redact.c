#include "console/core/recording/redact.h"

#include <openssl/evp.h>
#include <unistd.h>

#include "console/core/model/derive.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/fields.h"
#include "console/core/snapshot/timeline.h"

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
    LOCAL_BYTES(text);
    if (*name == NULL || (*name)[0] == '\0') {
        return;
    }
    bytes_append(&text, r->salt, REDACT_SALT_BYTES);
    bytes_append(&text, *name, strlen(*name));
    int done = EVP_Digest(text.data, text.size, hash, &size, EVP_sha256(), NULL);
    ASSERT(done == 1 && size >= 6);
    *name = arena_printf(&r->m->arena, "%s-%02x%02x%02x%02x%02x%02x", kind, hash[0], hash[1],
                         hash[2], hash[3], hash[4], hash[5]);
}

static void redact_topic(const struct redactor *r, const char **name)
{
    if (*name != NULL && !model_topic_is_internal(r->original, *name)) {
        redact_name(r, "topic", name);
    }
}

static void redact_struct(const struct redactor *r, const struct field_table *t, void *object)
{
    for (int row = 0; row < t->deep_row_count; row++) {
        const struct field *f = t->deep_rows[row];
        int count = 0;
        if (f->of != NULL && f->tag == 0 && f->kind != FIELD_STRUCT) {
            field_set_items(f, object, NULL, 0);
        }
        char *items = f->of == NULL ? NULL : field_items(f, object, &count);
        for (int i = 0; i < count; i++) {
            redact_struct(r, f->of, items + (size_t)i * f->of->size);
        }
        for (int i = 0; (f->kind == FIELD_TEXT || f->kind == FIELD_NAME) && i < f->length; i++) {
            const char **text = (void *)((char *)object + f->offset + i * f->size);
            if (f->redaction == REDACT_TOPIC) {
                redact_topic(r, text);
            } else if (f->redaction == REDACT_NAME) {
                redact_name(r, f->prefix, text);
            } else if (f->redaction == REDACT_TEXT && *text != NULL && (*text)[0] != '\0') {
                *text = "(redacted)";
            }
        }
    }
}

/* Redacts event subjects such as "orders-3", "orders" and "group readers". The subjects "broker 2",
 * "quorum" and "partitions" contain no names. */
static void redact_event(const struct redactor *r, struct model_event *e)
{
    /* A topic name can itself end in "-3", so only the kind of change identifies a partition. */
    bool of_partition = (e->id != 0 && e->partition >= 0) || starts_with(e->what, "leader ") ||
                        starts_with(e->what, "ISR ") || starts_with(e->what, "replicas ");
    const char *dash = of_partition ? strrchr(e->object, '-') : NULL;
    const char *name = e->object;
    /* The console's own events name their objects as "KIND NAME", and count "other KINDS". */
    bool has_no_name = e->id == 0 && (starts_with(name, "broker ") || starts_with(name, "other ") ||
                                      str_equal(name, "quorum") || str_equal(name, "partitions"));
    if (has_no_name) {
        return;
    }
    if (starts_with(name, "group ") || (e->id == 0 && strchr(name, ' ') != NULL)) {
        const char *kind = arena_printf(&r->m->arena, "%.*s", (int)strcspn(name, " "), name);
        name += strlen(kind) + 1;
        redact_name(r, kind, &name);
        e->object = arena_printf(&r->m->arena, "%s %s", kind, name);
    } else if (dash != NULL) {
        name = arena_printf(&r->m->arena, "%.*s", (int)(dash - e->object), e->object);
        redact_topic(r, &name);
        e->object = arena_printf(&r->m->arena, "%s%s", name, dash);
    } else {
        redact_topic(r, &e->object);
    }
}

/* The text of a node's event can have any name, so only its kind remains. */
static void redact_timeline(const struct redactor *r)
{
    struct model *m = r->m;
    timeline_select_recorded(r->original->timeline, m);
    m->recorded_events = arena_dup(&m->arena, m->recorded_events,
                                   (size_t)m->recorded_event_count * sizeof *m->recorded_events);
    FOR_EACH_MUTABLE(e, m->recorded_events, m->recorded_event_count) {
        fields_copy(&m->arena, &event_fields, e);
        e->what = history_kind_info(e->kind)->name;
        if (e->object_type != HISTORY_OBJECT_NONE) {
            redact_event(r, e);
        }
    }
}

const struct model *redact(const struct model *m, const uint8_t salt[REDACT_SALT_BYTES])
{
    struct redactor r = {.original = m, .m = model_copy(m), .salt = salt};
    redact_timeline(&r);
    redact_struct(&r, &model_fields, r.m);
    for (int i = 0; i < r.m->event_count; i++) {
        redact_event(&r, &r.m->events[i]);
    }
    for (int i = 0; i < clients_of(r.m)->count; i++) {
        clients_name(&r.m->arena, &r.m->clients->items[i]);
    }
    model_sort(r.m);
    model_freeze(r.m);
    return r.m;
}
