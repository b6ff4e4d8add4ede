/* Each entry keeps the record that created it, so writing a snapshot and comparing two images need
 * no code for the individual kinds. */
#include "broker/metadata/security_entries.h"

#include "broker/metadata/image_internal.h"
#include "common/wire/messages/access_control_entry_record.h"
#include "common/wire/messages/client_quota_record.h"
#include "common/wire/messages/delegation_token_record.h"
#include "common/wire/messages/remove_access_control_entry_record.h"
#include "common/wire/messages/remove_delegation_token_record.h"
#include "common/wire/messages/remove_user_scram_credential_record.h"
#include "common/wire/messages/user_scram_credential_record.h"

const char *const image_quota_type_names[IMAGE_QUOTA_TYPES] = {"user", "client-id", "ip"};
const char *const quota_keys[QUOTA_KINDS] = {"producer_byte_rate", "consumer_byte_rate",
                                             "request_percentage", "controller_mutation_rate",
                                             "connection_creation_rate"};

static int index_of(const char *const names[], int count, struct wire_str name)
{
    int i = 0;
    while (i < count && !wire_str_is(name, names[i])) {
        i++;
    }
    return i;
}

enum image_quota_type image_quota_type_of(struct wire_str name)
{
    return (enum image_quota_type)index_of(image_quota_type_names, IMAGE_QUOTA_TYPES, name);
}

enum quota_kind quota_kind_of(struct wire_str key)
{
    return (enum quota_kind)index_of(quota_keys, QUOTA_KINDS, key);
}

enum { OWNED_MAX = 5 };

/* A node does not use an arena, whose smallest block is many times the size of an ACL. */
struct entry_node {
    struct pmap_value value;
    struct image_entry pub;
    void *owned[OWNED_MAX]; /* the allocations to which `pub` points */
    int owned_count;
};

static void node_free(struct pmap_value *value)
{
    struct entry_node *node = NODE_OF(value, entry_node);
    for (int i = 0; i < node->owned_count; i++) {
        mem_free(node->owned[i]);
    }
    mem_free(node);
}

static struct entry_node *node_of(const struct image_entry *entry)
{
    return (struct entry_node *)((uintptr_t)entry - offsetof(struct entry_node, pub));
}

const struct image_entry *image_entry_ref(const struct image_entry *entry)
{
    if (entry != NULL) {
        node_of(entry)->value.refs++;
    }
    return entry;
}

void image_entry_unref(const struct image_entry *entry)
{
    if (entry != NULL) {
        pmap_value_unref(&node_of(entry)->value);
    }
}

/* Returns a NUL-terminated copy that the node owns, or NULL for a null field. */
static void *copy_field(struct entry_node *node, const void *data, int32_t size)
{
    if (size < 0) {
        return NULL;
    }
    ASSERT(node->owned_count < OWNED_MAX);
    void *copy = mem_zalloc((size_t)size + 1);
    if (size > 0) {
        memcpy(copy, data, (size_t)size);
    }
    node->owned[node->owned_count++] = copy;
    return copy;
}

static const char *copy_text(struct entry_node *node, struct wire_str text)
{
    return copy_field(node, text.data, text.size);
}

static struct wire_bytes copy_bytes(struct entry_node *node, struct wire_bytes bytes)
{
    return (struct wire_bytes){copy_field(node, bytes.data, bytes.size), bytes.size};
}

static struct entry_node *node_new(const struct apply_ctx *ctx, enum image_entry_kind kind)
{
    struct entry_node *node = mem_zalloc(sizeof *node);
    node->value = (struct pmap_value){1, node_free};
    node->pub.kind = kind;
    node->pub.record = copy_bytes(node, ctx->record);
    return node;
}

/* Builds the map key from the entry's identifying fields, in `key`, which the caller frees. Decoded
 * strings contain no NUL, so their terminators separate the fields unambiguously. */
