#include "broker/security/client_quotas.h"

#include "common/base/config.h"
#include "common/base/hash.h"
#include "common/base/list.h"

/* An entity names each type, refers to its default, or omits it. These forms are the base-3 digits
 * of the entity's rank, with the user as the highest digit. The lowest rank takes precedence, which
 * is Kafka's order. */
enum { NAMED, DEFAULT, OMITTED, FORMS, RANKS = FORMS * FORMS * FORMS };

struct usage {
    struct quota_bucket bucket;
    struct list node; /* An entry in client_quotas.by_age. */
    UT_hash_handle hh;
    char key[];
};

struct client_quotas {
    double window_s[QUOTA_KINDS];
    /* For each kind, a bit for each rank that has a quota. */
    uint32_t ranks[QUOTA_KINDS];
    bool has_current_ranks;
    struct usage *by_key;
    struct list by_age;
    size_t size_bytes;
    size_t max_bytes; /* A limit is needed, because clients choose their own ids. */
    struct bytes key; /* A buffer for lookups. */
};

struct client_quotas *client_quotas_new(const struct settings *settings, size_t max_bytes)
{
    struct client_quotas *quotas = mem_zalloc(sizeof *quotas);
    for (int kind = 0; kind < QUOTA_KINDS; kind++) {
        quotas->window_s[kind] = (double)settings_int(settings, "quota.window.num") *
                                 settings_int(settings, "quota.window.size.seconds");
    }
    quotas->window_s[QUOTA_MUTATIONS] =
        (double)settings_int(settings, "controller.quota.window.num") *
        settings_int(settings, "controller.quota.window.size.seconds");
    quotas->max_bytes = max_bytes;
    list_init(&quotas->by_age);
    return quotas;
}

/* Drops buckets that were last used before `before_ms`, until the rest fit in `max_bytes`. */
static void evict(struct client_quotas *quotas, size_t max_bytes, int64_t before_ms)
{
    while (quotas->by_key != NULL && quotas->size_bytes > max_bytes) {
        struct usage *oldest = CONTAINER_OF(quotas->by_age.next, struct usage, node);
        if (oldest->bucket.tokens.updated_ms >= before_ms) {
            return;
        }
        quotas->size_bytes -= sizeof *oldest + oldest->hh.keylen;
        list_remove(&oldest->node);
        HASH_DEL(quotas->by_key, oldest);
        mem_free(oldest);
    }
}

void client_quotas_free(struct client_quotas *quotas)
{
    if (quotas != NULL) {
        evict(quotas, 0, INT64_MAX);
        bytes_free(&quotas->key);
        mem_free(quotas);
    }
}

void client_quotas_apply(struct client_quotas *quotas, const struct image_delta *delta)
{
    for (size_t i = 0; quotas != NULL && i < delta->entry_count; i++) {
        if (delta->entries[i].kind == IMAGE_QUOTA) {
            quotas->has_current_ranks = false;
        }
    }
}

static void add_rank(struct client_quotas *quotas, const struct image_entry *entry)
{
    const struct image_quota_entity *entity = &entry->quota.entity;
    enum quota_kind kind = quota_kind_of(wire_str(entry->quota.key));
    int rank = 0;
    for (int type = 0; type < IMAGE_QUOTA_TYPES; type++) {
        rank = rank * FORMS + (!entity->has[type]           ? OMITTED
                               : entity->name[type] == NULL ? DEFAULT
                                                            : NAMED);
    }
    if (kind != QUOTA_KINDS) {
        quotas->ranks[kind] |= 1u << rank;
    }
}

static const struct image_quota *find_quota(struct client_quotas *quotas, const struct image *image,
                                            enum quota_kind kind,
                                            const char *const names[IMAGE_QUOTA_TYPES])
{
    if (!quotas->has_current_ranks) {
        quotas->has_current_ranks = true;
        memset(quotas->ranks, 0, sizeof quotas->ranks);
        FOR_EACH_ENTRY(entry, image, IMAGE_QUOTA) {
            add_rank(quotas, entry);
        }
    }
    const struct image_quota *quota = NULL;
    for (int rank = 0; quota == NULL && rank < RANKS; rank++) {
        if (quotas->ranks[kind] & 1u << rank) {
            struct image_quota_entity entity;
            for (int type = IMAGE_QUOTA_TYPES - 1, rest = rank; type >= 0; type--, rest /= FORMS) {
                entity.has[type] = rest % FORMS != OMITTED;
                entity.name[type] = rest % FORMS == NAMED ? names[type] : NULL;
            }
            quota = image_quota(image, &entity, quota_keys[kind]);
        }
    }
    return quota;
}

struct quota_bucket *client_quotas_bucket(struct client_quotas *quotas, const struct image *image,
                                          enum quota_kind kind,
                                          const char *const names[IMAGE_QUOTA_TYPES],
                                          int64_t now_ms)
{
    const struct image_quota *quota = find_quota(quotas, image, kind, names);
    if (quota == NULL) {
        return NULL;
    }
    /* The key uses the client's own names, so a default quota applies to each name separately. */
    struct bytes *key = &quotas->key;
    key->size = 0;
    bytes_append(key, &kind, sizeof kind);
    bytes_append(key, quota->entity.has, sizeof quota->entity.has);
    size_t name_offsets[IMAGE_QUOTA_TYPES] = {0};
    for (int type = 0; type < IMAGE_QUOTA_TYPES; type++) {
        if (quota->entity.has[type] && names[type] != NULL) {
            name_offsets[type] = key->size;
            bytes_append(key, names[type], strlen(names[type]) + 1);
        }
    }
    struct usage *usage = HASH_GET(quotas->by_key, key->data, key->size);
    if (usage == NULL) {
        evict(quotas, quotas->max_bytes, now_ms);
        usage = mem_zalloc(sizeof *usage + key->size);
        memcpy(usage->key, key->data, key->size);
        for (int type = 0; type < IMAGE_QUOTA_TYPES; type++) {
            usage->bucket.names[type] =
                name_offsets[type] > 0 ? usage->key + name_offsets[type] : "";
        }
        HASH_ADD_KEYPTR(hh, quotas->by_key, usage->key, (unsigned)key->size, usage);
        quotas->size_bytes += sizeof *usage + key->size;
    } else {
        list_remove(&usage->node);
    }
    list_push(&quotas->by_age, &usage->node);
    token_bucket_set_rate(&usage->bucket.tokens, quota->value,
                          quota->value * quotas->window_s[kind], now_ms);
    return &usage->bucket;
}