static struct pmap_key key_of(const struct image_entry *entry, struct bytes *key)
{
    if (entry->kind == IMAGE_ACL) {
        return KEY_UUID(&entry->acl.id);
    }
    if (entry->kind == IMAGE_TOKEN) {
        return KEY_TEXT(entry->token.id, strlen(entry->token.id));
    }
    if (entry->kind == IMAGE_SCRAM) {
        bytes_append(key, entry->scram.user, strlen(entry->scram.user) + 1);
        bytes_append(key, &entry->scram.mechanism, 1);
        return (struct pmap_key){key->data, key->size};
    }
    const struct image_quota_entity *entity = &entry->quota.entity;
    for (int type = 0; type < IMAGE_QUOTA_TYPES; type++) {
        enum { ABSENT, DEFAULT, NAMED };
        uint8_t form = !entity->has[type] ? ABSENT : entity->name[type] == NULL ? DEFAULT : NAMED;
        bytes_append(key, &form, 1);
        if (form == NAMED) {
            bytes_append(key, entity->name[type], strlen(entity->name[type]) + 1);
        }
    }
    bytes_append(key, entry->quota.key, strlen(entry->quota.key) + 1);
    return (struct pmap_key){key->data, key->size};
}

const struct image_entry *entry_find(const struct image *image, const struct image_entry *like)
{
    LOCAL_BYTES(key);
    struct pmap_value *value = pmap_get(&image->entries[like->kind], key_of(like, &key));
    return value == NULL ? NULL : &NODE_OF(value, entry_node)->pub;
}

/* Adds or replaces an entry. Takes over the reference to `node`. */
static void entry_put(struct apply_ctx *ctx, struct entry_node *node)
{
    LOCAL_BYTES(key);
    delta_entry(ctx->delta, entry_find(ctx->image, &node->pub), &node->pub);
    pmap_put(&ctx->image->entries[node->pub.kind], key_of(&node->pub, &key), &node->value);
}

/* Removing an absent entry is harmless, so it does not stop the replay of the metadata log. */
static void entry_remove(struct apply_ctx *ctx, const struct image_entry *like)
{
    const struct image_entry *before = entry_find(ctx->image, like);
    if (before != NULL) {
        LOCAL_BYTES(key);
        delta_entry(ctx->delta, before, NULL);
        pmap_remove(&ctx->image->entries[like->kind], key_of(like, &key));
    }
}

/* Builds a key of image.acls_by_resource in `key`, which the caller frees. */
static struct pmap_key resource_key(struct wire_str name, const char *principal,
                                    const struct uuid *id, struct bytes *key)
{
    bytes_append(key, name.data, (size_t)name.size);
    bytes_append(key, "", 1);
    bytes_append(key, principal, strlen(principal) + 1);
    bytes_append(key, id->bytes, sizeof id->bytes);
    return (struct pmap_key){key->data, key->size};
}

static void remove_from_resource(struct image *image, const struct uuid *id)
{
    const struct acl *acl = image_acl(image, id);
    if (acl != NULL) {
        LOCAL_BYTES(key);
        pmap_remove(&image->acls_by_resource,
                    resource_key(wire_str(acl->resource_name), acl->principal, id, &key));
    }
}

enum err apply_acl(struct apply_ctx *ctx, const void *msg)
{
    const struct access_control_entry_record *record = msg;
    struct entry_node *node = node_new(ctx, IMAGE_ACL);
    node->pub.acl = (struct acl){.id = record->id,
                                 .resource_type = record->resource_type,
                                 .pattern_type = record->pattern_type,
                                 .operation = record->operation,
                                 .permission_type = record->permission_type,
                                 .resource_name = copy_text(node, record->resource_name),
                                 .principal = copy_text(node, record->principal),
                                 .host = copy_text(node, record->host)};
    LOCAL_BYTES(key);
    remove_from_resource(ctx->image, &record->id);
    node->value.refs++;
    pmap_put(&ctx->image->acls_by_resource,
             resource_key(record->resource_name, node->pub.acl.principal, &record->id, &key),
             &node->value);
    entry_put(ctx, node);
    return ERR_NONE;
}

enum err apply_remove_acl(struct apply_ctx *ctx, const void *msg)
{
    const struct remove_access_control_entry_record *record = msg;
    remove_from_resource(ctx->image, &record->id);
    entry_remove(ctx, &(struct image_entry){.kind = IMAGE_ACL, .acl.id = record->id});
    return ERR_NONE;
}

enum err apply_scram(struct apply_ctx *ctx, const void *msg)
{
    const struct user_scram_credential_record *record = msg;
    struct entry_node *node = node_new(ctx, IMAGE_SCRAM);
    node->pub.scram = (struct image_scram){.user = copy_text(node, record->name),
                                           .mechanism = record->mechanism,
                                           .iterations = record->iterations,
                                           .salt = copy_bytes(node, record->salt),
                                           .stored_key = copy_bytes(node, record->stored_key),
                                           .server_key = copy_bytes(node, record->server_key)};
    entry_put(ctx, node);
    return ERR_NONE;
}

enum err apply_remove_scram(struct apply_ctx *ctx, const void *msg)
{
    const struct remove_user_scram_credential_record *record = msg;
    struct image_scram scram = {.user = wire_str_dup(ctx->arena, record->name),
                                .mechanism = record->mechanism};
    entry_remove(ctx, &(struct image_entry){.kind = IMAGE_SCRAM, .scram = scram});
    return ERR_NONE;
}

/* Copies the renewers into one allocation: the pointers, and then the strings. */
static const char *const *copy_renewers(struct entry_node *node,
                                        const struct delegation_token_record *record)
{
    size_t count = (size_t)record->renewers.count;
    size_t size = count * sizeof(char *) + 1;
    for (size_t i = 0; i < count; i++) {
        size += (size_t)record->renewers.items[i].size + 1;
    }
    const char **renewers = mem_zalloc(size);
    char *next = (char *)(renewers + count);
    for (size_t i = 0; i < count; i++) {
        struct wire_str renewer = record->renewers.items[i];
        renewers[i] = memcpy(next, renewer.data, (size_t)renewer.size);
        next += renewer.size + 1;
    }
    ASSERT(node->owned_count < OWNED_MAX);
    node->owned[node->owned_count++] = (void *)renewers;
    return renewers;
}

enum err apply_token(struct apply_ctx *ctx, const void *msg)
{
    const struct delegation_token_record *record = msg;
    struct entry_node *node = node_new(ctx, IMAGE_TOKEN);
    node->pub.token = (struct image_token){.id = copy_text(node, record->token_id),
                                           .owner = copy_text(node, record->owner),
                                           .requester = copy_text(node, record->requester),
                                           .renewers = copy_renewers(node, record),
                                           .renewer_count = record->renewers.count,
                                           .issue_ms = record->issue_timestamp,
                                           .expiry_ms = record->expiration_timestamp,
                                           .max_ms = record->max_timestamp};
    entry_put(ctx, node);
    return ERR_NONE;
}

enum err apply_remove_token(struct apply_ctx *ctx, const void *msg)
{
    const struct remove_delegation_token_record *record = msg;
    const char *id = wire_str_dup(ctx->arena, record->token_id);
    entry_remove(ctx, &(struct image_entry){.kind = IMAGE_TOKEN, .token.id = id});
    return ERR_NONE;
}

enum err apply_client_quota(struct apply_ctx *ctx, const void *msg)
{
    const struct client_quota_record *record = msg;
    struct entry_node *node = node_new(ctx, IMAGE_QUOTA);
    struct image_quota *quota = &node->pub.quota;
    quota->key = copy_text(node, record->key);
    quota->value = record->value;
    for (int32_t i = 0; i < record->entity.count; i++) {
        struct wire_str name = record->entity.items[i].entity_type;
        enum image_quota_type type = image_quota_type_of(name);
        if (type == IMAGE_QUOTA_TYPES || quota->entity.has[type]) {
            err_set(ctx->text, "ClientQuotaRecord has the unknown or repeated entity type '%s'",
                    wire_str_dup(ctx->arena, name));
            node_free(&node->value);
            return ERR_UNSUPPORTED;
        }
        quota->entity.has[type] = true;
        quota->entity.name[type] = copy_text(node, record->entity.items[i].entity_name);
    }
    if (record->remove) {
        entry_remove(ctx, &node->pub);
        node_free(&node->value);
    } else {
        entry_put(ctx, node);
    }
    return ERR_NONE;
}

const struct acl *image_acl(const struct image *image, const struct uuid *id)
{
    const struct image_entry *entry =
        entry_find(image, &(struct image_entry){.kind = IMAGE_ACL, .acl.id = *id});
    return entry == NULL ? NULL : &entry->acl;
}

const struct image_scram *image_scram(const struct image *image, const char *user, int8_t mechanism)
{
    struct image_entry like = {.kind = IMAGE_SCRAM,
                               .scram = {.user = user, .mechanism = mechanism}};
    const struct image_entry *entry = entry_find(image, &like);
    return entry == NULL ? NULL : &entry->scram;
}

const struct image_token *image_token(const struct image *image, const char *id)
{
    const struct image_entry *entry =
        entry_find(image, &(struct image_entry){.kind = IMAGE_TOKEN, .token.id = id});
    return entry == NULL ? NULL : &entry->token;
}

const struct image_token *image_token_after(const struct image *image, const char *id)
{
    struct pmap_key from = KEY_TEXT(id, id != NULL ? strlen(id) + 1 : 0); /* The NUL skips `id`. */
    struct image_iterator tokens = ITERATOR_OF(&image->entries[IMAGE_TOKEN], from, entry_node);
    const struct image_entry *entry = image_next(&tokens);
    return entry == NULL ? NULL : &entry->token;
}

const struct image_quota *image_quota(const struct image *image,
                                      const struct image_quota_entity *entity, const char *key)
{
    struct image_entry like = {.kind = IMAGE_QUOTA, .quota = {.entity = *entity, .key = key}};
    const struct image_entry *entry = entry_find(image, &like);
    return entry == NULL ? NULL : &entry->quota;
}

struct image_iterator image_iterate_quotas(const struct image *image,
                                           const struct image_quota_entity *from)
{
    LOCAL_BYTES(key);
    struct image_entry first = {.kind = IMAGE_QUOTA, .quota = {.entity = *from, .key = ""}};
    return ITERATOR_OF(&image->entries[IMAGE_QUOTA], key_of(&first, &key), entry_node);
}

bool image_has_client_quota_of_user(const struct image *image, const char *user)
{
    /* The empty client id sorts after the default one, and before all that are named. */
    struct image_iterator quotas =
        image_iterate_quotas(image, &(struct image_quota_entity){{true, true}, {user, ""}});
    const struct image_entry *entry = image_next(&quotas);
    return entry != NULL && strcmp(entry->quota.entity.name[IMAGE_QUOTA_USER], user) == 0;
}

size_t image_entry_count(const struct image *image, enum image_entry_kind kind)
{
    return image->entries[kind].count;
}

struct image_iterator image_iterate_entries(const struct image *image, enum image_entry_kind kind)
{
    return ITERATOR_OF(&image->entries[kind], KEY_TEXT("", 0), entry_node);
}

struct image_iterator image_iterate_acls(const struct image *image, struct wire_str resource_name,
                                         const char *principal, const struct uuid *id)
{
    LOCAL_BYTES(key);
    return ITERATOR_OF(&image->acls_by_resource, resource_key(resource_name, principal, id, &key),
                       entry_node);
}
